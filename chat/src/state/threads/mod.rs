//! Threads. An answer is a message of its conversation like any other. These records say which events belong to
//! threads, and who follows them. A message outside of threads reads and writes none of them (ADR 113).

pub(crate) mod answers;
pub(crate) mod following;
pub(crate) mod runs;

#[cfg(test)]
mod tests;

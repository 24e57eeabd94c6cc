//! All stories, in one program.

mod hosts;
mod rollbacks;
mod stories;

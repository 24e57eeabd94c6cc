//! Stories told in steps: the test is the shell, and gives each answer and the time. `acceptance` has real nodes.
#![cfg(test)]

mod calls;
mod connection;
mod disk;
mod drafts;
mod ending;
mod files;
#[path = "../../../../../chat/src/mangled.rs"]
mod mangled;
mod metadata;
mod phone;
mod queue;
mod requests;
mod seqs;
mod table;
mod targets;
mod watches;

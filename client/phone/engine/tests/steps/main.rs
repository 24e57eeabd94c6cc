//! Stories told in steps: the test is the shell, and gives each answer and the time. `acceptance` has real nodes.
#![cfg(test)]

mod connection;
mod ending;
mod files;
mod phone;
mod requests;

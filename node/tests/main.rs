//! The program from outside. These tests are one program, because each further one has to be linked.

mod cli;
mod demo;

//! The tests of the crate's public interface. They are one program, because each program compiles and links on its own.

mod frames;
mod golden;
mod model;

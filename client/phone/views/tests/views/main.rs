//! The views through their public interface.
#![cfg(test)]

mod comparison;
mod marks;
mod offline;
mod outbox;
mod phone;

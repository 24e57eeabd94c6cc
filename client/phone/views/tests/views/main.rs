//! The views through their public interface.
#![cfg(test)]

mod comparison;
mod list;
mod marks;
mod mentions;
mod offline;
mod outbox;
mod phone;
mod short_texts;

//! Workloads: users and groups, and the rate of their messages.

pub mod habits;
mod pace;
pub mod scenario;
pub mod shape;

pub use pace::Loop;
pub use shape::{GroupShape, Shape, shares};

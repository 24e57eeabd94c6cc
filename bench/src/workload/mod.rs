//! Workloads: users and groups, and the rate of their messages.

mod pace;
pub mod scenario;
pub mod shape;

pub use pace::Loop;
pub use shape::{GroupShape, Shape, shares};

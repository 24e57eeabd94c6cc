//! Checks of a member's view of one group: each message once, in order, nothing else. Pure, with constant memory per
//! member. They are defined in the simulation, which uses them too.

pub mod marks;
pub mod replicas;

pub use history_check::{Broken, OrderPosition};
pub use marks::{MessageArrival, SeenMarks};

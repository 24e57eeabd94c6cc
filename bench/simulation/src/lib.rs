//! Simulates a cluster with its clients and faults, in one thread. The same seed always gives the same result.
//!
//! The nodes run `cluster` and `storage`, compiled from their own source for a simulated world ([`tokio`] is that). The
//! clients run the Rust client's core. Between them, [`door`] is a minimal version of a node's sessions.

mod calls;
mod cluster_of_three;
mod door;
mod faults;
pub mod hosts;
mod judge;
mod node;
mod nodes;
mod outcome;
mod people;
mod reading;
pub mod rollbacks;
mod sharded;
mod story;
mod strikes;
mod wire;

pub use calls::{SimulatedCalls, simulate_calls};
pub use cluster_of_three::acked_apart;
pub use faults::InjectedFaults;
pub use outcome::SimulationResult;
pub use sharded::lose_two_in_turn;
pub use story::{ClusterKind, Options, simulate};
pub use tokio::bug::Bug;

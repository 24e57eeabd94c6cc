//! Detection: rules evaluate signals in memory, in clear, before anything is sealed.
//!
//! [`signal`] is the input, [`alert`] the output, and [`RuleEngine`] evaluates the rules. All of it is pure. The rules
//! are a table (`file`, `data/rules.toml`) that operators may replace. Every rule has traces in which it fires, does
//! not fire, and is exactly at its threshold ([`trace`]). Each node evaluates the rules on its own signals. Every
//! second it sends its counts to the coordinator ([`delta`]), which evaluates cluster-wide rules. See
//! docs/internals/detection.md.

pub mod alert;
pub mod attack;
pub mod condition;
pub mod delta;
pub mod drill;
mod engine;
pub mod file;
mod geo;
mod rule;
mod series;
pub mod shared;
pub mod signal;
mod state;
mod table;
pub mod trace;
pub(crate) mod unmatched;
mod values;

pub use alert::Alert;
pub use delta::DetectionDelta;
pub use engine::{RuleEngine, RuleStats, RulesetMismatch};
pub use rule::{Allow, Mute, Rule, RuleScope, Ruleset};
pub use signal::{Field, Flag, Flags, Kind, Signal, SignalFacts};

#[cfg(test)]
mod engine_tests;

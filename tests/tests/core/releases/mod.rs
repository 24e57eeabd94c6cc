//! Stored data of every release opens, whole. `tests/fixtures/README.md` describes the data, and what each release
//! answered.

mod backups;
mod closed;
mod directories;
pub(crate) mod fixture;
mod recorded;
mod three_nodes;
mod upgrade;

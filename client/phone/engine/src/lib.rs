//! The client for phones, without a socket, a clock or a disk: docs/reference/c-interface.md describes its steps.
//!
//! [`Engine`] joins the connection (`link`, `login`, `device`), requests (`asks`), files (`uploads`), `calls` and what
//! the app shows (`watches`, and the crate `campanile-views`). Frames stay JSON, so that what a newer node adds passes
//! through. Files to send are read through the [`FileSystem`] that the caller passes.

mod asks;
mod calls;
mod device;
mod differences;
mod drafts;
mod engine;
mod error;
mod files;
mod input;
mod link;
mod login;
mod metadata;
mod options;
mod shell;
mod uploads;
mod watches;

pub use crate::engine::{Engine, StoreChanges};
pub use crate::error::ChatError;
pub use crate::files::{FileStamp, FileSystem};
pub use crate::options::EngineOptions;

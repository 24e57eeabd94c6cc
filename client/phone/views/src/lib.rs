//! What a user sees of the service, and what of it is stored on the device. There is no I/O and no clock here.
//!
//! The views have the shapes of the JavaScript client's (`client/js/src/types.d.ts`), and `core` follows
//! `client/js/src/core`. A test plays the same random histories through both, so change them together.
//!
//! Start with [`Views`].

mod command;
mod core;
mod json;
mod message;
mod output;

pub use self::command::{Target, UploadNews, ViewCommand};
pub use self::core::{ReplyReaders, Views};
pub use self::output::{ServiceError, ViewEffect, ViewKey};

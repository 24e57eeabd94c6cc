//! The Rust client of Campanile. It connects, sends, receives, and reconnects after any failure.
//!
//! The core makes all decisions (`core/`: requests with their retries, and the position in every conversation), and a
//! thin shell transfers the bytes (`connection`, `socket`). Each client has one task, every queue is bounded, and one
//! process can run thousands of clients. The crate's README has an example.

mod arrangement;
mod client;
mod connection;
mod core;
mod error;
mod event;
mod factors;
mod files;
mod groups;
mod later;
mod logins;
mod moment;
mod options;
mod polls;
mod privacy;
mod search;
mod session;
mod socket;
mod threads;
mod users;

pub use chat;

pub use crate::client::{Changed, Client, ConversationPage, HistoryPage, MemberPage, Range, Sent};
pub use crate::error::{ConnectError, RequestError, SendError, TlsError};
pub use crate::event::{ClientEvent, Events};
pub use crate::factors::ChangedFactors;
pub use crate::files::FileAddress;
pub use crate::later::SavedPage;
pub use crate::moment::Privacy;
pub use crate::options::{Auth, ClientOptions, CredentialsFuture, Encoding, Tls};
pub use crate::polls::PollPage;
pub use crate::privacy::AskedRight;
pub use crate::search::SearchPage;
pub use crate::session::{Session, Stats};
pub use crate::threads::{ThreadList, ThreadPage};
pub use crate::users::{Mark, Readers, RecentPage, Synced, UnreadTotal};

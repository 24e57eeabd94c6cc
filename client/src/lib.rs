//! The Rust client of Campanile. It connects, sends, receives, and reconnects after any failure.
//!
//! The core makes all decisions (`campanile-core`: requests with their retries, and positions in conversations), and a
//! thin shell transfers the bytes (`connection`, `socket`). Each client has one task, every queue is bounded, and one
//! process can run thousands of clients. The crate's README has an example.

mod arrangement;
mod call_signals;
mod calls;
mod client;
mod connection;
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
mod socket;
mod threads;
mod users;

pub use campanile_core::event::ClientEvent;
pub use campanile_core::session::{Session, Stats};
pub use chat;

pub use crate::call_signals::{CallSignals, SeatSignal};
pub use crate::calls::GroupRoom;
pub use crate::client::{Changed, Client, ConversationPage, HistoryPage, MemberPage, Range, Sent};
pub use crate::error::{ConnectError, RequestError, SendError, TlsError};
pub use crate::event::Events;
pub use crate::factors::ChangedFactors;
pub use crate::files::FileAddress;
pub use crate::later::SavedPage;
pub use crate::moment::Privacy;
pub use crate::options::{Auth, ClientOptions, CredentialsFuture, Encoding, Tls};
pub use crate::polls::PollPage;
pub use crate::privacy::AskedRight;
pub use crate::search::SearchPage;
pub use crate::threads::{ThreadList, ThreadPage};
pub use crate::users::{Mark, Readers, RecentPage, Synced, UnreadTotal};

//! Implements the privacy policy: the users' consent, and their requests about their data.
//! docs/operate/privacy-requests.md.
//!
//! - `service`: consent and requests, for sessions and for apps' backends. `receipt`: signs receipts for users.
//! - [`claims`]: checks the promises of the policy. `controls`: controls of standards, with evidence.
//! - [`erasure`]: erases users. [`disclosure`]: copies of users' data for staff and authorities.
//! - `instructions`: operations that an app has ordered on its data. `recipients`: outside recipients of personal data.
//! - `archive`: a copy of all data of a user. [`correction`]: changes by staff that users asked for. `records`: reads the audit logs of all nodes for one user.
//! - `record_search`: searches the audit logs. [`readers`]: who looked at whose data.

pub(crate) mod archive;
pub(crate) mod change_watch;
pub mod claims;
pub mod controls;
pub mod correction;
pub(crate) mod differences;
pub mod disclosure;
pub mod erasure;
pub mod instructions;
mod named_users;
pub mod readers;
pub(crate) mod record_search;
pub(crate) mod records;
pub(crate) mod service;
pub(crate) mod subject;

pub use archive::{ArchiveCopies, Archives};

pub use claims::ClaimsService;
pub use disclosure::DisclosureService;
pub use erasure::Eraser;
pub use erasure::service::ErasureService;
pub use records::RecordsService;
pub use service::PrivacyService;

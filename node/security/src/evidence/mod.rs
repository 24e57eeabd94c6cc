//! Evidence of an incident: records of all nodes' audit logs, each with its proof, and the package to hand over.
//!
//! - [`inquiry`]: requests records from other nodes. `archivist`: reads this node's.
//! - `pivot`: finds more activity of an attacker from known clues.
//! - `package`: writes packages about an incident or a period, sealed with [`age`]. [`verify`]: checks a package
//!   without a server.

pub mod age;
mod archivist;
pub mod inquiry;
mod package;
mod pivot;
pub mod verify;

pub use archivist::{AuditReader, EvidenceQuery};
pub use inquiry::Inquiries;
pub use package::{PackageContent, PackagePieces, append, gzip};
pub use package::{PackageError, PackageRequest, PackedEvidence, Packer, PackerParts, Period, PeriodRequest};
pub use pivot::{Clue, Pivot, RECENT_DEVICE_MS, Suspicion, VisitResult};

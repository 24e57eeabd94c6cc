//! The admin listener: health, status and user administration for operators, and the client for it.

mod app_people;
mod apps;
mod audit_records;
mod case_files;
mod console;
mod containments;
mod directories;
mod disclosures;
mod evidence;
mod exports;
mod filters;
mod history;
mod imports;
mod incidents;
mod keys;
mod ldap;
mod metrics;
mod names;
mod node_parts;
mod node_queries;
mod nodes;
mod opened;
mod privacy;
mod providers;
mod push;
mod requests;
mod retention;
mod rules;
mod server;
mod serving;
mod staff;
mod user_lists;
mod webhooks;

pub use crate::operators::backup_source::BackupService;
#[cfg(test)]
pub(crate) use audit_records::verb;
pub use incidents::IncidentService;
pub use node_parts::NodeParts;
#[cfg(test)]
pub(crate) use server::all_routes;
pub use server::{AdminServices, serve};
pub use staff::StaffService;

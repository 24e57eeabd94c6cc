//! Consent to data collection, data protection requests, and the erasure of users.

pub(crate) mod certificate;
pub(crate) mod consent;
mod declared;
pub mod disclosure;
pub(crate) mod erasing;
pub(crate) mod erasure;
pub(crate) mod ledger;
pub(crate) mod requests;

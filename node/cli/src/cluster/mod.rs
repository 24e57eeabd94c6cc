//! `campanile cluster`.

pub(crate) mod args;
pub(crate) mod authority;
pub(crate) mod init;
pub(crate) mod join_token;
pub(crate) mod metrics_token;
pub(crate) mod restored;
pub(crate) mod root_token;
pub(crate) mod scrub;
pub(crate) mod set;
pub(crate) mod status;
pub(crate) mod upgrade;
pub(crate) mod verify;

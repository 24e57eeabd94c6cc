//! The cluster: nodes, feature levels, apps and staff (metadata shard).

pub mod access;
pub(crate) mod app;
pub(crate) mod broadcast;
pub mod checkpoint;
pub mod closed_staff;
pub(crate) mod deferred;
pub(crate) mod filter;
pub(crate) mod founding;
pub mod ldap;
pub(crate) mod level;
pub(crate) mod nodes;
mod notice_holder;
pub mod outside;
pub mod provider;
pub mod root_token;
pub mod staff;
pub mod team;
pub(crate) mod turn;
pub(crate) mod webhook;

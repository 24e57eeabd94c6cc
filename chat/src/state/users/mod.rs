//! Data of users: accounts, items and conversation lists (home shards).

pub(crate) mod account;
pub(crate) mod address_index;
mod arrangement;
pub(crate) mod items;
pub(crate) mod later;
pub(crate) mod list;
pub(crate) mod login;
pub(crate) mod presence;
pub(crate) mod push;
pub mod relist;
pub mod reset_links;

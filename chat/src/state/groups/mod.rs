//! Members of conversations and their permissions: groups, and pairs of users.

pub(crate) mod admission;
pub mod attributes;
pub(crate) mod findable;
pub(crate) mod group;
pub(crate) mod joining;
pub(crate) mod live;
pub(crate) mod members;
pub(crate) mod membership;
pub(crate) mod moderation;
pub(crate) mod pair;
pub mod pair_repairs;
pub(crate) mod writers;

//! The part of LDAP (RFC 4511) that logins need: StartTLS, simple binds and searches, one request at a time.
//!
//! The admin of an app chooses the server. So no answer may end the node or fill its memory (ADR 122).

mod ber;
mod connection;
pub(super) mod filter;
mod messages;

pub(super) use connection::{LdapAddress, LdapConnection, WireFault};
pub(super) use messages::{LdapEntry, LdapResult, LdapSearch, codes};

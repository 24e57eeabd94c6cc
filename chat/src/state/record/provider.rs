//! Records of OpenID Connect providers, and of the logins through them.

use serde::{Deserialize, Serialize};

use crate::ids::KeyId;
use crate::provider::{LdapDirectory, ProvidedLogin, ProviderRules, ProviderSession, ProviderSettings};
use crate::state::key::Space;
use crate::stored;

/// A staff account that a provider has made. Its name is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProvidedStaff {
    pub provider: KeyId,
    /// A hash of the person's id at the provider, or the id of the entry in an LDAP directory.
    pub subject: String,
    /// The oldest comes first.
    pub logins: Vec<ProvidedLogin>,
}

stored! {
    ProviderSettings in Provider: APP {
        name: G1, issuer: G1, client_id: G1, client_secret: G1, address: G1, scopes: G1, claims: G1, roles: G1, takes_over: G1
    } => APP_SETTINGS;
    ProviderRules in ProviderRules: APP {
        issuer: G1, subject_claim: G1, required: G1, groups: G1, trust_addresses: G1, no_auth_time: G1, no_logout_page: G1
    } => APP_SETTINGS;
    LdapDirectory in LdapDirectory: APP { owner: G1, id: G1, settings: G1 } => APP_SETTINGS;
    ProviderSession in ProviderSession: DEVICE { provider: G2, session: G2, since_ms: G2 } => DEVICES;
    ProvidedStaff in ProvidedStaff: STAFF { provider: G2, subject: G2, logins: G2 } => STAFF;
}

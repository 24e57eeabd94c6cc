//! The promises of the privacy policy, and the results of checking them.

use std::sync::LazyLock;

use security::data;
use serde::{Deserialize, Serialize};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ClaimTable {
    version: u32,
    claim: Vec<Claim>,
}

/// A promise of the privacy policy.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Claim {
    pub id: String,
    /// The promise in the words of the policy.
    pub promise: String,
    /// The feature that keeps it.
    pub feature: String,
    /// Test functions that would fail if it were not kept.
    pub tests: Vec<String>,
    pub probe: ClaimProbe,
}

/// The result of checking a promise.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimVerdict {
    pub claim: String,
    pub promise: String,
    /// `None` if there is nothing to see yet: what the promise is about has not happened.
    pub holds: Option<bool>,
    pub evidence: String,
    pub at_ms: u64,
}

/// Returns all promises.
pub fn shipped() -> &'static [Claim] {
    static CLAIMS: LazyLock<Vec<Claim>> = LazyLock::new(|| {
        let table: ClaimTable =
            data::read("claims.toml", include_str!("claims.toml")).expect("the shipped claims are tested");
        assert!(table.version > 0);
        table.claim
    });
    &CLAIMS
}

/// The checks that exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClaimProbe {
    /// No listener off loopback answers without TLS.
    Listeners,
    /// A test login is recorded, with all fields that a login must have.
    Recorded,
    /// The newest changes by administrators have a record from before they were made.
    Administered,
    /// No log file contains the data of the test login in plain text.
    Sealed,
    /// All recorded fields of devices are in the dictionary.
    Dictionary,
    /// Optional fields of devices are only recorded with consent.
    Consent,
    /// No log is kept for longer than allowed.
    Retention,
    /// No request of a user about personal data is overdue.
    Requests,
    /// Every stored type is in the data map.
    DataMap,
    /// All playbooks are installed.
    Playbooks,
    /// Data that is sealed for one app cannot be opened for another one.
    Isolated,
    /// No key is left of consent that was withdrawn.
    Withdrawal,
    /// No erasure is late, and this node has no keys of erased users.
    Erasure,
    /// Apps with a list of clients reject an unknown one.
    AuthorisedApps,
    /// No copy of a user's data was made without a second person's approval.
    Disclosure,
    /// No notice to users is overdue.
    Told,
}

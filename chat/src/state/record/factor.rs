//! Records of second factors. The user or the name of the staff account is in the key.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::factor::StoredFactors;
use crate::staff::StaffRole;
use crate::state::key::Space;
use crate::stored;

/// A type of its own, because the data map has other purposes for staff than for users.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StaffFactors {
    pub factors: StoredFactors,
}

/// The roles whose accounts must have a second factor.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FactorRoles {
    pub roles: BTreeSet<StaffRole>,
}

stored! {
    StoredFactors in Factors: ACCOUNT {
        changed_ms: G2, code: G4, last_step: G2, passkeys: G3, recovery: G1, proofs: G2, proved_by: G3, proved_ms: G3,
        failures: G2, locked_until_ms: G2, last_command: G1,
    } => CREDENTIALS.preserved();
    StaffFactors in StaffFactors: STAFF { factors: G4 } => STAFF;
    FactorRoles in FactorRoles: OPERATION { roles: G1 } => STAFF;
}

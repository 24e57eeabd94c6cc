//! Lists, adds and removes second factors.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::errors::ErrorCode;
use chat::factor::{FactorAction, FactorEdit, StoredFactors, StoredPasskey};
use chat::wire::{FactorChange, FactorKind, FactorList, FactorSetup, NewPasskey, PasskeyItem, Password};
use chat::{limits, text};
use node_base::clock::unix_ms;

use super::codes::{self, CodeSecret};
use super::{FactorAttempt, FactorOwner, FactorRefusal, Factors, passkey, passkey_ids};
use crate::new_password::random_groups;

/// Four groups of four letters and digits: about 79 random bits, so guesses need no limit.
const RECOVERY_GROUPS: usize = 4;
const NO_PASSKEYS: (ErrorCode, &str) =
    (ErrorCode::InvalidField, "passkeys need a page whose address has a name and HTTPS, or is localhost");

/// The result of a change.
pub struct FactorsChanged {
    pub factors: FactorList,
    /// Only after the first factor and after a renewal.
    pub recovery_codes: Vec<Password>,
    /// The version of the factors after the change.
    pub changed_ms: u64,
}

impl Factors {
    pub fn list(&self, owner: &FactorOwner, stored: &StoredFactors, origin: Option<&str>) -> FactorList {
        let passkeys = stored.passkeys.iter().map(|passkey| PasskeyItem {
            id: passkey.id.clone(),
            name: self.open(owner, &passkey.name),
            origin: passkey.origin.clone(),
            created_ms: passkey.created_ms,
            used_ms: passkey.used_ms,
        });
        FactorList {
            code: stored.code.is_some(),
            recovery_codes: stored.recovery.len(),
            passkeys: passkeys.collect(),
            may_add_passkey: origin.and_then(passkey::rp_id).is_some(),
            available: true,
        }
    }

    /// The data for a new factor. `service` is the name under which the owner's device lists it.
    pub async fn prepare(
        &self,
        owner: &FactorOwner,
        kind: FactorKind,
        service: &str,
        origin: Option<&str>,
    ) -> Result<FactorSetup, FactorRefusal> {
        let name = match owner {
            FactorOwner::User(identity) => identity.user.as_str(),
            FactorOwner::Staff(name) => name.as_str(),
        };
        if kind == FactorKind::Code {
            let secret = CodeSecret::generate().map_err(|_| ErrorCode::Internal)?;
            let uri = secret.uri(service, name);
            let qr = codes::qr_picture(&uri).ok_or(ErrorCode::Internal)?;
            return Ok(FactorSetup::Code { secret: Password(secret.reveal()), uri: Password(uri), qr: Password(qr) });
        }
        let rp_id = origin.and_then(passkey::rp_id).ok_or(NO_PASSKEYS)?;
        let stored = self.read(owner).await?;
        // A device replaces a passkey that has the same user id, even if it is for another port or is never stored here.
        let mut user_id = [0; 16];
        getrandom::fill(&mut user_id).map_err(|_| ErrorCode::Internal)?;
        Ok(FactorSetup::Passkey {
            challenge: self.stamp(&setup_purpose(owner, &stored), unix_ms()),
            rp_id: rp_id.to_owned(),
            rp_name: service.to_owned(),
            user_id: URL_SAFE_NO_PAD.encode(user_id),
            user_name: name.to_owned(),
            algorithms: passkey::ALGORITHMS.to_vec(),
            exclude: passkey_ids(&stored, origin),
        })
    }

    /// Carries out a change. An owner with a factor must prove it, unless the caller's last proof, at `proved_ms`, is
    /// fresh. So the last recovery code is enough both to log in and to set up a new phone.
    pub async fn change(
        &self,
        owner: &FactorOwner,
        change: &FactorChange,
        attempt: &FactorAttempt<'_>,
        proved_ms: impl FnOnce(&StoredFactors) -> Option<u64>,
    ) -> Result<FactorsChanged, FactorRefusal> {
        let stored = self.read(owner).await?;
        // Checked first, so that a mistake in it does not use up a recovery code.
        let edit = self.edit_of(owner, &stored, change, attempt.origin)?;
        // The log accepts the change only for the version of `stored`, so two removals at once cannot both pass.
        if let FactorOwner::User(identity) = owner
            && removes_last(&stored, &edit)
            && self.is_required(&identity.app)?
        {
            let message = "the app requires a second factor: add another one before you remove this one";
            return Err((ErrorCode::FactorSetupRequired, message).into());
        }
        let is_fresh = proved_ms(&stored).is_some_and(|at_ms| unix_ms().abs_diff(at_ms) < limits::FACTOR_FRESH_MS);
        if stored.is_set() && (attempt.proof.is_some() || !is_fresh) {
            self.prove(owner, &stored, attempt).await?;
        }
        let is_addition = matches!(edit, FactorEdit::SetCode { .. } | FactorEdit::AddPasskey(_));
        let renews = edit == FactorEdit::RenewRecoveryCodes || (is_addition && !stored.is_set());
        let recovery_codes = if renews { new_recovery_codes()? } else { Vec::new() };
        let recovery = recovery_codes.iter().map(|code| codes::recovery_hash(&code.0)).collect();
        let action = FactorAction::Change { changed_ms: stored.changed_ms, edit, recovery };
        let changed_ms = self.submit(owner, attempt.device, action).await?;
        let factors = self.list(owner, &self.read(owner).await?, attempt.origin);
        Ok(FactorsChanged { factors, recovery_codes, changed_ms })
    }

    /// Removes all factors, for an owner who has lost them. Returns true if there were any.
    pub async fn reset(&self, owner: &FactorOwner) -> Result<bool, ErrorCode> {
        if !self.read(owner).await?.is_set() {
            return Ok(false);
        }
        self.submit(owner, None, FactorAction::Reset).await.map(|_| true)
    }

    fn edit_of(
        &self,
        owner: &FactorOwner,
        stored: &StoredFactors,
        change: &FactorChange,
        origin: Option<&str>,
    ) -> Result<FactorEdit, FactorRefusal> {
        let invalid = |message: &'static str| FactorRefusal::from((ErrorCode::InvalidField, message));
        Ok(match change {
            FactorChange::AddCode { secret, code } => {
                let parsed = CodeSecret::parse(&secret.0).ok_or_else(|| invalid("the setup secret is invalid"))?;
                let step = parsed.step_of(&codes::normalized(&code.0), unix_ms());
                let step =
                    step.ok_or_else(|| invalid("the code is wrong: check the clock of the phone, and try again"))?;
                FactorEdit::SetCode { secret: self.seal(owner, &secret.0)?, step }
            }
            FactorChange::AddPasskey(new) => FactorEdit::AddPasskey(self.new_passkey(owner, stored, new, origin)?),
            FactorChange::RemoveCode => FactorEdit::RemoveCode,
            FactorChange::RemovePasskey { id } if stored.passkeys.iter().any(|passkey| passkey.id == *id) => {
                FactorEdit::RemovePasskey { id: id.clone() }
            }
            FactorChange::RemovePasskey { .. } => return Err((ErrorCode::NoSuchResource, "no such passkey").into()),
            FactorChange::RenewRecoveryCodes => FactorEdit::RenewRecoveryCodes,
        })
    }

    fn new_passkey(
        &self,
        owner: &FactorOwner,
        stored: &StoredFactors,
        new: &NewPasskey,
        origin: Option<&str>,
    ) -> Result<StoredPasskey, FactorRefusal> {
        if stored.passkeys.len() >= limits::PASSKEYS {
            return Err(ErrorCode::LimitReached.into());
        }
        if text::check_name(&new.name).is_err() {
            return Err((ErrorCode::InvalidField, "the passkey needs a short name of one line").into());
        }
        let purpose = setup_purpose(owner, stored);
        let made = passkey::register(new, origin.ok_or(NO_PASSKEYS)?, &self.top_origins(owner), |challenge| {
            self.is_challenge(&purpose, challenge)
        });
        let made = made.map_err(|reason| (ErrorCode::InvalidField, reason))?;
        Ok(StoredPasskey { name: self.seal(owner, &new.name)?, ..made })
    }
}

fn removes_last(stored: &StoredFactors, edit: &FactorEdit) -> bool {
    match edit {
        FactorEdit::RemoveCode => stored.code.is_some() && stored.passkeys.is_empty(),
        FactorEdit::RemovePasskey { .. } => stored.code.is_none() && stored.passkeys.len() == 1,
        FactorEdit::SetCode { .. } | FactorEdit::AddPasskey(_) | FactorEdit::RenewRecoveryCodes => false,
    }
}

/// Binds a challenge to the account and to the version of its factors, which the new passkey raises.
fn setup_purpose(owner: &FactorOwner, stored: &StoredFactors) -> String {
    format!("setup {} {}", owner.label(), stored.changed_ms)
}

fn new_recovery_codes() -> Result<Vec<Password>, ErrorCode> {
    let new_code = |_| random_groups(RECOVERY_GROUPS).map(|code| Password(code.to_string()));
    (0..limits::RECOVERY_CODES).map(new_code).collect::<Result<_, _>>().map_err(|_| ErrorCode::Internal)
}

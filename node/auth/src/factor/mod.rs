//! The second factor of users and staff. This shell checks a proof, and proposes the result. The log then decides
//! whether it counts ([`chat::factor`]). ADR 123.
//!
//! - `codes`: one-time codes and recovery codes. `passkey`: the verifier for WebAuthn.
//! - `changes`: lists, adds and removes factors.
//!
//! **Invariant:** a client learns whether a one-time code was right only after the log has counted the try.

mod changes;
mod codes;
mod passkey;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::command::{ClusterCommand, Command, Outcome, UserCommand};
use chat::errors::ErrorCode;
use chat::factor::{FactorAction, FactorCommand, StoredFactors};
use chat::ids::{AppId, DeviceId, KeyId, ShardId};
use chat::limits;
use chat::login::LoginCommand;
use chat::sealed::SealedText;
use chat::staff::StaffCommand;
use chat::state::{apps, factors};
use chat::wire::{FactorOffer, FactorProof, PasskeyAssertion, PasskeyRequest, Password, WireError};
use cluster::outcome::code_of;
use cluster::{Cluster, ShardView};
use node_base::access_seal::access_sealer;
use node_base::clock::unix_ms;
use node_base::fresh_read::read_failure;
use storage::{TextKind, Texts, WordSealer};
use uuid::Uuid;
use zeroize::Zeroizing;

use super::Identity;

pub use changes::FactorsChanged;
pub use codes::{CodeSecret, qr_rows};

/// The account that has the factors.
#[derive(Debug, Clone)]
pub enum FactorOwner {
    User(Identity),
    Staff(KeyId),
}

/// The parts of a request that concern the second factor.
#[derive(Debug, Clone, Copy)]
pub struct FactorAttempt<'a> {
    pub proof: Option<&'a FactorProof>,
    /// The origin of the client's page.
    pub origin: Option<&'a str>,
    /// The device of a user.
    pub device: Option<&'a DeviceId>,
}

/// The reason why a request that involves the second factor failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FactorRefusal {
    pub code: ErrorCode,
    pub message: &'static str,
    pub retry_after_ms: Option<u64>,
    /// Only if another proof would help.
    pub offer: Option<Box<FactorOffer>>,
}

impl From<(ErrorCode, &'static str)> for FactorRefusal {
    fn from((code, message): (ErrorCode, &'static str)) -> Self {
        Self { code, message, retry_after_ms: None, offer: None }
    }
}

impl From<ErrorCode> for FactorRefusal {
    fn from(code: ErrorCode) -> Self {
        let message = match code {
            ErrorCode::FactorRequired => {
                "this account has a second factor: give a code or a passkey, with a client that can ask for one"
            }
            ErrorCode::FactorSetupRequired => "the app requires a second factor: add one with POST /v1/account/factor",
            ErrorCode::WrongFactor => "the code or passkey is wrong, or was used before",
            ErrorCode::FactorLocked => "too many wrong codes: wait, or use a recovery code or a passkey",
            ErrorCode::LimitReached => "the account has too many passkeys: remove one",
            ErrorCode::IdConflict => "the second factors have changed in the meantime: reload them",
            ErrorCode::NoSuchResource => "the account has no second factor",
            _ => "the second factor cannot be checked or stored now",
        };
        (code, message).into()
    }
}

impl FactorRefusal {
    /// Adds the details to the error for a client.
    pub fn complete(self, error: &mut WireError) {
        error.retry_after_ms = self.retry_after_ms.or(error.retry_after_ms);
        error.factor = self.offer;
    }
}

impl FactorOwner {
    /// A name that no other account has. Ids contain no spaces.
    fn label(&self) -> String {
        match self {
            Self::User(Identity { app, user }) => format!("user {app} {user}"),
            Self::Staff(name) => format!("staff {name}"),
        }
    }
}

/// The node's service for second factors. It keeps no state, so each step of a client may reach another node.
#[derive(Clone)]
pub struct Factors {
    cluster: Cluster,
    texts: Texts,
    /// Seals the secrets of staff, who have no keys of their own, and challenges.
    sealer: WordSealer,
}

impl Factors {
    pub fn new(cluster: Cluster, texts: Texts, sealer: WordSealer) -> Self {
        Self { cluster, texts, sealer }
    }

    /// Requires a proof if the owner has a second factor. Returns true if the owner has one.
    pub async fn check(&self, owner: &FactorOwner, attempt: &FactorAttempt<'_>) -> Result<bool, FactorRefusal> {
        let stored = self.read(owner).await?;
        if stored.is_set() {
            self.prove(owner, &stored, attempt).await?;
        }
        Ok(stored.is_set())
    }

    /// Returns true if the app's users need a second factor beside a password. The check of credentials that comes
    /// before has brought the metadata shard up to date.
    pub fn is_required(&self, app: &AppId) -> Result<bool, ErrorCode> {
        let meta = self.cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?;
        Ok(apps::logins(&meta, app).map_err(read_failure)?.require_factor)
    }

    /// A proof for one login of a user who has just proved a factor outside a session, and whose phone still shows the
    /// used code. It ends with the next proof or change. Without it, the login asks for a factor.
    pub async fn pass(&self, owner: &FactorOwner) -> Option<FactorProof> {
        // The replica must have the proof that was just given.
        self.cluster.read_barrier(self.shard_of(owner)).await.ok()?;
        let stored = self.read(owner).await.ok().filter(StoredFactors::is_set)?;
        Some(FactorProof::Code(Password(self.stamp(&pass_purpose(owner, &stored), unix_ms()))))
    }

    /// Reads linearizably: a factor that was added on another node a moment ago counts here.
    pub async fn read(&self, owner: &FactorOwner) -> Result<StoredFactors, ErrorCode> {
        let shard = self.shard_of(owner);
        self.cluster.access_barrier(shard).await.map_err(|error| code_of(&error))?;
        let read = |view: &ShardView| match owner {
            FactorOwner::User(Identity { app, user }) => factors::of_user(view, app, user),
            FactorOwner::Staff(name) => factors::of_staff(view, name),
        };
        self.cluster.reading(shard, read).await.ok_or(ErrorCode::Internal)?.map_err(|error| {
            tracing::error!(target: "node::auth::factor", event = "account_unreadable", %error, "cannot read the second factors of an account");
            ErrorCode::Unavailable
        })
    }

    /// Checks the attempt's proof and uses it up.
    pub async fn prove(
        &self,
        owner: &FactorOwner,
        stored: &StoredFactors,
        attempt: &FactorAttempt<'_>,
    ) -> Result<(), FactorRefusal> {
        let action = match attempt.proof {
            None => Err(ErrorCode::FactorRequired),
            Some(FactorProof::Code(pass)) if self.is_challenge(&pass_purpose(owner, stored), &pass.0) => {
                Ok(FactorAction::UsePass { proofs: stored.proofs })
            }
            Some(FactorProof::Code(typed)) => self.code_action(owner, stored, &codes::normalized(&typed.0)),
            Some(FactorProof::Passkey(assertion)) => self.passkey_action(owner, stored, assertion),
        };
        let code = match action {
            Ok(action) => {
                let is_wrong = matches!(action, FactorAction::TryCode { step: None, .. });
                match self.submit(owner, attempt.device, action).await {
                    Ok(_) if is_wrong => ErrorCode::WrongFactor,
                    Ok(_) => return Ok(()),
                    Err(code) => code,
                }
            }
            Err(code) => code,
        };
        Err(self.refusal(code, owner, stored, attempt.origin))
    }

    /// The refusal with this code, and the proofs that the next attempt can give.
    pub fn refusal(
        &self,
        code: ErrorCode,
        owner: &FactorOwner,
        stored: &StoredFactors,
        origin: Option<&str>,
    ) -> FactorRefusal {
        if !matches!(code, ErrorCode::FactorRequired | ErrorCode::WrongFactor | ErrorCode::FactorLocked) {
            return code.into();
        }
        let ids = passkey_ids(stored, origin);
        let passkey = origin.and_then(passkey::rp_id).filter(|_| !ids.is_empty()).map(|rp_id| PasskeyRequest {
            challenge: self.stamp(&login_purpose(owner, stored), unix_ms()),
            rp_id: rp_id.to_owned(),
            ids,
        });
        let offer = FactorOffer { code: stored.code.is_some(), recovery: !stored.recovery.is_empty(), passkey };
        // Guesses on other nodes may have begun the lock after `stored` was read.
        let wait_ms = stored.locked_until_ms.checked_sub(unix_ms()).unwrap_or(limits::FACTOR_LOCK_MS);
        let retry_after_ms = (code == ErrorCode::FactorLocked).then_some(wait_ms);
        FactorRefusal { retry_after_ms, offer: Some(Box::new(offer)), ..FactorRefusal::from(code) }
    }

    fn code_action(&self, owner: &FactorOwner, stored: &StoredFactors, code: &str) -> Result<FactorAction, ErrorCode> {
        if !codes::is_one_time(code) {
            let hash = codes::recovery_hash(code);
            let is_unused = stored.recovery.contains(&hash);
            return if is_unused { Ok(FactorAction::UseRecoveryCode { hash }) } else { Err(ErrorCode::WrongFactor) };
        }
        let sealed = stored.code.as_ref().ok_or(ErrorCode::WrongFactor)?;
        let now_ms = unix_ms();
        if now_ms < stored.locked_until_ms {
            return Err(ErrorCode::FactorLocked);
        }
        let secret = CodeSecret::parse(&Zeroizing::new(self.open(owner, sealed)));
        let step = secret.and_then(|secret| secret.step_of(code, now_ms));
        Ok(FactorAction::TryCode { changed_ms: stored.changed_ms, step })
    }

    fn passkey_action(
        &self,
        owner: &FactorOwner,
        stored: &StoredFactors,
        assertion: &PasskeyAssertion,
    ) -> Result<FactorAction, ErrorCode> {
        let known = stored.passkeys.iter().find(|known| known.id == assertion.id).ok_or(ErrorCode::WrongFactor)?;
        let purpose = login_purpose(owner, stored);
        let counter = passkey::verify(assertion, known, &self.top_origins(owner), |challenge| {
            self.is_challenge(&purpose, challenge)
        });
        let counter = counter.map_err(|reason| {
            tracing::debug!(target: "node::auth::factor", reason, "a passkey was refused");
            ErrorCode::WrongFactor
        })?;
        Ok(FactorAction::UsePasskey { id: known.id.clone(), proofs: stored.proofs, counter })
    }

    /// The sites that may show the owner's page in a frame: the app's clients. The console is never in a frame.
    fn top_origins(&self, owner: &FactorOwner) -> Vec<String> {
        let FactorOwner::User(identity) = owner else { return Vec::new() };
        let app = node_base::apps::record(&self.cluster, &identity.app).ok().flatten();
        app.into_iter().flat_map(|app| app.clients).map(String::from).collect()
    }

    /// Proposes the action. Returns the factors' `changed_ms`.
    async fn submit(
        &self,
        owner: &FactorOwner,
        device: Option<&DeviceId>,
        action: FactorAction,
    ) -> Result<u64, ErrorCode> {
        let command = Box::new(FactorCommand { id: Uuid::new_v4(), device: device.cloned(), action });
        let command = match owner.clone() {
            FactorOwner::User(Identity { app, user }) => {
                Command::User { app, user, command: UserCommand::Login { command: LoginCommand::Factor { command } } }
            }
            FactorOwner::Staff(name) => {
                Command::Cluster(ClusterCommand::Staff { command: Box::new(StaffCommand::Factor { name, command }) })
            }
        };
        let proposed = Box::pin(self.cluster.submit(self.shard_of(owner), command)).await;
        match proposed.map_err(|error| code_of(&error))?.outcome {
            Outcome::Applied { seq, .. } => Ok(seq),
            Outcome::Rejected(code) => Err(code),
        }
    }

    fn shard_of(&self, owner: &FactorOwner) -> ShardId {
        match owner {
            FactorOwner::User(Identity { app, user }) => self.cluster.home_shard(app, user),
            FactorOwner::Staff(_) => ShardId::META,
        }
    }

    fn seal(&self, owner: &FactorOwner, plain: &str) -> Result<SealedText, ErrorCode> {
        match owner {
            FactorOwner::User(Identity { app, user }) => {
                self.texts.seal(app, user, TextKind::Factor, plain).map_err(|_| ErrorCode::UserErased)
            }
            FactorOwner::Staff(_) => Ok(SealedText::new(seal_bytes(&self.sealer, &owner.label(), plain.as_bytes()))),
        }
    }

    /// Returns an empty text if the sealed one cannot be read.
    fn open(&self, owner: &FactorOwner, sealed: &SealedText) -> String {
        match owner {
            FactorOwner::User(Identity { app, user }) => self.texts.open(app, user, TextKind::Factor, sealed),
            FactorOwner::Staff(_) => {
                let plain = open_bytes(&self.sealer, &owner.label(), sealed.as_str());
                plain.and_then(|plain| String::from_utf8(plain).ok()).unwrap_or_default()
            }
        }
    }

    /// A random text that only nodes of this cluster can make. It has a time, and is valid for `purpose` alone.
    pub fn stamp(&self, purpose: &str, time_ms: u64) -> String {
        seal_bytes(&access_sealer(&self.cluster, &self.sealer), purpose, &time_ms.to_be_bytes())
    }

    /// The time in a [`Self::stamp`]. `None` if it was not made for `purpose`, or is `max_age_ms` old.
    pub fn stamped_ms(&self, purpose: &str, stamp: &str, max_age_ms: u64) -> Option<u64> {
        let sealer = access_sealer(&self.cluster, &self.sealer);
        let time_ms = u64::from_be_bytes(open_bytes(&sealer, purpose, stamp)?.try_into().ok()?);
        (unix_ms().abs_diff(time_ms) < max_age_ms).then_some(time_ms)
    }

    fn is_challenge(&self, purpose: &str, challenge: &str) -> bool {
        self.stamped_ms(purpose, challenge, limits::FACTOR_FRESH_MS).is_some()
    }
}

fn seal_bytes(sealer: &WordSealer, purpose: &str, plain: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(sealer.seal(&format!("factor {purpose}"), plain))
}

fn open_bytes(sealer: &WordSealer, purpose: &str, sealed: &str) -> Option<Vec<u8>> {
    sealer.open(&format!("factor {purpose}"), &URL_SAFE_NO_PAD.decode(sealed).ok()?).ok()
}

/// Binds a challenge to the account and to the number of its proofs, so that it works once.
fn login_purpose(owner: &FactorOwner, stored: &StoredFactors) -> String {
    format!("login {} {} {}", owner.label(), stored.changed_ms, stored.proofs)
}

/// Differs from [`login_purpose`], whose stamps everybody with the password gets.
fn pass_purpose(owner: &FactorOwner, stored: &StoredFactors) -> String {
    format!("user pass {}", login_purpose(owner, stored))
}

fn passkey_ids(stored: &StoredFactors, origin: Option<&str>) -> Vec<String> {
    let of_origin = stored.passkeys.iter().filter(|passkey| Some(passkey.origin.as_str()) == origin);
    of_origin.map(|passkey| passkey.id.clone()).collect()
}

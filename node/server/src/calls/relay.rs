//! Short-lived passwords for a TURN relay, as coturn's `use-auth-secret` checks them: the user name begins with its
//! expiry, and the password is an HMAC of that name.

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chat::ids::{AppId, UserId};
use chat::wire::IceServer;
use node_base::config::{CallsSection, SecretError, read_token};
use uuid::Uuid;

/// A password opens allocations for this long. coturn lets an open allocation outlive it.
pub(super) const PASSWORD_LIFETIME_S: u64 = 3_600;
const DAY_S: u64 = 86_400;

pub(super) struct RelayAccess {
    urls: Vec<String>,
    key: hmac::Key,
    /// Only this process knows the salt, so the relay cannot tell whose a pseudonym is.
    salt: Uuid,
}

pub(super) struct RelayLogin {
    pub(super) username: String,
    pub(super) password: String,
}

impl RelayAccess {
    /// `None` if there is no relay.
    pub(super) fn open(calls: &CallsSection) -> Result<Option<Self>, SecretError> {
        let Some(file) = calls.relay_secret_file.as_ref().filter(|_| !calls.relays.is_empty()) else { return Ok(None) };
        let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, read_token(file)?.as_bytes());
        Ok(Some(Self { urls: calls.relays.iter().map(ToString::to_string).collect(), key, salt: Uuid::new_v4() }))
    }

    /// The relay counts its quota by name, so a user keeps one pseudonym for a day.
    pub(super) fn server_for(&self, app: &AppId, user: &UserId, until_s: u64) -> IceServer {
        let pseudonym = blake3::hash(format!("{}:{app}:{user}:{}", self.salt, until_s / DAY_S).as_bytes()).to_hex();
        let RelayLogin { username, password } = self.login(&pseudonym[..16], until_s);
        IceServer::turn(self.urls.clone(), username, password)
    }

    pub(super) fn login(&self, name: &str, until_s: u64) -> RelayLogin {
        let username = format!("{until_s}:{name}");
        RelayLogin { password: STANDARD.encode(hmac::sign(&self.key, username.as_bytes())), username }
    }
}

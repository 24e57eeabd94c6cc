//! Connections to Apple. Apple accepts the tokens of one team alone on a connection, wants connections to stay open, and
//! refuses teams that sign new tokens too often. So apps with the same key share a connection and its token.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use jsonwebtoken::{Algorithm, Header};
use node_base::clock::unix_ms;
use node_base::net::outbound::Outbound;
use node_control::push_credentials::PushCredentials;
use parking_lot::Mutex;
use serde_json::json;

use super::carriers::{PushOutcome, TOKEN_S, sign_token};

/// The open connections, by server, team and key. Clones share their state.
#[derive(Clone, Default)]
pub(super) struct AppleConnections(Arc<Mutex<HashMap<[u8; 32], Weak<AppleConnection>>>>);

pub(super) struct AppleConnection {
    pub(super) outbound: Outbound,
    /// The signed token, with the time until which it is used, in Unix seconds.
    token: Mutex<Option<(String, u64)>>,
}

impl AppleConnections {
    /// Returns none if the credentials are not for Apple.
    pub(super) fn open(&self, outbound: &Outbound, credentials: &PushCredentials) -> Option<Arc<AppleConnection>> {
        let PushCredentials::Apns { team, key_id, key, server, .. } = credentials else { return None };
        let name = blake3::hash(json!([server, team, key_id, key]).to_string().as_bytes());
        let mut all = self.0.lock();
        all.retain(|_, connection| connection.strong_count() > 0);
        if let Some(connection) = all.get(name.as_bytes()).and_then(Weak::upgrade) {
            return Some(connection);
        }
        let outbound = outbound.with_own_connections();
        let connection = Arc::new(AppleConnection { outbound, token: Mutex::default() });
        all.insert(*name.as_bytes(), Arc::downgrade(&connection));
        Some(connection)
    }
}

impl AppleConnection {
    pub(super) fn token(&self, credentials: &PushCredentials) -> Result<String, PushOutcome> {
        let PushCredentials::Apns { team, key_id, .. } = credentials else { return Err(PushOutcome::Gone) };
        let now_s = unix_ms() / 1_000;
        let mut token = self.token.lock();
        if let Some((token, _)) = token.as_ref().filter(|(_, until_s)| now_s < *until_s) {
            return Ok(token.clone());
        }
        let header = Header { kid: Some(key_id.clone()), ..Header::new(Algorithm::ES256) };
        let signed = sign_token(credentials, header, &json!({ "iss": team, "iat": now_s }))?;
        *token = Some((signed.clone(), now_s + TOKEN_S));
        Ok(signed)
    }

    /// Has the next notification sign a new token, unless another one has done so already.
    pub(super) fn renew_token(&self, expired: &str) {
        let mut token = self.token.lock();
        if token.as_ref().is_some_and(|(current, _)| current == expired) {
            *token = None;
        }
    }
}

//! Signs tokens as an app's backend does in its own language. For the command line, the demo, the load generator and
//! tests.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use chat::ids::{AppId, GroupId, UserId};
use chat::wire::Credentials;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use serde::Serialize;
use uuid::Uuid;

/// The default lifetime of a token.
const LIFETIME: Duration = Duration::from_secs(12 * 3_600);

#[derive(Debug, thiserror::Error)]
pub enum SignError {
    #[error("not an Ed25519 private key in PKCS#8 PEM")]
    Key(#[source] jsonwebtoken::errors::Error),
    #[error("the token could not be signed")]
    Sign(#[source] jsonwebtoken::errors::Error),
}

#[derive(Serialize)]
struct SignedClaims<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    sub: Option<&'a UserId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    watch: Option<&'a [GroupId]>,
    aud: &'a str,
    iat: u64,
    exp: u64,
    /// Set for a token that only one device may use: use by another device is detected.
    #[serde(skip_serializing_if = "Option::is_none")]
    device_jti: Option<Uuid>,
}

/// Holds an app's signing key.
#[derive(Clone)]
pub struct TokenSigner {
    app: AppId,
    key: EncodingKey,
    lifetime: Duration,
    /// Several devices may use one token.
    multi_device: bool,
}

impl TokenSigner {
    /// `pem` is the content of `apps/main.key`, which `campanile cluster init` writes.
    pub fn new(app: AppId, pem: &str) -> Result<Self, SignError> {
        let key = EncodingKey::from_ed_pem(pem.as_bytes()).map_err(SignError::Key)?;
        Ok(Self { app, key, lifetime: LIFETIME, multi_device: false })
    }

    /// Sets the lifetime of the tokens. The service accepts a day at most.
    pub fn with_lifetime(self, lifetime: Duration) -> Self {
        Self { lifetime, ..self }
    }

    /// Allows several devices to use one token, as happens if a user copies it.
    pub fn for_many_devices(self) -> Self {
        Self { multi_device: true, ..self }
    }

    /// Credentials for `user`, valid from now on for twelve hours, or as [`Self::with_lifetime`] sets.
    pub fn credentials(&self, user: &UserId) -> Result<Credentials, SignError> {
        self.sign(Some(user), None)
    }

    /// Credentials with which any number of guests watch these live rooms.
    pub fn guest_credentials(&self, rooms: &[GroupId]) -> Result<Credentials, SignError> {
        self.sign(None, Some(rooms))
    }

    fn sign(&self, sub: Option<&UserId>, watch: Option<&[GroupId]>) -> Result<Credentials, SignError> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let iat = now.as_secs();
        let exp = (now + self.lifetime).as_secs();
        let device_jti = (sub.is_some() && !self.multi_device).then(Uuid::now_v7);
        let claims = SignedClaims { sub, watch, aud: self.app.as_str(), iat, exp, device_jti };
        let token =
            jsonwebtoken::encode(&Header::new(Algorithm::EdDSA), &claims, &self.key).map_err(SignError::Sign)?;
        Ok(Credentials::Token(token))
    }
}

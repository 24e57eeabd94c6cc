//! What the user logs in with: tokens of the app, a password, a provider's ticket, or the secret of an earlier login.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::options::EngineOptions;
use crate::shell::NEVER;

/// A token is renewed so long before its end, but not before four fifths of its life are over.
const RENEW_AHEAD_MS: u64 = 60_000;
const RENEW_PAUSE_MS: u64 = 10_000;
/// The first new token may be as old as the logins that were just revoked, because a token's time has whole seconds.
const REFUSED_TOKENS: u32 = 3;

#[derive(PartialEq, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case", rename_all_fields = "camelCase")]
pub(crate) enum Login {
    Token,
    Password {
        password: String,
        new_password: Option<String>,
        code: Option<String>,
        passkey: Option<Value>,
    },
    Provider {
        ticket: String,
        verifier: String,
        code: Option<String>,
        passkey: Option<Value>,
    },
    /// The secret in the store.
    #[serde(skip)]
    Stored,
}

impl Login {
    /// Returns whether the user has just entered it.
    pub(crate) fn is_entered(&self) -> bool {
        matches!(self, Self::Password { .. } | Self::Provider { .. })
    }

    /// The field `auth` of the frame `login`.
    pub(crate) fn auth(&self, options: &EngineOptions, tokens: &Tokens, secret: Option<&str>) -> Value {
        let (kind, mut fields) = match self {
            Self::Token => return json!({"token": tokens.current}),
            Self::Password { password, new_password: None, .. } => ("password", json!({"password": password})),
            Self::Password { password, new_password, .. } => {
                ("new_password", json!({"password": password, "new": new_password}))
            }
            Self::Provider { ticket, verifier, .. } => ("provider", json!({"ticket": ticket, "verifier": verifier})),
            Self::Stored => ("stay", json!({"secret": secret})),
        };
        fields["app"] = json!(options.app());
        fields["user"] = json!(options.user);
        json!({kind: fields})
    }

    pub(crate) fn factor(&self) -> Option<Value> {
        let (Self::Password { code, passkey, .. } | Self::Provider { code, passkey, .. }) = self else { return None };
        let code = code.as_ref().map(|code| json!({"code": code}));
        code.or_else(|| passkey.as_ref().map(|passkey| json!({"passkey": passkey})))
    }
}

/// A login with the last token, when the app has no new one. The backend of an erased user issues none, so nothing else
/// would tell the device of the erasure.
pub(crate) struct TokenInquiry {
    /// Why the app has no token.
    pub(crate) cause: String,
    /// The app has said that asking again would not help.
    pub(crate) is_final: bool,
}

/// The app's token, and when it needs another one.
#[derive(Default)]
pub(crate) struct Tokens {
    pub(crate) current: Option<String>,
    pub(crate) renew_ms: Option<u64>,
    /// The app's last token, if the service has found it expired. Apps cache tokens, and may return it again.
    pub(crate) expired: Option<String>,
    /// Known once the service has accepted the token.
    ends_ms: Option<u64>,
    /// New tokens that were refused in a row.
    refusals: u32,
}

impl Tokens {
    pub(crate) fn set(&mut self, token: &str) {
        *self = Self { current: Some(token.to_owned()), refusals: self.refusals, ..Self::default() };
    }

    pub(crate) fn lasts_until(&self, time_ms: u64) -> bool {
        self.current.is_some() && self.ends_ms.unwrap_or(NEVER) > time_ms
    }

    pub(crate) fn accepted(&mut self, life_ms: u64, now_ms: u64) {
        self.refusals = 0;
        self.ends_ms = Some(now_ms + life_ms);
        self.renew_ms = Some(now_ms + life_ms.saturating_sub(RENEW_AHEAD_MS).max(life_ms / 5 * 4).max(RENEW_PAUSE_MS));
    }

    pub(crate) fn renew_later(&mut self, now_ms: u64) {
        self.renew_ms = Some(now_ms + RENEW_PAUSE_MS);
    }

    /// Drops a refused token. Returns the pause before an attempt with a new one, if that may help.
    pub(crate) fn refused(&mut self, error: &str) -> Option<u64> {
        self.expired = self.current.take().filter(|_| error == "token_expired");
        if self.ends_ms.is_some() || self.expired.is_some() {
            return Some(0);
        }
        self.refusals += 1;
        (error == "login_revoked" && self.refusals < REFUSED_TOKENS).then_some(1_000)
    }
}

/// Apps most often return an error page or a JSON object by mistake.
pub(crate) fn is_jwt(token: &str) -> bool {
    token.split('.').count() == 3 && token.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

/// Returns the app that a token names. Only the service verifies it.
pub(crate) fn audience_of(token: &str) -> Option<String> {
    let claims: Value = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?).ok()?;
    claims["aud"].as_str().or(claims["aud"][0].as_str()).map(str::to_owned)
}

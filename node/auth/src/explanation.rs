//! Explains a refused login to the developer of an app, who runs the node. Clients never get these sentences: they
//! would help an attacker. Pure: the time comes in.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::app::is_forbidden_for_new;
use chat::ids::UserId;
use chat::limits;
use chat::wire::Credentials;
use serde_json::{Map, Value};

use super::token::{GUEST_ROOMS, rooms_in};
use super::{AuthError, Refusal, TokenFault};

/// Characters of a text that is no token, which are enough to recognize it.
const SHOWN: usize = 24;
/// Times before this one are durations by mistake, and times after the other one are in milliseconds. Unix seconds.
const EARLIEST_S: f64 = 1e9;
const LATEST_S: f64 = 1e11;

/// Why a login was refused.
#[derive(Debug, PartialEq, Eq)]
pub struct LoginExplanation {
    /// The user that the credentials name.
    pub user: Option<String>,
    /// `None` if the client gets the reason, too.
    pub reason: Option<String>,
    /// The token has to be signed with the app's key.
    pub needs_key: bool,
}

pub fn explain(credentials: &Credentials, error: AuthError, now_s: u64) -> LoginExplanation {
    match credentials {
        Credentials::Password { user, .. }
        | Credentials::Stay { user, .. }
        | Credentials::NewPassword { user, .. }
        | Credentials::Provider { user, .. } => {
            LoginExplanation { user: Some(user.to_string()), reason: password_reason(user, error), needs_key: false }
        }
        Credentials::Token(token) => {
            let parts = TokenParts::read(token);
            let user = parts.as_ref().ok().and_then(|parts| parts.claims.get("sub")).and_then(Value::as_str);
            let needs_key = matches!(
                error,
                AuthError::Refused(Refusal::Token(
                    TokenFault::Algorithm | TokenFault::SharedSecret | TokenFault::Unsigned | TokenFault::Signature
                ))
            );
            let user = user.map(str::to_owned);
            match (error, &parts) {
                (AuthError::Refused(Refusal::Token(TokenFault::Form)), Err(reason)) => {
                    LoginExplanation { user, reason: Some(reason.clone()), needs_key }
                }
                (_, Ok(parts)) => {
                    let reason = parts.reason(error, now_s);
                    LoginExplanation { user, reason, needs_key: needs_key || parts.has_other_algorithm() }
                }
                _ => LoginExplanation { user, reason: Some(error.to_string()), needs_key },
            }
        }
    }
}

fn password_reason(user: &UserId, error: AuthError) -> Option<String> {
    let AuthError::Refused(refusal) = error else { return None };
    Some(match refusal {
        Refusal::UnknownUser => format!("there is no user {user}; the first login with a token creates one"),
        Refusal::WrongPassword => "the password is wrong".to_owned(),
        Refusal::NoPassword => format!("{user} has no password; log in with a token, or set a password"),
        Refusal::PasswordLength => {
            format!("a password has {} to {} bytes", limits::PASSWORD_BYTES_MIN, limits::PASSWORD_BYTES_MAX)
        }
        other => other.to_string(),
    })
}

/// A token's unverified content.
struct TokenParts {
    header: Map<String, Value>,
    claims: Map<String, Value>,
    bytes: usize,
}

impl TokenParts {
    /// The error explains why this is no token.
    fn read(token: &str) -> Result<Self, String> {
        let decode = |part: &str| -> Option<Map<String, Value>> {
            serde_json::from_slice(&URL_SAFE_NO_PAD.decode(part.trim_end_matches('=')).ok()?).ok()
        };
        match token.split('.').collect::<Vec<_>>()[..] {
            _ if token.is_empty() => Err("the token is empty".to_owned()),
            _ if token.starts_with("cak_") => Err("this is an API key; a client needs a token of its user".to_owned()),
            [_, _, _] if token.starts_with(['{', '"']) => {
                Err("the token is wrapped in JSON; send only the token".to_owned())
            }
            [_, _, _] if token.chars().any(char::is_whitespace) => {
                Err("there is a space or a line break around the token; remove it".to_owned())
            }
            [header, claims, _] => {
                let header = decode(header).ok_or("the first part of the token is not base64url-encoded JSON")?;
                let claims = decode(claims).ok_or("the second part of the token is not base64url-encoded JSON")?;
                Ok(Self { header, claims, bytes: token.len() })
            }
            _ => {
                let shown: String = token.chars().take(SHOWN).collect();
                let more = if shown.len() < token.len() { "…" } else { "" };
                Err(format!("this is not a token (JWT): {shown}{more}"))
            }
        }
    }

    fn algorithm(&self) -> &str {
        self.header.get("alg").and_then(Value::as_str).unwrap_or_default()
    }

    /// The library cannot read headers with algorithms that it does not know.
    fn has_other_algorithm(&self) -> bool {
        !["", "EdDSA", "ES256", "RS256"].contains(&self.algorithm())
    }

    fn signed_with(&self) -> String {
        format!("the token is signed with {}", self.algorithm())
    }

    fn number(&self, claim: &str) -> Option<f64> {
        self.claims.get(claim)?.as_f64()
    }

    fn reason(&self, error: AuthError, now_s: u64) -> Option<String> {
        let fault = match error {
            AuthError::Refused(Refusal::Token(fault)) => fault,
            AuthError::TokenExpired => TokenFault::Expired,
            AuthError::Refused(Refusal::UnknownUser) => {
                return Some("there is no such user, and logins do not create users; import the user first".to_owned());
            }
            AuthError::Refused(other) => return Some(other.to_string()),
            _ => return None,
        };
        let claim = |name: &str| self.claims.get(name).map_or_else(|| "missing".to_owned(), Value::to_string);
        let audience = || format!("`aud` is {}; it must be the id of the app, such as \"main\"", claim("aud"));
        Some(match fault {
            TokenFault::TooLong => format!("the token has {} bytes; {} are allowed", self.bytes, limits::TOKEN_BYTES),
            TokenFault::Algorithm if !self.has_other_algorithm() => {
                format!("{}, and the app has no such key (campanile app key add)", self.signed_with())
            }
            TokenFault::Algorithm | TokenFault::SharedSecret => self.signed_with(),
            TokenFault::Form if self.has_other_algorithm() => self.signed_with(),
            TokenFault::Form => self.form_fault(),
            TokenFault::Unsigned => "the token has no signature".to_owned(),
            TokenFault::Header => {
                let other = self.header.keys().filter(|name| !["alg", "typ", "kid", "cty"].contains(&name.as_str()));
                let other: Vec<&str> = other.map(String::as_str).collect();
                format!("the token's header may not have {}", other.join(", "))
            }
            TokenFault::Audience | TokenFault::UnknownApp => audience(),
            TokenFault::Issuer => {
                format!("`iss` is {}; the key names another issuer (campanile app show)", claim("iss"))
            }
            TokenFault::Subject => match self.claims.get("sub").and_then(Value::as_str).map(UserId::new) {
                Some(Err(error)) => format!("`sub` is {}: {error}", claim("sub")),
                Some(Ok(user)) if is_forbidden_for_new(&user) => {
                    format!("`sub` is {}; no new user can have this id", claim("sub"))
                }
                _ => format!("the token is of {}, but the session is of another user", claim("sub")),
            },
            TokenFault::UnknownKey => match self.header.get("kid") {
                Some(kid) => format!("the app has no key with the id {kid}, the token's `kid`; leave `kid` out"),
                None => "the app has no key for tokens".to_owned(),
            },
            TokenFault::Signature => "the token is not signed with the app's key".to_owned(),
            TokenFault::Expired => self.expired(now_s),
            TokenFault::NotYetValid => {
                let begin = self.number("nbf").or_else(|| self.number("iat"));
                let begin = begin.or_else(|| Some(self.number("exp")? - limits::TOKEN_LIFETIME_S as f64));
                let ahead = span(begin.unwrap_or_default() - now_s as f64);
                format!("the clock of the server that signed the token is {ahead} ahead")
            }
            TokenFault::TooFarAhead => match self.number("exp") {
                Some(end) if end > LATEST_S => "`exp` is in milliseconds; it must be in seconds".to_owned(),
                Some(end) => format!("the token is valid for {}; the maximum is one day", span(end - now_s as f64)),
                None => error.to_string(),
            },
        })
    }

    /// Finds the claim that is missing, or has a wrong type.
    fn form_fault(&self) -> String {
        if self.algorithm().is_empty() {
            return "the token's header lacks `alg`".to_owned();
        }
        let claim = |name: &str| self.claims.get(name);
        let is_guest = match (claim("sub"), claim("watch").map(|watch| rooms_in(watch).len())) {
            (Some(_), Some(1..)) => return "the token has `sub` and `watch`; a guest has no `sub`".to_owned(),
            (None, Some(1..=GUEST_ROOMS)) => true,
            (None, Some(_)) => return format!("`watch` must be a list of 1 to {GUEST_ROOMS} ids of groups"),
            _ => false,
        };
        for (name, content) in
            [("sub", "the user"), ("aud", "the app"), ("exp", "the expiry time, in seconds since 1970")]
        {
            if claim(name).is_none() && !(is_guest && name == "sub") {
                return format!("the token lacks `{name}`: {content}");
            }
        }
        let is_text = |value: &Value| value.is_string();
        let is_time = |value: &Value| value.as_f64().is_some_and(|seconds| seconds >= 0.0);
        let wrong = |name: &&str, is_right: &dyn Fn(&Value) -> bool| claim(name).is_some_and(|value| !is_right(value));
        if let Some(name) = ["sub", "device_jti"].iter().find(|name| wrong(name, &is_text)) {
            return format!("`{name}` is {}; it must be a text", self.claims[*name]);
        }
        if let Some(name) = ["exp", "nbf", "iat"].iter().find(|name| wrong(name, &is_time)) {
            return format!("`{name}` is {}; it must be a number of seconds since 1970", self.claims[*name]);
        }
        if is_guest && self.claims["aud"].is_string() {
            return "this is a guest's token, which only watches live rooms".to_owned();
        }
        format!("`aud` is {}; it must be the id of the app", self.claims["aud"])
    }

    fn expired(&self, now_s: u64) -> String {
        match self.number("exp") {
            Some(end) if end < EARLIEST_S => {
                format!("`exp` is {end}; it must be the expiry time, in seconds since 1970")
            }
            Some(end) if end > now_s as f64 => {
                format!("the token is older than {} min; this request needs a new one", limits::STEP_UP_MS / 60_000)
            }
            Some(end) => {
                let ago = span(now_s as f64 - end);
                format!("the token expired {ago} ago; if it is new, the clock of the server that signed it is behind")
            }
            None => "the token has expired".to_owned(),
        }
    }
}

/// `70 s`, `12 min`, `30 h`, `30 days`. Rounded, because some seconds have passed since the token was made.
fn span(seconds: f64) -> String {
    let in_units = |unit: f64| (seconds / unit).round();
    match seconds {
        ..120.0 => format!("{} s", in_units(1.0)),
        ..7_200.0 => format!("{} min", in_units(60.0)),
        ..172_800.0 => format!("{} h", in_units(3_600.0)),
        _ => format!("{} days", in_units(86_400.0)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const NOW_S: u64 = 1_800_000_000;

    fn token(header: &Value, claims: &Value) -> String {
        let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
        format!("{}.{}.c2ln", part(header), part(claims))
    }

    fn explained(token: String, fault: TokenFault) -> (Option<String>, String, bool) {
        let error = AuthError::Refused(Refusal::Token(fault));
        let LoginExplanation { user, reason, needs_key } = explain(&Credentials::Token(token), error, NOW_S);
        (user, reason.unwrap(), needs_key)
    }

    /// The fault that the node finds in the claims, before it knows the app.
    fn fault_of(token: &str) -> TokenFault {
        super::super::token::claimed_identity(token).unwrap_err()
    }

    #[test]
    fn another_algorithm_is_named_and_the_key_helps() {
        let claims = json!({ "sub": "bob", "aud": "main", "exp": NOW_S + 60 });
        for algorithm in ["HS256", "PS256", "ES512"] {
            let token = token(&json!({ "alg": algorithm }), &claims);
            let fault = fault_of(&token);
            let reason = format!("the token is signed with {algorithm}");
            assert_eq!(explained(token, fault), (Some("bob".to_owned()), reason, true));
        }
        let unsigned = token(&json!({ "alg": "none" }), &claims);
        let fault = fault_of(&unsigned);
        assert_eq!(explained(unsigned, fault).1, "the token has no signature");
    }

    #[test]
    fn the_wrong_claim_is_named() {
        let right = json!({ "sub": "bob", "aud": "main", "exp": NOW_S + 60 });
        for (name, value, expected) in [
            ("sub", Value::Null, "`sub` is null; it must be a text"),
            ("sub", json!(42), "`sub` is 42; it must be a text"),
            ("sub", json!("a b"), "`sub` is \"a b\": a user id has the character ' ', which is not allowed there"),
            (
                "aud",
                json!(["main", "shop"]),
                "`aud` is [\"main\",\"shop\"]; it must be the id of the app, such as \"main\"",
            ),
            ("aud", json!(7), "`aud` is 7; it must be the id of the app"),
            ("exp", json!("1h"), "`exp` is \"1h\"; it must be a number of seconds since 1970"),
            ("iat", json!("now"), "`iat` is \"now\"; it must be a number of seconds since 1970"),
        ] {
            let mut claims = right.clone();
            claims[name] = value;
            let token = token(&json!({ "alg": "EdDSA" }), &claims);
            let fault = fault_of(&token);
            assert_eq!(explained(token, fault).1, expected);
        }
        let mut claims = right.clone();
        claims.as_object_mut().unwrap().remove("exp");
        let token = token(&json!({ "alg": "EdDSA" }), &claims);
        assert_eq!(
            explained(token, TokenFault::Form).1,
            "the token lacks `exp`: the expiry time, in seconds since 1970"
        );
    }

    #[test]
    fn times_say_which_clock_is_wrong() {
        let reason = |fault, claims: Value| explained(token(&json!({ "alg": "EdDSA" }), &claims), fault).1;
        let ahead = json!({ "nbf": NOW_S + 600, "exp": NOW_S + 700 });
        assert_eq!(
            reason(TokenFault::NotYetValid, ahead),
            "the clock of the server that signed the token is 10 min ahead"
        );
        let expired = reason(TokenFault::Expired, json!({ "exp": NOW_S - 90 }));
        assert!(expired.starts_with("the token expired 90 s ago; if it is new, the clock"), "{expired}");
        assert!(
            reason(TokenFault::Expired, json!({ "exp": 3_600 })).starts_with("`exp` is 3600; it must be the expiry")
        );
        let long = json!({ "exp": NOW_S + 30 * 86_400 });
        assert_eq!(reason(TokenFault::TooFarAhead, long), "the token is valid for 30 days; the maximum is one day");
        let milliseconds = json!({ "exp": NOW_S * 1_000 });
        assert_eq!(reason(TokenFault::TooFarAhead, milliseconds), "`exp` is in milliseconds; it must be in seconds");
    }

    #[test]
    fn other_texts_are_recognized() {
        let reason = |text: &str| explained(text.to_owned(), fault_of(text)).1;
        assert_eq!(reason(""), "the token is empty");
        assert_eq!(reason("[object Promise]"), "this is not a token (JWT): [object Promise]");
        assert_eq!(reason("{\"token\":\"e30.e30.c2ln\"}"), "the token is wrapped in JSON; send only the token");
        assert_eq!(reason("cak_1_2"), "this is an API key; a client needs a token of its user");
        assert!(reason("Bearer e30.e30.c2ln").contains("a space"));
        let named = UserId::new("bob").unwrap();
        let missing = password_reason(&named, AuthError::Refused(Refusal::UnknownUser));
        assert!(missing.is_some_and(|reason| reason.starts_with("there is no user bob; ")));
        assert_eq!(password_reason(&named, AuthError::Frozen), None, "the client gets this reason");
    }

    #[test]
    fn mangled_claims_are_read_or_explained() {
        let header = URL_SAFE_NO_PAD.encode(r#"{"alg":"EdDSA"}"#);
        crate::mangled::each_text(&[r#"{"sub":"bob","aud":["main"],"exp":1800000060,"iat":1.5}"#], |claims| {
            let token = format!("{header}.{}.c2ln", URL_SAFE_NO_PAD.encode(claims));
            let Err(fault) = crate::token::claimed_identity(&token) else { return true };
            assert!(!explained(token, fault).1.is_empty());
            false
        });
    }
}

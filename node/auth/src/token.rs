//! Tokens that an app signs for its users: JWT (RFC 7519) with EdDSA, ES256 or RS256, and nothing else of JOSE.
//! The key comes from the cluster's own record of the app, never from the token. Pure: the time comes in.

use chat::ids::{AppId, GroupId, KeyId, UserId};
use chat::limits;
use chat::state::record::TokenKey;
use jsonwebtoken::Header;
use node_base::app_key::{StoredKey, split_issuer};
use node_base::public_key::{VerifyingKey, closer_fault, needs_other_key, read_header, verify_signature};
use serde::Deserialize;

use super::{Identity, SignedToken, TokenFault};

/// A token without a time of issue that ends later than allowed comes from a clock that is ahead, if it is not later by
/// more than this.
const PROBABLE_CLOCK_ERROR_S: u64 = 3_600;
/// Rooms that one token may name.
pub(crate) const GUEST_ROOMS: usize = 16;

/// The live rooms that a guest may watch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GuestAccess {
    pub app: AppId,
    pub rooms: Vec<GroupId>,
}

/// A user or a guest. No token is valid for both, so code that asks for a user never gets a guest.
pub(crate) trait TokenBearer: Sized {
    fn of(claims: &TokenClaims) -> Result<Self, TokenFault>;
}

impl TokenBearer for Identity {
    fn of(claims: &TokenClaims) -> Result<Self, TokenFault> {
        // An app that names rooms means a guest, who must not get the rights of a user by mistake.
        let user = claims.sub.as_deref().filter(|_| rooms_in(&claims.watch).is_empty()).ok_or(TokenFault::Form)?;
        Ok(Self { app: claims.app()?, user: UserId::new(user).map_err(|_| TokenFault::Subject)? })
    }
}

impl TokenBearer for GuestAccess {
    fn of(claims: &TokenClaims) -> Result<Self, TokenFault> {
        let rooms = rooms_in(&claims.watch);
        if claims.sub.is_some() || !(1..=GUEST_ROOMS).contains(&rooms.len()) {
            return Err(TokenFault::Form);
        }
        Ok(Self { app: claims.app()?, rooms })
    }
}

/// The groups in the claim `watch`. It is empty if the claim is anything but a list of them.
pub(crate) fn rooms_in(watch: &serde_json::Value) -> Vec<GroupId> {
    let room = |id: &serde_json::Value| id.as_str()?.trim_start_matches("g:").parse().ok().map(GroupId);
    watch.as_array().and_then(|ids| ids.iter().map(room).collect()).unwrap_or_default()
}

/// The claims that matter here. Others belong to the app.
#[derive(Deserialize)]
pub(crate) struct TokenClaims {
    sub: Option<String>,
    aud: TokenAudience,
    exp: Seconds,
    /// Of any type, because it only matters for a key that names its issuer.
    #[serde(default)]
    iss: serde_json::Value,
    #[serde(default)]
    nbf: Option<Seconds>,
    #[serde(default)]
    iat: Option<Seconds>,
    #[serde(default)]
    device_jti: Option<Box<str>>,
    /// These two may have any type, because an app may have claims of its own with such names.
    #[serde(default)]
    watch: serde_json::Value,
    #[serde(default)]
    companion: serde_json::Value,
}

/// Unix time. RFC 7519 allows fractions, and many languages only have times with fractions.
#[derive(Clone, Copy, Deserialize)]
#[serde(try_from = "TokenNumber")]
struct Seconds(u64);

#[derive(Deserialize)]
#[serde(untagged)]
enum TokenNumber {
    Whole(u64),
    Fraction(f64),
}

impl TryFrom<TokenNumber> for Seconds {
    type Error = &'static str;

    fn try_from(number: TokenNumber) -> Result<Self, Self::Error> {
        match number {
            TokenNumber::Whole(seconds) => Ok(Self(seconds)),
            TokenNumber::Fraction(seconds) if seconds >= 0.0 => Ok(Self(seconds as u64)),
            TokenNumber::Fraction(_) => Err("a time after 1970 is expected"),
        }
    }
}

/// RFC 7519 allows a list. A token for several apps at once is not accepted.
#[derive(Deserialize)]
#[serde(untagged)]
enum TokenAudience {
    One(String),
    List(Vec<String>),
}

impl TokenClaims {
    fn app(&self) -> Result<AppId, TokenFault> {
        let audience = match &self.aud {
            TokenAudience::One(app) => app,
            TokenAudience::List(apps) if apps.len() == 1 => &apps[0],
            TokenAudience::List(_) => return Err(TokenFault::Audience),
        };
        AppId::new(audience.as_str()).map_err(|_| TokenFault::Audience)
    }

    fn check_time(&self, now_s: u64) -> Result<(), TokenFault> {
        if self.exp.0.saturating_add(limits::TOKEN_LEEWAY_S) <= now_s {
            return Err(TokenFault::Expired);
        }
        // Clocks of apps' servers are often wrong by some minutes.
        let latest_begin_s = now_s.saturating_add(limits::TOKEN_AHEAD_S);
        let latest_end_s = latest_begin_s.saturating_add(limits::TOKEN_LIFETIME_S);
        if self.exp.0 > latest_end_s {
            let begin = self.iat.or(self.nbf);
            let is_short = match begin {
                Some(Seconds(begin_s)) => self.exp.0.saturating_sub(begin_s) <= limits::TOKEN_LIFETIME_S,
                None => self.exp.0 - latest_end_s <= PROBABLE_CLOCK_ERROR_S,
            };
            return Err(if is_short { TokenFault::NotYetValid } else { TokenFault::TooFarAhead });
        }
        if self.nbf.is_some_and(|Seconds(not_before_s)| not_before_s > latest_begin_s) {
            return Err(TokenFault::NotYetValid);
        }
        Ok(())
    }
}

/// The identity in the token, before the signature is checked. Only for finding the app's key.
pub fn claimed_identity(token: &str) -> Result<Identity, TokenFault> {
    claimed(token)
}

pub(crate) fn claimed<B: TokenBearer>(token: &str) -> Result<B, TokenFault> {
    check_header(token)?;
    let claims: TokenClaims = jsonwebtoken::dangerous::insecure_decode_claims(token).map_err(|_| TokenFault::Form)?;
    B::of(&claims)
}

/// The user that the app with these public keys vouches for. The signature is checked first: no error reveals anything
/// about a token that the app did not sign.
pub(crate) fn verify<B: TokenBearer>(
    token: &str,
    app: &AppId,
    keys: &[TokenKey],
    now_s: u64,
) -> Result<VerifiedToken<B>, TokenFault> {
    let header = check_header(token)?;
    let mut fault = TokenFault::UnknownKey;
    for key in keys {
        let public = match StoredKey::read(&key.pem) {
            StoredKey::Pem(_) if header.kid.as_ref().is_some_and(|kid| kid != key.id.as_str()) => continue,
            StoredKey::Pem(pem) => VerifyingKey::from_pem(pem).into_iter().collect(),
            StoredKey::Set(set) => VerifyingKey::of_set(&serde_json::from_str(set).unwrap_or_default()),
            StoredKey::Address(_) => continue,
        };
        match verify_signature(token, &header, &public).and_then(|claims| check_claims(claims, app, key, now_s)) {
            Err(next) if needs_other_key(next) => fault = closer_fault(fault, next),
            result => return result,
        }
    }
    Err(fault)
}

/// The same with the keys that were fetched from the address of the app's `key`.
pub(crate) fn verify_with_set<B: TokenBearer>(
    token: &str,
    app: &AppId,
    (key, keys): (&TokenKey, &[VerifyingKey]),
    now_s: u64,
) -> Result<VerifiedToken<B>, TokenFault> {
    check_claims(verify_signature(token, &check_header(token)?, keys)?, app, key, now_s)
}

fn check_claims<B: TokenBearer>(
    claims: TokenClaims,
    app: &AppId,
    key: &TokenKey,
    now_s: u64,
) -> Result<VerifiedToken<B>, TokenFault> {
    if split_issuer(&key.pem).0.is_some_and(|issuer| claims.iss.as_str() != Some(issuer)) {
        return Err(TokenFault::Issuer);
    }
    let identity = B::of(&claims)?;
    if claims.app()? != *app {
        return Err(TokenFault::Audience);
    }
    claims.check_time(now_s)?;
    // A token without a time of issue may be as old as its lifetime allows.
    let issued_s =
        claims.iat.map_or(claims.exp.0.saturating_sub(limits::TOKEN_LIFETIME_S), |Seconds(at)| at).min(now_s);
    let expires_s = claims.exp.0.saturating_add(limits::TOKEN_LEEWAY_S);
    let is_companion = claims.companion.as_bool() == Some(true);
    Ok(VerifiedToken { identity, key: key.id.clone(), issued_s, expires_s, id: claims.device_jti, is_companion })
}

/// The content of a token with a valid signature.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct VerifiedToken<B = Identity> {
    pub(crate) identity: B,
    pub(crate) key: KeyId,
    pub(crate) issued_s: u64,
    /// The time when it expires, leeway included, in Unix seconds.
    pub(crate) expires_s: u64,
    pub(crate) id: Option<Box<str>>,
    pub(crate) is_companion: bool,
}

impl<B> VerifiedToken<B> {
    pub(crate) fn into_parts(self) -> (B, SignedToken) {
        let Self { identity, key, issued_s, expires_s, id, .. } = self;
        let ms = |seconds: u64| seconds.saturating_mul(1_000);
        (identity, SignedToken { key, issued_ms: ms(issued_s), expires_ms: ms(expires_s), id })
    }
}

/// Accepts no header that asks a verifier to fetch, trust or understand something else.
fn check_header(token: &str) -> Result<Header, TokenFault> {
    if token.len() > limits::TOKEN_BYTES {
        return Err(TokenFault::TooLong);
    }
    let header = read_header(token)?;
    if names_keys_or_extensions(&header) { Err(TokenFault::Header) } else { Ok(header) }
}

fn names_keys_or_extensions(header: &Header) -> bool {
    header.jku.is_some()
        || header.jwk.is_some()
        || header.x5u.is_some()
        || header.x5c.is_some()
        || header.enc.is_some()
        || header.zip.is_some()
}

#[cfg(test)]
#[path = "token_tests.rs"]
mod tests;

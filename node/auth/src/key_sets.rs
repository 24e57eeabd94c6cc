//! Verifies tokens with key sets that apps publish at an address.

use chat::ids::{AppId, KeyId};
use chat::state::record::TokenKey;
use futures_util::future::BoxFuture;
use node_base::app_key::StoredKey;
use node_base::public_key::{VerifyingKey, closer_fault, needs_other_key};

use super::token::{self, TokenBearer, VerifiedToken};
use super::{AuthError, Authenticator, TokenFault, now_s};

/// Fetches key sets, and keeps them.
pub trait KeySets: Send + Sync + 'static {
    /// The keys at an address. `None` if they cannot be fetched. `is_outdated`: a token does not fit those that are kept.
    fn keys<'a>(&'a self, app: &'a AppId, url: &'a str, is_outdated: bool) -> BoxFuture<'a, Option<Vec<VerifyingKey>>>;
}

impl Authenticator {
    /// Tries the app's stored keys, and then its key sets.
    pub(crate) async fn verify_token<B: TokenBearer>(
        &self,
        token: &str,
        (app, keys): (&AppId, &[TokenKey]),
    ) -> Result<Result<VerifiedToken<B>, TokenFault>, AuthError> {
        let mut fault = match token::verify(token, app, keys, now_s()) {
            Ok(verified) => return Ok(Ok(verified)),
            Err(fault) => fault,
        };
        let Some(key_sets) = self.key_sets.as_ref().filter(|_| needs_other_key(fault)) else { return Ok(Err(fault)) };
        let mut unreachable: Vec<&KeyId> = Vec::new();
        // No set is fetched again before all known keys have been tried.
        for is_outdated in [false, true] {
            for key in keys {
                let StoredKey::Address(url) = StoredKey::read(&key.pem) else { continue };
                if unreachable.contains(&&key.id) {
                    continue;
                }
                let Some(fetched) = key_sets.keys(app, url, is_outdated).await else {
                    unreachable.push(&key.id);
                    continue;
                };
                match token::verify_with_set(token, app, (key, &fetched), now_s()) {
                    Err(next) if needs_other_key(next) => fault = closer_fault(fault, next),
                    result => return Ok(result),
                }
            }
        }
        if unreachable.is_empty() { Ok(Err(fault)) } else { Err(AuthError::KeySetUnavailable) }
    }
}

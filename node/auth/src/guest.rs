//! Checks the tokens of guests, who watch live rooms. A guest has no account and never becomes a `Caller`, which all
//! other reads and writes require.

use chat::wire::Credentials;

use super::token::{self, GuestAccess};
use super::{AuthError, Authenticator, Refusal, SignedToken, TokenFault};

impl Authenticator {
    /// Returns the token if it claims to be a guest's. This proves nothing.
    pub fn guest_token(credentials: &Credentials) -> Option<&str> {
        let Credentials::Token(token) = credentials else { return None };
        token::claimed::<GuestAccess>(token).is_ok().then_some(token)
    }

    /// Returns the rooms to which the app admits the token's bearer.
    pub async fn verify_guest(&self, token: &str) -> Result<(GuestAccess, SignedToken), AuthError> {
        let claimed: GuestAccess = token::claimed(token).map_err(refusal)?;
        let app = self.accounts.app(&claimed.app).await?.ok_or(refusal(TokenFault::UnknownApp))?;
        let verified = self.verify_token(token, (&claimed.app, &app.token_keys)).await?;
        Ok(verified.map_err(refusal)?.into_parts())
    }
}

fn refusal(fault: TokenFault) -> AuthError {
    match fault {
        TokenFault::Expired => AuthError::TokenExpired,
        fault => AuthError::Refused(Refusal::Token(fault)),
    }
}

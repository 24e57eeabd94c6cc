//! Passwords that an app's LDAP directory checks. They come as any other password, so the same limits, records and
//! second factor hold for them.

use std::sync::Arc;

use chat::ids::{AppId, DeviceId, KeyId, UserId};
use chat::login::folded_id;
use chat::state::record::App;
use futures_util::future::{BoxFuture, join};

use super::core::{self, LoginFacts, LoginVerdict};
use super::directory::AdmittedPerson;
use super::{AuthError, Authenticator, Caller, Identity, Login, LoginPurpose};

/// A password, with what this node knows about the name.
pub struct DirectoryAttempt<'a> {
    pub claimed: &'a Identity,
    pub password: &'a str,
    /// The name is that of a local account with a password.
    pub has_own_password: bool,
    pub begins_session: bool,
    pub app: &'a App,
}

pub trait DirectoryPasswords: Send + Sync {
    /// The id of the app's directory, from this node's memory.
    fn directory_of(&self, app: &AppId) -> Option<KeyId>;

    /// True if an account has exactly this id.
    fn has_account<'a>(&'a self, app: &'a AppId, user: &'a UserId) -> BoxFuture<'a, bool>;

    /// The user who has this password. `None` if the name is not the directory's.
    fn check<'a>(&'a self, attempt: DirectoryAttempt<'a>) -> BoxFuture<'a, Result<Option<AdmittedPerson>, AuthError>>;
}

impl Authenticator {
    /// Also accepts the passwords of directories.
    pub fn with_directories(self, directories: Arc<dyn DirectoryPasswords>) -> Self {
        Self { directories: Some(directories), ..self }
    }

    /// The id of the directory that checks the app's passwords.
    pub fn directory_of(&self, app: &AppId) -> Option<KeyId> {
        self.directories.as_ref()?.directory_of(app)
    }

    /// Directories ignore capitals. All spellings of a name without an account must count as one, or each would have
    /// its own tries.
    pub(crate) async fn directory_spelling(&self, app: &AppId, user: &UserId) -> Option<UserId> {
        let folded = Some(folded_id(user)).filter(|folded| folded != user)?;
        self.directory_of(app)?;
        (!self.directories.as_ref()?.has_account(app, user).await).then_some(folded)
    }

    /// `None`: the local account decides.
    pub(crate) async fn check_directory_password(
        &self,
        claimed: &Identity,
        password: &str,
        device: &DeviceId,
        purpose: LoginPurpose<'_>,
        record: &App,
    ) -> Result<Option<LoginVerdict>, AuthError> {
        let Some(directories) = &self.directories else { return Ok(None) };
        let app = &claimed.app;
        let named = self.accounts.account(app, &claimed.user, device).await?;
        let has_own_password = named.as_ref().is_some_and(|account| account.password.is_some());
        let begins_session = matches!(purpose, LoginPurpose::NewSession);
        let attempt = DirectoryAttempt { claimed, password, has_own_password, begins_session, app: record };
        let check = directories.check(attempt);
        let admitted = match has_own_password {
            true => check.await?,
            // The hash takes longer than a directory nearby, so the time does not show which names exist.
            false => join(check, self.passwords.verify(app, password, core::DUMMY_HASH)).await.0?,
        };
        let Some(AdmittedPerson { user, created }) = admitted else {
            return Ok(match core::password_check(named.as_ref()) {
                core::PasswordCheck::Account(_) => None,
                core::PasswordCheck::Dummy(reason) => Some(LoginVerdict::Refuse(AuthError::Refused(reason))),
            });
        };
        let account = self.accounts.account(app, &user, device).await?.map(|account| purpose.adjust_account(account));
        let login = Login { created, ..Login::of(Caller::new(Identity { app: app.clone(), user })) };
        Ok(Some(core::decide(LoginFacts::Provider { login, account, frozen: record.frozen })))
    }
}

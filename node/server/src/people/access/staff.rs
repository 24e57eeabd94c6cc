//! Who can set a way into an account can read its messages. So such a change by staff counts as a read of the user's
//! data: the user is told, it is listed among the readers, and detection sees it.

use std::net::IpAddr;
use std::sync::Arc;

use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId};
use chat::state::{apps, query};
use cluster::ShardView;
use node_auth::Identity;
use node_base::fresh_read::read_fresh;
use security::record::{Administration, AdministrationResult};
use uuid::Uuid;

use super::AccountAccess;
use crate::people::notify::NoticeTo;

/// A member of staff in a request about one app.
#[derive(Debug, Clone)]
pub(crate) struct StaffActor {
    pub(crate) name: Arc<str>,
    /// The name in audit logs.
    pub(crate) by: Arc<str>,
    pub(crate) from: (IpAddr, u16),
    pub(crate) user_agent: String,
    /// The root account and the app's admins can make an API key, which reads everything. Others must not get a user's
    /// login alone.
    pub(crate) reads_messages: bool,
    pub(crate) resets_passwords: bool,
}

/// What staff changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Takeover {
    Password,
    /// The user gets the link to a new password by mail, which says so itself.
    MailedPassword,
    MailAddress,
    Factors,
    /// The account is linked to a person in a directory.
    Identity,
}

impl Takeover {
    fn name(self) -> &'static str {
        match self {
            Self::Password | Self::MailedPassword => "password",
            Self::MailAddress => "mail_address",
            Self::Factors => "factor",
            Self::Identity => "identity",
        }
    }
}

impl AccountAccess {
    /// The reason why the actor may not set mail addresses in this app: a link to one would be the actor's.
    pub(crate) async fn address_refusal(&self, actor: &StaffActor, app: &AppId) -> Result<Option<String>, ErrorCode> {
        if actor.reads_messages {
            return Ok(None);
        }
        let rules = read_fresh(&self.0.cluster, ShardId::META, |meta| apps::logins(meta, app)).await?;
        Ok((rules.password_reset || actor.resets_passwords).then(|| {
            format!("a link to a mail address opens the account: ask somebody with the role app_admin for app {app}")
        }))
    }

    /// Carries out a change, and makes it known unless it fails.
    pub(crate) async fn take_over<T, E: From<ErrorCode>>(
        &self,
        actor: &StaffActor,
        identity: &Identity,
        what: Takeover,
        change: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        let Identity { app, user } = identity;
        let read = |home: &ShardView| {
            let devices = query::devices(home, app, user);
            Ok((!query::listed(home, app, user)?.is_empty(), !devices?.is_empty()))
        };
        let (has_conversations, is_used) = self.read_home(identity, read).await?;
        // Before the change, so that it goes to the former address. A newcomer's first password is no news.
        let texts = vec![("way", what.name().to_owned()), ("by", actor.name.to_string())];
        let notice = match is_used && what != Takeover::MailedPassword {
            true => {
                Some(Box::pin(self.0.notifier.prepare(identity, NoticeTo::MailboxOrApp, "staff_change", texts)).await?)
            }
            false => None,
        };
        let done = change.await?;
        notice.into_iter().for_each(|notice| notice.send());
        if is_used {
            self.0.detector.observe_staff(&actor.name, identity, true);
        }
        if is_used || has_conversations {
            let read = Administration {
                act: Uuid::now_v7(),
                by: actor.by.to_string(),
                ip: actor.from.0,
                port: actor.from.1,
                user_agent: actor.user_agent.clone(),
                verb: "user.takeover".to_owned(),
                subject: format!("app={app} user={user} way={}", what.name()),
                result: AdministrationResult::Done,
            };
            let people = [(app.clone(), user.clone())];
            self.0.security.data_read(read, &people).await.map_err(|_| ErrorCode::OutcomeUnknown)?;
        }
        Ok(done)
    }
}

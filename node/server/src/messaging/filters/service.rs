//! Administration of message filters, for operators and the staff of an app.

use chat::app::AppCommand;
use chat::errors::ErrorCode;
use chat::filter::{FilterAction, FilterCommand, FilterRule};
use chat::ids::{AppId, ClientMsgId, ConversationId, KeyId, UserId};
use chat::limits;
use chat::state::query;
use chat::state::record::AppFilter;
use chat::wire::Body;
use cluster::Cluster;
use serde::{Deserialize, Serialize};
use uuid::Uuid;
use zeroize::Zeroizing;

use super::{FilterResult, FilterVerdict, MessageDraft, MessageFilters, PURPOSE, SilentHook};
use crate::metadata;
use crate::net::outbound::parse;
use crate::net::outbound::signing::make_secret;
use crate::operator_error::OperatorRefusal;

/// The body of `PUT /v1/apps/APP/filters/ID`, and the description of a filter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case", deny_unknown_fields)]
pub enum FilterConfig {
    Words {
        words: Vec<String>,
        action: FilterAction,
    },
    /// Matches links to other hosts than these.
    Links {
        allowed: Vec<String>,
        action: FilterAction,
    },
    /// `action` applies if the backend does not answer in time.
    Hook {
        url: String,
        timeout_ms: u64,
        action: FilterAction,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilterInfo {
    pub id: KeyId,
    #[serde(flatten)]
    pub filter: FilterConfig,
    /// The hook is disabled since the cluster was restored from a backup: `action` applies to every message.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub off: bool,
}

/// The secret that signs a new hook's calls. It is shown only once.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct CreatedFilter {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<Zeroizing<String>>,
}

/// `POST /v1/apps/APP/filters`: tests the filters with a text.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FilterTest {
    pub text: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilterTested {
    pub action: FilterAction,
    /// The text as others would see it, or the reason for its refusal.
    pub text: String,
    /// Hooks that did not decide. If one of them refuses, messages wait until it decides.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent: Vec<SilentHook>,
}

impl MessageFilters {
    fn cluster(&self) -> Result<&Cluster, OperatorRefusal> {
        self.0.cluster.get().ok_or_else(|| OperatorRefusal::internal("the node is starting"))
    }

    async fn stored_filters(&self, app: &AppId) -> Result<Vec<(KeyId, AppFilter)>, OperatorRefusal> {
        let meta = metadata::read(self.cluster()?).await?;
        metadata::require_app(&meta, app)?;
        let filters = query::filters(&meta, app)?;
        self.refresh()?;
        Ok(filters)
    }

    pub async fn list(&self, app: &AppId) -> Result<Vec<FilterInfo>, OperatorRefusal> {
        let info = |(id, AppFilter { rule, action }): (KeyId, AppFilter)| {
            let switched_on = rule.with_hook(true);
            let off = switched_on.is_some();
            let filter = match switched_on.unwrap_or(rule) {
                FilterRule::Words { words } => FilterConfig::Words { words, action },
                FilterRule::Links { allowed } => FilterConfig::Links { allowed, action },
                FilterRule::Hook { url, timeout_ms, .. } => FilterConfig::Hook { url, timeout_ms, action },
            };
            FilterInfo { id, filter, off }
        };
        Ok(self.stored_filters(app).await?.into_iter().map(info).collect())
    }

    /// Sets or replaces a filter. A hook keeps its secret if its address does not change, and if it can be opened.
    pub async fn set(&self, app: &AppId, id: &KeyId, config: FilterConfig) -> Result<CreatedFilter, OperatorRefusal> {
        let mut created = CreatedFilter::default();
        let (rule, action) = match config {
            FilterConfig::Words { words, action } => (FilterRule::Words { words }, action),
            FilterConfig::Links { allowed, action } => (FilterRule::Links { allowed }, action),
            FilterConfig::Hook { url, timeout_ms, action } => {
                parse(&url).map_err(|why| OperatorRefusal::invalid(format!("url: {why}")))?;
                if !(1..=limits::FILTER_HOOK_MS).contains(&timeout_ms) {
                    let message = format!("timeout_ms: between 1 and {}", limits::FILTER_HOOK_MS);
                    return Err(OperatorRefusal::invalid(message));
                }
                let filters = self.stored_filters(app).await?;
                let before = filters.into_iter().find_map(|(there, known)| {
                    match known.rule.with_hook(true).unwrap_or(known.rule) {
                        FilterRule::Hook { url: before, secret, .. } if there == *id && before == url => Some(secret),
                        _ => None,
                    }
                });
                let secret = match before.filter(|secret| self.open_key(secret).is_some()) {
                    Some(secret) => secret,
                    None => {
                        let no_random = || OperatorRefusal::internal("the system returned no random bytes");
                        let new = make_secret().ok_or_else(no_random)?;
                        let sealed = self.0.sealer.seal(PURPOSE, new.as_bytes()).into();
                        created.secret = Some(new);
                        sealed
                    }
                };
                (FilterRule::Hook { url, secret, timeout_ms }, action)
            }
        };
        self.change(app, id, FilterCommand::Set { rule: Box::new(rule), action }).await?;
        Ok(created)
    }

    /// Enables a hook that was disabled by a restore from a backup.
    pub async fn switch_on(&self, app: &AppId, id: &KeyId) -> Result<(), OperatorRefusal> {
        let filter = self.stored_filters(app).await?.into_iter().find(|(there, _)| there == id);
        let unknown = || OperatorRefusal::new(ErrorCode::NoSuchResource, format!("app {app} has no filter {id}"));
        let (_, AppFilter { rule, action }) = filter.ok_or_else(unknown)?;
        match rule.with_hook(true) {
            Some(rule) => self.change(app, id, FilterCommand::Set { rule: Box::new(rule), action }).await,
            None => Ok(()),
        }
    }

    pub async fn remove(&self, app: &AppId, id: &KeyId) -> Result<(), OperatorRefusal> {
        self.change(app, id, FilterCommand::Remove).await
    }

    async fn change(&self, app: &AppId, id: &KeyId, command: FilterCommand) -> Result<(), OperatorRefusal> {
        metadata::change_app(self.cluster()?, app, AppCommand::Filter { id: id.clone(), command }).await?;
        // Reloads the filters before the response.
        self.stored_filters(app).await.map(drop)
    }

    /// Tests the filters with a text. This calls the app's hook, too.
    pub async fn test(&self, app: &AppId, FilterTest { text }: FilterTest) -> Result<FilterTested, OperatorRefusal> {
        self.stored_filters(app).await?;
        let test_user = UserId::new("test").expect("it is a valid id");
        let draft = MessageDraft {
            app: app.clone(),
            conversation: ConversationId::private(test_user.clone(), test_user.clone()),
            author: test_user,
            id: ClientMsgId(Uuid::now_v7()),
            body: Body::Text { text: text.clone() },
            edits: None,
        };
        let Some(filters) = self.for_app(app) else {
            return Ok(FilterTested { action: FilterAction::Allow, text, silent: Vec::new() });
        };
        let FilterResult { verdict, silent } = self.check(&filters, &draft).await;
        let (action, text) = match verdict {
            FilterVerdict::Pass(Some(Body::Text { text })) => (FilterAction::Mask, text),
            FilterVerdict::Pass(_) => (FilterAction::Allow, text),
            FilterVerdict::Refuse(reason) => (FilterAction::Refuse, reason),
            FilterVerdict::Undecided => (FilterAction::Refuse, String::new()),
            FilterVerdict::Hold(_) => (FilterAction::Hold, text),
        };
        Ok(FilterTested { action, text, silent })
    }
}

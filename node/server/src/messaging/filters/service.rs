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
use node_base::metadata;
use node_base::net::outbound::parse;
use node_base::net::outbound::signing::make_secret;
use node_base::operator_error::OperatorRefusal;
use node_control::filters::{CreatedFilter, FilterConfig, FilterInfo, FilterTest, FilterTested};
use uuid::Uuid;

use super::{FilterResult, FilterVerdict, MessageDraft, MessageFilters, PURPOSE};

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
            is_call: false,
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

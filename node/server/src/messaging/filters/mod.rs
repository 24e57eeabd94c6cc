//! Message filters: each message passes the app's filters before it is stored.
//!
//! - `words`, `links`: find words and links in any notation (`fold`). `hook`: asks the app's backend. `undecided`:
//!   messages at which it fails.
//! - `service`: administration. `waiting`: ends old reviews. Held messages are reviewed through `server_api`.
//!
//! **Invariant:** nothing of a refused message is stored.

mod fold;
mod hook;
mod links;
pub mod service;
mod undecided;
pub(crate) mod waiting;
mod words;

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chat::filter::{FilterAction, FilterRule};
use chat::ids::{AppId, ClientMsgId, ConversationId, KeyId, ShardId, UserId};
use chat::limits;
use chat::state::query;
use chat::state::record::AppFilter;
use chat::wire::Body;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use storage::{StorageError, WordSealer};
use tokio::time::{MissedTickBehavior, interval};

use crate::net::outbound::Outbound;
use crate::net::outbound::signing::SigningKey;
use crate::started_cluster::StartedCluster;
use hook::{HookFailure, HookVerdict, MessageHook};
use words::WordSearch;

/// Interval at which filters are reloaded.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const PURPOSE: &str = "message hook secret";
/// Replaces each character of a match.
const MASK: char = '*';
/// Tells operators why a disabled hook does not decide.
const NOT_ASKED: &str = "it is not asked since the cluster was restored from a backup: run `campanile filter on`";
/// Tells the author of a message at which the hook fails again and again.
const CANNOT_CHECK: &str = "the app could not check this message";

/// A message that is to be sent.
#[derive(Debug, Clone)]
pub(crate) struct MessageDraft {
    pub(crate) app: AppId,
    pub(crate) conversation: ConversationId,
    pub(crate) author: UserId,
    pub(crate) id: ClientMsgId,
    pub(crate) body: Body,
    /// The seq of the message that it edits.
    pub(crate) edits: Option<u64>,
}

/// The result of an app's filters, with the hooks that did not decide.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FilterResult {
    pub(crate) verdict: FilterVerdict,
    pub(crate) silent: Vec<SilentHook>,
}

/// A hook that did not decide about a message. Its own action applied instead.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SilentHook {
    pub filter: KeyId,
    pub reason: String,
    pub action: FilterAction,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum FilterVerdict {
    /// Accepts the message, with this body if it was changed.
    Pass(Option<Body>),
    Refuse(String),
    /// Holds the message for review, because of this filter.
    Hold(KeyId),
    /// A hook did not decide, and the app wants no message without its decision. The author's client sends it again.
    Undecided,
}

/// Clones share their state.
#[derive(Clone)]
pub struct MessageFilters(Arc<FiltersInner>);

struct FiltersInner {
    cluster: StartedCluster,
    outbound: Outbound,
    sealer: WordSealer,
    apps: RwLock<HashMap<AppId, Arc<AppFilters>>>,
}

/// An app's filters, prepared for use.
pub(crate) struct AppFilters {
    stored: Vec<(KeyId, AppFilter)>,
    ready: Vec<(KeyId, FilterAction, ReadyRule)>,
}

enum ReadyRule {
    Words(WordSearch),
    Links(Vec<String>),
    Hook(Box<MessageHook>),
    /// A hook that was disabled by a restore from a backup.
    SwitchedOff,
}

impl MessageFilters {
    pub(crate) fn new(cluster: StartedCluster, outbound: Outbound, sealer: WordSealer) -> Self {
        Self(Arc::new(FiltersInner { cluster, outbound, sealer, apps: RwLock::default() }))
    }

    /// Returns `None` if the app has no filters.
    pub(crate) fn for_app(&self, app: &AppId) -> Option<Arc<AppFilters>> {
        self.0.apps.read().get(app).cloned()
    }

    /// The addresses of all hooks that are enabled.
    pub(crate) fn hooks(&self) -> Vec<(AppId, KeyId, String)> {
        let apps = self.0.apps.read();
        let all = apps.iter().flat_map(|(app, filters)| filters.ready.iter().map(move |(id, _, rule)| (app, id, rule)));
        let hook = |(app, id, rule): (&AppId, &KeyId, &ReadyRule)| match rule {
            ReadyRule::Hook(hook) => Some((app.clone(), id.clone(), hook.url().to_owned())),
            _ => None,
        };
        all.filter_map(hook).collect()
    }

    /// Runs as long as the node.
    pub(crate) async fn run(self) {
        let mut clock = interval(CHECK_INTERVAL);
        clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            clock.tick().await;
            if let Err(error) = self.refresh() {
                tracing::debug!(%error, "cannot read the filters, will retry");
            }
        }
    }

    /// Reloads the filters of all apps.
    pub(crate) fn refresh(&self) -> Result<(), StorageError> {
        let Some(meta) = self.0.cluster.get().and_then(|cluster| cluster.view(ShardId::META)) else { return Ok(()) };
        let mut filters = HashMap::new();
        for (app, _) in query::apps(&meta, limits::APPS)? {
            let stored = query::filters(&meta, &app)?;
            if stored.is_empty() {
                continue;
            }
            let current = self.for_app(&app).filter(|known| known.stored == stored);
            filters.insert(app, current.unwrap_or_else(|| Arc::new(self.prepare(stored))));
        }
        if !(filters.is_empty() && self.0.apps.read().is_empty()) {
            *self.0.apps.write() = filters;
        }
        Ok(())
    }

    fn prepare(&self, stored: Vec<(KeyId, AppFilter)>) -> AppFilters {
        let ready = |(id, AppFilter { rule, action }): &(KeyId, AppFilter)| {
            let rule = match rule {
                rule if rule.with_hook(true).is_some() => {
                    tracing::warn!(event = "message_hook_off", filter = %id, ?action, "message hook is disabled: default action applied");
                    Some(ReadyRule::SwitchedOff)
                }
                FilterRule::Words { words } => WordSearch::new(words).map(ReadyRule::Words),
                FilterRule::Links { allowed } => Some(ReadyRule::Links(allowed.clone())),
                FilterRule::Hook { url, secret, timeout_ms } => {
                    let secret = self.0.sealer.open(PURPOSE, secret).ok();
                    let secret = secret.and_then(|secret| String::from_utf8(secret).ok());
                    let key = secret.and_then(|secret| SigningKey::read(&secret).ok());
                    let url = url.clone();
                    let timeout = Duration::from_millis(*timeout_ms);
                    key.map(|key| ReadyRule::Hook(Box::new(MessageHook::new(url, key, timeout))))
                }
            };
            Some((id.clone(), *action, rule?))
        };
        let mut ready: Vec<_> = stored.iter().filter_map(ready).collect();
        // Hooks come last, so that they receive the masked text.
        ready.sort_by_key(|(.., rule)| matches!(rule, ReadyRule::Hook(_)));
        AppFilters { stored, ready }
    }

    pub(crate) async fn check(&self, filters: &AppFilters, draft: &MessageDraft) -> FilterResult {
        let mut silent = Vec::new();
        let verdict = self.decide(filters, draft, &mut silent).await;
        FilterResult { verdict, silent }
    }

    async fn decide(&self, filters: &AppFilters, draft: &MessageDraft, silent: &mut Vec<SilentHook>) -> FilterVerdict {
        let mut body = draft.body.clone();
        let mut held = None;
        for (id, action, rule) in &filters.ready {
            let decided = match rule {
                ReadyRule::Words(search) => Ok(apply_action(&mut body, *action, |text| search.find(text))),
                ReadyRule::Links(allowed) => Ok(apply_action(&mut body, *action, |text| links::find(text, allowed))),
                ReadyRule::SwitchedOff => Err(NOT_ASKED.to_owned()),
                ReadyRule::Hook(hook) => match hook.check(&self.0.outbound, draft, &body).await {
                    Ok(HookVerdict::Allow) => Ok(FilterAction::Allow),
                    Ok(HookVerdict::Hold) => Ok(FilterAction::Hold),
                    Ok(HookVerdict::Refuse { reason }) => return FilterVerdict::Refuse(reason),
                    Ok(HookVerdict::Change { body: changed }) => {
                        body = changed;
                        Ok(FilterAction::Allow)
                    }
                    Err(HookFailure { reason: why, is_due_to_message }) => {
                        tracing::warn!(event = "message_hook_silent", app = %draft.app, filter = %id, why, "message hook did not decide: default action applied");
                        let cannot_be_held = *action == FilterAction::Hold && draft.edits.is_some();
                        if is_due_to_message && (*action == FilterAction::Refuse || cannot_be_held) {
                            return FilterVerdict::Refuse(CANNOT_CHECK.to_owned());
                        }
                        Err(why)
                    }
                },
            };
            let is_silent = decided.is_err();
            let action = decided.unwrap_or_else(|reason| {
                silent.push(SilentHook { filter: id.clone(), reason, action: *action });
                *action
            });
            match action {
                FilterAction::Allow | FilterAction::Mask => {}
                // Edits cannot be held.
                FilterAction::Hold if is_silent && draft.edits.is_some() => return FilterVerdict::Undecided,
                FilterAction::Hold => held = held.or(Some(id.clone())),
                FilterAction::Refuse if is_silent => return FilterVerdict::Undecided,
                FilterAction::Refuse => return FilterVerdict::Refuse(String::new()),
            }
        }
        held.map_or_else(|| FilterVerdict::Pass((body != draft.body).then_some(body)), FilterVerdict::Hold)
    }
}

/// Searches a message, and masks matches if the action requires it. Returns the action to take.
fn apply_action(body: &mut Body, action: FilterAction, find: impl Fn(&str) -> Vec<Range<usize>>) -> FilterAction {
    let mut is_found = false;
    for_each_text(body, &mut |text| {
        let ranges = find(text);
        is_found |= !ranges.is_empty();
        if action == FilterAction::Mask && !ranges.is_empty() {
            *text = mask(text, &ranges);
        }
    });
    if is_found { action } else { FilterAction::Allow }
}

/// `ranges` are in order and may overlap.
fn mask(text: &str, ranges: &[Range<usize>]) -> String {
    let is_found = |at: usize| ranges.iter().any(|range| range.contains(&at));
    text.char_indices().map(|(at, c)| if is_found(at) { MASK } else { c }).collect()
}

/// Calls `each` for all texts of a message that users see.
fn for_each_text(body: &mut Body, each: &mut impl FnMut(&mut String)) {
    match body {
        Body::Text { text } | Body::Action { text } | Body::Pressed { text, .. } => each(text),
        Body::Location { label, .. } => each(label),
        Body::Contact { name, .. } => each(name),
        Body::Buttons { text, buttons } => {
            each(text);
            buttons.iter_mut().for_each(|button| each(&mut button.text));
        }
        Body::Merged { title, items } => {
            each(title);
            items.iter_mut().for_each(|item| for_each_text(&mut item.body, each));
        }
        // Only the app's hook can check custom content.
        Body::Custom { .. } => {}
        Body::Image(attachment) | Body::Audio(attachment) | Body::Video(attachment) | Body::File(attachment) => {
            each(&mut attachment.text);
            each(&mut attachment.name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_found_is_masked_character_by_character() {
        let search = WordSearch::new(&["spam".to_owned(), "früh".to_owned()]).unwrap();
        let mut body = Body::Text { text: "Früh spam, spammer".to_owned() };
        assert_eq!(apply_action(&mut body, FilterAction::Mask, |text| search.find(text)), FilterAction::Mask);
        assert_eq!(body, Body::Text { text: "**** ****, spammer".to_owned() });
        assert_eq!(apply_action(&mut body, FilterAction::Refuse, |text| search.find(text)), FilterAction::Allow);
    }
}

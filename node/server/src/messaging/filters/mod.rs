//! Message filters: each message passes the app's filters before it is stored.
//!
//! - `words`, `links`: find words and links in any notation (`fold`). `hook`: asks the app's backend. `undecided`:
//!   messages at which it fails. `texts`: the texts of a message.
//! - Words and links also apply to texts that are no messages, such as names. Hooks only get messages.
//! - `service`: administration. `waiting`: ends old reviews. Held messages are reviewed through `server_api`.
//!
//! **Invariant:** nothing of a refused message is stored.

mod fold;
mod hook;
mod links;
#[cfg(test)]
mod mangled_tests;
pub mod service;
mod texts;
mod undecided;
pub(crate) mod waiting;
mod words;

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use chat::filter::{FilterAction, FilterRule};
use chat::ids::{AppId, ClientMsgId, ConversationId, KeyId, ShardId, UserId};
use chat::incident::Sealed;
use chat::limits;
use chat::state::query;
use chat::state::record::AppFilter;
use chat::wire::Body;
use cluster::jobs::{Job, Jobs, QuietShards, WITHOUT_CHANGE};
use node_base::net::outbound::Outbound;
use node_base::net::outbound::signing::SigningKey;
use node_base::started_cluster::StartedCluster;
use node_control::filters::SilentHook;
use parking_lot::RwLock;
use security::backend_reads::BackendReads;
use storage::{StorageError, WordSealer};

use crate::messaging::usage::LastUses;
use hook::{HookCalls, HookFailure, HookVerdict, MessageHook};
use links::AllowedHosts;
use texts::{MASK, TextUse, find_as_read, mask};
use words::WordSearch;

const PURPOSE: &str = "message hook secret";
/// Tells operators why a disabled hook does not decide.
const NOT_ASKED: &str = "it has been disabled since the cluster was restored from a backup: run `campanile filter on`";
const NO_SECRET: &str = "its secret cannot be decrypted: set the hook again to get a new one";
const TOO_MANY_WORDS: &str = "it has too many words: set it again with fewer";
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
    /// No user has written the text of a call, so only hooks decide about it.
    pub(crate) is_call: bool,
}

/// The result of an app's filters, with the hooks that did not decide.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FilterResult {
    pub(crate) verdict: FilterVerdict,
    pub(crate) silent: Vec<SilentHook>,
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

/// The filters or the author's account cannot be read now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FiltersUnavailable;

/// A filter does not accept a text that is no message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TextRefused;

/// Clones share their state.
#[derive(Clone)]
pub struct MessageFilters(Arc<FiltersInner>);

struct FiltersInner {
    cluster: StartedCluster,
    calls: HookCalls,
    sealer: WordSealer,
    /// False until the filters were read once. Other nodes forward messages before this node serves clients.
    is_loaded: AtomicBool,
    apps: RwLock<HashMap<AppId, Arc<AppFilters>>>,
}

/// An app's filters, prepared for use.
pub(crate) struct AppFilters {
    stored: Vec<(KeyId, AppFilter)>,
    ready: Vec<(KeyId, FilterAction, ReadyRule)>,
}

enum ReadyRule {
    Words(WordSearch),
    Links(AllowedHosts),
    Hook(Box<MessageHook>),
    /// The rule cannot decide, for this reason. Its action applies to every message.
    Unusable(&'static str),
}

impl MessageFilters {
    pub(crate) fn new(
        cluster: StartedCluster,
        outbound: Outbound,
        sealer: WordSealer,
        reads: BackendReads,
        last_uses: LastUses,
    ) -> Self {
        let calls = HookCalls { outbound, reads, last_uses };
        Self(Arc::new(FiltersInner {
            cluster,
            calls,
            sealer,
            is_loaded: AtomicBool::new(false),
            apps: RwLock::default(),
        }))
    }

    /// Returns `None` if the app has no filters.
    fn for_app(&self, app: &AppId) -> Option<Arc<AppFilters>> {
        self.0.apps.read().get(app).cloned()
    }

    fn is_loaded(&self) -> bool {
        self.0.is_loaded.load(Ordering::Acquire)
    }

    /// Returns false if the app is known to have no filters.
    pub(crate) fn may_apply(&self, app: &AppId) -> bool {
        !self.is_loaded() || self.0.apps.read().contains_key(app)
    }

    /// Returns the filters for the texts of a user. `None` if the app has none, or if the user works for the app.
    pub(crate) async fn for_author(
        &self,
        app: &AppId,
        author: &UserId,
    ) -> Result<Option<Arc<AppFilters>>, FiltersUnavailable> {
        let cluster = self.0.cluster.get().ok_or(FiltersUnavailable)?;
        if !self.is_loaded() {
            // Filters may have been set while this node was down.
            cluster.read_barrier(ShardId::META).await.map_err(|_| FiltersUnavailable)?;
            if !self.is_loaded() {
                self.reload();
            }
            if !self.is_loaded() {
                return Err(FiltersUnavailable);
            }
        }
        let Some(filters) = self.for_app(app) else { return Ok(None) };
        let kind =
            cluster.reading(cluster.home_shard(app, author), |home| query::account_kind(home, app, author)).await;
        let kind = kind.and_then(Result::ok).ok_or(FiltersUnavailable)?;
        Ok((!kind.works_for_app()).then_some(filters))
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
    pub(crate) async fn run(self, jobs: Jobs) {
        let mut timer = jobs.on_change(Job::Filters, WITHOUT_CHANGE);
        let mut quiet = QuietShards::default();
        loop {
            let mut round = timer.next().await;
            if let Some(cluster) = self.0.cluster.get()
                && let Err(error) = quiet.read_if_moved(cluster, ShardId::META, || self.refresh())
            {
                round.fail(&error);
            }
        }
    }

    /// Reloads the filters of all apps. The metadata shard must have passed a read barrier since the start.
    pub(crate) fn reload(&self) {
        if let Err(error) = self.refresh() {
            tracing::debug!(%error, "cannot read the filters, will retry");
        }
    }

    fn refresh(&self) -> Result<(), StorageError> {
        let Some(meta) = self.0.cluster.get().and_then(|cluster| cluster.view(ShardId::META)) else { return Ok(()) };
        let mut filters = HashMap::new();
        for (app, _) in query::apps(&meta, limits::APPS)? {
            let stored = query::filters(&meta, &app)?;
            if stored.is_empty() {
                continue;
            }
            let current = self.for_app(&app).filter(|known| known.stored == stored);
            let prepare = || Arc::new(AppFilters::new(stored, |secret| self.open_key(secret)));
            filters.insert(app, current.unwrap_or_else(prepare));
        }
        if !(filters.is_empty() && self.0.apps.read().is_empty()) {
            *self.0.apps.write() = filters;
        }
        self.0.is_loaded.store(true, Ordering::Release);
        Ok(())
    }

    fn open_key(&self, secret: &Sealed) -> Option<SigningKey> {
        let secret = String::from_utf8(self.0.sealer.open(PURPOSE, secret).ok()?).ok()?;
        SigningKey::read(&secret).ok()
    }

    pub(crate) async fn check(&self, filters: &AppFilters, draft: &MessageDraft) -> FilterResult {
        let mut silent = Vec::new();
        let verdict = filters.decide(&self.0.calls, draft, &mut silent).await;
        FilterResult { verdict, silent }
    }
}

impl AppFilters {
    fn new(stored: Vec<(KeyId, AppFilter)>, open_key: impl Fn(&Sealed) -> Option<SigningKey>) -> Self {
        let ready = |(id, AppFilter { rule, action }): &(KeyId, AppFilter)| {
            let unusable = |why: &'static str| {
                tracing::error!(event = "filter_unusable", filter = %id, ?action, why, "filter cannot be used: its action applies to every message");
                ReadyRule::Unusable(why)
            };
            let rule = match rule {
                rule if rule.with_hook(true).is_some() => {
                    tracing::warn!(event = "message_hook_off", filter = %id, ?action, "message hook is disabled: default action applied");
                    ReadyRule::Unusable(NOT_ASKED)
                }
                FilterRule::Words { words } => {
                    WordSearch::new(words).map_or_else(|| unusable(TOO_MANY_WORDS), ReadyRule::Words)
                }
                FilterRule::Links { allowed } => ReadyRule::Links(AllowedHosts::new(allowed)),
                FilterRule::Hook { url, secret, timeout_ms } => match open_key(secret) {
                    Some(key) => {
                        let timeout = Duration::from_millis(*timeout_ms);
                        ReadyRule::Hook(Box::new(MessageHook::new(id.clone(), url.clone(), key, timeout)))
                    }
                    None => unusable(NO_SECRET),
                },
            };
            (id.clone(), *action, rule)
        };
        let mut ready: Vec<_> = stored.iter().map(ready).collect();
        // Hooks come last, so that they receive the masked text.
        ready.sort_by_key(|(.., rule)| matches!(rule, ReadyRule::Hook(_)));
        Self { stored, ready }
    }

    /// True if the app's backend judges messages.
    pub(crate) fn has_hook(&self) -> bool {
        self.ready.iter().any(|(.., rule)| matches!(rule, ReadyRule::Hook(_)))
    }

    /// True if there are filters for words or links.
    pub(crate) fn searches_texts(&self) -> bool {
        self.ready.iter().any(|(.., rule)| matches!(rule, ReadyRule::Words(_) | ReadyRule::Links(_)))
    }

    /// Applies words and links to a text that is no message, such as a name. It cannot be held, and is refused instead.
    pub(crate) fn check_text(&self, text: &mut String) -> Result<(), TextRefused> {
        *text = mask(text, &self.find_masked(text, 0, TextUse::Prose)?);
        Ok(())
    }

    /// The same for a value that programs read, such as an attribute. Its links are refused instead of masked.
    pub(crate) fn check_data(&self, text: &mut String) -> Result<(), TextRefused> {
        *text = mask(text, &self.find_masked(text, 0, TextUse::Data)?);
        Ok(())
    }

    /// The same for each text in the value.
    pub(crate) fn check_json(&self, value: &mut serde_json::Value) -> Result<(), TextRefused> {
        let mut is_refused = false;
        texts::in_json(value, &mut |text, _| is_refused |= self.check_data(text).is_err());
        if is_refused { Err(TextRefused) } else { Ok(()) }
    }

    /// The same for a part of a streamed message, which follows `before`. The part keeps its length in bytes, because
    /// the offset of the next one depends on it.
    pub(crate) fn check_part(&self, before: &str, part: &mut String) -> Result<(), TextRefused> {
        let whole = [before, part.as_str()].concat();
        for found in self.find_masked(&whole, before.len(), TextUse::Prose)? {
            let within = found.start.saturating_sub(before.len())..found.end - before.len();
            part.replace_range(within.clone(), &MASK.to_string().repeat(within.len()));
        }
        Ok(())
    }

    /// Returns the matches to mask, in order. Matches within the first `checked_bytes` do not count.
    fn find_masked(&self, text: &str, checked_bytes: usize, used: TextUse) -> Result<Vec<Range<usize>>, TextRefused> {
        let mut masked = Vec::new();
        for (_, action, rule) in &self.ready {
            let mut found = match rule {
                ReadyRule::Words(search) => find_as_read(text, |text| search.find(text)),
                ReadyRule::Links(allowed) if used == TextUse::Data => {
                    if *action != FilterAction::Allow && !links::find_in_data(text, allowed).is_empty() {
                        return Err(TextRefused);
                    }
                    continue;
                }
                ReadyRule::Links(allowed) => find_as_read(text, |text| links::find(text, allowed)),
                ReadyRule::Hook(_) | ReadyRule::Unusable(_) => continue,
            };
            found.retain(|range| range.end > checked_bytes);
            match action {
                FilterAction::Mask => masked.append(&mut found),
                FilterAction::Hold | FilterAction::Refuse if !found.is_empty() => return Err(TextRefused),
                _ => {}
            }
        }
        masked.sort_by_key(|range| range.start);
        Ok(masked)
    }

    async fn decide(&self, calls: &HookCalls, draft: &MessageDraft, silent: &mut Vec<SilentHook>) -> FilterVerdict {
        let mut body = draft.body.clone();
        let mut held = None;
        for (id, action, rule) in &self.ready {
            let decided = match rule {
                ReadyRule::Words(_) | ReadyRule::Links(_) if draft.is_call => continue,
                ReadyRule::Words(search) => Ok(apply_action(&mut body, *action, |text| search.find(text))),
                ReadyRule::Links(allowed) => Ok(apply_link_action(&mut body, *action, allowed)),
                ReadyRule::Unusable(why) => Err((*why).to_owned()),
                ReadyRule::Hook(hook) => match hook.check(calls, draft, &body).await {
                    Ok(HookVerdict::Allow) => Ok(FilterAction::Allow),
                    Ok(HookVerdict::Hold) => Ok(FilterAction::Hold),
                    Ok(HookVerdict::Refuse { reason }) => return FilterVerdict::Refuse(reason),
                    Ok(HookVerdict::Change { body: changed }) => {
                        body = changed;
                        Ok(FilterAction::Allow)
                    }
                    // The hook's own action would let an author pass it by sending much at once.
                    Err(HookFailure::AuthorIsBusy) => return FilterVerdict::Undecided,
                    Err(HookFailure::Silent { reason: why, is_due_to_message }) => {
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
    texts::in_body(body, &mut |text: &mut String, _: TextUse| {
        let ranges = find_as_read(text, &find);
        is_found |= !ranges.is_empty();
        if action == FilterAction::Mask && !ranges.is_empty() {
            *text = mask(text, &ranges);
        }
    });
    if is_found { action } else { FilterAction::Allow }
}

/// The same for links. In data of programs they are refused instead of masked.
fn apply_link_action(body: &mut Body, action: FilterAction, allowed: &AllowedHosts) -> FilterAction {
    let mut is_in_prose = false;
    let mut is_in_data = false;
    texts::in_body(body, &mut |text: &mut String, used: TextUse| {
        if used == TextUse::Data {
            is_in_data |= !links::find_in_data(text, allowed).is_empty();
            return;
        }
        let ranges = find_as_read(text, |text| links::find(text, allowed));
        is_in_prose |= !ranges.is_empty();
        if action == FilterAction::Mask && !ranges.is_empty() {
            *text = mask(text, &ranges);
        }
    });
    match action {
        FilterAction::Mask if is_in_data => FilterAction::Refuse,
        _ if is_in_data || is_in_prose => action,
        _ => FilterAction::Allow,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use uuid::Uuid;

    use super::*;
    use node_base::config::NodeConfig;

    /// The secrets of these filters cannot be opened.
    fn filters(rule: FilterRule, action: FilterAction) -> AppFilters {
        AppFilters::new(vec![(KeyId::new("only").unwrap(), AppFilter { rule, action })], |_| None)
    }

    fn words(action: FilterAction) -> AppFilters {
        filters(FilterRule::Words { words: vec!["früh".to_owned()] }, action)
    }

    #[test]
    fn a_name_is_masked_or_refused_but_never_held() {
        let checked = |action| {
            let mut name = "Früh Ann".to_owned();
            words(action).check_text(&mut name).map(|()| name)
        };
        assert_eq!(checked(FilterAction::Mask), Ok("**** Ann".to_owned()));
        assert_eq!([FilterAction::Hold, FilterAction::Refuse].map(checked), [Err(TextRefused), Err(TextRefused)]);
    }

    #[test]
    fn a_streamed_word_is_found_across_parts_and_offsets_stay() {
        let checked = |action, before: &str, part: &str| {
            let mut part = part.to_owned();
            words(action).check_part(before, &mut part).map(|()| part)
        };
        assert_eq!(checked(FilterAction::Mask, "so fr", "üh, früh!"), Ok("***, *****!".to_owned()));
        assert_eq!(checked(FilterAction::Refuse, "so fr", "üh"), Err(TextRefused));
        assert_eq!(checked(FilterAction::Refuse, "so früh", " am Tag"), Ok(" am Tag".to_owned()));
    }

    #[test]
    fn the_texts_of_a_custom_body_are_searched() {
        let search = WordSearch::new(&["spam".to_owned()]).unwrap();
        let mut body = Body::Custom { data: json!({ "spam": 1, "cards": [{ "title": "spam!" }] }) };
        assert_eq!(apply_action(&mut body, FilterAction::Mask, |text| search.find(text)), FilterAction::Mask);
        assert_eq!(body, Body::Custom { data: json!({ "spam": 1, "cards": [{ "title": "****!" }] }) });
    }

    #[test]
    fn links_in_data_need_a_scheme_and_are_never_masked() {
        let masking = filters(FilterRule::Links { allowed: Vec::new() }, FilterAction::Mask);
        for (value, action) in [("order.info", FilterAction::Allow), ("https://cdn.example/a", FilterAction::Refuse)] {
            let sent = Body::Custom { data: json!({ "value": value }) };
            let mut body = sent.clone();
            assert_eq!(apply_link_action(&mut body, FilterAction::Mask, &AllowedHosts::new(&[])), action);
            assert_eq!(body, sent);
            let mut text = value.to_owned();
            assert_eq!(masking.check_data(&mut text).is_ok(), action == FilterAction::Allow);
            assert_eq!(text, value);
        }
    }

    #[tokio::test]
    async fn a_hook_whose_secret_cannot_be_opened_takes_its_action() {
        let outbound = Outbound::new(&NodeConfig::default()).unwrap();
        let calls = HookCalls { outbound, reads: BackendReads::default(), last_uses: LastUses::default() };
        let author = UserId::new("alice").unwrap();
        let draft = MessageDraft {
            app: AppId::new("main").unwrap(),
            conversation: ConversationId::private(author.clone(), UserId::new("bob").unwrap()),
            author,
            id: ClientMsgId(Uuid::from_u128(1)),
            body: Body::Text { text: "hi".to_owned() },
            edits: None,
            is_call: false,
        };
        let verdicts = [
            (FilterAction::Refuse, FilterVerdict::Undecided),
            (FilterAction::Hold, FilterVerdict::Hold(KeyId::new("only").unwrap())),
            (FilterAction::Allow, FilterVerdict::Pass(None)),
        ];
        for (action, verdict) in verdicts {
            let hook = FilterRule::Hook { url: String::new(), secret: vec![0_u8].into(), timeout_ms: 1 };
            let mut silent = Vec::new();
            assert_eq!(filters(hook, action).decide(&calls, &draft, &mut silent).await, verdict);
            assert_eq!(silent.iter().map(|hook| hook.reason.as_str()).collect::<Vec<_>>(), [NO_SECRET]);
        }
    }

    #[test]
    fn marks_hide_no_word_and_masks_are_no_marks() {
        let search = WordSearch::new(&["buy now".to_owned(), "赌博".to_owned()]).unwrap();
        for (text, shown) in [
            ("buy `now`!", "*******!"),
            ("来赌**博**吧", "来******吧"),
            ("来赌博和赌博吧", "来****和****吧"),
            ("*Do* 赌博", "Do **"),
        ] {
            let masked = mask(text, &find_as_read(text, |text| search.find(text)));
            assert_eq!(node_base::markup::shown_text(&masked), shown);
        }
    }

    #[test]
    fn what_is_found_is_masked_character_by_character() {
        let search = WordSearch::new(&["spam".to_owned(), "früh".to_owned()]).unwrap();
        let mut body = Body::Text { text: "Früh spam, spammer".to_owned() };
        assert_eq!(apply_action(&mut body, FilterAction::Mask, |text| search.find(text)), FilterAction::Mask);
        assert_eq!(body, Body::Text { text: "**** ****, spammer".to_owned() });
        assert_eq!(apply_action(&mut body, FilterAction::Refuse, |text| search.find(text)), FilterAction::Allow);
    }
}

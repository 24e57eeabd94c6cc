//! Prepares messages before their actor accepts them: finds their files, and runs the app's message filters. Later
//! requests of the same session wait meanwhile. Those of other sessions do not.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use chat::app::is_system;
use chat::body::open_body;
use chat::command::{ConversationAction, PlainBody, ReadText};
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::metadata;
use chat::state::query;
use cluster::Cluster;
use uuid::Uuid;

use super::attach::{FileResolver, has_files};
use super::live_rate::LiveRate;
use super::message::{is_backend_session, is_bot_session};
use super::target::TargetEvent;
use super::{
    ActionAnswer, ActionDone, ActionFailure, ActorRequest, AnswerSender, ConversationKey, RequestOrder, admission,
    audience, checks, receipts, threads,
};
use crate::messaging::files::FileService;
use crate::messaging::filters::{AppFilters, FilterVerdict, MessageDraft, MessageFilters, TextRefused};
use crate::messaging::history::HistoryReader;
use crate::messaging::rates::RateLimits;

/// Requests by session, in order, from the first one that is not ready.
pub(super) struct PreparingRequests<T> {
    sessions: HashMap<Uuid, VecDeque<(u64, Option<T>)>>,
    last: u64,
}

impl<T> Default for PreparingRequests<T> {
    fn default() -> Self {
        Self { sessions: HashMap::new(), last: 0 }
    }
}

impl<T> PreparingRequests<T> {
    pub(super) fn is_empty(&self) -> bool {
        self.sessions.is_empty()
    }

    pub(super) fn has(&self, session: Uuid) -> bool {
        self.sessions.contains_key(&session)
    }

    /// Adds a request that is being prepared. Returns its number for [`Self::complete`].
    pub(super) fn begin(&mut self, session: Uuid) -> u64 {
        self.last += 1;
        self.sessions.entry(session).or_default().push_back((self.last, None));
        self.last
    }

    /// Adds a request without preparation, behind those that are being prepared.
    pub(super) fn enqueue(&mut self, session: Uuid, request: T) {
        self.sessions.entry(session).or_default().push_back((0, Some(request)));
    }

    /// Stores a prepared request. Returns the requests that can continue now.
    pub(super) fn complete(&mut self, session: Uuid, number: u64, request: T) -> Vec<T> {
        let Some(waiting) = self.sessions.get_mut(&session) else { return Vec::new() };
        if let Some((_, slot)) = waiting.iter_mut().find(|(other, _)| *other == number) {
            *slot = Some(request);
        }
        let mut ready = Vec::new();
        while let Some((_, Some(_))) = waiting.front() {
            ready.extend(waiting.pop_front().and_then(|(_, request)| request));
        }
        if waiting.is_empty() {
            self.sessions.remove(&session);
        }
        ready
    }
}

/// The result of a preparation.
pub(super) enum PreparedRequest {
    Admit(ActorRequest, MessageRate),
    Answer(AnswerSender, ActionAnswer),
}

/// Whether a request has passed the rate limits for messages. Each request counts once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MessageRate {
    Counted,
    NotCounted,
}

/// Prepares the messages of one conversation.
#[derive(Clone)]
pub(super) struct MessagePreparer {
    pub(super) cluster: Cluster,
    pub(super) files: FileService,
    pub(super) filters: MessageFilters,
    pub(super) history: HistoryReader,
    pub(super) rates: Arc<RateLimits>,
    pub(super) live_rate: LiveRate,
    pub(super) key: ConversationKey,
}

impl MessagePreparer {
    pub(super) fn is_needed(&self, author: &UserId, action: &ConversationAction) -> bool {
        TargetEvent::of(&self.key.conversation, action).is_some()
            || audience::forwarded_message(action).is_some()
            || has_files(action)
            || admission::needs_check(author, action)
            || threads::is_answer(action)
            || self.is_filtered(author, action)
    }

    /// The filters do not get notes to oneself, nor messages of the app itself.
    fn is_filtered(&self, author: &UserId, action: &ConversationAction) -> bool {
        let is_self_chat = matches!(&self.key.conversation, ConversationId::Private(one, other) if one == other);
        let may_apply = !is_self_chat && !is_system(author) && self.filters.may_apply(&self.key.app);
        may_apply && (is_message(action) || action.clone().read_text().is_some())
    }

    pub(super) async fn prepare(self, request: ActorRequest) -> PreparedRequest {
        let ActorRequest { actor, mut action, order, mut reply } = request;
        let id = action.client_msg_id();
        if let Err(failure) = Box::pin(self.check_references(&actor, &mut action, order)).await {
            return PreparedRequest::Answer(reply, self.find_sent(&actor, id).ok_or(failure));
        }
        if let ConversationAction::Report { seq, text } = action {
            action = match Box::pin(super::target::with_reported_message(&self.history, &self.key, &actor, seq, text))
                .await
            {
                Ok(action) => action,
                Err(failure) => return PreparedRequest::Answer(reply, Err(failure)),
            };
        }
        // Whom a backend puts into a group is the app's decision, in whichever user's name it acts.
        if admission::needs_check(&actor, &action)
            && !is_backend_session(order.session)
            && let Err(failure) = Box::pin(admission::check(&self.cluster, &self.key, &actor, &action)).await
        {
            return PreparedRequest::Answer(reply, Err(failure));
        }
        if threads::is_answer(&action)
            && let Err(failure) =
                Box::pin(threads::name_first_author(&self.history, &self.key, &actor, &mut action)).await
        {
            return PreparedRequest::Answer(reply, self.find_sent(&actor, id).ok_or(failure));
        }
        if receipts::is_read(&self.key, &actor, &action) {
            action = match receipts::limit_viewers(&self.cluster, &self.key, &actor, action).await {
                Ok(action) => action,
                Err(failure) => return PreparedRequest::Answer(reply, Err(failure)),
            };
        }
        let mut rate = MessageRate::NotCounted;
        if self.is_filtered(&actor, &action) {
            // A repetition gets the answer of the first copy, even if the filters have changed.
            if let Some(done) = self.find_sent(&actor, id) {
                return PreparedRequest::Answer(reply, Ok(done));
            }
            (action, rate) = match Box::pin(self.filter(&actor, action, order)).await {
                Ok(filtered) => filtered,
                // The first copy may have been applied meanwhile.
                Err(failure) => return PreparedRequest::Answer(reply, self.find_sent(&actor, id).ok_or(failure)),
            };
        }
        if has_files(&action) {
            let Self { files, history, key, .. } = self.clone();
            action = match (FileResolver { files, history, key, author: actor.clone() }).attach(action).await {
                Ok(action) => action,
                // A repetition may come after the address of the file has expired.
                Err(failure) => return PreparedRequest::Answer(reply, self.find_sent(&actor, id).ok_or(failure)),
            };
        }
        if matches!(action, ConversationAction::Hold { .. }) {
            reply = AnswerSender::new(move |answer| reply.send(answer.and_then(held_answer)));
        }
        PreparedRequest::Admit(ActorRequest { actor, action, order, reply }, rate)
    }

    /// Checks the events that the action names, and limits a message to their audience.
    async fn check_references(
        &self,
        actor: &UserId,
        action: &mut ConversationAction,
        order: RequestOrder,
    ) -> Result<(), ActionFailure> {
        if let Some(target) = TargetEvent::of(&self.key.conversation, action)
            && let Some(audience) = target.check(&self.cluster, &self.history, &self.key, actor, order).await?
            && let ConversationAction::Send { relations: Some(reply), .. } = action
            && !is_bot_session(order.session)
        {
            audience::limit_reply(reply, actor, &audience)?;
        }
        audience::check_forward(&self.history, &self.key, actor, action).await
    }

    fn find_sent(&self, actor: &UserId, id: Option<ClientMsgId>) -> Option<ActionDone> {
        let ConversationKey { app, conversation } = &self.key;
        let view = self.cluster.view_here(self.cluster.conversation_shard(app, conversation))?;
        let seq = query::seq_of_message(&view, app, conversation, actor, id?).ok()??;
        Some(ActionDone { seq, duplicate: true })
    }

    /// Applies the app's filters.
    async fn filter(
        &self,
        author: &UserId,
        mut action: ConversationAction,
        order: RequestOrder,
    ) -> Result<(ConversationAction, MessageRate), ActionFailure> {
        let filters = self.filters.for_author(&self.key.app, author).await.map_err(|_| ActionFailure::Unavailable)?;
        let Some(filters) = filters else { return Ok((action, MessageRate::NotCounted)) };
        if is_message(&action) {
            self.check_author(author, &action, order).await?;
            filter_metadata(&filters, &action)?;
            return Ok((self.filter_message(&filters, author, action).await?, MessageRate::Counted));
        }
        // Names that a backend sets are the app's own, in whichever user's name it acts.
        if !is_backend_session(order.session) {
            filter_other_text(&filters, &mut action).map_err(|_| ActionFailure::Rejected(ErrorCode::MessageRefused))?;
        }
        Ok((action, MessageRate::NotCounted))
    }

    /// Checks rights and rates before the filters. Otherwise every user could have the app's backend called, or try out
    /// its words, as fast as they can send.
    async fn check_author(
        &self,
        author: &UserId,
        action: &ConversationAction,
        order: RequestOrder,
    ) -> Result<(), ActionFailure> {
        let is_edit = matches!(action, ConversationAction::Edit { .. } | ConversationAction::EditWithMentions { .. });
        match checks::check_may_write(&self.cluster, &self.key, author, is_edit).await {
            // The request before this one may give the right, as `join` does. The session repeats this one after it.
            Err(ActionFailure::Rejected(_)) if order.after.is_some() => Err(ActionFailure::OutOfTurn),
            checked => {
                checked?;
                self.live_rate.check(&self.cluster, &self.key, author, action, order)?;
                self.check_message_rate(author)
            }
        }
    }

    /// Checks the rate limits for messages.
    pub(super) fn check_message_rate(&self, author: &UserId) -> Result<(), ActionFailure> {
        let ConversationKey { app, conversation } = &self.key;
        let app_rate = || super::settings(&self.cluster, app).messages_per_second;
        let checked = self.rates.message((app, conversation), author, app_rate);
        checked.map_err(|early| ActionFailure::TooOften { retry_after_ms: early.retry_after_ms })
    }

    async fn filter_message(
        &self,
        filters: &AppFilters,
        author: &UserId,
        action: ConversationAction,
    ) -> Result<ConversationAction, ActionFailure> {
        let ConversationKey { app, conversation } = &self.key;
        let (id, body, edits) = match &action {
            ConversationAction::Send { client_msg_id, body, .. } => (*client_msg_id, body, None),
            ConversationAction::Edit { client_msg_id, body, original, .. }
            | ConversationAction::EditWithMentions { client_msg_id, body, original, .. } => {
                (*client_msg_id, body, Some(*original))
            }
            _ => return Ok(action),
        };
        let is_call = body.kind.is_call();
        let body = open_body(body.kind, &body.bytes).map_err(|_| ActionFailure::Internal)?;
        let app = app.clone();
        let conversation = conversation.clone();
        let author = author.clone();
        let message = MessageDraft { app, conversation, author, id, body, edits, is_call };
        match self.filters.check(filters, &message).await.verdict {
            FilterVerdict::Pass(None) => Ok(action),
            // A call has no text to change, and cannot wait for a moderator.
            FilterVerdict::Pass(_) if is_call => Ok(action),
            FilterVerdict::Hold(_) if is_call => Err(ActionFailure::Rejected(ErrorCode::MessageRefused)),
            FilterVerdict::Pass(Some(body)) => Ok(with_body(action, body.into())),
            FilterVerdict::Refuse(reason) => Err(ActionFailure::Refused(reason.as_str().into())),
            FilterVerdict::Undecided => Err(ActionFailure::Rejected(ErrorCode::Unavailable)),
            FilterVerdict::Hold(filter) => match action {
                ConversationAction::Send { client_msg_id, digest, body, relations } => {
                    let filter = filter.to_string();
                    Ok(ConversationAction::Hold { client_msg_id, digest, body, relations, filter })
                }
                // The message keeps its old text.
                _ => Err(ActionFailure::Rejected(ErrorCode::MessageRefused)),
            },
        }
    }
}

fn is_message(action: &ConversationAction) -> bool {
    matches!(
        action,
        ConversationAction::Send { .. } | ConversationAction::Edit { .. } | ConversationAction::EditWithMentions { .. }
    )
}

/// Filters a text that other users read outside of messages.
fn filter_other_text(filters: &AppFilters, action: &mut ConversationAction) -> Result<(), TextRefused> {
    let Some(ReadText { text, is_data, is_exact, .. }) = action.read_text() else { return Ok(()) };
    let written = text.clone();
    if is_data { filters.check_data(text) } else { filters.check_text(text) }?;
    if is_exact && *text != written { Err(TextRefused) } else { Ok(()) }
}

/// Apps show what is in metadata, so it is filtered. A mask would corrupt an id, and moderators do not see it, so any match
/// refuses the message.
fn filter_metadata(filters: &AppFilters, action: &ConversationAction) -> Result<(), ActionFailure> {
    let ConversationAction::Send { body, .. } = action else { return Ok(()) };
    let Some(sent) = metadata::read(&body.bytes) else { return Ok(()) };
    let mut checked = sent.clone();
    let is_allowed = checked.0.values_mut().all(|value| filters.check_json(value).is_ok()) && checked == sent;
    if is_allowed {
        Ok(())
    } else {
        Err(ActionFailure::Refused("a filter refuses a text in the message's metadata".into()))
    }
}

fn with_body(mut action: ConversationAction, changed: PlainBody) -> ConversationAction {
    if let ConversationAction::Send { body, .. }
    | ConversationAction::Edit { body, .. }
    | ConversationAction::EditWithMentions { body, .. } = &mut action
    {
        *body = body.replaced_by(changed);
    }
    action
}

/// The answer to the author of a held message, unless it has been delivered since.
fn held_answer(done: ActionDone) -> ActionAnswer {
    if done.seq > 0 { Ok(done) } else { Err(ActionFailure::Rejected(ErrorCode::HeldForReview)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_session_sends_keeps_its_order_and_others_do_not_wait() {
        let mut requests = PreparingRequests::default();
        let alice = Uuid::from_u128(1);
        let bob = Uuid::from_u128(2);
        let one = requests.begin(alice);
        let two = requests.begin(alice);
        let other = requests.begin(bob);
        requests.enqueue(alice, "three");
        assert_eq!(requests.complete(bob, other, "bob's"), ["bob's"]);
        assert_eq!(requests.complete(alice, two, "two"), [""; 0]);
        assert!(requests.has(alice) && !requests.has(bob));
        assert_eq!(requests.complete(alice, one, "one"), ["one", "two", "three"]);
        assert!(requests.is_empty());
    }
}

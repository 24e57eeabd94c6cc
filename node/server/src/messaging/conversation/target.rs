//! Checks the event that a reply, reaction, pin or report refers to. Only the log has the author, the recipients and the
//! buttons of a message, so the state machine cannot do this.

use chat::app::is_system;
use chat::body::{BodyKind, open_body};
use chat::command::{ConversationAction, PlainBody};
use chat::errors::ErrorCode;
use chat::event::Event;
use chat::ids::{ConversationId, UserId};
use chat::level;
use chat::state::query;
use chat::wire::{Body, EventContent};
use cluster::Cluster;
use node_base::clock::unix_ms;

use super::message::ActionFailure;
use super::{ConversationKey, RequestOrder, checks};
use crate::messaging::history::{HistoryError, HistoryReader, ShownEvent};

/// An event that has to be read before an action is admitted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TargetEvent {
    seq: u64,
    is_reported: bool,
    is_replied_to: bool,
    /// The id of the button that the reply presses.
    button: Option<String>,
}

impl TargetEvent {
    /// Only groups have messages for some of their members. The app itself sees all of them.
    pub(super) fn of(conversation: &ConversationId, actor: &UserId, action: &ConversationAction) -> Option<Self> {
        let is_replied_to = matches!(action, ConversationAction::Send { .. });
        let seq = match action {
            ConversationAction::Report { seq, .. } => {
                return Some(Self { seq: *seq, is_reported: true, is_replied_to, button: None });
            }
            ConversationAction::React { seq, on: true, .. } | ConversationAction::Pin { seq, on: true } => *seq,
            ConversationAction::Send { relations: Some(relations), .. } => relations.reply_to?,
            _ => return None,
        };
        let may_be_hidden = matches!(conversation, ConversationId::Group(_)) && !is_system(actor);
        let button = if let ConversationAction::Send { body, .. } = action { pressed_button(body) } else { None };
        (may_be_hidden || button.is_some()).then_some(Self { seq, is_reported: false, is_replied_to, button })
    }

    /// Strangers and missing events pass: the state machine has the answers for those.
    pub(super) async fn check(
        self,
        cluster: &Cluster,
        history: &HistoryReader,
        key: &ConversationKey,
        actor: &UserId,
        order: RequestOrder,
    ) -> Result<(), ActionFailure> {
        let shard = cluster.conversation_shard(&key.app, &key.conversation);
        if let Some(retry_after_ms) = cluster.refuses(shard) {
            return Err(ActionFailure::Overloaded { retry_after_ms });
        }
        let mut refusal = self.read(history.clone(), key.clone(), actor.clone()).await?;
        if refusal == Some(ErrorCode::NotAMember) {
            // The request before this one may be a `join`. The session repeats this one after it.
            if order.after.is_some() {
                return Err(ActionFailure::OutOfTurn);
            }
            checks::barrier(cluster, shard).await?;
            refusal = self.read(history.clone(), key.clone(), actor.clone()).await?;
        }
        match refusal {
            None | Some(ErrorCode::NotAMember) => Ok(()),
            Some(ErrorCode::MessageRefused) => Err(ActionFailure::Refused("the message has no such button".into())),
            Some(code) => Err(ActionFailure::Rejected(code)),
        }
    }

    async fn read(
        &self,
        history: HistoryReader,
        key: ConversationKey,
        actor: UserId,
    ) -> Result<Option<ErrorCode>, ActionFailure> {
        let target = self.clone();
        let read = tokio::task::spawn_blocking(move || target.read_refusal(&history, &key, &actor));
        match read.await.map_err(|_| ActionFailure::Internal)? {
            Ok(refusal) => Ok(refusal),
            Err(error) if error.is_repairable() || error.is_elsewhere() => Err(ActionFailure::Unavailable),
            // A damaged old message must not prevent a new one.
            Err(_) if self.is_replied_to => Ok(None),
            Err(_) => Err(ActionFailure::Internal),
        }
    }

    /// Blocks on storage.
    fn read_refusal(
        &self,
        history: &HistoryReader,
        ConversationKey { app, conversation }: &ConversationKey,
        actor: &UserId,
    ) -> Result<Option<ErrorCode>, HistoryError> {
        let cluster = history.cluster();
        let view = cluster.view(cluster.conversation_shard(app, conversation)).ok_or(HistoryError::NoShard)?;
        if query::member_or_newcomer(&view, (app, conversation), actor, unix_ms())?.is_err() {
            return Ok(Some(ErrorCode::NotAMember));
        }
        let span = history.events(app, conversation, self.seq, 1, usize::MAX)?;
        let Some(shown) = span.events.first().filter(|shown| shown.seq() == self.seq) else { return Ok(None) };
        Ok(match (self.refusal(&shown.event.event, actor), &self.button) {
            (None, Some(button)) if !ever_offered(history, shown, button)? => Some(ErrorCode::MessageRefused),
            (refusal, _) => refusal,
        })
    }

    fn refusal(&self, event: &Event, actor: &UserId) -> Option<ErrorCode> {
        match event {
            Event::Message { author, .. } | Event::Edited { by: author, .. } if author == actor => {
                self.is_reported.then_some(ErrorCode::Forbidden)
            }
            Event::Message { relations: Some(relations), .. } if !relations.only_to.is_empty() => {
                (!relations.only_to.contains(actor)).then_some(ErrorCode::EventNotFound)
            }
            _ => None,
        }
    }
}

/// Adds the message to a report, so that its author cannot change what the moderators read.
pub(super) async fn with_reported_message(
    history: &HistoryReader,
    key: &ConversationKey,
    actor: &UserId,
    seq: u64,
    text: String,
) -> Result<ConversationAction, ActionFailure> {
    if history.cluster().level() < level::REPORTED_MESSAGES {
        return Ok(ConversationAction::Report { seq, text });
    }
    let history = history.clone();
    let ConversationKey { app, conversation } = key.clone();
    let actor = actor.clone();
    let read = tokio::task::spawn_blocking(move || {
        let span = history.events(&app, &conversation, seq, 1, usize::MAX)?;
        let shown = span.events.first().filter(|shown| shown.seq() == seq);
        let Some(message) = shown.and_then(ShownEvent::as_reported) else { return Ok(None) };
        let cluster = history.cluster();
        let view = cluster.view(cluster.conversation_shard(&app, &conversation)).ok_or(HistoryError::NoShard)?;
        // The author has edited the message since the user's first report. So this is a report of that edit.
        let earlier = query::reported_message(&view, &app, &conversation, &actor, seq)?;
        let edit = shown.and_then(|shown| shown.annotation()?.edits.last());
        let edit = edit.filter(|_| earlier.is_some_and(|earlier| earlier.id != message.id));
        Ok::<_, HistoryError>(Some((edit.map_or(seq, |edit| edit.seq), Box::new(message))))
    });
    Ok(match read.await.map_err(|_| ActionFailure::Internal)?.map_err(|_| ActionFailure::Unavailable)? {
        Some((seq, message)) => ConversationAction::ReportWith { seq, text, message },
        None => ConversationAction::Report { seq, text },
    })
}

fn pressed_button(body: &PlainBody) -> Option<String> {
    match (body.kind == BodyKind::Pressed).then(|| open_body(body.kind, &body.bytes))? {
        Ok(Body::Pressed { button, .. }) => Some(button),
        _ => None,
    }
}

/// Every version of the message counts, because a press may cross the edit that removes its button.
fn ever_offered(history: &HistoryReader, message: &ShownEvent, button: &str) -> Result<bool, HistoryError> {
    let offers = |version: &ShownEvent| {
        history.encoder().open(&version.event).map(|opened| match opened.content {
            EventContent::Message { body: Some(Body::Buttons { buttons, .. }), .. }
            | EventContent::Edited { body: Some(Body::Buttons { buttons, .. }), .. } => {
                buttons.iter().any(|offered| offered.id == button)
            }
            _ => false,
        })
    };
    for edit in message.annotation().into_iter().flat_map(|annotation| annotation.edits.iter().rev()) {
        let span = history.events(&message.event.app, &message.event.conversation, edit.seq, 1, usize::MAX)?;
        if span.events.first().map_or(Ok(false), offers)? {
            return Ok(true);
        }
    }
    offers(message)
}

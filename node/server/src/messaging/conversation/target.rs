//! Checks the event that a reply, reaction, pin, recall or report refers to. Only the log has the author, the recipients and the
//! buttons of a message, so the state machine cannot do this.

use chat::app::is_system;
use chat::body::{BodyKind, open_body};
use chat::command::{ConversationAction, PlainBody};
use chat::errors::ErrorCode;
use chat::event::{Event, EventAudience};
use chat::ids::{ConversationId, UserId};
use chat::state::query;
use chat::wire::{Body, EventContent};
use cluster::Cluster;
use node_base::clock::unix_ms;

use super::message::ActionFailure;
use super::{ConversationKey, RequestOrder, audience, checks};
use crate::messaging::history::{HistoryError, HistoryReader, ShownEvent};

/// An event that has to be read before an action is admitted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TargetEvent {
    seq: u64,
    purpose: TargetPurpose,
    /// The id of the button that the reply presses.
    button: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TargetPurpose {
    Report,
    Reply,
    /// Adds a reaction or a pin.
    Annotate,
    /// Removes one of those, or the message. A moderator need not be able to read it.
    Remove,
}

/// What the leader's replica knows of the event.
#[derive(Default)]
struct FoundTarget {
    /// The actor's membership or the event is missing, and may be about to be applied.
    is_incomplete: bool,
    refusal: Option<ActionFailure>,
    audience: Option<EventAudience>,
    /// The state has the audience.
    is_recorded: bool,
}

impl TargetEvent {
    /// Only groups have messages for some of their members.
    pub(super) fn of(conversation: &ConversationId, action: &ConversationAction) -> Option<Self> {
        use ConversationAction as A;
        let (seq, purpose) = match action {
            A::Report { seq, .. } => (*seq, TargetPurpose::Report),
            A::Send { relations: Some(relations), .. } => (relations.reply_to?, TargetPurpose::Reply),
            A::React { seq, on: true, .. } | A::Pin { seq, on: true } => (*seq, TargetPurpose::Annotate),
            A::React { seq, .. } | A::Pin { seq, .. } | A::Recall { original: seq } => (*seq, TargetPurpose::Remove),
            _ => return None,
        };
        let may_be_hidden = matches!(conversation, ConversationId::Group(_));
        let button = if let A::Send { body, .. } = action { pressed_button(body) } else { None };
        (may_be_hidden || button.is_some() || purpose == TargetPurpose::Report).then_some(Self { seq, purpose, button })
    }

    /// Returns the event's audience, if it is restricted. Strangers and missing events pass: the state machine has the
    /// answers for those.
    pub(super) async fn check(
        self,
        cluster: &Cluster,
        history: &HistoryReader,
        key: &ConversationKey,
        actor: &UserId,
        order: RequestOrder,
    ) -> Result<Option<EventAudience>, ActionFailure> {
        let shard = cluster.conversation_shard(&key.app, &key.conversation);
        if let Some(retry_after_ms) = cluster.refuses(shard).filter(|_| self.purpose != TargetPurpose::Remove) {
            return Err(ActionFailure::Overloaded { retry_after_ms });
        }
        let mut found = self.read(history.clone(), key.clone(), actor.clone()).await?;
        if found.is_incomplete {
            // The request before this one may be a `join`, or the message. The session repeats this one after it.
            if order.after.is_some() {
                return Err(ActionFailure::OutOfTurn);
            }
            checks::barrier(cluster, shard).await?;
            found = self.read(history.clone(), key.clone(), actor.clone()).await?;
        }
        found.refusal.map_or(Ok(()), Err)?;
        if let Some(audience) = found.audience.as_ref().filter(|_| !found.is_recorded) {
            audience::record(cluster, key, self.seq, audience).await?;
        }
        Ok(found.audience)
    }

    async fn read(
        &self,
        history: HistoryReader,
        key: ConversationKey,
        actor: UserId,
    ) -> Result<FoundTarget, ActionFailure> {
        let target = self.clone();
        let read = tokio::task::spawn_blocking(move || target.find(&history, &key, &actor));
        read.await.map_err(|_| ActionFailure::Internal)?.map_err(|error| match is_temporary(&error) {
            true => ActionFailure::Unavailable,
            false => ActionFailure::Internal,
        })
    }

    /// Blocks on storage.
    fn find(
        &self,
        history: &HistoryReader,
        key: &ConversationKey,
        actor: &UserId,
    ) -> Result<FoundTarget, HistoryError> {
        let ConversationKey { app, conversation } = key;
        let cluster = history.cluster();
        let view = cluster.view(cluster.conversation_shard(app, conversation)).ok_or(HistoryError::NoShard)?;
        if !is_system(actor) && query::member_or_newcomer(&view, (app, conversation), actor, unix_ms())?.is_err() {
            return Ok(FoundTarget { is_incomplete: true, ..FoundTarget::default() });
        }
        let audience = query::audience(&view, app, conversation, self.seq)?;
        let mut found = FoundTarget { is_recorded: audience.is_some(), audience, ..FoundTarget::default() };
        match self.inspect(history, key, actor, &mut found) {
            // A damaged old message must prevent neither a new one nor a removal.
            Err(error)
                if !is_temporary(&error) && matches!(self.purpose, TargetPurpose::Reply | TargetPurpose::Remove) => {}
            inspected => inspected?,
        }
        let is_outside = found.audience.as_ref().is_some_and(|audience| !audience.users.contains(actor));
        if is_outside && !is_system(actor) && self.purpose != TargetPurpose::Remove {
            found.refusal = Some(ActionFailure::Rejected(ErrorCode::EventNotFound));
        }
        Ok(found)
    }

    /// Adds what only the event itself shows.
    fn inspect(
        &self,
        history: &HistoryReader,
        key: &ConversationKey,
        actor: &UserId,
        found: &mut FoundTarget,
    ) -> Result<(), HistoryError> {
        let span = history.events(&key.app, &key.conversation, self.seq, 1, usize::MAX)?;
        found.is_incomplete = span.events.is_empty();
        let Some(shown) = span.events.first().filter(|shown| shown.seq() == self.seq) else { return Ok(()) };
        found.audience.clone_from(&shown.audience);
        let is_own = matches!(&shown.event.event, Event::Message { author, .. } | Event::Edited { by: author, .. } if author == actor);
        if is_own && self.purpose == TargetPurpose::Report {
            found.refusal = Some(ActionFailure::Rejected(ErrorCode::Forbidden));
        } else if let Some(button) = &self.button
            && !ever_offered(history, shown, button)?
        {
            found.refusal = Some(ActionFailure::Refused("the message has no such button".into()));
        }
        Ok(())
    }
}

fn is_temporary(error: &HistoryError) -> bool {
    error.is_repairable() || error.is_elsewhere()
}

/// Adds the message to a report, so that its author cannot change what the moderators read.
pub(super) async fn with_reported_message(
    history: &HistoryReader,
    key: &ConversationKey,
    actor: &UserId,
    seq: u64,
    text: String,
) -> Result<ConversationAction, ActionFailure> {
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

//! Converts stored and committed data to the form that clients receive. The caller decrypts sealed texts.

use uuid::Uuid;

use crate::event::{BodyKind, Event, Relations, SealedBody, SequencedEvent};
use crate::group::GroupChange;
use crate::ids::UserId;
use crate::privacy::PolicyDocument;
use crate::sealed::SealedText;
use crate::state::record::{Consent, Policies, RequestStep, RightRequest};
use crate::user::{Item, ItemKey, ItemValue};
use crate::wire::privacy::{Agreed, ConsentOnRecord, ConsentState, Policy, RightItem, RightOnRecord, Step};
use crate::wire::{Body, EventContent, Kept, Recalled, ShownCall, ShownPoll, UserItem, WireEvent};

pub use crate::parse::{ParseError, Problem, frame_id, frame_message, parse_frame};

/// A message cannot be shown without its decrypted body.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the message has no opened body")]
pub struct BodyMissing;

/// Converts an event for clients. A sealed body must be decrypted first (`crate::body::open_body`). `open` decrypts a
/// user's text and returns an empty one if the key was destroyed.
pub fn wire_event(
    event: &SequencedEvent,
    body: Option<Body>,
    open: impl FnOnce(&UserId, &SealedText) -> String,
) -> Result<WireEvent, BodyMissing> {
    let require_body = |sealed: Option<SealedBody>| match sealed {
        Some(_) => body.ok_or(BodyMissing).map(Some),
        None => Ok(None),
    };
    let mut content = match event.event.clone() {
        Event::Message { author, client_msg_id, body, relations } => {
            let relations = relations.map(|relations| *relations).unwrap_or_default();
            let expires_ms = relations.expires_ms(event.time_ms);
            let thread = relations.thread_seq();
            let Relations { reply_to, mentions, forwarded, only_to, life, thread: _ } = relations;
            // Clients without threads show an answer as a reply to the first message.
            let reply_to = reply_to.or(thread.filter(|_| body.is_some()));
            let recalled = body.is_none().then_some(Recalled { by: None, expired: false });
            let (body, poll) = split_poll(require_body(body)?, event.time_ms);
            EventContent::Message {
                from: author,
                client_msg_id,
                body,
                poll,
                call: None,
                metadata: None,
                reply_to,
                mentions,
                forwarded,
                edited_seq: None,
                recalled,
                reactions: Vec::new(),
                pinned: false,
                only_to,
                expires_ms,
                burn: life.burn,
                thread,
                answers: None,
                imported: false,
            }
        }
        Event::GroupCreated { by, name, members } => EventContent::GroupCreated { by, name, members },
        Event::Joined { users, by } => EventContent::Joined { users, by },
        Event::Left { user } => EventContent::Left { user },
        Event::Kicked { user, by } => EventContent::Kicked { user, by },
        Event::RoleChanged { user, role, by } => EventContent::RoleChanged { user, role, by },
        // The protocol has an event of its own for this change.
        Event::GroupChanged { change: GroupChange::Findable(findable), by } => {
            EventContent::FindableChanged { findable, by }
        }
        Event::GroupChanged { change, by } => EventContent::GroupChanged { change, by },
        Event::Banned { user, until_ms, by } => EventContent::Banned { user, until_ms, by },
        Event::Unbanned { user, by } => EventContent::Unbanned { user, by },
        Event::Muted { user, until_ms, by } => EventContent::Muted { user, until_ms, by },
        Event::Unmuted { user, by } => EventContent::Unmuted { user, by },
        Event::NicknameChanged { user, nickname } => {
            let nickname = nickname.map(|nickname| open(&user, &nickname)).filter(|nickname| !nickname.is_empty());
            EventContent::NicknameChanged { user, nickname }
        }
        Event::Dissolved { by } => EventContent::Dissolved { by },
        Event::Edited { target, by, client_msg_id, body } => {
            EventContent::Edited { target, by, client_msg_id, body: require_body(body)? }
        }
        Event::Recalled { target, by } => EventContent::Recalled { target, by },
        Event::Reacted { target, by, reaction, on } => EventContent::Reacted { target, by, reaction, on },
        Event::Pinned { target, by } => EventContent::Pinned { target, by },
        Event::Unpinned { target, by } => EventContent::Unpinned { target, by },
        Event::Expired { target } => EventContent::Expired { target },
        Event::PollClosed { target, by, counts, voters } => EventContent::PollClosed { target, by, counts, voters },
        Event::CallChanged { target, call, .. } => EventContent::call_changed(target, call.shown()),
    };
    if let Event::Message { body: Some(SealedBody { kind: BodyKind::Call(mode), .. }), .. } = &event.event {
        content.show_call(ShownCall::new(*mode, event.time_ms));
    }
    let SequencedEvent { conversation, seq, time_ms, .. } = event;
    Ok(WireEvent { conversation: conversation.clone(), seq: *seq, time_ms: *time_ms, content })
}

/// Replaces a poll by its text, so that a client which knows no polls can show the message.
fn split_poll(body: Option<Body>, sent_ms: u64) -> (Option<Body>, Option<Box<ShownPoll>>) {
    match body {
        Some(Body::Poll(poll)) => {
            (Some(Body::Text { text: poll.to_text() }), Some(Box::new(ShownPoll::new(*poll, sent_ms))))
        }
        body => (body, None),
    }
}

impl From<Item> for UserItem {
    fn from(Item { version, key, value }: Item) -> Self {
        let what = match (key, value) {
            (ItemKey::Profile, Some(ItemValue::Profile(profile))) => Kept::Profile { profile: Some(profile) },
            (ItemKey::Profile, _) => Kept::Profile { profile: None },
            (ItemKey::Settings, Some(ItemValue::Settings(settings))) => Kept::Settings { settings: Some(settings) },
            (ItemKey::Settings, _) => Kept::Settings { settings: None },
            (ItemKey::Contact(user), Some(ItemValue::Contact(contact))) => {
                Kept::Contact { user, contact: Some(contact) }
            }
            (ItemKey::Contact(user), _) => Kept::Contact { user, contact: None },
            (ItemKey::Blocked(user), Some(ItemValue::Blocked(since_ms))) => {
                Kept::Blocked { user, since_ms: Some(since_ms) }
            }
            (ItemKey::Blocked(user), _) => Kept::Blocked { user, since_ms: None },
            (ItemKey::Marks(conversation), Some(ItemValue::Marks(marks))) => {
                Kept::Marks { conversation, marks: Some(marks) }
            }
            (ItemKey::Marks(conversation), _) => Kept::Marks { conversation, marks: None },
            (ItemKey::Folder(id), Some(ItemValue::Folder(folder))) => Kept::Folder { id, folder: Some(folder) },
            (ItemKey::Folder(id), _) => Kept::Folder { id, folder: None },
            (ItemKey::Arrangement(conversation), Some(ItemValue::Arrangement(arrangement))) => {
                Kept::Arrangement { conversation, arrangement: Some(arrangement) }
            }
            (ItemKey::Arrangement(conversation), _) => Kept::Arrangement { conversation, arrangement: None },
        };
        Self { version, what }
    }
}

impl From<&PolicyDocument> for Policy {
    fn from(document: &PolicyDocument) -> Self {
        let PolicyDocument { version, sha256, url, material, children } = document.clone();
        Self { version, sha256: hex(&sha256), url, material, children }
    }
}

impl ConsentOnRecord for Consent {
    type Policies = Policies;

    fn shown(&self, policies: &Policies) -> ConsentState {
        let agreed = self.agreed.as_ref().map(|agreed| Agreed {
            version: agreed.version,
            sha256: hex(&agreed.sha256),
            language: agreed.language.clone(),
            time_ms: agreed.time_ms,
            groups: agreed.groups.iter().collect(),
        });
        ConsentState {
            policy: policies.newest().map(Policy::from),
            agreed,
            collected: self.collected(policies).iter().collect(),
            parked: self.is_parked(policies),
            child: self.child,
            restricted: self.restricted_ms.is_some(),
            receipt: None,
        }
    }
}

impl RightOnRecord for RightRequest {
    type Words = SealedText;

    fn shown(self, request: Uuid, open: impl Fn(&SealedText) -> String) -> RightItem {
        let state = self.state();
        let Self { right, due_ms, steps, .. } = self;
        let Ok(right) = right.try_map(|words| Ok::<_, std::convert::Infallible>(open(&words)));
        let step = |RequestStep { state, time_ms, reason }| Step { state, time_ms, reason: open(&reason) };
        let steps = steps.into_iter().map(step).collect();
        RightItem { request, right, state, due_ms, steps, archive: None, archive_until_ms: None, keep_until_ms: None }
    }
}

fn hex(hash: &[u8; 32]) -> String {
    blake3::Hash::from_bytes(*hash).to_hex().to_string()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use uuid::Uuid;

    use super::*;
    use crate::event::{BodyKind, SealedBody};
    use crate::ids::{AppId, ClientMsgId, ConversationId, GroupId, UserId};

    fn sequenced(event: Event) -> SequencedEvent {
        let conversation = ConversationId::Group(GroupId(Uuid::from_u128(1)));
        SequencedEvent { app: AppId::new("main").unwrap(), conversation, seq: 7, time_ms: 9, event }
    }

    fn shown_with(event: &SequencedEvent, body: Option<Body>) -> Result<WireEvent, BodyMissing> {
        wire_event(event, body, |user, sealed| format!("{user}'s {}", sealed.as_str()))
    }

    #[test]
    fn a_message_shows_its_body_and_never_goes_without() {
        let author = UserId::new("bob").unwrap();
        let client_msg_id = ClientMsgId(Uuid::from_u128(2));
        let sealed = SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::from_static(b"sealed") };
        let message =
            sequenced(Event::Message { author: author.clone(), client_msg_id, body: Some(sealed), relations: None });
        let body = Body::Text { text: "hi".into() };
        let shown = shown_with(&message, Some(body.clone())).unwrap();
        assert_eq!((shown.seq, shown.time_ms), (7, 9));
        assert_eq!(shown.content, EventContent::message(author.clone(), client_msg_id, body.clone()));
        assert_eq!(shown_with(&message, None), Err(BodyMissing));
        // A recalled message has no body, even if a caller still has the decrypted one.
        let recalled = sequenced(Event::Message { author, client_msg_id, body: None, relations: None });
        let shown = shown_with(&recalled, Some(body)).unwrap();
        assert!(matches!(shown.content, EventContent::Message { body: None, recalled: Some(_), .. }));
    }

    #[test]
    fn other_events_keep_their_fields() {
        let user = UserId::new("bob").unwrap();
        let shown = shown_with(&sequenced(Event::Left { user: user.clone() }), None).unwrap();
        assert_eq!(shown.content, EventContent::Left { user: user.clone() });
        let named = Event::NicknameChanged { user: user.clone(), nickname: Some(SealedText::new("sealed")) };
        let shown = shown_with(&sequenced(named), None).unwrap();
        assert_eq!(shown.content, EventContent::NicknameChanged { user, nickname: Some("bob's sealed".to_owned()) });
    }
}

//! Events on their way to nodes without a replica. The client frame of an event is written once, on the node with the
//! replica, and replaces the encrypted body.

use std::borrow::Cow;

use bytes::Bytes;
use bytestring::ByteString;
use chat::codec::{self, CodecError, Kind};
use chat::event::{Committed, Event};
use serde::{Deserialize, Serialize};

use crate::callbacks::AppliedEvents;

/// Events in their transport format.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct StreamedEvents {
    /// An encoded `Vec<Committed>`.
    events: Bytes,
    /// The size of each event's part of `frames`. 0 for an event without a frame, which keeps its body.
    lengths: Vec<u32>,
    /// All frames in a row, so that they can be split without copying.
    frames: Bytes,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum StreamError {
    #[error(transparent)]
    Events(#[from] CodecError),
    #[error("the frames do not match the events")]
    Frames,
}

impl StreamedEvents {
    pub(crate) fn encode(events: &[(&Committed, Option<&ByteString>)]) -> Result<Self, CodecError> {
        let mut streamed: Vec<Cow<'_, Committed>> = Vec::with_capacity(events.len());
        for (event, frame) in events {
            streamed.push(if frame.is_some() { without_body(event) } else { Cow::Borrowed(event) });
        }
        let frames: Vec<&[u8]> =
            events.iter().map(|(_, frame)| frame.map_or(&[][..], |frame| frame.as_bytes())).collect();
        Ok(Self {
            events: codec::encode(Kind::Peer, &streamed)?,
            // The codec's limit is far below 4 GiB.
            lengths: frames.iter().map(|frame| frame.len() as u32).collect(),
            frames: frames.concat().into(),
        })
    }

    pub(crate) fn decode(mut self) -> Result<AppliedEvents, StreamError> {
        let events: Vec<Committed> = codec::decode(Kind::Peer, &self.events)?;
        let mut frame = |length: u32| match length as usize {
            0 => Ok(None),
            length if length <= self.frames.len() => {
                ByteString::try_from(self.frames.split_to(length)).map(Some).map_err(|_| StreamError::Frames)
            }
            _ => Err(StreamError::Frames),
        };
        let frames: Vec<Option<ByteString>> =
            self.lengths.iter().map(|length| frame(*length)).collect::<Result<_, _>>()?;
        // Without its frame an event would look like a recalled message.
        if frames.len() != events.len() {
            return Err(StreamError::Frames);
        }
        Ok(AppliedEvents { events: events.into(), frames: frames.into() })
    }

    pub(crate) fn size_hint(&self) -> usize {
        self.events.len() + self.frames.len()
    }
}

/// Removes the body. The recipients and the kind of the event stay visible.
fn without_body(event: &Committed) -> Cow<'_, Committed> {
    let Committed::Sequenced(sequenced) = event else { return Cow::Borrowed(event) };
    let mut sequenced = sequenced.clone();
    if let Event::Message { body, .. } | Event::Edited { body, .. } = &mut sequenced.event {
        *body = None;
    }
    Cow::Owned(Committed::Sequenced(sequenced))
}

#[cfg(test)]
mod tests {
    use chat::event::{BodyKind, SealedBody, SequencedEvent};
    use chat::ids::{AppId, ClientMsgId, ConversationId, GroupId, UserId};
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_frame_travels_in_place_of_the_body() {
        let app = AppId::new("main").unwrap();
        let author = UserId::new("alice").unwrap();
        let conversation = ConversationId::Group(GroupId(Uuid::from_u128(7)));
        let message = |seq, sealed: bool| {
            let body = sealed.then(|| SealedBody { key_id: 1, kind: BodyKind::Text, bytes: vec![7; 300].into() });
            let client_msg_id = ClientMsgId(Uuid::from_u128(u128::from(seq)));
            let event = Event::Message { author: author.clone(), client_msg_id, body, relations: None };
            let conversation = conversation.clone();
            Committed::Sequenced(SequencedEvent { app: app.clone(), conversation, seq, time_ms: 5, event })
        };
        let listed = Committed::PrivacySet { app: app.clone(), user: author.clone() };
        let frame = ByteString::from("{\"type\":\"event\"}");
        let shown = message(1, true);
        let unwritten = message(2, true);
        let events = [(&unwritten, None), (&shown, Some(&frame)), (&listed, None)];
        let streamed = StreamedEvents::encode(&events).unwrap();
        let decoded = streamed.clone().decode().unwrap();
        assert_eq!(*decoded.events, [message(2, true), message(1, false), listed.clone()]);
        assert_eq!(*decoded.frames, [None, Some(frame.clone()), None]);
        for lengths in [vec![0, 99, 0], vec![0, 5]] {
            assert!(matches!(StreamedEvents { lengths, ..streamed.clone() }.decode(), Err(StreamError::Frames)));
        }
    }

    #[test]
    fn mangled_events_are_refused_or_have_a_place_for_each_frame() {
        let event = Committed::PrivacySet { app: AppId::new("main").unwrap(), user: UserId::new("alice").unwrap() };
        let streamed = StreamedEvents::encode(&[(&event, Some(&ByteString::from("é"))), (&event, None)]).unwrap();
        crate::mangled::each(&[codec::encode(Kind::Peer, &streamed).unwrap().to_vec()], |input| {
            let Ok(Ok(applied)) = codec::decode(Kind::Peer, input).map(StreamedEvents::decode) else { return false };
            assert_eq!(applied.frames.len(), applied.events.len());
            true
        });
    }
}

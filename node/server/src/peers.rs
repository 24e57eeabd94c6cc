//! One-way messages between nodes. Each service registers a handler for its topic, so this module knows no service.
//!
//! A message is an envelope with the number of its topic and the service's own message. To the format, topics are the
//! variants of an enum whose fields are the messages.

use bytes::Bytes;
use chat::codec::{self, CodecError, Kind};
use chat::ids::NodeId;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The subject of a message. The order is part of the format: new topics go last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Topic {
    /// A user's request to a conversation actor on another node.
    Request,
    Answer,
    Presence,
    /// Frames that are not stored, such as typing.
    Ephemeral,
    Audit,
    Detection,
    Actions,
    Inquiries,
    Records,
    Vault,
    Files,
    Push,
    Reports,
    Feeds,
    Search,
    Acme,
    MessageSearch,
    AuditCopies,
    LongPolling,
    LiveCounts,
    /// A question of [`Self::Records`] about a copy.
    CopyRecords,
    NoticeCopies,
}

impl Topic {
    const COUNT: usize = Self::NoticeCopies as usize + 1;

    /// Encodes a message for other nodes.
    pub(crate) fn encode(self, message: &impl Serialize) -> Bytes {
        self.try_encode(message).expect("the message is far below the size limit")
    }

    /// Encodes a message for other nodes. `None` if it is too large for a frame.
    pub(crate) fn try_encode(self, message: &impl Serialize) -> Option<Bytes> {
        codec::encode(Kind::Peer, &(self as u32, message)).ok()
    }
}

type Handler = Box<dyn Fn(NodeId, &[u8]) -> Result<(), CodecError> + Send + Sync>;

/// Passes the messages of other nodes to the handlers of their topics.
#[derive(Default)]
pub struct PeerMessages {
    /// By topic.
    handlers: [Option<Handler>; Topic::COUNT],
    lost_handlers: Vec<Box<dyn Fn(NodeId) + Send + Sync>>,
    removal_checks: Vec<Box<dyn Fn(NodeId) -> bool + Send + Sync>>,
}

impl PeerMessages {
    /// Registers the handler of a topic.
    pub(crate) fn on<M: DeserializeOwned>(
        &mut self,
        topic: Topic,
        handler: impl Fn(NodeId, M) + Send + Sync + 'static,
    ) {
        self.handlers[topic as usize] = Some(Box::new(move |from, message| {
            let (_, message) = codec::decode::<(u32, M)>(Kind::Peer, message)?;
            handler(from, message);
            Ok(())
        }));
    }

    /// Registers a handler for lost connections: what was sent to that node may never have arrived.
    pub(crate) fn on_lost(&mut self, handler: impl Fn(NodeId) + Send + Sync + 'static) {
        self.lost_handlers.push(Box::new(handler));
    }

    /// Registers a check that must pass before a node is removed from the cluster. It is asked only after the
    /// earlier ones have passed.
    pub(crate) fn check_removal(&mut self, check: impl Fn(NodeId) -> bool + Send + Sync + 'static) {
        self.removal_checks.push(Box::new(check));
    }
}

impl cluster::PeerService for PeerMessages {
    fn on_message(&self, from: NodeId, message: Bytes) {
        // Format, kind, topic.
        let topic = message.get(2).copied().unwrap_or(u8::MAX);
        match self.handlers.get(usize::from(topic)).and_then(Option::as_ref).map(|handle| handle(from, &message)) {
            Some(Ok(())) => {}
            Some(Err(error)) => {
                tracing::warn!(peer = from, topic, %error, "cannot decode a peer's message: different version");
            }
            None => tracing::warn!(peer = from, topic, "unknown topic in a peer's message: different version"),
        }
    }

    fn may_forget(&self, node: NodeId) -> bool {
        self.removal_checks.iter().all(|check| check(node))
    }

    fn lost(&self, peer: NodeId) {
        self.lost_handlers.iter().for_each(|handle| handle(peer));
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use cluster::PeerService;
    use parking_lot::Mutex;

    use super::*;

    /// The same format as one enum.
    #[derive(Serialize)]
    #[allow(dead_code, reason = "the variants before the last one give it its number")]
    enum Envelope {
        Ask { number: u64, app: String },
        Answer { number: u64 },
        Presence((u8, String)),
    }

    #[test]
    fn a_topic_is_encoded_as_the_variant_of_an_enum() {
        let encoded = |message: Envelope| codec::encode(Kind::Peer, &message).unwrap();
        let app = || "main".to_owned();
        assert_eq!(Topic::Request.encode(&(300u64, app())), encoded(Envelope::Ask { number: 300, app: app() }));
        assert_eq!(Topic::Presence.encode(&(7u8, app())), encoded(Envelope::Presence((7, app()))));
    }

    #[test]
    fn each_message_reaches_the_handler_of_its_topic() {
        let received = Arc::new(Mutex::new(Vec::new()));
        let mut peers = PeerMessages::default();
        for topic in [Topic::Files, Topic::Feeds] {
            let received = received.clone();
            peers.on(topic, move |from, text: String| received.lock().push((topic, from, text)));
        }
        peers.on_message(2, Topic::Feeds.encode(&"new"));
        peers.on_message(3, Topic::Files.encode(&"a file"));
        // These have no handler.
        peers.on_message(3, Topic::Push.encode(&"lost"));
        peers.on_message(3, Bytes::from_static(&[1]));
        peers.on_message(3, Topic::Files.encode(&7u64));
        let expected = [(Topic::Feeds, 2, "new".to_owned()), (Topic::Files, 3, "a file".to_owned())];
        assert_eq!(*received.lock(), expected);
    }
}

//! The whole questions that a node sends about shards of other nodes, so that a read takes one round trip (ADR 189).

use bytes::Bytes;
use chat::codec::{self, Kind};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, UserId};
use serde::{Deserialize, Serialize};

use super::member::{MemberReader, RequestedEvents, read_all};
use crate::messaging::history::HistoryReader;
use crate::messaging::lists::ListPosition;

/// What a session is about to read in one shard. The order of variants is the format. A node that does not know a
/// variant answers nothing, and is then asked in rounds.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum ReadPart {
    List,
    Items(Vec<ConversationId>),
    Rows { conversations: Vec<ConversationId>, after: Option<ListPosition>, count: usize },
    History(ConversationId, RequestedEvents),
}

/// The app, the user, and whether the client knows threads.
type Question = (AppId, UserId, bool, ReadPart);

/// Lets this node answer the questions of others.
pub(crate) fn answer_questions(history: &HistoryReader) {
    let own = history.clone();
    history.cluster().answer_questions(move |cluster, question| {
        let Ok((app, user, knows_threads, part)) = codec::decode::<Question>(Kind::Peer, question) else { return };
        let reader = MemberReader { history: &own.with_cluster(cluster), app: &app, user: &user, knows_threads };
        // Only the reads count. The other node comes to the same error by itself.
        let _ = reader.make_reads(&part);
    });
}

impl MemberReader<'_> {
    pub(super) fn question(&self, part: ReadPart) -> Option<Bytes> {
        codec::encode(Kind::Peer, &(self.app, self.user, self.knows_threads, part)).ok()
    }

    fn make_reads(&self, part: &ReadPart) -> Result<(), ErrorCode> {
        match part {
            ReadPart::List => self.list().map(drop),
            ReadPart::Items(conversations) => read_all(conversations, |it| self.item(it.clone())).map(drop),
            ReadPart::Rows { conversations, after, count } => {
                read_all(self.newest(conversations, after.as_ref(), *count)?, |position| self.row(&position)).map(drop)
            }
            ReadPart::History(conversation, range) => self.history(conversation, *range).map(drop),
        }
    }
}

//! Tells sessions the new counts of a poll. Like typing, these frames are dropped for a client that is slow.

use bytestring::ByteString;
use chat::poll::{CountedVote, PollTally};
use chat::wire::ServerFrame;
use node_base::net::frames::encode;

use super::core::DeliveryCore;
use crate::messaging::delivery::live::LiveDelivery;

impl DeliveryCore {
    /// Only the voter's own devices learn the choices. Others do not even learn who has voted.
    pub(super) fn deliver_vote(&self, now_ms: u64, vote: &CountedVote) {
        let CountedVote { app, conversation, user, .. } = vote;
        let own_sessions = self.sessions_of(app, user);
        if !own_sessions.is_empty() {
            let frame = frame(vote, Some(vote.choices.clone()));
            let live = LiveDelivery::Ephemeral { conversation, frame: &frame };
            own_sessions.iter().for_each(|(_, listener)| listener.on_delivery(now_ms, live));
        }
        if vote.to_all {
            self.deliver_ephemeral_frame(now_ms, app, conversation, Some(user), &frame(vote, None));
        }
    }
}

fn frame(vote: &CountedVote, mine: Option<Vec<u8>>) -> ByteString {
    let PollTally { counts, voters, version } = vote.tally.clone();
    let conversation = vote.conversation.clone();
    encode(&ServerFrame::PollChanged { conversation, seq: vote.seq, counts, voters, version, mine })
}

//! Votes of this replica.
//!
//! A node that removed its replica and gets the shard again starts with an empty log. Entries that the old log had
//! acknowledged may be committed only because of that. A candidate must therefore have a log as long as the old one, as
//! if the old one were still here.

use storage::LogPosition;

use super::Replica;
use crate::consensus::serve;
use crate::peer::message::{Response, VoteRecord};

pub(crate) struct VoteRequest {
    pub(crate) vote: VoteRecord,
    /// The last entry of the candidate's log.
    pub(crate) last: Option<LogPosition>,
    pub(crate) transfer: bool,
    pub(crate) pre: bool,
}

impl Replica {
    /// Grants the vote or refuses it.
    pub(crate) async fn answer_vote_request(&self, request: VoteRequest) -> Response {
        let VoteRequest { vote, last, transfer, pre } = request;
        if !self.is_long_enough(last) || !self.identity.standing(self.shard).supports(vote.node) {
            return self.refuse_vote();
        }
        serve::vote(&self.raft, vote, last, transfer, pre).await
    }

    pub(crate) fn refuse_vote(&self) -> Response {
        Response::Vote { vote: self.vote(), granted: false, last: None }
    }

    /// Returns whether this replica may vote for itself.
    pub(super) fn reaches_vote_floor(&self) -> bool {
        self.is_long_enough(self.log.bounds().last)
    }

    fn is_long_enough(&self, last: Option<LogPosition>) -> bool {
        last >= self.log.vote_floor()
    }
}

//! Finds the copies of a file, and tells a missing file from one whose nodes do not respond.

use std::collections::BTreeSet;

use chat::ids::NodeId;
use uuid::Uuid;

use super::members::FileMembers;
use super::peers::{FileRequest, FileResponse, FileStatus};
use super::{FileFailure, FileService, RESPONSE_TIMEOUT};

/// The nodes that have a file, each with the state of its copy. There is at least one.
pub(super) struct FoundCopies(Vec<(NodeId, FileStatus)>);

impl FoundCopies {
    fn among(responses: Vec<(NodeId, FileResponse)>, is_wanted: impl Fn(&FileStatus) -> bool) -> Option<Self> {
        let wanted = |(node, response)| match response {
            FileResponse::Seen(Some(seen)) if is_wanted(&seen) => Some((node, *seen)),
            _ => None,
        };
        Some(Self(responses.into_iter().filter_map(wanted).collect())).filter(|copies| !copies.0.is_empty())
    }

    pub(super) fn all(&self) -> &[(NodeId, FileStatus)] {
        &self.0
    }

    /// True if these nodes have only the file's metadata.
    pub(super) fn are_in_bucket(&self) -> bool {
        self.0.iter().all(|(_, status)| status.facts.in_bucket)
    }

    /// The copy with the most bytes.
    pub(super) fn longest(&self) -> &FileStatus {
        let states = self.0.iter().map(|(_, status)| status);
        states.max_by_key(|status| status.received_bytes()).expect("`find_copies` fails without a copy")
    }
}

/// Turns a missing file into `None`. A file that is unavailable stays an error.
pub(super) fn unless_missing<T>(found: Result<T, FileFailure>) -> Result<Option<T>, FileFailure> {
    match found {
        Err(FileFailure::Missing) => Ok(None),
        found => found.map(Some),
    }
}

impl FileService {
    /// Finds the copies of the file for whose state `is_wanted` holds. Fails if there is none.
    pub(super) async fn find_copies(
        &self,
        file: Uuid,
        is_wanted: impl Fn(&FileStatus) -> bool,
    ) -> Result<FoundCopies, FileFailure> {
        let responses = self.request_all(FileRequest::Look(file)).await;
        let responded = responses.iter().map(|(node, _)| *node).collect();
        match FoundCopies::among(responses, is_wanted) {
            Some(copies) => Ok(copies),
            None => Err(self.members()?.why_not_found(&responded)),
        }
    }

    /// Does the same, but asks all nodes only if the file's homes have fewer than `enough` copies.
    pub(super) async fn find_some_copies(
        &self,
        file: Uuid,
        enough: usize,
        is_wanted: impl Fn(&FileStatus) -> bool,
    ) -> Result<FoundCopies, FileFailure> {
        let responses = self.request_each(self.members()?.homes(file), FileRequest::Look(file), RESPONSE_TIMEOUT).await;
        match FoundCopies::among(responses, &is_wanted).filter(|copies| copies.0.len() >= enough) {
            Some(copies) => Ok(copies),
            None => self.find_copies(file, is_wanted).await,
        }
    }
}

impl FileMembers {
    /// Returns why a file was not found on the nodes that responded. It is missing only if the other members are too
    /// few to have all of its copies.
    pub(super) fn why_not_found(&self, responded: &BTreeSet<NodeId>) -> FileFailure {
        let silent = self.all.iter().filter(|member| !responded.contains(&member.node)).count();
        if silent < self.copies() { FileFailure::Missing } else { FileFailure::Unavailable }
    }
}

#[cfg(test)]
mod tests {
    use cluster::PeerStatus;

    use super::*;

    #[test]
    fn a_file_is_not_missing_while_silent_nodes_may_have_all_its_copies() {
        let failure = |nodes: NodeId, responded: &[NodeId]| {
            let peer = |node| PeerStatus { node, connected: true, state: "active".into(), ..PeerStatus::default() };
            let members = FileMembers::new(1, (1..=nodes).map(peer).collect(), &BTreeSet::new());
            members.why_not_found(&responded.iter().copied().collect())
        };
        assert_eq!(failure(1, &[1]), FileFailure::Missing);
        assert_eq!(failure(1, &[]), FileFailure::Unavailable);
        assert_eq!(failure(3, &[1, 3]), FileFailure::Missing);
        assert_eq!(failure(3, &[1]), FileFailure::Unavailable);
        assert_eq!(failure(5, &[1, 2, 3]), FileFailure::Unavailable);
    }
}

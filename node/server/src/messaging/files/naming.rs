//! References from messages to files, which are called names. A name is stored on two nodes before its message is sent,
//! as long as there are two.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::ids::NodeId;
use futures_util::future::join_all;
use storage::files::{FileFacts, NamedBy};
use tokio::time::timeout;
use uuid::Uuid;

use super::members::FileMembers;
use super::peers::{FileRequest, FileResponse, StoredNames};
use super::{FileFailure, FileService, RESPONSE_TIMEOUT};

/// Time limit for a home, if another node can replace it.
pub(super) const HOME_TIMEOUT: Duration = Duration::from_secs(1);
/// Number of names in one request.
pub(super) const NAMES_AT_ONCE: usize = 2_000;
/// Maximum number of attempts to read names that change meanwhile.
const READ_ATTEMPTS: usize = 3;

/// Progress of storing a new name.
#[derive(Default)]
struct Naming {
    /// Active nodes that have stored it.
    durable: BTreeSet<NodeId>,
    /// A node that has the whole file.
    holder: Option<NodeId>,
    asked: BTreeSet<NodeId>,
    /// Asked nodes that did not respond in time.
    silent: BTreeSet<NodeId>,
}

/// Under load this node's own disk can take longer than `time_limit`. Giving up on it helps only if another node can
/// replace it.
fn waits_for_own_disk(own: NodeId, asked: &[NodeId], time_limit: Duration) -> bool {
    asked == [own] && time_limit == RESPONSE_TIMEOUT
}

impl FileService {
    /// Stores that a message refers to the file, before the message is sent. The file stays as long as the message.
    /// Fails if no node that responds has all of the file.
    pub(crate) async fn add_name(&self, file: Uuid, named: NamedBy) -> Result<(), FileFailure> {
        let members = self.members()?;
        let ranked = members.ranked(file);
        let copies = members.copies();
        let reached: Vec<NodeId> = ranked.iter().copied().filter(|node| members.is_reached(*node)).collect();
        let time_limit = if reached.len() > copies { HOME_TIMEOUT } else { RESPONSE_TIMEOUT };
        let mut naming = Naming::default();
        let homes = ranked.iter().take(copies).copied().filter(|node| members.is_reached(*node)).collect();
        self.name_on(&members, homes, (file, &named), time_limit, &mut naming).await;
        if naming.durable.len() >= copies {
            return Ok(());
        }
        let others = members.all.iter().filter(|member| member.is_reached && !naming.asked.contains(&member.node));
        let others = others.map(|member| member.node).collect();
        self.name_on(&members, others, (file, &named), time_limit, &mut naming).await;
        if naming.holder.is_none() && time_limit < RESPONSE_TIMEOUT {
            // No other node can replace the slow ones.
            let slow = std::mem::take(&mut naming.silent).into_iter().collect();
            self.name_on(&members, slow, (file, &named), RESPONSE_TIMEOUT, &mut naming).await;
        }
        let holder = naming.holder.ok_or_else(|| members.why_not_found(&(&naming.asked - &naming.silent)))?;
        if naming.durable.len() < copies {
            self.name_without_file(&members, &reached, (file, &named), holder, &mut naming).await;
            // The homes get the name from the nodes that have it.
            self.compare_soon(file.as_bytes()[15]);
        }
        if naming.durable.len() < copies {
            tracing::warn!(event = "file_name_on_one_node", %file, "only one node can store the reference to a file now, others will follow");
        }
        Ok(())
    }

    /// Asks nodes to store the name if they have the file.
    async fn name_on(
        &self,
        members: &FileMembers,
        nodes: Vec<NodeId>,
        (file, named): (Uuid, &NamedBy),
        time_limit: Duration,
        naming: &mut Naming,
    ) {
        let has_no_limit = waits_for_own_disk(members.own, &nodes, time_limit);
        let asked = nodes.into_iter().map(|node| async move {
            let answer = self.request(node, FileRequest::Name(file, Box::new(named.clone())));
            (node, if has_no_limit { answer.await } else { timeout(time_limit, answer).await.ok().flatten() })
        });
        for (node, answer) in join_all(asked).await {
            naming.asked.insert(node);
            if answer.is_none() {
                naming.silent.insert(node);
            }
            if matches!(answer, Some(FileResponse::Done(true))) {
                naming.holder = Some(node);
                // A node that is leaving the cluster does not count.
                if members.is_active(node) {
                    naming.durable.insert(node);
                }
            }
        }
    }

    /// Stores the name on other nodes, for homes that are not reachable.
    async fn name_without_file(
        &self,
        members: &FileMembers,
        reached: &[NodeId],
        (file, named): (Uuid, &NamedBy),
        holder: NodeId,
        naming: &mut Naming,
    ) {
        let Some(Some(seen)) = self.inspect(holder, file).await else { return };
        for node in reached.iter().filter(|node| !naming.silent.contains(node)) {
            if naming.durable.len() >= members.copies() {
                return;
            }
            let names = std::slice::from_ref(named);
            if !naming.durable.contains(node) && self.send_names(*node, file, &seen.facts, names).await.is_some() {
                naming.durable.insert(*node);
            }
        }
    }

    /// Sends names of the file to a node, which does not need its bytes. `None` if the node refuses.
    pub(super) async fn send_names(
        &self,
        node: NodeId,
        file: Uuid,
        facts: &FileFacts,
        names: &[NamedBy],
    ) -> Option<()> {
        let begin = |names: &[NamedBy]| {
            let facts = FileFacts { is_whole: false, named_by: names.to_vec(), ..facts.clone() };
            FileRequest::Begin(file, Box::new(facts))
        };
        // Sent even without names, because the node has to know of the file.
        let mut rest = names;
        loop {
            let (first, behind) = rest.split_at(rest.len().min(NAMES_AT_ONCE));
            match self.request(node, begin(first)).await {
                Some(FileResponse::Done(true)) if behind.is_empty() => return Some(()),
                Some(FileResponse::Done(true)) => rest = behind,
                _ => return None,
            }
        }
    }

    /// Returns all names of the file that a node has. `None` if the node does not respond.
    pub(super) async fn names_of(&self, node: NodeId, file: Uuid) -> Option<Vec<NamedBy>> {
        for _ in 0..READ_ATTEMPTS {
            let (names, digest) = self.read_names(node, file).await?;
            if self.0.store.digest(&names) == digest {
                return Some(names);
            }
        }
        None
    }

    async fn read_names(&self, node: NodeId, file: Uuid) -> Option<(Vec<NamedBy>, u128)> {
        let mut all = Vec::new();
        let mut from = 0;
        loop {
            let FileResponse::Names(page) = self.request(node, FileRequest::Names { file, from }).await? else {
                return None;
            };
            let Some(page) = page else { return Some((Vec::new(), 0)) };
            let StoredNames { names, next, digest } = *page;
            all.extend(names);
            match next {
                Some(next) => from = next,
                None => return Some((all, digest)),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_own_disk_is_given_up_only_if_another_node_can_replace_it() {
        assert!(waits_for_own_disk(1, &[1], RESPONSE_TIMEOUT));
        assert!(!waits_for_own_disk(1, &[1], HOME_TIMEOUT), "a further node is left to ask");
        assert!(!waits_for_own_disk(1, &[1, 2], RESPONSE_TIMEOUT));
        assert!(!waits_for_own_disk(1, &[2], RESPONSE_TIMEOUT));
    }
}

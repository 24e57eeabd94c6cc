//! The maintenance slot. A node stops while it compacts its database, and only one node at a time may do this. The slot
//! ends when the node releases it or when its time is over, so that a node that fails does not block the others.

use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::NodeId;
use crate::limits;
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::{NodeState, Turn};
use crate::state::view::View;
use crate::state::{key, roster};

/// Reserves the slot. A repetition by the same node extends it.
pub(crate) fn take<V: View>(overlay: &mut Overlay<'_, V>, node: NodeId, for_ms: u64) -> ApplyResult<Outcome, V> {
    require((1..=limits::TURN_MS_MAX).contains(&for_ms), ErrorCode::InvalidField)?;
    roster::require_node(overlay, node, &[NodeState::Active])?;
    let now_ms = overlay.time_ms;
    let current = overlay.load::<Turn>(&key::turn())?.filter(|turn| turn.until_ms > now_ms);
    require(current.is_none_or(|turn| turn.node == node), ErrorCode::LimitReached)?;
    let since_ms = current.map_or(now_ms, |turn| turn.since_ms);
    overlay.store(key::turn(), &Turn { node, since_ms, until_ms: now_ms.saturating_add(for_ms) });
    Ok(done(current.is_some()))
}

/// Releases the slot, if this node has it.
pub(crate) fn end<V: View>(overlay: &mut Overlay<'_, V>, node: NodeId) -> ApplyResult<Outcome, V> {
    let is_owner = overlay.load::<Turn>(&key::turn())?.is_some_and(|turn| turn.node == node);
    if is_owner {
        overlay.remove(key::turn());
    }
    Ok(done(!is_owner))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command};
    use crate::state::query;
    use crate::state::testing::{Shard, duplicate, ok, rejected};

    /// A cluster of two nodes at the newest level.
    fn founded() -> Shard {
        let mut meta = Shard::default();
        let cluster = "c".to_owned();
        let nodes = vec![(1, "one:1".to_owned()), (2, "two:1".to_owned())];
        let level = crate::level::NEWEST;
        let found = ClusterCommand::FoundAt { cluster, shards: 4, stream_epoch: 1, nodes, level };
        assert_eq!(meta.one(Command::Cluster(found)), ok(0));
        meta
    }

    fn act(meta: &mut Shard, command: ClusterCommand) -> Outcome {
        meta.one(Command::Cluster(command))
    }

    fn take(meta: &mut Shard, node: NodeId, for_ms: u64) -> Outcome {
        act(meta, ClusterCommand::TakeTurn { node, for_ms })
    }

    #[test]
    fn one_node_at_a_time_has_the_turn_until_it_gives_it_back() {
        let mut meta = founded();
        assert_eq!(take(&mut meta, 1, 60_000), ok(0));
        assert_eq!(take(&mut meta, 2, 60_000), rejected(ErrorCode::LimitReached));
        assert_eq!(take(&mut meta, 1, 60_000), duplicate(0), "it did not receive the response");
        assert_eq!(act(&mut meta, ClusterCommand::EndTurn { node: 2 }), duplicate(0), "it has none");
        assert_eq!(query::turn(&meta.state).unwrap().map(|turn| turn.node), Some(1));
        assert_eq!(act(&mut meta, ClusterCommand::EndTurn { node: 1 }), ok(0));
        assert_eq!(query::turn(&meta.state).unwrap(), None);
        assert_eq!(take(&mut meta, 2, 60_000), ok(0));
    }

    #[test]
    fn a_node_that_dies_in_its_turn_holds_up_no_other_for_ever() {
        let mut meta = founded();
        // Each entry is one second later than the previous one.
        assert_eq!(take(&mut meta, 1, 2_000), ok(0));
        assert_eq!(take(&mut meta, 2, 2_000), rejected(ErrorCode::LimitReached));
        assert_eq!(take(&mut meta, 2, 2_000), ok(0), "the slot has expired");
        assert_eq!(act(&mut meta, ClusterCommand::EndTurn { node: 1 }), duplicate(0), "it comes back too late");
        assert_eq!(query::turn(&meta.state).unwrap().map(|turn| turn.node), Some(2));
    }

    #[test]
    fn a_turn_has_an_end_and_is_for_nodes_that_are_there() {
        let mut meta = founded();
        for for_ms in [0, limits::TURN_MS_MAX + 1] {
            assert_eq!(take(&mut meta, 1, for_ms), rejected(ErrorCode::InvalidField));
        }
        assert_eq!(take(&mut meta, 7, 60_000), rejected(ErrorCode::InvalidField));
        assert_eq!(act(&mut meta, ClusterCommand::RemoveNode { node: 2 }), ok(0));
        assert_eq!(take(&mut meta, 2, 60_000), rejected(ErrorCode::Forbidden), "it leaves");
    }
}

//! The cluster's feature level, and the levels that the nodes' releases support ([`crate::level`]).

use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::NodeId;
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::{Build, ClusterLevel, ClusterSettings, NodeState};
use crate::state::view::View;
use crate::state::{key, roster};
use crate::{level, limits};

/// Sets the feature level of this shard.
pub(crate) fn set_shard_level<V: View>(overlay: &mut Overlay<'_, V>, level: u16) {
    let since_ms = overlay.time_ms;
    overlay.store(key::level(), &ClusterLevel { level, since_ms });
    overlay.level = level;
}

/// Raises the level of any shard except the metadata shard, which decides about it.
pub(crate) fn upgrade<V: View>(overlay: &mut Overlay<'_, V>, level: u16) -> ApplyResult<Outcome, V> {
    require(overlay.load::<ClusterSettings>(&key::cluster_settings())?.is_none(), ErrorCode::InvalidField)?;
    if level <= overlay.level {
        return Ok(done(true));
    }
    set_shard_level(overlay, level);
    Ok(done(false))
}

/// Stores a node's release. A release that does not support the active level must not run.
pub(crate) fn describe<V: View>(
    overlay: &mut Overlay<'_, V>,
    node: NodeId,
    level: u16,
    version: &str,
) -> ApplyResult<Outcome, V> {
    require(level >= level::OLDEST && version.len() <= limits::VERSION_BYTES, ErrorCode::InvalidField)?;
    roster::require_node(overlay, node, &[NodeState::Joining, NodeState::Active, NodeState::Leaving])?;
    require(level >= overlay.level, ErrorCode::NotSwitchedOn)?;
    let key = key::build(node);
    let build = Build { level, version: version.to_owned() };
    let same = overlay.load::<Build>(&key)?.as_ref() == Some(&build);
    if !same {
        overlay.store(key, &build);
    }
    Ok(done(same))
}

/// Raises the cluster's feature level permanently. Every node must have reported that it supports the level. The level
/// of this build is not considered, because replicas with other builds must reach the same result.
pub(crate) fn set<V: View>(overlay: &mut Overlay<'_, V>, level: u16) -> ApplyResult<Outcome, V> {
    let before = overlay.level;
    if level == before {
        return Ok(done(true));
    }
    require(level > before, ErrorCode::Forbidden)?;
    for (node, _) in roster::present_nodes(overlay)? {
        let build = overlay.load::<Build>(&key::build(node))?;
        require(build.is_some_and(|build| build.level >= level), ErrorCode::Forbidden)?;
    }
    set_shard_level(overlay, level);
    Ok(done(false))
}

#[cfg(test)]
mod tests {
    use crate::command::{ClusterCommand, Command, NodeFacts, Outcome};
    use crate::errors::ErrorCode;
    use crate::ids::NodeId;
    use crate::level;
    use crate::state::query;
    use crate::state::testing::{Shard, duplicate, ok, rejected};

    fn act(meta: &mut Shard, command: ClusterCommand) -> Outcome {
        meta.one(Command::Cluster(command))
    }

    /// A cluster of two nodes at the first level.
    fn two_old_nodes() -> Shard {
        let mut meta = Shard::at_level(level::OLDEST);
        let nodes = vec![(1, "one:1".to_owned()), (2, "two:1".to_owned())];
        let found = ClusterCommand::Found { cluster: "c".to_owned(), shards: 4, stream_epoch: 1, nodes };
        assert_eq!(act(&mut meta, found), ok(0));
        meta
    }

    fn describe(meta: &mut Shard, node: NodeId, level: u16) -> Outcome {
        act(meta, ClusterCommand::DescribeBuild { node, level, version: format!("0.{level}.0") })
    }

    fn level_of(meta: &Shard) -> u16 {
        query::level(&meta.state).unwrap()
    }

    #[test]
    fn a_level_is_switched_on_once_everybody_supports_it_and_never_off() {
        let mut meta = two_old_nodes();
        assert_eq!(level_of(&meta), level::OLDEST, "nothing is on record");
        let set = |meta: &mut Shard, level| act(meta, ClusterCommand::SetLevel { level });
        assert_eq!(set(&mut meta, 1), duplicate(0));
        assert_eq!(set(&mut meta, 2), rejected(ErrorCode::Forbidden), "no node has reported its level");
        assert_eq!(describe(&mut meta, 1, 3), ok(0));
        assert_eq!(describe(&mut meta, 1, 3), duplicate(0));
        assert_eq!(describe(&mut meta, 9, 3), rejected(ErrorCode::InvalidField));
        assert_eq!(describe(&mut meta, 1, 0), rejected(ErrorCode::InvalidField));
        assert_eq!(describe(&mut meta, 2, 1), ok(0));
        assert_eq!(set(&mut meta, 2), rejected(ErrorCode::Forbidden), "node 2 does not know it");
        assert_eq!(describe(&mut meta, 2, 2), ok(0));
        assert_eq!(set(&mut meta, 3), rejected(ErrorCode::Forbidden));
        assert_eq!((set(&mut meta, 2), set(&mut meta, 2)), (ok(0), duplicate(0)));
        assert_eq!(set(&mut meta, 1), rejected(ErrorCode::Forbidden), "the level never goes down");
        assert_eq!(describe(&mut meta, 2, 1), rejected(ErrorCode::NotSwitchedOn), "also for one node");
        assert_eq!(level_of(&meta), 2);
        let builds = query::builds(&meta.state).unwrap();
        let builds: Vec<_> = builds.iter().map(|(node, build)| (*node, build.level, build.version.as_str())).collect();
        assert_eq!(builds, [(1, 3, "0.3.0"), (2, 2, "0.2.0")]);
    }

    #[test]
    fn who_is_gone_is_not_asked_and_who_has_just_come_is() {
        let mut meta = two_old_nodes();
        describe(&mut meta, 1, 2);
        assert_eq!(act(&mut meta, ClusterCommand::RemoveNode { node: 2 }), ok(0));
        let raise = || ClusterCommand::SetLevel { level: 2 };
        assert_eq!(act(&mut meta, raise()), rejected(ErrorCode::Forbidden), "it is still leaving");
        assert_eq!(act(&mut meta, ClusterCommand::ForgetNode { node: 2 }), ok(0));
        let token = ClusterCommand::AddJoinToken { secret: [1; 32], expires_ms: 60_000, uses: 1 };
        assert_eq!(act(&mut meta, token), ok(0));
        let facts = NodeFacts { peer: "three:1".to_owned(), ..NodeFacts::default() };
        assert_eq!(act(&mut meta, ClusterCommand::JoinNode { secret: [1; 32], key: [3; 32], facts }), ok(3));
        assert_eq!(act(&mut meta, raise()), rejected(ErrorCode::Forbidden), "it has not reported its level yet");
        describe(&mut meta, 3, 2);
        assert_eq!(act(&mut meta, raise()), ok(0));
    }

    #[test]
    fn a_withdrawn_join_token_admits_no_node() {
        let mut meta = two_old_nodes();
        let token = ClusterCommand::AddJoinToken { secret: [1; 32], expires_ms: 60_000, uses: 1 };
        act(&mut meta, token);
        assert_eq!(act(&mut meta, ClusterCommand::WithdrawJoinTokens), ok(0));
        assert_eq!(act(&mut meta, ClusterCommand::WithdrawJoinTokens), duplicate(0));
        let facts = NodeFacts { peer: "three:1".to_owned(), ..NodeFacts::default() };
        let join = ClusterCommand::JoinNode { secret: [1; 32], key: [3; 32], facts };
        assert_eq!(act(&mut meta, join), rejected(ErrorCode::BadCredentials));
    }

    #[test]
    fn a_shard_goes_by_the_level_that_it_was_told_of_and_the_metadata_group_by_its_own() {
        let upgrade = |level| Command::Upgrade { level };
        let mut shard = Shard::at_level(level::OLDEST);
        assert_eq!(level_of(&shard), level::OLDEST);
        assert_eq!(
            (shard.one(upgrade(5)), shard.one(upgrade(5)), shard.one(upgrade(4))),
            (ok(0), duplicate(0), duplicate(0))
        );
        assert_eq!(level_of(&shard), 5);
        let mut meta = two_old_nodes();
        assert_eq!((meta.one(upgrade(5)), level_of(&meta)), (rejected(ErrorCode::InvalidField), level::OLDEST));
    }

    #[test]
    fn a_cluster_begins_at_the_level_of_its_first_node_and_keeps_it_when_it_is_restored() {
        let mut meta = Shard::at_level(level::OLDEST);
        let nodes = || vec![(1, "one:1".to_owned())];
        let at = |level| ClusterCommand::FoundAt {
            cluster: "c".to_owned(),
            shards: 4,
            stream_epoch: 1,
            nodes: nodes(),
            level,
        };
        assert_eq!(act(&mut meta, at(0)), rejected(ErrorCode::InvalidField));
        assert_eq!(act(&mut meta, at(2)), ok(0));
        // A creation at another level is a repetition.
        let found = ClusterCommand::Found { cluster: "c".to_owned(), shards: 4, stream_epoch: 1, nodes: nodes() };
        assert_eq!(act(&mut meta, found), duplicate(0));
        assert_eq!((act(&mut meta, at(5)), level_of(&meta)), (duplicate(0), 2));
        describe(&mut meta, 1, 2);
        let restored = ClusterCommand::Restored { cluster: "d".to_owned(), stream_epoch: 7, nodes: nodes() };
        assert_eq!(act(&mut meta, restored), ok(0));
        assert_eq!(level_of(&meta), 2, "its log and state may need it");
        assert_eq!(query::builds(&meta.state).unwrap(), [], "the releases of the new nodes are unknown");
    }
}

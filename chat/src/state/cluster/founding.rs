//! Commands for the metadata shard, and the creation of a cluster. [`super::app`] has the apps.

use super::{app, level, nodes, root_token, staff, webhook};
use crate::command::{ClusterCommand, Outcome};
use crate::errors::ErrorCode;
use crate::ids::NodeId;
use crate::level::OLDEST;
use crate::limits;
use crate::state::incidents::{incident, muting, notice};
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::privacy::disclosure;
use crate::state::record::{AppPeople, ClusterSettings};
use crate::state::view::View;

pub(crate) fn apply<V: View>(overlay: &mut Overlay<'_, V>, command: &ClusterCommand) -> ApplyResult<Outcome, V> {
    match command {
        ClusterCommand::Found { cluster, shards, stream_epoch, nodes } => {
            establish(overlay, cluster, *shards, *stream_epoch, nodes, OLDEST)
        }
        ClusterCommand::FoundAt { cluster, shards, stream_epoch, nodes, level } => {
            establish(overlay, cluster, *shards, *stream_epoch, nodes, *level)
        }
        ClusterCommand::RegisterApp { app, token_public_key_pem } => app::register(overlay, app, token_public_key_pem),
        ClusterCommand::App { app, command } => app::apply(overlay, app, command),
        ClusterCommand::Incident { command } => incident::apply(overlay, command),
        ClusterCommand::Staff { command } => staff::apply(overlay, command),
        ClusterCommand::Provider { command } => super::provider::apply(overlay, command),
        ClusterCommand::Mutes { command } => muting::apply(overlay, command),
        ClusterCommand::Deferred { command } => super::deferred::apply(overlay, command),
        ClusterCommand::Disclosure { command } => disclosure::apply(overlay, command),
        ClusterCommand::Notice { incident, command } => notice::apply(overlay, *incident, command),
        ClusterCommand::AddJoinToken { .. }
        | ClusterCommand::JoinNode { .. }
        | ClusterCommand::DescribeNode { .. }
        | ClusterCommand::PromoteNode { .. }
        | ClusterCommand::RemoveNode { .. }
        | ClusterCommand::ForgetNode { .. }
        | ClusterCommand::TakeTurn { .. }
        | ClusterCommand::EndTurn { .. }
        | ClusterCommand::KeepCheckpoint { .. }
        | ClusterCommand::Keys { .. }
        | ClusterCommand::Erased { .. }
        | ClusterCommand::Place { .. }
        | ClusterCommand::Rebalance { .. }
        | ClusterCommand::DescribeBuild { .. }
        | ClusterCommand::RenewCertificate { .. }
        | ClusterCommand::SetLevel { .. }
        | ClusterCommand::WithdrawJoinTokens => nodes::apply(overlay, command),
        ClusterCommand::Restored { cluster, stream_epoch, nodes } => restore(overlay, cluster, *stream_epoch, nodes),
        ClusterCommand::Access { command } => super::access::apply(overlay, command),
        ClusterCommand::PassNotice { key, from, to } => super::notice_holder::pass(overlay, key, *from, *to),
        ClusterCommand::BeginEpoch { epoch } => {
            overlay.store(key::loss_epoch(), &crate::state::record::LossEpoch { epoch: *epoch });
            Ok(done(false))
        }
    }
}

/// Only `campanile backup restore` adds this command to a log, after the restored entries.
fn restore<V: View>(
    overlay: &mut Overlay<'_, V>,
    cluster: &str,
    stream_epoch: u32,
    nodes: &[(NodeId, String)],
) -> ApplyResult<Outcome, V> {
    require((1..=nodes::nodes_max(overlay.level)).contains(&nodes.len()), ErrorCode::InvalidField)?;
    let Some(before) = overlay.load::<ClusterSettings>(&key::cluster_settings())? else {
        return Err(ApplyError::Rejected(ErrorCode::Forbidden));
    };
    let cluster = cluster.to_owned();
    let nodes = nodes.to_vec();
    let settings = ClusterSettings { cluster, stream_epoch, nodes, ..before.clone() };
    if settings != before {
        overlay.store(key::cluster_settings(), &settings);
        if overlay.level >= crate::level::since::LOSS_EPOCHS {
            overlay.remove(key::loss_epoch());
        }
        nodes::reset(overlay, &settings)?;
        webhook::switch_off_all(overlay)?;
        super::deferred::on_restore(overlay);
        root_token::on_restore(overlay)?;
        super::team::end_invitations(overlay)?;
    }
    Ok(done(settings == before))
}

fn establish<V: View>(
    overlay: &mut Overlay<'_, V>,
    cluster: &str,
    shards: u16,
    stream_epoch: u32,
    nodes: &[(NodeId, String)],
    level: u16,
) -> ApplyResult<Outcome, V> {
    require(level >= OLDEST, ErrorCode::InvalidField)?;
    require((1..=limits::SHARDS_MAX).contains(&shards), ErrorCode::InvalidField)?;
    require((1..=nodes::nodes_max(level)).contains(&nodes.len()), ErrorCode::InvalidField)?;
    let cluster = cluster.to_owned();
    let nodes = nodes.to_vec();
    let founded_ms = overlay.time_ms;
    let settings = ClusterSettings { cluster, shards, stream_epoch, nodes, founded_ms };
    if let Some(stored) = overlay.load::<ClusterSettings>(&key::cluster_settings())? {
        let same = ClusterSettings { founded_ms: stored.founded_ms, ..settings } == stored;
        require(same, ErrorCode::Forbidden)?;
        return Ok(done(true));
    }
    overlay.store(key::cluster_settings(), &settings);
    if level > OLDEST {
        level::set_shard_level(overlay, level);
    }
    // A new restriction is on only for new clusters.
    if level >= crate::level::since::COLLEAGUES {
        overlay.store(key::default_people(), &AppPeople { members_add_guests: false, ..AppPeople::default() });
    }
    Ok(done(false))
}

#[cfg(test)]
mod tests {
    use crate::command::{ClusterCommand, Command};
    use crate::errors::ErrorCode;
    use crate::state::query;
    use crate::state::testing::{Shard, duplicate, ok, rejected};

    fn found(shards: u16) -> Command {
        let cluster = "c1".to_owned();
        let nodes = vec![(1, "one".to_owned()), (2, "two".to_owned())];
        Command::Cluster(ClusterCommand::Found { cluster, shards, stream_epoch: 1, nodes })
    }

    #[test]
    fn a_cluster_is_founded_once() {
        let mut meta = Shard::default();
        assert_eq!(query::cluster_settings(&meta.state).unwrap(), None);
        assert_eq!(meta.one(found(0)), rejected(ErrorCode::InvalidField));
        assert_eq!(meta.one(found(16)), ok(0));
        assert_eq!(meta.one(found(16)), duplicate(0), "a later repetition, too");
        assert_eq!(meta.one(found(8)), rejected(ErrorCode::Forbidden));
        let settings = query::cluster_settings(&meta.state).unwrap().unwrap();
        assert_eq!((settings.shards, settings.founded_ms, settings.nodes.len()), (16, 2_000, 2));
    }

    #[test]
    fn a_restored_cluster_has_its_own_name_members_and_epoch() {
        let mut meta = Shard::default();
        let restored = || {
            let cluster = "c2".to_owned();
            let nodes = vec![(1, "there".to_owned())];
            Command::Cluster(ClusterCommand::Restored { cluster, stream_epoch: 77, nodes })
        };
        assert_eq!(meta.one(restored()), rejected(ErrorCode::Forbidden), "no cluster to restore");
        meta.one(found(16));
        assert_eq!(meta.one(restored()), ok(0));
        assert_eq!(meta.one(restored()), duplicate(0));
        let settings = query::cluster_settings(&meta.state).unwrap().unwrap();
        assert_eq!((settings.cluster.as_str(), settings.stream_epoch, settings.nodes.len()), ("c2", 77, 1));
        assert_eq!(settings.shards, 16);
    }
}

//! The cluster and its nodes (metadata shard).

use bytes::Bytes;

use super::load::load;
use crate::ids::{NodeId, ShardId};
use crate::state::record::{
    Build, ClusterLevel, ClusterSettings, JoinToken, LossEpoch, Node, NodeCertificate, Placement, Record, Roster, Turn,
};
use crate::state::view::View;
use crate::state::{key, roster};

/// The cluster's settings (metadata shard). None before the cluster is created.
pub fn cluster_settings<V: View>(view: &V) -> Result<Option<ClusterSettings>, V::Error> {
    load(view, &key::cluster_settings())
}

/// The epoch of the positions that clients store (metadata shard). 0 before the cluster is created.
pub fn epoch<V: View>(view: &V) -> Result<u32, V::Error> {
    match load::<_, LossEpoch>(view, &key::loss_epoch())? {
        Some(loss) => Ok(loss.epoch),
        None => Ok(cluster_settings(view)?.map_or(0, |settings| settings.stream_epoch)),
    }
}

/// The join tokens, also used and expired ones, each with the hash of its secret (metadata shard).
pub fn join_tokens<V: View>(view: &V) -> Result<Vec<(Bytes, JoinToken)>, V::Error> {
    let prefix = key::join_tokens();
    let all = view.scan(&prefix, None, crate::limits::JOIN_TOKENS)?;
    Ok(all.into_iter().map(|(key, value)| (key.slice(prefix.len()..), JoinToken::from_bytes(&value))).collect())
}

/// Returns true if a join token with this secret was created, even if it is used up (metadata shard).
pub fn has_join_token<V: View>(view: &V, secret: &[u8; 32]) -> Result<bool, V::Error> {
    Ok(view.get(&key::join_token(secret))?.is_some())
}

/// Settings for all nodes together (metadata shard). None before the cluster is created.
pub fn roster<V: View>(view: &V) -> Result<Option<Roster>, V::Error> {
    match load(view, &key::roster())? {
        Some(roster) => Ok(Some(roster)),
        None => Ok(cluster_settings(view)?.as_ref().map(roster::initial_roster)),
    }
}

/// The record of each node below this prefix, ordered by node.
fn load_by_node<V: View, R: Record>(view: &V, prefix: &[u8]) -> Result<Vec<(NodeId, R)>, V::Error> {
    let Some(roster) = roster(view)? else { return Ok(Vec::new()) };
    let records = view.scan(prefix, None, usize::try_from(roster.next).unwrap_or(usize::MAX))?;
    let parse = |(key, value): &(Bytes, Bytes)| {
        let id = key.strip_prefix(prefix)?.try_into().ok().map(NodeId::from_be_bytes)?;
        Some((id, R::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// All current and removed nodes (metadata shard), ordered by id.
pub fn nodes<V: View>(view: &V) -> Result<Vec<(NodeId, Node)>, V::Error> {
    let nodes = load_by_node(view, &key::nodes())?;
    if !nodes.is_empty() {
        return Ok(nodes);
    }
    Ok(cluster_settings(view)?.as_ref().map(roster::founders).unwrap_or_default())
}

/// The voters of each shard (metadata shard), in the order of preference as leader.
pub fn placements<V: View>(view: &V, limit: usize) -> Result<Vec<(ShardId, Vec<NodeId>)>, V::Error> {
    let prefix = key::placements();
    let records = view.scan(&prefix, None, limit)?;
    let parse = |(key, value): &(Bytes, Bytes)| {
        let shard = key.strip_prefix(&prefix[..])?.try_into().ok().map(u16::from_be_bytes)?;
        Some((ShardId(shard), Placement::from_bytes(value).voters))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// The cluster's feature level (metadata shard).
pub fn level<V: View>(view: &V) -> Result<u16, V::Error> {
    Ok(load::<V, ClusterLevel>(view, &key::level())?.map_or(crate::level::OLDEST, |record| record.level))
}

/// The node with the maintenance slot (metadata shard). The slot may have expired.
pub fn turn<V: View>(view: &V) -> Result<Option<Turn>, V::Error> {
    load(view, &key::turn())
}

/// The reported release of each node (metadata shard), ordered by node.
pub fn builds<V: View>(view: &V) -> Result<Vec<(NodeId, Build)>, V::Error> {
    load_by_node(view, &key::builds())
}

/// The newest reported certificate of each node (metadata shard), ordered by node.
pub fn node_certificates<V: View>(view: &V) -> Result<Vec<(NodeId, NodeCertificate)>, V::Error> {
    load_by_node(view, &key::node_certificates())
}

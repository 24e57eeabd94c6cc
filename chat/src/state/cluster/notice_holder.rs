//! Decides which node sends a waiting email or notice of which several have a copy (metadata shard).

use crate::command::Outcome;
use crate::ids::NodeId;
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done};
use crate::state::record::{NoticeHolder, Record};
use crate::state::view::View;

/// Longer than a notice waits, and than its copies are kept after that.
const KEPT_MS: u64 = 3 * 24 * 3_600 * 1_000;
/// Each write looks at so many of the following records, and removes the expired ones.
const EXPIRY_STEP: usize = 8;

pub(super) fn pass<V: View>(
    overlay: &mut Overlay<'_, V>,
    notice: &[u8; 16],
    from: NodeId,
    to: Option<NodeId>,
) -> ApplyResult<Outcome, V> {
    // Ids grow with time. As hashes they spread, so that new records have old neighbours.
    let key = key::notice_holder(&blake3::hash(notice).as_bytes()[..16]);
    let holder = overlay.load::<NoticeHolder>(&key)?.map_or(Some(from), |holder| holder.node);
    if to.is_some() && holder != Some(from) && holder != to {
        return Ok(done(true));
    }
    let following =
        View::scan(&*overlay, &key::notice_holder(b""), Some(&key), EXPIRY_STEP).map_err(ApplyError::View)?;
    for (other, value) in following {
        if NoticeHolder::from_bytes(&value).since_ms + KEPT_MS < overlay.time_ms {
            overlay.remove(other);
        }
    }
    let since_ms = overlay.time_ms;
    overlay.store(key, &NoticeHolder { node: to, since_ms });
    Ok(done(false))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command};
    use crate::state::testing::{Shard, duplicate, ok};

    fn pass(meta: &mut Shard, notice: u8, from: NodeId, to: Option<NodeId>) -> Outcome {
        meta.one(Command::Cluster(ClusterCommand::PassNotice { key: [notice; 16], from, to }))
    }

    #[test]
    fn notice_passes_to_one_node_until_it_ends() {
        let mut meta = Shard::default();
        assert_eq!(pass(&mut meta, 7, 1, Some(2)), ok(0));
        assert_eq!(pass(&mut meta, 7, 1, Some(2)), ok(0), "the same proposal again");
        assert_eq!(pass(&mut meta, 7, 1, Some(3)), duplicate(0), "a second keeper");
        assert_eq!(pass(&mut meta, 7, 2, Some(3)), ok(0));
        assert_eq!(pass(&mut meta, 7, 3, None), ok(0));
        assert_eq!(pass(&mut meta, 7, 3, Some(4)), duplicate(0));
    }

    #[test]
    fn new_records_remove_expired_ones() {
        let mut meta = Shard::default();
        for notice in 0..200 {
            let end = ClusterCommand::PassNotice { key: [notice; 16], from: 1, to: None };
            meta.at(if notice < 100 { KEPT_MS } else { 3 * KEPT_MS }, Command::Cluster(end));
        }
        let left = meta.state.scan(&key::notice_holder(b""), None, 200).unwrap().len();
        assert!((100..110).contains(&left), "{left}");
    }
}

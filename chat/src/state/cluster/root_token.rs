//! The replacement of the root token (metadata shard). The state has only hashes, so no backup has a token.
//!
//! A node also accepts the token of its configuration, unless that was retired. So whoever has a node's machine gets
//! back in, also after a thief has replaced the token.

use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::limits;
use crate::staff::RootHashes;
use crate::state::key;
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::{Record, RetiredRoot, RootSecrets};
use crate::state::view::View;

pub(super) fn replace<V: View>(
    overlay: &mut Overlay<'_, V>,
    hashes: RootHashes,
    configured: [u8; 32],
    seed: [u8; 32],
) -> ApplyResult<Outcome, V> {
    let before = overlay.load::<RootSecrets>(&key::root_secrets())?.and_then(|secrets| secrets.hashes);
    if before == Some(hashes) {
        return Ok(done(true));
    }
    let was_retired = overlay.load::<RetiredRoot>(&key::retired_root(&hashes.token))?.is_some();
    require(!was_retired && hashes.token != configured, ErrorCode::IdConflict)?;
    let retired = RetiredRoot { since_ms: overlay.time_ms };
    for hash in before.map(|before| before.token).into_iter().chain([configured]) {
        overlay.store(key::retired_root(&hash), &retired);
    }
    overlay.store(key::root_secrets(), &RootSecrets { hashes: Some(hashes), seed });
    super::team::end_invitations(overlay)?;
    Ok(done(false))
}

/// The old cluster's token does not open a restored one. Below feature level 7 there is no record.
pub(super) fn on_restore<V: View>(overlay: &mut Overlay<'_, V>) -> ApplyResult<(), V> {
    if let Some(secrets) = overlay.load::<RootSecrets>(&key::root_secrets())? {
        overlay.store(key::root_secrets(), &RootSecrets { hashes: None, ..secrets });
    }
    Ok(())
}

/// `None` if the token was never replaced.
pub fn secrets<V: View>(meta: &V) -> Result<Option<RootSecrets>, V::Error> {
    Ok(meta.get(&key::root_secrets())?.map(|value| RootSecrets::from_bytes(&value)))
}

pub fn is_retired<V: View>(meta: &V, hash: &[u8; 32]) -> Result<bool, V::Error> {
    Ok(meta.get(&key::retired_root(hash))?.is_some())
}

/// The hashes of the retired tokens.
pub fn retired<V: View>(meta: &V) -> Result<Vec<[u8; 32]>, V::Error> {
    let records = meta.scan(&key::retired_root(b""), None, limits::SEARCHED_ROOT_TOKENS)?;
    Ok(records.iter().filter_map(|(key, _)| key.last_chunk::<32>().copied()).collect())
}

/// The tokens that a node with this configuration accepts.
pub fn accepted<V: View>(meta: &V, configured: RootHashes) -> Result<Vec<RootHashes>, V::Error> {
    let own = (!is_retired(meta, &configured.token)?).then_some(configured);
    Ok(secrets(meta)?.and_then(|secrets| secrets.hashes).into_iter().chain(own).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command};
    use crate::staff::StaffCommand;
    use crate::state::testing::{Shard, duplicate, ok, rejected};

    fn token(number: u8) -> RootHashes {
        RootHashes { token: [number; 32], metrics: [!number; 32] }
    }

    fn replacement(number: u8) -> Command {
        let command = StaffCommand::ReplaceRoot { hashes: token(number), configured: [1; 32], seed: [number; 32] };
        Command::Cluster(ClusterCommand::Staff { command: Box::new(command) })
    }

    #[test]
    fn a_replaced_token_never_returns_and_a_new_configuration_gets_back_in() {
        let mut meta = Shard::founded();
        let at_node = |meta: &Shard, configured: u8| accepted(&meta.state, token(configured)).unwrap();
        assert_eq!(at_node(&meta, 1), [token(1)]);
        assert_eq!(meta.one(replacement(1)), rejected(ErrorCode::IdConflict));
        assert_eq!([2, 2, 3].map(|number| meta.one(replacement(number))), [ok(0), duplicate(0), ok(0)]);
        assert_eq!(meta.one(replacement(2)), rejected(ErrorCode::IdConflict));
        assert_eq!(at_node(&meta, 1), [token(3)]);
        assert_eq!(at_node(&meta, 2), [token(3)]);
        assert_eq!(at_node(&meta, 9), [token(3), token(9)]);

        let nodes = vec![(1, "new:1".to_owned())];
        meta.one(Command::Cluster(ClusterCommand::Restored { cluster: "d".to_owned(), stream_epoch: 2, nodes }));
        assert_eq!(at_node(&meta, 9), [token(9)]);
        assert_eq!(secrets(&meta.state).unwrap().unwrap().seed, [3; 32]);
    }
}

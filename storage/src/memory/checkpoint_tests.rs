use bytes::Bytes;
use chat::ids::ShardId;

use crate::damage_tests::options;
use crate::limits::{CHECKPOINT_BYTES, CHECKPOINT_MIN_WORK};
use crate::{AppliedPosition, Engine};

#[test]
fn checkpoint_is_skipped_only_while_a_restart_would_repeat_little() {
    // Entries, the writes of each, and the bytes of each value.
    let cases = [
        (1, 1, 1, true),
        (CHECKPOINT_MIN_WORK - 1, 0, 0, true),
        (CHECKPOINT_MIN_WORK, 0, 0, false),
        (1, CHECKPOINT_MIN_WORK, 1, false),
        (1, 1, CHECKPOINT_BYTES, false),
    ];
    let dir = tempfile::tempdir().unwrap();
    Engine::create(&options(dir.path())).unwrap();
    let engine = Engine::open(options(dir.path())).unwrap();
    for (shard, (entries, writes, bytes, can_skip)) in (1..).zip(cases) {
        // The storage thread is not told of these changes, so no checkpoint comes in between.
        let memory = engine.state(ShardId(shard)).unwrap().0.memory.clone();
        for _ in 0..entries {
            let writes = (0..writes).map(|key| (Bytes::from(key.to_string()), Some(Bytes::from(vec![0; bytes]))));
            memory.apply(writes.collect(), AppliedPosition::default(), || Ok(())).unwrap();
        }
        assert_eq!(memory.can_skip_checkpoint(), can_skip, "{entries} {writes} {bytes}");
    }
}

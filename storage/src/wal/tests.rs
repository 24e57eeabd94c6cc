use std::sync::Arc;

use chat::ids::ShardId;

use super::*;
use crate::cipher::ValueSealer;
use crate::key;

const SHARD: ShardId = ShardId(1);
/// Bytes of one write, close to the limit.
const LARGE: usize = 60_000;

fn open(dir: &Path) -> Arc<RecordDatabase> {
    Arc::new(RecordDatabase::open(&dir.join("db"), 16 * 1024 * 1024, ValueSealer::new(&[7; 32])).unwrap())
}

fn rotate(wal: &mut Wal, disk: &Arc<RecordDatabase>) {
    let synced = disk.clone();
    wal.rotate(disk, move || synced.commit()).unwrap();
}

/// Commits records as the storage thread does.
fn commit(wal: &mut Wal, disk: &RecordDatabase, indexes: std::ops::Range<u64>, bytes: usize) {
    let seal = |index| disk.seal(key::log(SHARD, index), &vec![index as u8; bytes]);
    let writes: Vec<Write> = indexes.map(seal).collect();
    writes.iter().for_each(|write| wal.add(write));
    wal.sync().unwrap();
    disk.write(writes).unwrap();
}

#[test]
fn a_torn_first_frame_of_a_turn_is_left_out_however_late_sled_was() {
    let dir = tempfile::tempdir().unwrap();
    let disk = open(dir.path());
    Wal::create(dir.path()).unwrap();
    let mut wal = Wal::open(dir.path(), &disk).unwrap();
    let records = WAL_BYTES / LARGE as u64 + 1;
    commit(&mut wal, &disk, 0..records, LARGE);
    let first = wal.active;
    rotate(&mut wal, &disk);
    assert_ne!(wal.active, first);
    // The second file is full before sled is synced for the first one.
    commit(&mut wal, &disk, records..2 * records, LARGE);
    while wal.active != first {
        rotate(&mut wal, &disk);
        if wal.active != first && wal.flushing.is_none() {
            commit(&mut wal, &disk, 2 * records..2 * records + 1, 10);
        }
    }
    let last = 2 * records + 1;
    commit(&mut wal, &disk, last..last + 1, 10_000);
    // A power cut during this write.
    wal.files[first].write_all_at(&[0; 512], 5_120).unwrap();
    drop(wal);

    Wal::open(dir.path(), &disk).unwrap();
    assert_eq!(disk.get(&key::log(SHARD, 0)).unwrap(), Some(vec![0; LARGE]));
}

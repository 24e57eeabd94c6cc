//! `kill -9` at random moments loses no acknowledged record.

use crate::support::crash::{Writer, check, random, run_if_child};
use crate::support::{create, open};

const KILLS: usize = 8;

#[test]
fn no_acknowledged_record_is_lost_by_a_kill() {
    run_if_child();
    let dir = tempfile::tempdir().unwrap();
    create(dir.path()).close();
    let mut acknowledged = 0;
    for round in 0..KILLS {
        let mut writer = Writer::start(dir.path());
        writer.wait_for(1 + random(1_500));
        let acks = writer.kill();
        acknowledged += acks.count;
        let engine = open(dir.path());
        check(&engine, &acks);
        let stats = engine.stats();
        println!("kill {round}: {} acknowledgements, {} bytes on disk", acks.count, stats.bytes_on_disk);
        engine.close();
    }
    assert!(acknowledged >= KILLS);
}

//! Power cuts: the disk under a running engine is copied at a random moment, without the page cache. The copy has all
//! records that were acknowledged before. Meanwhile the database is busy: shards are refilled and copied for a backup,
//! and every other time the database is compacted.
//!
//! `CAMPANILE_POWER_CUTS=100 cargo test --release -p storage --test outside -- --nocapture` makes 100 of them.

#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "helpers of tests are test code too")]

use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::process::{Signal, WaitId, WaitIdOptions, kill_process, waitid};

use crate::support::crash::{Acks, BUSY, COMPACT, Writer, check, random, run_if_child};
use crate::support::{create, open, sized};

/// Power cuts of one database. Every check reads all of its records, so a new one is made after that.
const CUTS_OF_ONE: usize = 5;
const IMAGE_BYTES: u64 = 4 * 1024 * 1024 * 1024;

/// Runs a command. Fails with its error output.
fn run(program: &str, arguments: &[&str]) -> Result<(), String> {
    let output = Command::new(program).args(arguments).output().map_err(|error| format!("{program}: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    Err(format!("{program}: {}", String::from_utf8_lossy(&output.stderr).trim()))
}

/// A loop-mounted ext4 image, unmounted when dropped.
struct Mounted {
    image: PathBuf,
    at: PathBuf,
}

impl Mounted {
    fn new(image: PathBuf, at: PathBuf) -> Result<Self, String> {
        std::fs::create_dir_all(&at).unwrap();
        run("mount", &["-o", "loop", text(&image), text(&at)])?;
        Ok(Self { image, at })
    }

    fn data(&self) -> PathBuf {
        self.at.join("data")
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        // If unmounting fails, the temporary directory stays. A panic here would hide the first error.
        let _ = run("umount", &[text(&self.at)]);
    }
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

fn disk(dir: &Path) -> Result<Mounted, String> {
    let image = dir.join("disk.img");
    std::fs::File::create(&image).unwrap().set_len(IMAGE_BYTES).unwrap();
    run("mkfs.ext4", &["-q", "-F", text(&image)])?;
    Mounted::new(image, dir.join("disk"))
}

/// Copies the image while the writer is stopped, because a real power cut is one moment and a copy takes longer.
/// Stopping a process writes nothing to the disk: data that is only in the page cache stays there.
fn cut(disk: &Mounted, writer: &Writer, to: &Path) {
    let pid = writer.pid();
    kill_process(pid, Signal::STOP).unwrap();
    // Its threads go on writing until one of them has handled the signal.
    waitid(WaitId::Pid(pid), WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT).unwrap();
    run("cp", &["--sparse=always", text(&disk.image), text(to)]).unwrap();
    kill_process(pid, Signal::CONT).unwrap();
}

/// Cuts the power of one database several times. The copy of each cut is the disk of the next one.
fn cuts_of_one(dir: &Path, cuts: usize, first: usize) -> Result<(), String> {
    let mut disk = disk(dir)?;
    create(&disk.data()).close();
    let mut before = Acks::default();
    for round in first..first + cuts {
        let compact = if round % 2 == 1 { &[(BUSY, ""), (COMPACT, "")][..] } else { &[(BUSY, "")] };
        let mut writer = Writer::start_with(&disk.data(), compact);
        // Some cuts come earlier than the first acknowledgement, while the engine opens or compacts.
        if round % 4 != 3 {
            writer.wait_for(1 + random(1_500));
        } else {
            writer.wait_ms(random(600));
        }
        // Acknowledgements that are still in the pipe are not counted, so the expected number is never too high.
        let acks = before.and(&writer.acks());
        let image = dir.join(format!("cut{}.img", round % 2));
        cut(&disk, &writer, &image);
        writer.kill();
        drop(disk);
        disk = Mounted::new(image, dir.join(format!("disk{}", round % 2))).expect("the journal replays");
        let engine = open(&disk.data());
        check(&engine, &acks);
        println!("power cut {round}: {} acknowledgements, none lost", acks.count);
        engine.close();
        before = acks;
    }
    Ok(())
}

#[test]
fn no_acknowledged_record_is_lost_by_a_power_cut() {
    run_if_child();
    let cuts = std::env::var("CAMPANILE_POWER_CUTS").map_or(sized(2, 4), |cuts| cuts.parse().unwrap());
    for first in (0..cuts).step_by(CUTS_OF_ONE) {
        let dir = tempfile::tempdir().unwrap();
        cuts_of_one(dir.path(), CUTS_OF_ONE.min(cuts - first), first).expect("root can make and mount an image");
    }
}

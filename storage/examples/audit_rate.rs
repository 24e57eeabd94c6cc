//! Measures how fast audit records are written and verified:
//! `cargo run --release -p storage --features measure --example audit_rate --
//! [records]`. With `-- flips` it flips every bit of an export of at least 64 KiB instead, and verifies it each time.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::Path;
use std::time::Instant;

use storage::NodeKey;
use storage::audit::verify::{AuditTrust, verify};
use storage::audit::{AuditLogs, AuditOptions, LogArchive, LogDirectory, LogName, RecordEntry};
use storage::vault::{SealedFiles, Vault, VaultContents};

const START: u64 = 1_796_000_000_000;
/// The facts and the personal data of a login have about these sizes.
const FACTS: [u8; 110] = [7; 110];
const PERSONAL: [u8; 200] = [9; 200];

fn open(dir: &Path) -> AuditLogs {
    let key = NodeKey::from_bytes([1; 32]);
    let vault_dir = dir.join("vault");
    std::fs::create_dir(&vault_dir).expect("a directory");
    let vault = Vault::create(&vault_dir, Box::new(SealedFiles::new(&vault_dir, &key)), VaultContents::generate());
    let vault = vault.expect("the vault is made");
    let options = AuditOptions { dir: dir.to_owned(), cluster: "c".to_owned(), node: 1, key, vault };
    AuditLogs::open(options, START).expect("the logs open").0
}

/// A thousand records a second of the log's time, with a checkpoint after each second.
fn write(logs: &mut AuditLogs, records: u64) {
    for number in 0..records {
        let user = format!("user-{}", number % 10_000);
        let subject = logs.vault().name("main", Some(&user));
        let entry = RecordEntry::Event(FACTS.to_vec());
        let time_ms = START + number;
        logs.append(LogName::Login, time_ms, entry, Some((subject, &PERSONAL))).expect("it is taken");
        if number % 1_000 == 999 {
            logs.checkpoint(time_ms).expect("it is signed");
        }
    }
    logs.goodbye(START + records).expect("it is closed");
}

/// Returns the seconds that this thread spent on a processor, without the time of other programs (Linux).
fn cpu_s() -> f64 {
    let text = std::fs::read_to_string("/proc/self/schedstat").unwrap_or_default();
    let on_cpu_ns = text.split(' ').next().and_then(|number| number.parse::<f64>().ok());
    on_cpu_ns.unwrap_or_default() / 1e9
}

#[expect(clippy::print_stdout, reason = "it is an example's output")]
fn rate(records: u64) {
    let dir = tempfile::tempdir().expect("a directory");
    let began = Instant::now();
    write(&mut open(dir.path()), records);
    let wrote = began.elapsed();
    let log = dir.path().join("login");
    let bytes: u64 = std::fs::read_dir(&log)
        .expect("it is there")
        .map(|entry| entry.and_then(|entry| entry.metadata()).map_or(0, |metadata| metadata.len()))
        .sum();
    let began = Instant::now();
    let cpu = cpu_s();
    let report = verify(&LogDirectory::new(&log), None, &AuditTrust { complete: true, ..AuditTrust::default() })
        .expect("it holds");
    let verified = began.elapsed();
    let cpu = cpu_s() - cpu;
    println!(
        "{} records, {} checkpoints, {} bytes a record: written in {wrote:.2?} ({:.1} us each), verified in {verified:.2?} ({cpu:.2} s on a processor)",
        report.records,
        report.checkpoints,
        bytes / report.records,
        wrote.as_secs_f64() * 1e6 / report.records as f64,
    );
}

#[expect(clippy::print_stdout, reason = "it is an example's output")]
fn flips() {
    let dir = tempfile::tempdir().expect("a directory");
    write(&mut open(dir.path()), 150);
    let directory = LogDirectory::new(&dir.path().join("login"));
    let mut files = BTreeMap::new();
    for name in directory.names().expect("it is there") {
        let mut bytes = Vec::new();
        directory.open(&name).and_then(|mut file| file.read_to_end(&mut bytes)).expect("it is read");
        files.insert(name, bytes);
    }
    let trust = AuditTrust { complete: true, ..AuditTrust::default() };
    let first = verify(&files, None, &trust).expect("it holds");
    let bits = files.values().map(|bytes| bytes.len() as u64 * 8).sum::<u64>();
    let mut found = 0u64;
    for name in files.keys().cloned().collect::<Vec<_>>() {
        for bit in 0..files[&name].len() * 8 {
            if let Some(bytes) = files.get_mut(&name) {
                bytes[bit / 8] ^= 1 << (bit % 8);
            }
            found += u64::from(verify(&files, None, &trust).is_err());
            if let Some(bytes) = files.get_mut(&name) {
                bytes[bit / 8] ^= 1 << (bit % 8);
            }
        }
    }
    println!("{} records, {} bytes: {found} of {bits} flipped bits found", first.records, bits / 8);
}

fn main() {
    match std::env::args().nth(1).as_deref() {
        Some("flips") => flips(),
        records => rate(records.and_then(|records| records.parse().ok()).unwrap_or(1_000_000)),
    }
}

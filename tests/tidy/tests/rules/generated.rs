//! Files that Node generates are found outdated without Node, by hashes of their sources.

use std::fs;

use tidy::{files, read, workspace};

use crate::report;

/// Each line has a hash, and the path of a file or folder.
const STAMPS: [&str; 2] = ["client/scripts/bundle.stamp", "client/scripts/phone-models.stamp"];

/// FNV-1a of the names and contents, as in `client/scripts/stamp.js`.
fn hash_of(path: &str) -> String {
    let full = workspace().join(path);
    let names = if full.is_dir() { files(&full) } else { vec![path.to_owned()] };
    let sources = names.iter().filter(|name| !name.ends_with(".d.ts"));
    let bytes = sources.flat_map(|name| name.bytes().chain(fs::read(workspace().join(name)).expect(name)));
    format!("{:08x}", bytes.fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)))
}

/// Its name lacks the usual prefix, because `tests/generate` runs those tests before it writes the models.
#[test]
fn the_bundle_and_the_phone_models_are_made_of_todays_sources() {
    let mut findings = Vec::new();
    for stamp in STAMPS {
        for line in read(stamp).lines() {
            let (hash, path) = line.split_once(' ').expect("a line has a hash and a path");
            if hash != hash_of(path) {
                findings.push(format!("{stamp}: {path} has changed"));
            }
        }
    }
    report("run `just generate`, and commit what it writes", findings);
}

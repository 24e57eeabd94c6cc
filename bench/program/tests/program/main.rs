//! `campanile-bench` as people run it, when something is wrong. The nodes are the `campanile` of the same build.
#![cfg(test)]

mod generators;
mod preflight;
mod reports;
mod verdicts;

use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

use bench::spawn::{SpawnOptions, Spawned};
use tokio::runtime::Runtime;

fn bench_command<'a>(words: impl IntoIterator<Item = &'a str>) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_campanile-bench"));
    command.args(words).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[track_caller]
fn assert_fails(output: &Output, code: i32, reason: &str) {
    assert!(output.status.code() == Some(code) && text(&output.stderr).contains(reason), "{reason}: {output:?}");
}

/// A cluster of one node.
struct OneNode {
    spawned: Spawned,
    url: String,
    ca: String,
    app_key: String,
}

impl OneNode {
    fn start(tls: bool) -> Self {
        let options = SpawnOptions { nodes: 1, shards: 2, tls };
        let spawned = Runtime::new().unwrap().block_on(Spawned::start(options)).unwrap();
        let path = |name: &str| spawned.dir().join(name).display().to_string();
        Self {
            url: spawned.target().unwrap().urls.remove(0),
            ca: path("ca.pem"),
            app_key: path("apps/main.key"),
            spawned,
        }
    }
}

fn excerpt() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../tests/data/excerpt.txt")
}

//! The logs of a test's nodes, once these have ended.

use std::path::{Path, PathBuf};

/// What no node may log, each with its meaning.
const FAULTS: [(&str, &str); 2] = [
    ("panicked at", "a node has panicked"),
    ("waits_for_node", "a thread that serves people would have waited for another node"),
];
/// A cluster may lie in a folder of the test's directory, and each node has a folder of its own.
const DEPTH: u8 = 3;

/// Fails the test if the log of any node below a directory shows a fault, also of a node that was killed or has left.
/// Copies the logs into the directory that `TEST_LOGS` names. It must be dropped before the directory is.
pub struct NodeLogs(PathBuf);

impl NodeLogs {
    pub fn below(dir: impl Into<PathBuf>) -> Self {
        Self(dir.into())
    }
}

impl Drop for NodeLogs {
    #[expect(clippy::print_stdout, reason = "the runner shows this if the test fails")]
    fn drop(&mut self) {
        let logs = find_logs(&self.0, DEPTH);
        // A test that returns an error looks like any other from here, so the logs of all are kept.
        let kept = std::env::var_os("TEST_LOGS")
            .and_then(|dir| tempfile::Builder::new().prefix("stage-").tempdir_in(dir).ok());
        if let Some(kept) = kept.map(tempfile::TempDir::keep) {
            for log in &logs {
                let name = log.strip_prefix(&self.0).unwrap_or(log).to_string_lossy().replace("/node.log", ".log");
                drop(std::fs::copy(log, kept.join(name.replace('/', "-"))));
            }
            println!("The logs of the nodes are in {}", kept.display());
        }
        if !std::thread::panicking() {
            logs.iter().for_each(|log| assert_no_fault(log));
        }
    }
}

/// For a test that is about to empty or delete a log.
pub fn assert_no_fault(log: &Path) {
    let text = std::fs::read(log).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    for (mark, meaning) in FAULTS {
        // A panic's message is on the next line.
        let lines: Vec<&str> = text.lines().skip_while(|line| !line.contains(mark)).take(2).collect();
        assert!(lines.is_empty(), "{meaning}, in {}:\n{}", log.display(), lines.join("\n"));
    }
}

fn find_logs(dir: &Path, depth: u8) -> Vec<PathBuf> {
    let log = dir.join("node.log");
    if log.is_file() {
        return vec![log];
    }
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten().filter(|_| depth > 0);
    entries.flat_map(|entry| find_logs(&entry.path(), depth - 1)).collect()
}

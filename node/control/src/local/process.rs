//! One node process: finds the program, starts it and ends it.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::time::Instant;

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};

use super::pauses::PollPauses;

const BINARY: &str = "campanile";
/// Bytes of a log that are shown if a node ended early.
const TAIL_BYTES: u64 = 2_000;

/// Whether this process runs `campanile`, and not the load generator or a test.
static OWN_BINARY: OnceLock<PathBuf> = OnceLock::new();

/// A running node. It is killed when dropped. Since it watches the pipe on its standard input, it also stops when this
/// process ends without dropping anything.
pub(super) struct NodeProcess {
    child: Child,
    /// The length of the log at the start, if another process had the node's admin port then.
    contested_from: Option<u64>,
}

impl NodeProcess {
    /// `settings` replace those of the configuration. `has_rival` says that another process has the node's admin port.
    pub(super) fn spawn(
        binary: &Path,
        config: &Path,
        log: &Path,
        settings: Vec<(&str, String)>,
        has_rival: bool,
    ) -> io::Result<Self> {
        let log = OpenOptions::new().create(true).append(true).open(log)?;
        let contested_from = has_rival.then_some(log.metadata()?.len());
        let child = Command::new(binary)
            .args(["node", "start", "--exit-with-stdin", "--config"])
            .arg(config)
            .envs(settings)
            // Ctrl-C reaches only the parent, which decides when its nodes stop.
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()?;
        Ok(Self { child, contested_from })
    }

    /// Whether an answer at the node's address comes from this process. A rival may be the same node, started earlier.
    /// It may also be about to end, so this process can still get the ports, and then prints that it is ready or closed.
    pub(super) fn owns_ports(&self, log: &Path) -> bool {
        let has_started = |new: String| new.contains("ready node=") || new.contains("closed node=");
        self.contested_from.is_none_or(|from| read_from(log, from).is_ok_and(has_started))
    }

    pub(super) fn id(&self) -> u32 {
        self.child.id()
    }

    /// The exit status, if the process has ended.
    pub(super) fn ended(&mut self) -> Option<String> {
        match self.child.try_wait() {
            Ok(None) => None,
            Ok(Some(status)) => Some(status.to_string()),
            Err(error) => Some(error.to_string()),
        }
    }

    /// Sends SIGKILL. The process has ended when this returns.
    pub(super) fn kill(self) {
        drop(self);
    }

    /// Sends SIGTERM. A process that has ended already needs no signal.
    pub(super) fn terminate(&self) {
        if let Err(error) = kill_process(self.pid(), Signal::TERM) {
            tracing::debug!(target: "node::run::local::process", %error, "cannot send SIGTERM: the node has already exited");
        }
    }

    /// Sends SIGSTOP, and waits until all threads have stopped. One thread receives the signal and stops the others,
    /// which go on working while that one waits for a processor.
    pub(super) fn freeze(&self) -> io::Result<()> {
        kill_process(self.pid(), Signal::STOP)?;
        let options = WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        rustix::io::retry_on_intr(|| waitid(WaitId::Pid(self.pid()), options))?;
        Ok(())
    }

    /// Sends SIGCONT.
    pub(super) fn resume(&self) -> io::Result<()> {
        Ok(kill_process(self.pid(), Signal::CONT)?)
    }

    /// It cannot be reused before the process was waited for.
    fn pid(&self) -> Pid {
        Pid::from_child(&self.child)
    }

    /// Waits for the end, and kills the process at the deadline. Returns true if it ended by itself.
    pub(super) async fn wait(mut self, deadline: Instant) -> bool {
        let mut pauses = PollPauses::default();
        while self.ended().is_none() {
            if Instant::now() >= deadline {
                return false;
            }
            pauses.pause().await;
        }
        true
    }
}

impl Drop for NodeProcess {
    fn drop(&mut self) {
        // Both fail only if the process has ended and been waited for.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Declares that this program is `campanile`, whatever the name of its file.
pub fn declare_own_binary() {
    // Once a build or an upgrade has replaced the file, the system no longer gives its path.
    if let Ok(program) = std::env::current_exe() {
        OWN_BINARY.get_or_init(|| program);
    }
}

/// Finds the `campanile` program: CAMPANILE_BIN; this program, if it is the one; otherwise beside it or one directory
/// up (tests and examples are in `deps` and `examples` below it).
pub fn find_binary() -> Option<PathBuf> {
    let configured = std::env::var_os("CAMPANILE_BIN").filter(|path| !path.is_empty()).map(PathBuf::from);
    configured.or_else(|| OWN_BINARY.get().cloned()).or_else(|| search(&std::env::current_exe().ok()?))
}

fn search(program: &Path) -> Option<PathBuf> {
    let name = format!("{BINARY}{}", std::env::consts::EXE_SUFFIX);
    program.ancestors().skip(1).take(2).map(|dir| dir.join(&name)).find(|path| path.is_file())
}

/// Returns the end of a log.
pub(super) fn tail(log: &Path) -> String {
    let end = std::fs::metadata(log).and_then(|file| read_from(log, file.len().saturating_sub(TAIL_BYTES)));
    end.unwrap_or_else(|error| format!("(cannot read it: {error})"))
}

fn read_from(log: &Path, from: u64) -> io::Result<String> {
    let mut file = File::open(log)?;
    file.seek(SeekFrom::Start(from))?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_binary_is_this_one_or_beside_it_or_above_its_directory() {
        let temp = tempfile::tempdir().unwrap();
        let deps = temp.path().join("deps");
        std::fs::create_dir(&deps).unwrap();
        let test = deps.join("bench-0123");
        assert_eq!(search(&test), None);
        let own = temp.path().join(BINARY);
        std::fs::write(&own, "").unwrap();
        assert_eq!(search(&test), Some(own.clone()));
        assert_eq!(search(&temp.path().join("campanile-bench")), Some(own.clone()));
        assert_eq!(search(&own), Some(own));
    }

    #[test]
    fn the_tail_is_the_end_and_a_missing_log_says_so() {
        let temp = tempfile::tempdir().unwrap();
        let log = temp.path().join("node.log");
        std::fs::write(&log, "x".repeat(3_000) + "the end").unwrap();
        let end = tail(&log);
        assert!(end.ends_with("the end") && end.len() == TAIL_BYTES as usize);
        assert!(tail(&temp.path().join("none")).contains("cannot read it"));
    }
}

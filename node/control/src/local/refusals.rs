//! What a node refused, and why, read from its log as it grows.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use serde::Deserialize;

/// A longer line of the log is no refusal.
const LINE_BYTES: usize = 64 * 1024;

/// A line of the log ([`node_base::refusal_log`], and the failed calls of webhooks and hooks).
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum LoggedRefusal {
    LoginRefused {
        /// The user that the credentials name.
        user: Option<String>,
        reason: String,
        /// The token has to be signed with the app's key.
        needs_key: bool,
    },
    /// A request on a client's connection.
    RequestRefused {
        user: Option<String>,
        name: String,
        reason: String,
    },
    ApiCallRefused {
        app: Option<String>,
        /// Method and path.
        request: String,
        name: String,
        reason: String,
    },
    ConnectionRefused {
        /// The page's origin, if the client is a browser.
        origin: Option<String>,
        name: String,
        reason: String,
    },
    /// A field of a client's device had a wrong value, and was left out.
    DeviceFieldDropped {
        field: String,
        expected: String,
    },
    /// A webhook or a push service did not accept an event. It will be sent again.
    EventNotTaken {
        app: String,
        follower: String,
        why: String,
    },
    WebhookOff {
        app: String,
        webhook: String,
    },
    /// A program that judges messages did not answer.
    MessageHookSilent {
        app: String,
        filter: String,
        why: String,
    },
}

#[derive(Deserialize)]
struct LogLine {
    timestamp: String,
    fields: LoggedRefusal,
}

/// Reads the refusals that a node adds to its log.
pub struct RefusalLog {
    file: File,
    /// The beginning of a line whose end is not written yet.
    partial: Vec<u8>,
}

impl RefusalLog {
    /// Starts at the end of the log.
    pub(super) fn follow(log: &Path) -> io::Result<Self> {
        let mut file = OpenOptions::new().create(true).append(true).read(true).open(log)?;
        file.seek(SeekFrom::End(0))?;
        Ok(Self { file, partial: Vec::new() })
    }

    /// Returns the new refusals, each with its time as the log has it (RFC 3339).
    pub fn read(&mut self) -> io::Result<Vec<(String, LoggedRefusal)>> {
        self.file.read_to_end(&mut self.partial)?;
        let end = self.partial.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        let complete: Vec<u8> = self.partial.drain(..end).collect();
        if self.partial.len() > LINE_BYTES {
            self.partial.clear();
        }
        let lines = complete.split(|byte| *byte == b'\n');
        let refusals = lines.filter_map(|line| serde_json::from_slice::<LogLine>(line).ok());
        Ok(refusals.map(|LogLine { timestamp, fields }| (timestamp, fields)).collect())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn only_new_and_complete_lines_about_refusals_are_read() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("node.log");
        let line = |user: &str| {
            format!(
                "{{\"timestamp\":\"2026-12-22T07:00:00Z\",\"level\":\"TRACE\",\"fields\":{{\"message\":\"login refused\",\
                 \"event\":\"login_refused\",\"user\":\"{user}\",\"reason\":\"r\",\"needs_key\":true}},\"target\":\"refusals\"}}\n"
            )
        };
        std::fs::write(&path, line("earlier")).unwrap();
        let mut log = RefusalLog::follow(&path).unwrap();
        let mut node = OpenOptions::new().append(true).open(&path).unwrap();
        let (first, second) = (line("bob"), line("carol"));
        let (beginning, rest) = second.split_at(40);
        write!(node, "ready node=1\n{{\"fields\":{{\"event\":\"node_ready\"}}}}\n{first}{beginning}").unwrap();
        let users = |log: &mut RefusalLog| -> Vec<String> {
            let read = log.read().unwrap().into_iter();
            read.map(|(time, refusal)| match refusal {
                LoggedRefusal::LoginRefused { user: Some(user), needs_key: true, .. } => format!("{time} {user}"),
                other => panic!("{other:?}"),
            })
            .collect()
        };
        assert_eq!(users(&mut log), ["2026-12-22T07:00:00Z bob"]);
        assert!(users(&mut log).is_empty());
        write!(node, "{rest}").unwrap();
        assert_eq!(users(&mut log), ["2026-12-22T07:00:00Z carol"]);
    }
}

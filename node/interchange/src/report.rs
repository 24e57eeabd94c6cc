//! What a folder has, and what is left out or changed: counted, with the first places of each reason.

use std::fmt;

use serde::Serialize;

/// Places that are named for each reason, and characters of the detail at each.
const EXAMPLES: usize = 5;
const DETAIL_CHARS: usize = 200;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct CheckReport {
    /// What can be imported.
    pub counts: LineCounts,
    pub findings: Vec<LineFinding>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct LineCounts {
    pub users: u64,
    pub groups: u64,
    pub memberships: u64,
    pub messages: u64,
    pub reactions: u64,
    pub files: u64,
    pub file_bytes: u64,
}

/// What becomes of a line that is not imported as it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LineFate {
    /// The line has a fault.
    LeftOut,
    /// The line is correct, but its content must not return: it was erased or has expired.
    Withheld,
    Changed,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct LineFinding {
    pub fate: LineFate,
    pub reason: &'static str,
    pub count: u64,
    /// The first places, as `FILE:LINE: detail`.
    pub examples: Vec<String>,
}

impl CheckReport {
    /// The number of lines that are left out because of a fault.
    pub fn left_out(&self) -> u64 {
        self.findings.iter().filter(|finding| finding.fate == LineFate::LeftOut).map(|finding| finding.count).sum()
    }

    pub fn add(&mut self, fate: LineFate, reason: &'static str, place: &LinePlace, detail: &str) {
        let known = self.findings.iter().position(|finding| finding.fate == fate && finding.reason == reason);
        let at = known.unwrap_or_else(|| {
            self.findings.push(LineFinding { fate, reason, count: 0, examples: Vec::new() });
            self.findings.len() - 1
        });
        let finding = &mut self.findings[at];
        finding.count += 1;
        if finding.examples.len() < EXAMPLES {
            let detail: String = detail.chars().take(DETAIL_CHARS).map(|c| if c == '\n' { ' ' } else { c }).collect();
            let separator = if detail.is_empty() { "" } else { ": " };
            finding.examples.push(format!("{}:{}{separator}{detail}", place.file, place.line));
        }
    }
}

/// A line of a file, counted from 1.
#[derive(Debug, Default)]
pub struct LinePlace {
    pub file: String,
    pub line: u64,
}

impl fmt::Display for LineCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { users, groups, memberships, messages, reactions, files, file_bytes } = *self;
        let counted = [(users, "user"), (groups, "group"), (memberships, "membership")];
        for (count, noun) in counted.into_iter().chain([(messages, "message"), (reactions, "reaction")]) {
            write!(f, "{count} {noun}{}, ", plural(count))?;
        }
        write!(f, "{files} file{} ({:.1} MiB)", plural(files), file_bytes as f64 / f64::from(1 << 20))
    }
}

fn plural(count: u64) -> &'static str {
    if count == 1 { "" } else { "s" }
}

impl fmt::Display for CheckReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the folder has {}", self.counts)?;
        let fates = [(LineFate::LeftOut, "left out"), (LineFate::Withheld, "withheld"), (LineFate::Changed, "changed")];
        for (fate, title) in fates {
            for finding in self.findings.iter().filter(|finding| finding.fate == fate) {
                write!(f, "\n{title} ({}): {}", finding.count, finding.reason)?;
                finding.examples.iter().try_for_each(|example| write!(f, "\n  {example}"))?;
            }
        }
        Ok(())
    }
}

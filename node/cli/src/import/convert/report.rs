//! What a conversion wrote, and what it left out: on the screen with a few names, and in a file with all.

use std::fmt::Write;
use std::path::Path;

use node_interchange::{FormatLine, LineCounts};
use serde::Serialize;

use super::core::omissions::{Omissions, Omitted};

pub(super) const REPORT_FILE: &str = "left-out.txt";
pub(super) const USER_IDS_FILE: &str = "user-ids.txt";
pub(super) const READERS_FILE: &str = "readers.txt";
const NAMES_SHOWN: usize = 3;

#[derive(Debug, Serialize)]
pub(super) struct ConversionReport {
    pub(super) counts: LineCounts,
    pub(super) left_out: Vec<ReportedOmission>,
}

#[derive(Debug, Serialize)]
pub(super) struct ReportedOmission {
    pub(super) reason: Omitted,
    pub(super) count: u64,
    description: &'static str,
    /// The first ones. The file has all.
    pub(super) names: Vec<String>,
}

pub(super) fn count(counts: &mut LineCounts, line: &FormatLine) {
    match line {
        FormatLine::User(_) => counts.users += 1,
        FormatLine::Group(_) => counts.groups += 1,
        FormatLine::Membership(_) => counts.memberships += 1,
        FormatLine::Message(_) => counts.messages += 1,
        FormatLine::Reaction(reaction) => counts.reactions += reaction.users.len() as u64,
        // Only files that arrive are counted.
        FormatLine::File(_) => {}
    }
}

fn counted((name, count): (&String, &u64)) -> String {
    if *count == 1 { name.clone() } else { format!("{name} ({count})") }
}

impl ConversionReport {
    pub(super) fn new(counts: LineCounts, omissions: &Omissions) -> Self {
        let reported = omissions.iter().map(|(reason, all)| ReportedOmission {
            reason,
            count: all.count,
            description: reason.description(),
            names: all.names.iter().take(NAMES_SHOWN).map(counted).collect(),
        });
        Self { counts, left_out: reported.collect() }
    }

    pub(super) fn screen_text(&self, folder: &Path) -> String {
        let mut text = format!("converted {}", self.counts);
        if !self.left_out.is_empty() {
            let _ = write!(text, "\nleft out or changed ({} has all names):", folder.join(REPORT_FILE).display());
        }
        for omission in &self.left_out {
            let _ = write!(text, "\n{:>8}  {}", omission.count, omission.description);
            for name in &omission.names {
                let _ = write!(text, "\n            {name}");
            }
        }
        let _ = write!(text, "\nthe readers of each conversation are in {}", folder.join(READERS_FILE).display());
        format!("{text}\nthe ids that users get are in {}", folder.join(USER_IDS_FILE).display())
    }
}

pub(super) fn file_text(counts: LineCounts, omissions: &Omissions) -> String {
    let mut text = format!("Converted: {counts}\n");
    for (reason, all) in omissions.iter() {
        let _ = writeln!(text, "\n{}: {}", reason.description(), all.count);
        for name in all.names.iter().map(counted) {
            let _ = writeln!(text, "  {name}");
        }
        let unnamed = all.names.values().fold(all.count, |rest, count| rest.saturating_sub(*count));
        if unnamed > 0 {
            let _ = writeln!(text, "  and {unnamed} more");
        }
    }
    text
}

//! What `campanile import run` prints.

use std::collections::BTreeMap;
use std::time::Duration;

use chat::ids::UserId;
use node_base::quoting::shell_quoted;
use node_control::imports::{AddedCounts, ImportCounts};
use node_interchange::{CheckReport, LineFate};
use serde::Serialize;

use super::ImportRunArgs;
use crate::shared::output::table;
use crate::shared::when::span;

#[derive(Serialize)]
pub(super) struct RunReport {
    #[serde(flatten)]
    pub(super) counts: ImportCounts,
    pub(super) folder: CheckReport,
    /// The accounts of the people who have another id in the folder, by that id.
    pub(super) other_ids: BTreeMap<UserId, UserId>,
}

pub(super) fn progress(percent: u64, counts: &ImportCounts, is_waiting: bool) -> String {
    let AddedCounts { messages, files, .. } = counts.added;
    let waiting = if is_waiting { "; waiting for the node" } else { "" };
    format!(
        "{percent} % read: {messages} messages and {files} files added, {} already present{waiting}",
        counts.known_messages
    )
}

impl RunReport {
    pub(super) fn text(&self, took: Duration, args: &ImportRunArgs) -> String {
        let ImportCounts { added, existing_users, known_messages, erased, expired, refused, files_left_out } =
            self.counts;
        let AddedCounts { users, groups, members, messages, edits, reactions, pins, files } = added;
        let row = |(what, count): (&str, u64)| vec![String::new(), what.to_owned(), count.to_string()];
        let added = [
            ("users", users),
            ("groups", groups),
            ("members", members),
            ("messages", messages),
            ("edits", edits),
            ("reactions", reactions),
            ("pins", pins),
            ("files", files),
        ];
        let took = span(u64::try_from(took.as_millis()).unwrap_or(u64::MAX));
        let mut text = format!("added to the app {} in {took}:\n{}\n", args.app, table(&added.map(row)));
        let others = [
            ("users who had an account already, which is unchanged", existing_users),
            ("messages that were there already", known_messages),
            ("people who were erased, and lines by or with them", erased),
            ("messages that have expired, or are older than the retention", expired),
            ("beyond a limit of the service, such as 20 pins", refused),
            ("files that the app does not allow; their messages have their names", files_left_out),
            ("invalid lines; campanile import check lists them", self.folder.left_out()),
        ];
        let others: Vec<Vec<String>> = others.into_iter().filter(|(_, count)| *count > 0).map(row).collect();
        if !others.is_empty() {
            text += &format!("not added:\n{}\n", table(&others));
        }
        for finding in self.folder.findings.iter().filter(|finding| finding.fate == LineFate::Changed) {
            text += &format!("changed ({}): {}\n", finding.count, finding.reason);
        }
        for (in_folder, account) in &self.other_ids {
            text += &format!("the folder's id {in_folder} is not used: this person has the account {account}\n");
        }
        let options = format!("{} --app {}", args.at.options(), args.app);
        text + &match &args.people {
            Some(list) => {
                format!(
                    "next: campanile user import{options} {} --passwords passwords.csv",
                    shell_quoted(list.display())
                )
            }
            None => {
                "next: new accounts have no password. For first passwords, run this again with --people FILE".to_owned()
            }
        }
    }
}

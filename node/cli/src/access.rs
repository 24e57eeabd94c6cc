//! `campanile access`, and what other commands say about standing access.

use chat::access::{AccessId, AccessKind};
use chat::ids::AppId;
use clap::{Args, Subcommand};
use node_base::clock::unix_ms;
use node_control::access::{AccessEntry, AccessList, AccessState, UNKNOWN};
use node_control::client::{AdminClient, AdminError};
use serde::de::IgnoredAny;
use serde_json::json;

use crate::shared::at::AdminTarget;
use crate::shared::output::{eprint, print, table};
use crate::shared::when::{day, span};
use crate::{Code, CommandFailure, Exit};

#[derive(Debug, Subcommand)]
pub(crate) enum AccessSubcommand {
    /// List all keys, tokens, links, webhooks, providers and exports, with creator, last use and expiry
    #[command(after_help = "\
Examples:
  campanile access list --config chat/node-1/campanile.toml
  campanile access list --config chat/node-1/campanile.toml --owner eve")]
    List {
        #[command(flatten)]
        at: AdminTarget,
        /// Only the entries of this app
        #[arg(long)]
        app: Option<AppId>,
        /// Only the entries of this staff member
        #[arg(long, value_name = "NAME")]
        owner: Option<String>,
    },
    /// Become the owner of entries, which keep working. For passwords of users, confirm that you have reviewed them
    #[command(after_help = "\
The former owner may still know a key's secret. If that matters, create a new key and end the old one.

Examples:
  campanile access take-over --config chat/node-1/campanile.toml main/webhook/orders
  campanile access take-over --config chat/node-1/campanile.toml --owner eve")]
    TakeOver(ChosenEntries),
    /// End entries at once: revoke the keys, and remove the webhooks and providers
    #[command(after_help = "\
An API key's scheduled messages and broadcasts stop with it. To keep them, use campanile app api-key revoke --keep-deferred.

Examples:
  campanile access end --config chat/node-1/campanile.toml main/webhook/orders
  campanile access end --config chat/node-1/campanile.toml --owner eve")]
    End(ChosenEntries),
}

#[derive(Debug, Args)]
pub(crate) struct ChosenEntries {
    #[command(flatten)]
    at: AdminTarget,
    /// Entries, as `access list` shows them
    #[arg(value_name = "ENTRY", required_unless_present = "owner", conflicts_with = "owner")]
    entries: Vec<AccessId>,
    /// All entries that wait for a decision, because this staff member has left
    #[arg(long, value_name = "NAME")]
    owner: Option<String>,
}

pub(super) async fn run(command: AccessSubcommand) -> Result<(), CommandFailure> {
    match command {
        AccessSubcommand::List { at, app, owner } => {
            let mut list = read(&at.client()?, app).await?;
            list.entries.retain(|entry| owner.as_ref().is_none_or(|owner| entry.owner == *owner));
            for node in &list.silent {
                eprint(format_args!("warning: node {node} did not report its last uses"));
            }
            at.print(&list, || overview(&list.entries))
        }
        AccessSubcommand::TakeOver(chosen) => chosen.change("taken over", take_over).await,
        AccessSubcommand::End(chosen) => chosen.change("ended", end).await,
    }
}

/// An app's admin gets the entries of that app.
async fn read(admin: &AdminClient, app: Option<AppId>) -> Result<AccessList, AdminError> {
    let app = if app.is_some() { app } else { admin.me().await?.account.and_then(|account| account.app) };
    match app {
        Some(app) => admin.app_access(&app).await,
        None => admin.list_access().await,
    }
}

/// These two return what to do instead, if they do not apply to the entry.
async fn take_over(admin: &AdminClient, entry: &AccessEntry) -> Result<Option<String>, AdminError> {
    let id = entry.entry.rsplit('/').next().unwrap_or_default();
    match &entry.app {
        Some(app) => admin.take_over_access(app, entry.kind.name(), id).await.map(|_| None),
        None => Ok(Some("it cannot be taken over: end it, and create a new one".to_owned())),
    }
}

async fn end(admin: &AdminClient, entry: &AccessEntry) -> Result<Option<String>, AdminError> {
    if let (AccessKind::ApiKey, Some(app), Some(Ok(key))) =
        (entry.kind, &entry.app, entry.entry.rsplit('/').next().map(str::parse))
    {
        // Work that has stopped is no longer listed.
        let work = crate::deferred::work_of_key(admin, app, &key).await;
        admin.revoke_api_key(app, &key).await?;
        eprint(format_args!("stopped with {}: {work}", entry.entry));
        return Ok(None);
    }
    match &entry.end {
        Some((method, path)) if method == "POST" => admin.post::<IgnoredAny>(path, &json!({})).await.map(|_| None),
        Some((_, path)) => admin.delete::<IgnoredAny>(path).await.map(|_| None),
        None if entry.kind.is_logins() => Ok(Some(review_advice(entry))),
        None => Ok(Some("change it in the configuration of each node".to_owned())),
    }
}

fn review_advice(AccessEntry { entry, owner, .. }: &AccessEntry) -> String {
    format!(
        "find the accounts with campanile audit search --staff {owner} --decrypt --reason TEXT, and with --api-key for \
         each key that it shows. Reset the passwords that are unchanged, and confirm with campanile access take-over {entry}"
    )
}

impl ChosenEntries {
    async fn change(
        &self,
        done: &str,
        change: impl AsyncFn(&AdminClient, &AccessEntry) -> Result<Option<String>, AdminError>,
    ) -> Result<(), CommandFailure> {
        let admin = self.at.client()?;
        let mut chosen = read(&admin, None).await?.entries;
        let waiting: Vec<String> = chosen.iter().filter(|it| it.needs_decision()).map(|it| it.entry.clone()).collect();
        let names: Vec<String> = self.entries.iter().map(ToString::to_string).collect();
        if let Some(missing) = names.iter().find(|name| chosen.iter().all(|entry| entry.entry != **name)) {
            let failure = CommandFailure::new(Code::Argument, Exit::Usage, format!("there is no {missing}"));
            return Err(failure.next(format!("campanile access list{}", self.at.options())));
        }
        chosen
            .retain(|it| names.contains(&it.entry) || (it.needs_decision() && self.owner.as_ref() == Some(&it.owner)));
        let mut changed = Vec::new();
        let mut left = Vec::new();
        for entry in &chosen {
            // Only its name confirms that the accounts were reviewed.
            if entry.kind.is_logins() && self.owner.is_some() {
                left.push(format!("{}: {}", entry.entry, review_advice(entry)));
                continue;
            }
            match change(&admin, entry).await? {
                None if self.at.json => changed.push(&entry.entry),
                None => print(format_args!("{done}: {}", entry.entry)),
                Some(advice) => left.push(format!("{}: {advice}", entry.entry)),
            }
        }
        // An ended key or staff account leaves entries behind.
        let after = read(&admin, None).await.map(|list| list.entries).unwrap_or_default();
        for entry in after.iter().filter(|it| it.needs_decision() && !waiting.contains(&it.entry)) {
            let advice =
                if entry.kind.is_logins() { review_advice(entry) } else { "end it, or take it over".to_owned() };
            eprint(format_args!("warning: {} of {} now needs a decision: {advice}", entry.entry, entry.owner));
        }
        if self.at.json || chosen.is_empty() {
            let none = || "no entry of that staff member waits for a decision".to_owned();
            self.at.print(&json!({ "changed": changed }), none)?;
        }
        match left.is_empty() {
            true => Ok(()),
            false => Err(CommandFailure::new(Code::Argument, Exit::Failed, left.join("\n"))),
        }
    }
}

fn overview(entries: &[AccessEntry]) -> String {
    let now_ms = unix_ms();
    let mut rows = vec![["ENTRY", "WHAT", "CREATOR", "LAST USED", "EXPIRES", "STATE"].map(str::to_owned).to_vec()];
    rows.extend(entries.iter().map(|entry| {
        let AccessEntry { creator, owner, .. } = entry;
        let creator = if creator == owner { creator.clone() } else { format!("{creator}, now {owner}") };
        let used = entry.used_ms.map_or("-".to_owned(), |at_ms| format!("{} ago", span(now_ms.saturating_sub(at_ms))));
        let state = match entry.state {
            AccessState::Active => "active",
            AccessState::Inactive => "inactive",
            AccessState::OwnerLeft => "OWNER LEFT",
            AccessState::NeedsReview => "NEEDS REVIEW",
        };
        let expires = entry.expires_ms.map_or("never".to_owned(), day);
        vec![entry.entry.clone(), entry.label.clone(), creator, used, expires, state.to_owned()]
    }));
    table(&rows)
}

/// The two ways to decide about the entries of a staff member. `options` lead to the node.
pub(crate) fn decision_advice(owner: &str, options: &str) -> String {
    format!(
        "campanile access end{options} ENTRY ends one, and an app_admin keeps it with campanile access take-over{options} ENTRY; \
         --owner {owner} chooses all but the logins of users, which you review and then take over by name"
    )
}

/// The entries that a revoked staff member still owns, and a text that lists them.
pub(crate) async fn left_by(admin: &AdminClient, name: &str, options: &str) -> (Vec<AccessEntry>, String) {
    let all = match admin.list_access().await {
        Ok(list) => list.entries,
        Err(error) => return (Vec::new(), format!("cannot list what {name} has set up: {error}")),
    };
    let unknown = all.iter().filter(|entry| entry.owner == UNKNOWN && entry.state == AccessState::Active).count();
    let own: Vec<AccessEntry> = all.into_iter().filter(|entry| entry.owner == name && entry.needs_decision()).collect();
    let mut lines = match own.is_empty() {
        true => vec![format!("nothing else is known to be {name}'s")],
        false => vec![format!("\nWhat {name} has set up still works:\n{}\n", overview(&own))],
    };
    if unknown > 0 {
        lines.push(format!(
            "entries without a known creator: {unknown}, see campanile access list{options} --owner {UNKNOWN}"
        ));
    }
    lines.extend(
        own.iter().filter(|entry| entry.kind.is_logins()).map(|it| format!("{}: {}", it.entry, review_advice(it))),
    );
    lines.extend((!own.is_empty()).then(|| format!("next: {}", decision_advice(name, options))));
    (own, lines.join("\n"))
}

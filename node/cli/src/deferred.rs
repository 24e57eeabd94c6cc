//! `campanile deferred`, and what other commands say about deferred work.

use std::collections::BTreeMap;
use std::time::Duration;

use chat::ids::{AppId, KeyId, UserId};
use clap::{Args, Subcommand};
use node_control::client::AdminClient;
use node_control::deferred::{
    DeferredKind, DeferredList, DeferredQuery, DeferredSelection, DeferredWait, StopDeferred,
};
use tokio::time::timeout;
use uuid::Uuid;

use crate::CommandFailure;
use crate::shared::api_key_id::parse_api_key_id;
use crate::shared::at::AdminTarget;
use crate::shared::output::{pluralize, table};
use crate::shared::when::time;

/// A remark on deferred work must not hold up a revocation or a status.
const REMARK_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, Subcommand)]
pub(crate) enum DeferredSubcommand {
    /// List running broadcasts, scheduled messages and reminders, without their texts and users
    #[command(after_help = "\
Examples:
  campanile deferred list --config chat/node-1/campanile.toml --waiting")]
    List {
        #[command(flatten)]
        at: AdminTarget,
        /// Only the work of this app
        #[arg(long)]
        app: Option<AppId>,
        /// Only work that this API key has scheduled
        #[arg(long, value_name = "ID", value_parser = parse_api_key_id)]
        api_key: Option<KeyId>,
        /// Only overdue work
        #[arg(long)]
        waiting: bool,
    },
    /// Stop deferred work of an app permanently
    #[command(after_help = "\
Examples:
  campanile deferred stop --config chat/node-1/campanile.toml --user eve")]
    Stop {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        #[arg(long, default_value = "main")]
        app: AppId,
        #[command(flatten)]
        target: DeferredTarget,
    },
    /// Resume all work that was paused by a restore
    #[command(after_help = "\
Examples:
  campanile deferred resume --config chat/node-1/campanile.toml")]
    Resume {
        #[command(flatten)]
        at: AdminTarget,
    },
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct DeferredTarget {
    /// One item, as `deferred list` shows it
    #[arg(long)]
    id: Option<Uuid>,
    /// Everything that this API key has scheduled
    #[arg(long, value_name = "ID", value_parser = parse_api_key_id)]
    api_key: Option<KeyId>,
    /// Everything in this user's name; `system` is the app itself
    #[arg(long)]
    user: Option<UserId>,
    /// Everything that is overdue
    #[arg(long)]
    waiting: bool,
}

pub(super) async fn run(command: DeferredSubcommand) -> Result<(), CommandFailure> {
    match command {
        DeferredSubcommand::List { at, app, api_key, waiting } => {
            let admin = at.client()?;
            let query = DeferredQuery { api_key, waiting };
            let list = match &app {
                Some(app) => admin.app_deferred(app, &query).await?,
                None => admin.list_deferred(&query).await?,
            };
            at.print(&list, || overview(&list, &at.options()))
        }
        DeferredSubcommand::Stop { at, app, target: DeferredTarget { id, api_key, user, waiting } } => {
            let what = id
                .map(DeferredSelection::Id)
                .or(api_key.map(DeferredSelection::ApiKey))
                .or(user.map(DeferredSelection::User))
                .or(waiting.then_some(DeferredSelection::Waiting))
                .expect("clap requires one of them");
            let stopped = at.client()?.stop_deferred(&app, &StopDeferred { what }).await?;
            at.print(&stopped, || match stopped.counts.is_empty() {
                true => format!("nothing was stopped in app {app}: the search found {}", counted(&stopped)),
                false => format!("stopped in app {app}: {}", counted(&stopped)),
            })
        }
        DeferredSubcommand::Resume { at } => {
            let done = at.client()?.resume_deferred().await?;
            at.print(&done, || match done.changed {
                true => "work that was paused by the restore is now resumed",
                false => "no work is paused by a restore",
            })
        }
    }
}

/// What an API key has ordered, in words.
pub(super) async fn work_of_key(admin: &AdminClient, app: &AppId, key: &KeyId) -> String {
    let query = DeferredQuery { api_key: Some(key.clone()), waiting: false };
    match timeout(REMARK_TIMEOUT, admin.app_deferred(app, &query)).await {
        Ok(Ok(list)) => counted(&list),
        _ => "unknown, because the node did not list the key's deferred work".to_owned(),
    }
}

/// The number of overdue items for each reason. It is empty if the node does not say.
pub(super) async fn waiting_work(admin: &AdminClient) -> BTreeMap<DeferredWait, u64> {
    match timeout(REMARK_TIMEOUT, admin.list_deferred(&DeferredQuery { api_key: None, waiting: true })).await {
        Ok(Ok(list)) => list.waiting,
        _ => BTreeMap::new(),
    }
}

/// Says why items wait, and which command helps. `options` name the node.
pub(super) fn explain_wait(wait: DeferredWait, items: u64, options: &str) -> (String, String) {
    let list = format!("campanile deferred list --waiting{options}");
    let next = match wait {
        DeferredWait::Restore => format!("look at {list}; then run campanile deferred resume{options}"),
        DeferredWait::BlockedKey => format!("{list} names the key; revoke it, or unblock it"),
        DeferredWait::Clock => format!("if the clock is right, run campanile node confirm-time{options}"),
    };
    (format!("{} for {}", pluralize(items, "overdue item waits", "overdue items wait"), awaited(wait)), next)
}

pub(super) fn wait_lines(waiting: &BTreeMap<DeferredWait, u64>, options: &str) -> Vec<String> {
    let explained = waiting.iter().map(|(wait, items)| explain_wait(*wait, *items, options));
    explained.map(|(found, next)| format!("DEFERRED WORK: {found}: {next}")).collect()
}

fn awaited(wait: DeferredWait) -> &'static str {
    match wait {
        DeferredWait::Restore => "an operator, since the restore",
        DeferredWait::BlockedKey => "an API key to be unblocked",
        DeferredWait::Clock => "the clock to be confirmed",
    }
}

fn noun(kind: DeferredKind) -> &'static str {
    match kind {
        DeferredKind::Broadcast => "broadcast",
        DeferredKind::Message => "scheduled message",
        DeferredKind::Reminder => "reminder",
    }
}

fn counted(list: &DeferredList) -> String {
    let parts: Vec<String> =
        list.counts.iter().map(|(kind, count)| pluralize(*count, noun(*kind), &format!("{}s", noun(*kind)))).collect();
    let found = if parts.is_empty() { "no deferred work".to_owned() } else { parts.join(", ") };
    if list.of_unknown_keys == 0 {
        return found;
    }
    format!(
        "{found}\nwarning: {}, because an earlier release did not record the API key: look at campanile deferred \
         list, and use campanile deferred stop --id",
        pluralize(list.of_unknown_keys, "backend item is still active", "backend items are still active")
    )
}

fn overview(list: &DeferredList, options: &str) -> String {
    if list.items.is_empty() {
        return counted(list);
    }
    let mut rows = vec![["KIND", "APP", "ID", "TIME (UTC)", "API KEY", "WAITS FOR"].map(str::to_owned).to_vec()];
    rows.extend(list.items.iter().map(|item| {
        let key = item.api_key.as_ref().map_or("-", |key| key.as_str()).to_owned();
        let wait = item.waits_for.map_or("-", awaited).to_owned();
        vec![noun(item.kind).to_owned(), item.app.to_string(), item.id.to_string(), time(item.at_ms), key, wait]
    }));
    let mut lines = vec![table(&rows), format!("{} shown of: {}", list.items.len(), counted(list))];
    lines.extend(wait_lines(&list.waiting, options));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_without_a_recorded_key_is_a_warning() {
        let list = DeferredList { of_unknown_keys: 2, ..DeferredList::default() };
        assert!(counted(&list).contains("warning: 2 backend items are still active"));
    }
}

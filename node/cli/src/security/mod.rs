//! `campanile security block`, `unblock` and `blocks`.

pub(crate) mod args;
mod rules;

use std::io::{self, IsTerminal};

use chat::containment::{Contained, LoginScope};
use chat::limits;
use serde_json::json;

use crate::deferred::work_of_key;
use crate::shared::admin::warn_unknown;
use crate::shared::at::AdminTarget;
use crate::shared::output::{confirm, eprint, table};
use crate::{Code, CommandFailure, Exit};
use args::{BlockArgs, SecuritySubcommand};
use node_base::clock::unix_ms;
use node_base::quoting::shell_quoted;
use node_control::containments::{ActiveContainment, NewContainment, Release, Unblocked};

const HOLD_END: &str = "ending a hold deletes the recalled and replaced texts and files that only it has kept, \
                        and lets erasures and retention resume";

pub(super) async fn run(command: SecuritySubcommand) -> Result<(), CommandFailure> {
    match command {
        SecuritySubcommand::Block(BlockArgs { at, target, time, reason }) => {
            let admin = at.client()?;
            let what = Contained::try_from(target)
                .map_err(|message| CommandFailure::new(Code::Argument, Exit::Usage, message))?;
            let for_ms = match (time, what.ends_by_itself()) {
                (Some(for_ms), _) => for_ms,
                // Only a person ends this block. The time is when it should be reviewed.
                (None, false) => limits::CONTAINMENT_MS_MAX,
                (None, true) => {
                    return Err(CommandFailure::new(
                        Code::Argument,
                        Exit::Usage,
                        "a duration is needed: --for 1h".to_owned(),
                    ));
                }
            };
            let new = NewContainment { what, for_ms, reason };
            let done = admin.call(&new).await?;
            if let Some(warning) = &done.warning {
                eprint(format_args!("warning: {warning}"));
            }
            if let Contained::StaffSuspended { name } = &new.what
                && let Ok(staff) = admin.list_staff().await
            {
                warn_unknown("staff account", name.as_str(), staff.iter().map(|account| account.name.as_str()));
            }
            let remark = match &new.what {
                Contained::ApiKeyDisabled { app, key } => format!(
                    "\nstopped until the block ends, or permanently if you revoke the key: {}",
                    work_of_key(&admin, app, key).await
                ),
                _ => String::new(),
            };
            at.print(&done, || {
                let what = describe(&new.what);
                if !done.changed {
                    return format!("{what} already, for at least as long{remark}");
                }
                let end = match new.what.ends_by_itself() {
                    true => format!(" for {} s", new.what.duration_ms(for_ms) / 1_000),
                    false => ", until an operator ends it".to_owned(),
                };
                format!("{what}{end}{remark}\nnext: campanile security unblock --help")
            })
        }
        SecuritySubcommand::Unblock { at, target, yes } => {
            let what = Contained::try_from(target)
                .map_err(|message| CommandFailure::new(Code::Argument, Exit::Usage, message))?;
            Box::pin(unblock(&at, what, yes)).await
        }
        SecuritySubcommand::Blocks { at } => {
            let admin = at.client()?;
            let containments = admin.list_containments().await?;
            at.print(&containments, || match containments.is_empty() {
                true => "no blocks are active".to_owned(),
                false => overview(&containments),
            })
        }
        SecuritySubcommand::Rules { at } => rules::list(&at).await,
        SecuritySubcommand::Mute(args) => rules::mute(args).await,
        SecuritySubcommand::Trial(args) => rules::trial(args).await,
        SecuritySubcommand::Unmute { at, rule, value } => rules::unmute(&at, rule, value).await,
    }
}

async fn unblock(at: &AdminTarget, what: Contained, yes: bool) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let asks = what.is_legal_hold() && !yes && !at.json && io::stdin().is_terminal() && io::stdout().is_terminal();
    if asks {
        let mut holds = admin.list_containments().await?;
        holds.retain(|active| active.what == what);
        let question = format!("{}\n{HOLD_END}\nif no case needs them any more, type yes: ", overview(&holds));
        if !holds.is_empty() && !confirm(&question, "yes") {
            return Err(CommandFailure::new(Code::Argument, Exit::Usage, "nothing was changed")
                .next("--yes confirms without asking"));
        }
    }
    let done = admin.call(&Release { what: what.clone() }).await?;
    let text = match done.changed {
        true if what.is_legal_hold() => format!("ended: {}\n{HOLD_END}", describe(&what)),
        true => describe_undone(&done, at),
        false => nothing_ended(&what, admin.list_containments().await.unwrap_or_default()),
    };
    at.print(&done, || text)
}

/// What an undo has ended, whom it trusts, and what it has left.
pub(crate) fn describe_undone(undone: &Unblocked, at: &AdminTarget) -> String {
    let options = at.options();
    let mut lines: Vec<String> = undone.ended.iter().map(|what| format!("ended: {}", describe(what))).collect();
    lines
        .extend(undone.kept.iter().map(|what| format!("still active, because of another address: {}", describe(what))));
    if undone.trusted.is_empty() && undone.ended.iter().any(|what| matches!(what, Contained::AccountLocked { .. })) {
        lines.push(format!("if a stranger may know the password, replace it: campanile user reset{options} USER"));
    }
    let mut list = |names: &[String], label: &str, hint: String| {
        lines.extend((!names.is_empty()).then(|| format!("{label}: {} ({hint})", names.join(", "))));
    };
    list(
        &undone.trusted,
        "trusted for 30 days",
        format!("campanile security rules{options} lists it, and unmute ends it"),
    );
    list(&undone.not_trusted, "not trusted", "detection rules still apply".to_owned());
    let reset = format!("set a new one, or run campanile security unblock{options} --user USER --how password-reset");
    list(&undone.void_passwords, "password remains invalid", reset);
    if undone.corrected > 0 {
        lines.push(format!("{} users are notified that their notice was a false alarm", undone.corrected));
    }
    lines.join("\n")
}

/// The command that undoes all that playbooks hold against a suspected address or user. A lock protects its user, so
/// nothing suggests ending it.
pub(crate) fn unblock_command(what: &Contained, options: &str) -> Option<String> {
    let target = match what {
        Contained::NetBlocked { net } | Contained::NetChallenged { net } | Contained::NetThrottled { net } => {
            format!("--net {net}")
        }
        Contained::AccountMuted { app, user } => format!("--app {app} --user {} --how muted", shell_quoted(user)),
        Contained::AccountThrottled { app, user } => format!("--app {app} --user {} --how slowed", shell_quoted(user)),
        _ => return None,
    };
    Some(format!("campanile security unblock{options} {target}"))
}

/// Names the other blocks of the same user or group, since `--how` is easily forgotten.
fn nothing_ended(what: &Contained, mut others: Vec<ActiveContainment>) -> String {
    others.retain(|other| {
        other.what.app() == what.app() && subject(what).is_some() && subject(&other.what) == subject(what)
    });
    if others.is_empty() {
        return "nothing to unblock: there is no such block\nnext: campanile security blocks".to_owned();
    }
    format!(
        "nothing to unblock: there is no block of this kind, but these are in force:\n{}\n\
         next: name the kind with --how; a legal hold is --how kept",
        overview(&others)
    )
}

fn subject(what: &Contained) -> Option<String> {
    match what {
        Contained::GroupQuarantined { conversation, .. }
        | Contained::GroupSlowed { conversation, .. }
        | Contained::ConversationKept { conversation, .. } => Some(conversation.to_string()),
        Contained::LoginsEnded { whose: LoginScope::User(user), .. } => Some(user.to_string()),
        _ => what.user().map(ToString::to_string),
    }
}

pub(crate) fn overview(containments: &[ActiveContainment]) -> String {
    let now_ms = unix_ms();
    let mut rows = vec![["WHAT", "ENDS IN", "WHY", "BY"].map(str::to_owned).to_vec()];
    rows.extend(containments.iter().map(|ActiveContainment { what, containment }| {
        let remaining = match what.ends_by_itself() {
            true => format!("{} s", containment.until_ms.saturating_sub(now_ms) / 1_000),
            false => "-".to_owned(),
        };
        vec![describe(what), remaining, containment.reason.clone(), containment.by.clone()]
    }));
    table(&rows)
}

/// Long because every kind has a text.
pub(crate) fn describe(what: &Contained) -> String {
    match what {
        Contained::AccountLocked { app, user } => format!("user {user} of {app} is locked"),
        Contained::AccountMuted { app, user } => format!("user {user} of {app} is muted"),
        Contained::AccountReadOnly { app, user } => format!("user {user} of {app} is read-only"),
        Contained::PasswordReset { app, user } => format!("user {user} of {app} has to set a new password"),
        Contained::AccountChallenged { app, user } => format!("user {user} of {app} needs a proof of work to log in"),
        Contained::AccountThrottled { app, user } => format!("user {user} of {app} is slowed by a rate limit"),
        Contained::NetBlocked { net } => format!("{net} is blocked"),
        Contained::NetChallenged { net } => format!("logins from {net} need a proof of work"),
        Contained::NetThrottled { net } => format!("{net} is slowed by a rate limit"),
        Contained::GroupQuarantined { app, conversation } => format!("group {conversation} of {app} is quarantined"),
        Contained::GroupSlowed { app, conversation, interval_ms } => {
            format!(
                "members of group {conversation} of {app} may send one message every {} s",
                interval_ms.div_ceil(1_000)
            )
        }
        Contained::ClientDenied { package, signature: None } => format!("client {package} is refused"),
        Contained::ClientDenied { package, signature: Some(signature) } => {
            format!("client {package} signed by {signature} is refused")
        }
        Contained::ApiKeyDisabled { app, key } => format!("API key {key} of {app} is disabled"),
        Contained::LoginsEnded { app, whose } => {
            format!("{} of {app} from before now are refused", describe_logins(whose))
        }
        Contained::AppFrozen { app } => format!("app {app} is frozen"),
        Contained::AppReadOnly { app } => format!("app {app} is read-only"),
        Contained::AppClosed { app } => format!("app {app} refuses all logins"),
        Contained::NodeIsolated { node } => format!("node {node} does not lead, vote or serve clients"),
        Contained::NodeResting { node } => format!("node {node} leads no shard"),
        Contained::LogRaised { part } => format!("nodes log more about {}", json!(part).as_str().unwrap_or_default()),
        Contained::UserKept { app, user } => format!("user {user} of {app} is on legal hold"),
        Contained::ConversationKept { app, conversation } => {
            format!("conversation {conversation} of {app} is on legal hold")
        }
        Contained::LinkBlocked { app, host } => format!("users of app {app} cannot mention {host}"),
        Contained::ExportsPaused { app, user: None } => format!("data copies are paused in app {app}"),
        Contained::ExportsPaused { app, user: Some(user) } => {
            format!("data copies are paused for user {user} of {app}")
        }
        Contained::StaffSuspended { name } => format!("the staff account {name} cannot log in"),
    }
}

fn describe_logins(whose: &LoginScope) -> String {
    match whose {
        LoginScope::Everybody => "all logins".to_owned(),
        LoginScope::User(user) => format!("logins of user {user}"),
        LoginScope::Device(user, device) => format!("logins of user {user} with device {device}"),
        LoginScope::Session(name) => format!("session {name}"),
        LoginScope::Tokens { key: None, .. } => "tokens".to_owned(),
        LoginScope::Tokens { key: Some(key), .. } => format!("tokens signed with key {key}"),
    }
}

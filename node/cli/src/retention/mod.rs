//! `campanile retention show` and `set`.

pub(crate) mod args;

use std::io::IsTerminal;

use crate::shared::output::print;
use crate::{Code, CommandFailure, Exit};
use args::{RetentionArgs, RetentionIdsArgs, RetentionSetArgs};
use node_control::retention::{IdWindowChange, RetentionChange, RetentionLimits, RetentionStatus, RetentionTarget};

pub(super) async fn show(target: RetentionArgs) -> Result<(), CommandFailure> {
    let admin = target.at.client()?;
    let status = admin.retention(&retention_subject(&target)).await?;
    target.at.print(&status, || describe(&status))
}

pub(super) async fn set(args: RetentionSetArgs) -> Result<(), CommandFailure> {
    let policy = match args.inherit {
        true => None,
        false => Some(RetentionLimits { max_age_ms: args.max_age, max_count: args.max_count }),
    };
    if policy.is_none() && args.target.conversation.is_none() {
        return Err(CommandFailure::new(
            Code::Argument,
            Exit::Usage,
            "--inherit needs --conversation: an app has nothing to inherit",
        ));
    }
    let admin = args.target.at.client()?;
    let before = admin.retention(&retention_subject(&args.target)).await?;
    let new_policy = policy.unwrap_or(before.app_policy);
    if args.dry_run {
        print(format_args!(
            "events are kept {} now, and would be kept {}",
            describe_policy(&before.effective_policy()),
            describe_policy(&new_policy)
        ));
        return Ok(());
    }
    if !args.yes && (new_policy.max_age_ms.is_some() || new_policy.max_count.is_some()) {
        confirm(&before.of, &new_policy)?;
    }
    let RetentionTarget { app, conversation } = retention_subject(&args.target);
    let change = RetentionChange { app, conversation, policy };
    let status = admin.call(&change).await?;
    args.target.at.print(&status, || describe(&status))
}

pub(super) async fn ids(args: RetentionIdsArgs) -> Result<(), CommandFailure> {
    let RetentionIdsArgs { at, app, remember } = args;
    let admin = at.client()?;
    let status = match remember {
        Some(window_ms) => admin.call(&IdWindowChange { app, window_ms }).await,
        None => admin.retention(&RetentionTarget { app, conversation: None }).await,
    };
    let status = status?;
    at.print(&status, || format!("{}\nnext: campanile retention show --help", ids_line(&status)))
}

fn ids_line(status: &RetentionStatus) -> String {
    let window = describe_duration(status.id_window_ms);
    format!("app {}: ids of messages are remembered for {window} after their message is deleted", status.of.app)
}

/// Asks for confirmation, because deleted messages cannot be restored.
fn confirm(subject: &RetentionTarget, policy: &RetentionLimits) -> Result<(), CommandFailure> {
    let name = subject.conversation.as_ref().map_or_else(|| subject.app.to_string(), ToString::to_string);
    let refused = |what: String| {
        CommandFailure::new(Code::Argument, Exit::Usage, what)
            .next("--yes confirms, --dry-run only shows what would change")
    };
    if !std::io::stdin().is_terminal() {
        return Err(refused("messages are permanently deleted: this needs --yes".to_owned()));
    }
    print(format_args!(
        "events of {name} will be kept {}; all others are permanently deleted. Type {name} to confirm:",
        describe_policy(policy)
    ));
    let mut typed = String::new();
    let read = std::io::stdin().read_line(&mut typed);
    if read.is_ok() && typed.trim() == name {
        Ok(())
    } else {
        Err(refused("not confirmed, nothing was changed".to_owned()))
    }
}

fn retention_subject(target: &RetentionArgs) -> RetentionTarget {
    RetentionTarget { app: target.app.clone(), conversation: target.conversation.clone() }
}

fn describe(status: &RetentionStatus) -> String {
    let mut lines =
        vec![format!("app {}: kept {}", status.of.app, describe_policy(&status.app_policy)), ids_line(status)];
    if let Some(conversation) = &status.of.conversation {
        lines.push(match &status.own_policy {
            Some(own) => format!("{conversation}: kept {}, by its own policy", describe_policy(own)),
            None => format!("{conversation}: kept by the app's policy"),
        });
    }
    if let (Some(oldest), Some(head)) = (status.oldest_seq, status.head) {
        lines.push(match oldest <= head {
            true => format!("events {oldest} to {head} are kept"),
            false => "no event is kept".to_owned(),
        });
    }
    lines.push("next: campanile retention set --help".to_owned());
    lines.join("\n")
}

/// `for 30 d, at most 1000 messages`.
fn describe_policy(policy: &RetentionLimits) -> String {
    let age = policy.max_age_ms.map(|ms| format!("for {}", describe_duration(ms)));
    let count = policy.max_count.map(|count| format!("at most {count} events of a conversation"));
    let parts: Vec<String> = age.into_iter().chain(count).collect();
    if parts.is_empty() { "for ever".to_owned() } else { parts.join(", ") }
}

/// `30 d`.
fn describe_duration(ms: u64) -> String {
    match ms {
        ms if ms % 86_400_000 == 0 => format!("{} d", ms / 86_400_000),
        ms if ms % 3_600_000 == 0 => format!("{} h", ms / 3_600_000),
        ms if ms % 1_000 == 0 => format!("{} s", ms / 1_000),
        ms => format!("{ms} ms"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_policy_is_said_in_words() {
        let text = |max_age_ms, max_count| describe_policy(&RetentionLimits { max_age_ms, max_count });
        assert_eq!(text(None, None), "for ever");
        assert_eq!(text(Some(30 * 86_400_000), None), "for 30 d");
        assert_eq!(text(Some(5_400_000), Some(9)), "for 5400 s, at most 9 events of a conversation");
    }
}

//! What an operator has to do by hand after a restore.

use chat::ids::{AppId, UserId};
use chat::state::outside::{OutsideKind, OutsideLink};

use super::args::RestoreArgs;
use super::lacks::message_count;
use crate::backup::{RestoredCluster, RestoredSettings};
use node_base::quoting::shell_quoted;
use node_control::init::ClusterLayout;
use node_control::saved_settings::SavedSettings;

/// Each entry is one thing to do, the most urgent first.
pub(super) fn left_to_do(restored: &RestoredCluster, args: &RestoreArgs, without_files: u64) -> Vec<String> {
    let layout = &restored.created.layout;
    // Only root and the node can read the files of the package's node.
    let needs_sudo = args.to.is_none();
    let mut left = Vec::new();
    if !args.old_is_gone {
        left.push(
            "permanently stop the old cluster before people use this one: otherwise their data diverges".to_owned(),
        );
    }
    left.extend(undone_acts(restored, needs_sudo));
    left.extend(locks(restored, args.closed, needs_sudo));
    if without_files > 0 {
        left.push(missing_files_notice(without_files));
    }
    left.extend(clients(restored));
    match &restored.settings {
        Some(settings) => left.extend(settings_left(settings, restored, needs_sudo)),
        None => left.push(
            "this backup has no settings: copy yours from the old campanile.toml, with the key files that it names"
                .to_owned(),
        ),
    }
    if !restored.disabled_links.is_empty() {
        let sudo = if needs_sudo { "sudo " } else { "" };
        let command = |link| format!("{sudo}{}", switch_on_command(link, layout));
        let commands: Vec<_> = restored.disabled_links.iter().map(command).collect();
        left.push(format!(
            "webhooks, filter hooks and notifications are off, because the old cluster may still run. To switch them on:\n{}",
            commands.join("\n")
        ));
    }
    left.push("back this cluster up, too: campanile backup run --help".to_owned());
    left.push(
        "then delete the old cluster's backups, within [retention] keep_copies: no command removes them, and they keep the \
         keys of users who are erased or withdraw consent from now on"
            .to_owned(),
    );
    left
}

/// The restore cannot tell how old its copy of the user keys is.
const OLD_COPY: &str = "if this backup was copied, or belongs to an earlier cluster or backup key, its user keys may be outdated: \
                        repeat all erasures and withdrawals since they were written";

/// A backup knows nothing of later acts. They are repeated before clients come back and before waiting work goes on.
fn undone_acts(restored: &RestoredCluster, needs_sudo: bool) -> Vec<String> {
    let acts = chat::datamap::to_repeat_after_restore().join("\n");
    let sudo = if needs_sudo { "sudo " } else { "" };
    let config = shell_quoted(restored.created.layout.config(1).display()).to_string();
    let mut left = vec![
        format!(
            "the restore has undone the changes made after the backup, including any not listed above, except the erasures and withdrawals that it repeated. Before people use this cluster:\n{acts}\n{OLD_COPY}"
        ),
        format!(
            "review the overdue scheduled messages, reminders and open broadcasts: they may have been sent or withdrawn since. \
             They are paused. Cancel those with campanile deferred stop, and resume the others:\n\
             {sudo}campanile deferred list --waiting --config {config}\n{sudo}campanile deferred resume --config {config}"
        ),
    ];
    if !restored.one_moment {
        left.push(
            "this backup is not a point-in-time snapshot: check the scheduled messages, broadcasts, \
             imports and erasures that were under way while it was made"
                .to_owned(),
        );
    }
    left
}

/// The commands that end what the restore has locked.
fn locks(restored: &RestoredCluster, is_closed: bool, needs_sudo: bool) -> Vec<String> {
    let config = shell_quoted(restored.created.layout.config(1).display()).to_string();
    let command =
        |words: &str| format!("\n{}campanile {words} --config {config}", if needs_sudo { "sudo " } else { "" });
    let mut left = Vec::new();
    if !restored.waiting_erasures.is_empty() {
        let keep = |(app, user): &(AppId, UserId)| command(&format!("user keep --app {app} {}", shell_quoted(user)));
        let commands: String = restored.waiting_erasures.iter().map(keep).collect();
        left.push(format!(
            "these users are scheduled for erasure. Cancel the erasures that were cancelled after the backup:{commands}"
        ));
    }
    left.extend(
        is_closed.then(|| format!("only staff can log in. When ready, open the cluster:{}", command("cluster open"))),
    );
    left.push(match &restored.why_no_locks {
        None => format!(
            "deletion and new erasures are paused. Once the legal holds are in place, allow them:{}",
            command("cluster allow-deletion")
        ),
        Some(reason) => format!("the cluster deletes what is due as soon as it starts, because {reason}"),
    });
    left
}

pub(super) fn missing_files_notice(messages: u64) -> String {
    let messages = message_count(messages);
    format!("the files of {messages} are missing: pass --files with the copy that campanile backup files made")
}

/// How clients find the new cluster.
fn clients(restored: &RestoredCluster) -> Vec<String> {
    let settings = restored.settings.as_ref();
    let ca = shell_quoted(restored.created.layout.ca().display()).to_string();
    let trust = format!("give clients that trusted the old cluster's certificate authority the new one: {ca}");
    match settings.and_then(|settings| settings.url.as_ref()) {
        Some(url) => {
            let mut left = vec![format!("point {url} to the new machine, in DNS or at your proxy")];
            if settings.is_some_and(|settings| settings.own_certificate) {
                left.push(
                    "the certificate for clients is the old one: make sure it is renewed on this machine".to_owned(),
                );
            } else {
                left.push(trust);
            }
            left
        }
        None => {
            let addresses: Vec<_> = restored.created.addresses.iter().map(|node| node.client.to_string()).collect();
            vec![format!("give clients the new addresses: {}", addresses.join(", ")), trust]
        }
    }
}

fn settings_left(settings: &RestoredSettings, restored: &RestoredCluster, needs_sudo: bool) -> Vec<String> {
    let layout = &restored.created.layout;
    let mut left = Vec::new();
    if settings.had_unlock {
        left.push(
            "set [keys] unlock in campanile.toml again: its secret is never backed up, and until then the disk alone reveals the \
             user keys"
                .to_owned(),
        );
    }
    let old_config = layout.config(1).with_file_name(SavedSettings::OLD_CONFIG);
    for (what, reason) in &settings.left_out {
        left.push(format!("set {what} in campanile.toml again, as in {}. Left out: {reason}", old_config.display()));
    }
    if let Some(old) = settings.old_address {
        left.push(format!(
            "other machines reached the old node at {old}, and this one listens on loopback: campanile node listen --on ADDRESS"
        ));
    }
    for (key, path) in &settings.missing {
        left.push(format!("set {key} in campanile.toml: its file {} is not in the backup", path.display()));
    }
    if settings.is_quiet {
        let append = |node| {
            let config = layout.config(node);
            let outside = config.with_file_name(SavedSettings::OUTSIDE);
            let from = shell_quoted(outside.display());
            let to = shell_quoted(config.display());
            // A redirection is made by the operator's own shell, without sudo.
            if needs_sudo {
                format!("sudo cat {from} | sudo tee -a {to} >/dev/null")
            } else {
                format!("cat {from} >> {to}")
            }
        };
        let commands: Vec<_> = (1..=restored.created.addresses.len() as u64).map(append).collect();
        left.push(format!(
            "notices, syslog, ACME and the S3 store are off, because the old cluster may still use them. Once the old cluster is gone, append their \
             settings and restart:\n{}",
            commands.join("\n")
        ));
    }
    left
}

/// The command that enables a link to the outside once the new cluster has replaced the old one.
fn switch_on_command(link: &OutsideLink, layout: &ClusterLayout) -> String {
    let (command, id) = match &link.kind {
        OutsideKind::Webhook(id) => ("hooks", format!(" {id}")),
        OutsideKind::Push => ("push", String::new()),
        OutsideKind::Filter(id) => ("filter", format!(" {id}")),
    };
    format!("campanile {command} on --config {} {}{id}", shell_quoted(layout.config(1).display()), link.app)
}

/// A numbered list. Further lines of an entry are indented.
pub(super) fn numbered(left: &[String]) -> String {
    let entry = |(number, text): (usize, &String)| format!("{number:3}. {}", text.replace('\n', "\n       "));
    (1..).zip(left).map(entry).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use chat::ids::KeyId;
    use clap::Parser;
    use node_control::init::{Addresses, Created};

    use super::*;
    use crate::backup::commands::args::BackupCommand;
    use crate::command_line::tree::{Cli, CliCommand};

    fn restored(settings: Option<RestoredSettings>, links: Vec<OutsideLink>) -> RestoredCluster {
        let addresses = vec![Addresses::of([127, 0, 0, 1].into(), 7400, 1).unwrap()];
        RestoredCluster {
            created: Created { cluster: "c".to_owned(), layout: ClusterLayout::new("chat2"), addresses },
            stream_epoch: 2,
            one_moment: true,
            repaired_list_entries: 0,
            lost_events: Default::default(),
            missing_messages: 0,
            destroyed_keys: 0,
            repeated_erasures: 0,
            repeated_withdrawals: 0,
            waiting_erasures: vec![(AppId::new("shop").unwrap(), UserId::new("hal").unwrap())],
            why_no_locks: None,
            apps_without_key: Vec::new(),
            disabled_links: links,
            settings,
        }
    }

    fn args(more: &str) -> RestoreArgs {
        let line = format!("campanile backup restore b --key k --to chat2{more}");
        match Cli::try_parse_from(line.split(' ')).unwrap().command {
            CliCommand::Backup(BackupCommand::Restore(args)) => args,
            _ => unreachable!(),
        }
    }

    #[test]
    fn a_copy_beside_the_old_cluster_says_what_is_off_and_how_to_switch_it_on() {
        let kind = OutsideKind::Webhook(KeyId::new("orders").unwrap());
        let link = OutsideLink { app: AppId::new("shop").unwrap(), kind, commands: Vec::new() };
        let url = Some("wss://chat.example.org".to_owned());
        let settings = RestoredSettings { url, is_quiet: true, own_certificate: true, ..RestoredSettings::default() };
        let left = numbered(&left_to_do(&restored(Some(settings.clone()), vec![link]), &args(""), 3));
        for expected in [
            "1. permanently stop the old cluster",
            "2. the restore has undone",
            chat::datamap::to_repeat_after_restore()[0],
            "\n       campanile deferred resume --config chat2/node-1/campanile.toml",
            "\n       campanile user keep --app shop hal --config chat2/node-1/campanile.toml",
            "\n       campanile cluster allow-deletion --config chat2/node-1/campanile.toml",
            "the files of 3 messages are missing",
            "delete the old cluster's backups",
            "point wss://chat.example.org to the new machine",
            "\n       campanile hooks on --config chat2/node-1/campanile.toml shop orders",
            "\n       cat chat2/node-1/settings/outside.toml >> chat2/node-1/campanile.toml",
        ] {
            assert!(left.contains(expected), "{expected} is not in\n{left}");
        }
        let gone = RestoredSettings { is_quiet: false, ..settings };
        assert_eq!(left_to_do(&restored(Some(gone), Vec::new()), &args(" --old-is-gone"), 0).len(), 8);
    }

    #[test]
    fn an_older_backup_leaves_the_settings_to_the_operator() {
        let left = numbered(&left_to_do(&restored(None, Vec::new()), &args(""), 0));
        assert!(left.contains("copy yours from the old campanile.toml") && left.contains("127.0.0.1:7411"), "{left}");
    }

    #[test]
    fn the_list_has_what_the_settings_lost_and_commands_for_the_package() {
        let left_out = vec![("[bucket]".to_owned(), "it needs a key".to_owned())];
        let settings = RestoredSettings { is_quiet: true, had_unlock: true, left_out, ..RestoredSettings::default() };
        let packaged = RestoreArgs { to: None, ..args("") };
        let left = numbered(&left_to_do(&restored(Some(settings), Vec::new()), &packaged, 0));
        for expected in [
            "set [keys] unlock",
            "set [bucket] in campanile.toml again, as in chat2/node-1/settings/campanile.toml.old. Left out: it needs a key",
            "sudo cat chat2/node-1/settings/outside.toml | sudo tee -a chat2/node-1/campanile.toml",
        ] {
            assert!(left.contains(expected), "{expected} is not in\n{left}");
        }
    }
}

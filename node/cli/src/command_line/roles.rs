//! The role of each command, which decides what happens when its output cannot be written.

use clap::ArgMatches;
use clap::parser::ValueSource;

use crate::shared::output::OutputRole;

/// Commands that change nothing. One that is missing here counts as a change, which is the safe mistake.
const READS: &str = "\
    access list, app list, app show, app usage, app api-key list, audit verify, audit keys, audit checkpoints, audit search, \
    audit read, backup verify, cluster status, cluster metrics-token, cluster verify, completions, config check, \
    config default, deferred list, disclosure list, doctor, evidence verify, filter list, filter test, group list, \
    group members, group invites, hooks list, hooks deliveries, hooks incoming list, identity check, identity show, \
    import check, incident list, incident show, invitation list, keys status, ldap show, ldap try, node health, \
    policy verify, privacy datamap, privacy recipients, privacy verify-certificate, privacy requests, privacy readers, \
    privacy instructions, provider list, provider show, push show, retention show, security blocks, security rules, \
    shard list, staff list, staff closed, staff whoami, staff factor show, staff factor list, top, user list, \
    user show, user devices, user factors";

/// The role of the command that was parsed.
pub(super) fn of(mut matches: &ArgMatches) -> OutputRole {
    let mut words = Vec::new();
    while let Some((word, below)) = matches.subcommand() {
        words.push(word);
        matches = below;
    }
    let has = |argument: &str| {
        matches.ids().any(|id| id == argument) && matches.value_source(argument) != Some(ValueSource::DefaultValue)
    };
    let command = words.join(" ");
    let shows_once = |secret, next| OutputRole::ShowsOnce { command: command.clone(), secret, next };
    match command.as_str() {
        name if has("dry_run") || READS.split(", ").any(|read| read == name) => OutputRole::Reads,
        "dev" if has("token") || has("guest_token") => OutputRole::Reads,
        // A script presses the keys for the sake of their report.
        "demo" if has("keys") => OutputRole::Reads,
        "identity domains" if !has("domains") && !has("none") => OutputRole::Reads,
        "incident drafts" if !has("edit") => OutputRole::Reads,
        "retention ids" if !has("remember") => OutputRole::Reads,
        "support bundle" if has("list") => OutputRole::Reads,
        "user erased" if !has("certificate") => OutputRole::Reads,

        "hooks listen" if has("forward") => OutputRole::Serves,
        "hooks listen" | "tail" => OutputRole::Follows,
        "demo" | "dev" | "node start" => OutputRole::Serves,

        "app api-key create" => {
            shows_once("the new key", "find it with campanile app api-key list, revoke it, and create another")
        }
        "cluster join-token" if !has("withdraw") => {
            shows_once("the new token", "create another; --withdraw makes all unused tokens invalid")
        }
        "filter hook" => shows_once("the filter's secret", "remove the filter, and add it again"),
        "hooks add" | "hooks rotate" => shows_once("the webhook's secret", "campanile hooks rotate creates a new one"),
        "hooks incoming add" => {
            shows_once("the new address", "find it with campanile hooks incoming list, remove it, and add another")
        }
        "invitation add" => {
            shows_once("the new link", "find it with campanile invitation list, revoke it, and add another")
        }
        "push backend" => shows_once("the backend's secret", "the same command creates a new one"),
        "staff add" if !has("to") => {
            shows_once("the account's token", "campanile staff revoke NAME, then add the account again with --to FILE")
        }
        "staff factor add" | "staff factor renew" => {
            shows_once("the list of recovery codes", "campanile staff factor renew creates a new one")
        }
        "user reset" => shows_once("the temporary password", "the same command creates a new one"),
        _ => OutputRole::Changes { command },
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::command_line::tree::Cli;

    #[test]
    fn each_listed_name_is_a_command() {
        let program = Cli::command();
        for name in READS.split(", ") {
            let command = name.split(' ').try_fold(&program, |command, word| command.find_subcommand(word));
            assert!(command.is_some_and(|command| !command.has_subcommands()), "{name}");
        }
    }
}

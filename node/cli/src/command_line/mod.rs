//! Parses the command line. `tree` names all commands, and each command declares its own arguments.

#[cfg(test)]
mod choices_tests;
pub(crate) mod help;
#[cfg(test)]
mod manual_tests;
#[cfg(test)]
mod reference_tests;
mod roles;
pub(crate) mod tree;
mod verbs;

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::error::ErrorKind;
use clap::{ArgMatches, Command, FromArgMatches};

use crate::shared::output::OutputRole;
use tree::Cli;

/// Parses the command line. If only `--config` is missing, it is set to that of the installed node.
pub(super) fn parse(arguments: Vec<OsString>, installed: Option<&Path>) -> Result<Cli, clap::Error> {
    let error = match parse_exactly(&arguments) {
        Ok(cli) => return Ok(cli),
        Err(error) => error,
    };
    let (ErrorKind::MissingRequiredArgument, Some(config)) = (error.kind(), installed) else { return Err(error) };
    // Arguments after `--` are not options.
    let end = arguments.iter().position(|argument| argument == "--").unwrap_or(arguments.len());
    let mut completed = arguments;
    completed.splice(end..end, [OsString::from("--config"), config.into()]);
    parse_exactly(&completed).map_err(|second| match second.kind() {
        ErrorKind::MissingRequiredArgument => second,
        _ => error,
    })
}

fn parse_exactly(arguments: &[OsString]) -> Result<Cli, clap::Error> {
    let mut program = help::command_line();
    let matches = program.try_get_matches_from_mut(arguments);
    let mut matches = matches.map_err(|error| verbs::suggest(error, arguments))?;
    let role = roles::of(&matches);
    let written_nodes = if matches!(role, OutputRole::Reads) { Vec::new() } else { local_nodes(&program, &matches) };
    Ok(Cli { role, written_nodes, ..Cli::from_arg_matches_mut(&mut matches)? })
}

/// The values of `--config`, unless the command only asks the node. Those have `--admin` instead of it, too.
fn local_nodes(program: &Command, mut matches: &ArgMatches) -> Vec<PathBuf> {
    let mut command = Some(program);
    while let Some((word, below)) = matches.subcommand() {
        command = command.and_then(|command| command.find_subcommand(word));
        matches = below;
    }
    let only_asks = command.is_some_and(|command| command.get_arguments().any(|it| it.get_id() == "admin"));
    let configs = matches.try_get_many::<PathBuf>("config").ok().flatten().filter(|_| !only_asks);
    configs.into_iter().flatten().cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command_line::tree::CliCommand;
    use crate::user::args::UserSubcommand;

    fn parsed(line: &str, installed: Option<&str>) -> Result<Cli, String> {
        let arguments = line.split(' ').map(OsString::from).collect();
        parse(arguments, installed.map(Path::new)).map_err(|error| error.to_string())
    }

    fn added(line: &str) -> (PathBuf, String) {
        match parsed(line, Some("/etc/c.toml")).unwrap().command {
            CliCommand::User(UserSubcommand::Add { at, user, .. }) => (at.config.unwrap(), user.to_string()),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn the_installed_node_is_meant_where_none_is_named() {
        assert_eq!(added("campanile user add alice"), ("/etc/c.toml".into(), "alice".into()));
        assert_eq!(added("campanile user add -- alice"), ("/etc/c.toml".into(), "alice".into()));
        assert_eq!(added("campanile user add --config own.toml alice"), ("own.toml".into(), "alice".into()));
        assert!(parsed("campanile cluster status", Some("/etc/c.toml")).is_ok());
        assert!(parsed("campanile cluster status --dir chat", Some("/etc/c.toml")).is_ok());
    }

    #[test]
    fn what_else_is_missing_is_said() {
        let error = parsed("campanile user add", Some("/etc/c.toml")).unwrap_err();
        assert!(error.contains("<USER>") && !error.contains("--config <FILE>\n"), "{error}");
        assert!(parsed("campanile user add alice", None).unwrap_err().contains("--config <FILE>"));
        assert!(parsed("campanile cluster init", Some("/etc/c.toml")).unwrap_err().contains("--dir <DIR>"));
    }
}

//! The default for `--config`: the configuration of the node that is installed on this machine.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::FromArgMatches;
use clap::error::ErrorKind;

use super::args::Cli;
use super::{help, set_aside};

const VARIABLE: &str = "CAMPANILE_CONFIG";
/// The path that packages use.
const DEFAULT_PATH: &str = "/etc/campanile/campanile.toml";
/// The directory of a node that joined with its machine's package.
const JOINED_DIR: &str = "/var/lib/campanile/node";

pub(super) fn config() -> Option<PathBuf> {
    let from_variable = std::env::var_os(VARIABLE).filter(|path| !path.is_empty()).map(PathBuf::from);
    // The file counts even if only root may read it.
    from_variable.or_else(|| Some(PathBuf::from(DEFAULT_PATH)).filter(|path| path.symlink_metadata().is_ok()))
}

/// Where a package has the configuration and the directory of a node that joins a cluster. `None` without a package.
pub(super) fn joining_paths() -> Option<(PathBuf, PathBuf)> {
    let config = PathBuf::from(DEFAULT_PATH);
    let dir = PathBuf::from(JOINED_DIR);
    let is_installed = [&config, &dir].into_iter().all(|path| path.parent().is_some_and(Path::is_dir));
    // An earlier node of this machine keeps its directory.
    let dir = if dir.exists() { set_aside::free_name(&dir, "new") } else { dir };
    is_installed.then_some((config, dir))
}

/// The command that starts the node of this machine's package again. `None` if another one is meant, or without systemd.
pub(super) fn restart_command(config: &Path) -> Option<String> {
    let is_installed = config == Path::new(DEFAULT_PATH) && Path::new("/run/systemd/system").is_dir();
    is_installed.then(|| "sudo systemctl restart campanile".to_owned())
}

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
    Cli::from_arg_matches_mut(&mut help::command_line().try_get_matches_from(arguments)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::{CliCommand, UserSubcommand};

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

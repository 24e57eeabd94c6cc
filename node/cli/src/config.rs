//! `campanile config check` and `default`.

use std::path::{Path, PathBuf};

use clap::Subcommand;
use node_base::config::DEFAULT;
use node_base::quoting::shell_quoted;
use security::response::Tables;
use serde_json::json;

use crate::shared::files::load_config_with_warnings;
use crate::shared::output::{eprint, print_raw, print_result};
use crate::{Code, CommandFailure, Exit};

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Check a configuration and the files that it names, and report every problem
    #[command(after_help = "Example:\n  campanile config check chat/node-1/campanile.toml")]
    Check {
        /// The configuration
        file: PathBuf,
        /// Check only the text, not the files that it names
        #[arg(long)]
        text_only: bool,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Print the default configuration with an explanation of every key
    #[command(after_help = "Example:\n  campanile config default > campanile.toml")]
    Default,
}

pub(super) fn check(file: &Path, text_only: bool, as_json: bool) -> Result<(), CommandFailure> {
    let (config, warnings) = load_config_with_warnings(file)?;
    warnings.iter().for_each(|warning| eprint(format_args!("warning: {warning}")));
    let problems = if text_only { Vec::new() } else { config.check_files() };
    if !problems.is_empty() {
        let message = format!("{} has {} problem(s) with the files that it names", file.display(), problems.len());
        let failure = CommandFailure::new(Code::ConfiguredFiles, Exit::Configuration, message);
        let failure = problems.iter().fold(failure, |failure, problem| match &problem.help {
            Some(help) => failure.detail(format!("{}\n  {help}", problem.message)),
            None => failure.detail(&problem.message),
        });
        // Without an id, the first problem says how to create a cluster.
        return Err(
            failure.next(format!("correct these, and run campanile config check {}", shell_quoted(file.display())))
        );
    }
    let problems = if text_only { Vec::new() } else { crate::doctor::warnings_about_files(&config, file) };
    problems.iter().for_each(|problem| eprint(format_args!("warning: {problem}")));
    if !text_only && let Ok(tables) = Tables::open(&config.security.tables(), config.security.situation()) {
        for rule in &tables.rules.retired {
            eprint(format_args!("warning: the rule {rule} is ignored: no node produces the signals that it needs"));
        }
        tables.unmatched().iter().for_each(|warning| eprint(format_args!("warning: {warning}")));
    }
    let members = config.members().len();
    let mut result = json!({ "ok": true, "node": config.node.id, "cluster": config.cluster.id, "members": members });
    if !problems.is_empty() {
        result["warnings"] = json!(problems);
    }
    print_result(as_json, &result, || {
        if !problems.is_empty() {
            return format!("{} is valid, but its files have the problems above", file.display());
        }
        format!(
            "ok: {} configures node {} of {members}, clients on {}\nnext: campanile node start --config {}",
            file.display(),
            config.node.id,
            config.client.listen,
            shell_quoted(file.display())
        )
    })
}

pub(super) fn default() {
    print_raw(DEFAULT);
}

//! The node that an administrative command asks, and the account that it uses.

use std::fmt::Display;
use std::path::PathBuf;

use clap::Args;
use node_base::quoting::shell_quoted;
use node_control::client::AdminClient;
use serde::Serialize;

use super::admin::{admin_client, client_from_config};
use super::files::{read_file, read_secret};
use super::output::print_result;
use crate::CommandFailure;

/// The node to ask, the account to use and the form of the output.
#[derive(Debug, Clone, Args)]
pub(crate) struct AdminTarget {
    /// Configuration of the node to ask
    #[arg(long, value_name = "FILE", required_unless_present = "admin")]
    pub(crate) config: Option<PathBuf>,
    /// URL of a node's admin listener, if you have no node's configuration
    #[arg(long, value_name = "URL", requires = "ca", requires = "token_file", conflicts_with = "config")]
    pub(crate) admin: Option<String>,
    /// Certificate authority of the cluster (PEM)
    #[arg(long, value_name = "FILE", requires = "admin")]
    pub(crate) ca: Option<PathBuf>,
    /// File with your token, made by `campanile staff add` [default: the root account's, from the configuration]
    #[arg(long, value_name = "FILE")]
    pub(crate) token_file: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

impl AdminTarget {
    pub(crate) fn client(&self) -> Result<AdminClient, CommandFailure> {
        if let (Some(url), Some(ca), Some(token)) = (&self.admin, &self.ca, &self.token_file) {
            return admin_client(url, &read_file(ca)?, &read_secret(token)?);
        }
        // clap requires one of the two.
        let config = self.config.clone().unwrap_or_default();
        client_from_config(&config, self.token_file.as_deref()).map(|(_, admin)| admin)
    }

    /// Prints the result of a command, which ends with it.
    pub(crate) fn print<T: Display>(
        &self,
        result: &impl Serialize,
        text: impl FnOnce() -> T,
    ) -> Result<(), CommandFailure> {
        print_result(self.json, result, text)
    }

    /// The same options, for a suggested command that the operator can copy.
    pub(crate) fn options(&self) -> String {
        let mut text = String::new();
        let files = [("config", &self.config), ("ca", &self.ca), ("token-file", &self.token_file)];
        if let Some(url) = &self.admin {
            text += &format!(" --admin {}", shell_quoted(url));
        }
        for (name, file) in files {
            if let Some(file) = file {
                text += &format!(" --{name} {}", shell_quoted(file.display()));
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_to_be_copied_is_one_word_for_a_shell() {
        let config = Some("my chat/it's.toml".into());
        let admin = None;
        let ca = None;
        let at = AdminTarget { config, admin, ca, token_file: Some("ann.token".into()), json: true };
        assert_eq!(at.options(), r" --config 'my chat/it'\''s.toml' --token-file ann.token");
    }
}

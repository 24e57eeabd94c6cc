//! `campanile cluster root-token`: replaces the token of the root account while the cluster runs.

use std::path::{Path, PathBuf};

use clap::Args;
use node_base::quoting::shell_quoted;
use node_control::init::{self, private_file, replace_token_file};
use node_control::staff::NewRootToken;

use crate::shared::admin::client_from_config;
use crate::shared::files::{load_config, read_secret};
use crate::shared::output::print;
use crate::{Code, CommandFailure, Exit};

#[derive(Debug, Args)]
#[command(after_help = "\
Run it with --to on one node. All nodes then refuse the old token, its console sessions and its metrics token. Tickets, passes and links
that were issued earlier become invalid, too. Then run it with --from on each other node, whose commands need the new token.

Examples:
  campanile cluster root-token --config chat/node-1/campanile.toml --to root.token
  campanile cluster root-token --config chat/node-2/campanile.toml --from root.token")]
pub(crate) struct RootTokenArgs {
    /// Configuration of a running node. Its token file is rewritten
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Make a new token for the cluster, and write it to this new file
    #[arg(long, value_name = "FILE", required_unless_present = "from")]
    to: Option<PathBuf>,
    /// Give this node the token that --to has made
    #[arg(long, value_name = "FILE", conflicts_with = "to")]
    from: Option<PathBuf>,
}

pub(crate) async fn run(RootTokenArgs { config, to, from }: RootTokenArgs) -> Result<(), CommandFailure> {
    // clap requires one of the two.
    let Some(file) = to else { return install(&config, &from.unwrap_or_default()).await };
    let (_, admin) = client_from_config(&config, None)?;
    admin.me().await?;
    let no_random = |_| CommandFailure::new(Code::File, Exit::Failed, "cannot get random bytes from the system");
    let wanted = NewRootToken { token: init::token().map_err(no_random)? };
    // Written first, so that the cluster never has a token that nobody knows.
    private_file(&file, &wanted.token).map_err(|error| CommandFailure::of_file(&error))?;
    let next = format!("campanile cluster root-token --from {}", shell_quoted(file.display()));
    if let Err(error) = admin.replace_root_token(&wanted).await {
        let next = format!("{next} succeeds if the token was replaced despite this error; otherwise delete that file");
        return Err(CommandFailure::from(error).next(next));
    }
    print(format_args!("the root token is replaced: the new one is in {}", file.display()));
    install(&config, &file).await?;
    print(format_args!("next, on each other node: {next}"));
    print("next, for monitoring: campanile cluster metrics-token");
    Ok(())
}

/// The node must accept the token first. That also shows that it refuses the old one.
async fn install(config: &Path, file: &Path) -> Result<(), CommandFailure> {
    let (_, admin) = client_from_config(config, Some(file))?;
    if admin.me().await?.account.is_some() {
        let message = format!("{} contains a staff account's token, not the root token", file.display());
        return Err(CommandFailure::new(Code::AdminToken, Exit::Refused, message));
    }
    let path = load_config(config)?.admin.token_file;
    replace_token_file(&path, &read_secret(file)?).map_err(|error| CommandFailure::of_file(&error))?;
    print(format_args!("{} has the new token", path.display()));
    Ok(())
}

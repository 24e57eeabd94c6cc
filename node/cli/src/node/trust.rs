//! `campanile node trust`: replaces the certificate authority while the cluster runs.

use std::path::Path;

use node_base::config::NodeConfig;
use node_base::quoting::shell_quoted;
use node_control::init::trust::{AuthorityBundle, add, remove_others};

use super::args::TrustArgs;
use crate::shared::admin::{admin_client, client_from_config};
use crate::shared::files::{load_config, load_keys, read_secret};
use crate::shared::output::print;
use crate::{Code, CommandFailure, Exit};

pub(crate) async fn trust(args: TrustArgs) -> Result<(), CommandFailure> {
    let config = load_config(&args.config)?;
    let config_path = shell_quoted(args.config.display());
    if let (Some(authority), Some(key)) = (&args.authority, &args.key) {
        add(&config, &load_keys(&config)?.node, authority, key).map_err(|error| CommandFailure::of_file(&error))?;
        print("the node trusts both authorities within 5 seconds");
        print(format_args!("next, once every node does: campanile node renew --config {config_path}"));
        return Ok(());
    }
    if !args.insist {
        ensure_all_renewed(&args.config, &config).await?;
    }
    let ended = remove_others(&config).map_err(|error| CommandFailure::of_file(&error))?;
    print(format_args!("{ended} authorities removed: the node stops trusting them within 5 seconds"));
    Ok(())
}

/// Fails if a node still has a certificate of another authority, because it would be shut out.
async fn ensure_all_renewed(path: &Path, config: &NodeConfig) -> Result<(), CommandFailure> {
    let newest =
        AuthorityBundle::read(&config.peer.ca).map_err(|error| CommandFailure::of_file(&error))?.newest().pem();
    let (own_url, admin) = client_from_config(path, None)?;
    let status = admin.status().await?;
    let token = read_secret(&config.admin.token_file)?;
    let peers = status.cluster.peers.iter().map(|peer| (peer.node, format!("https://{}", peer.admin)));
    for (node, url) in peers.chain([(status.cluster.node, own_url)]) {
        if let Err(error) = admin_client(&url, newest.as_bytes(), &token)?.ready().await {
            let message =
                format!("node {node} presents no certificate from the newest authority: it would be locked out");
            return Err(CommandFailure::new(Code::Argument, Exit::Refused, message)
                .because(&error)
                .next("campanile node renew creates one; --insist removes the other authorities anyway"));
        }
    }
    Ok(())
}

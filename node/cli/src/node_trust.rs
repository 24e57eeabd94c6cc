//! `campanile cluster authority` and `campanile node trust`: replaces the certificate authority while the cluster runs.

use std::path::Path;

use super::args_nodes::{AuthorityArgs, TrustArgs};
use super::cluster_status::{admin_client, client_from_config};
use super::output::print;
use super::{Code, CommandFailure, Exit, load_config, load_keys, read_secret};
use node_base::config::NodeConfig;
use node_base::quoting::shell_quoted;
use node_control::init::trust::{AuthorityBundle, add, make, remove_others};

/// Creates a new authority in new files.
pub(super) fn authority(AuthorityArgs { config, to }: &AuthorityArgs) -> Result<(), CommandFailure> {
    let loaded = load_config(config)?;
    std::fs::create_dir_all(to).map_err(|error| CommandFailure::unwritable(to, &error))?;
    let certificate = to.join("ca.next.pem");
    let key = to.join("ca.next.key");
    make(&loaded.cluster.id, &certificate, &key).map_err(|error| match key.exists() {
        true => CommandFailure::of_file(&error)
            .next("if you have just made this authority, go on with campanile node trust"),
        false => CommandFailure::of_file(&error),
    })?;
    print(format_args!("the new authority is in {} and {}", certificate.display(), key.display()));
    let config = shell_quoted(config.display());
    let authority = shell_quoted(certificate.display());
    let key = shell_quoted(key.display());
    print(format_args!(
        "next, for each node: campanile node trust --config {config} --authority {authority} --key {key}"
    ));
    Ok(())
}

pub(super) async fn trust(args: TrustArgs) -> Result<(), CommandFailure> {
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
            let message = format!("node {node} shows no certificate of the newest authority: it would be shut out");
            return Err(CommandFailure::new(Code::Argument, Exit::Refused, message)
                .because(&error)
                .next("campanile node renew creates one; --insist removes the other authorities anyway"));
        }
    }
    Ok(())
}

//! `campanile node renew`.

use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::shared::admin::client_from_config;
use crate::shared::files::{load_config, load_keys};
use crate::shared::output::{eprint, print_result};
use crate::{Code, CommandFailure, Exit};
use node_control::init::trust::AuthorityBundle;
use node_control::init::{RenewError, renew};

/// Nodes read their authorities every 5 seconds.
const RELOAD_TIME: Duration = Duration::from_secs(8);

/// Fails if a running node would refuse a certificate of the newest authority.
pub(crate) async fn require_trusted(path: &Path) -> Result<(), CommandFailure> {
    let authorities = AuthorityBundle::read(&load_config(path)?.peer.ca);
    let Some(newest) = authorities.ok().and_then(|authorities| authorities.successor()) else { return Ok(()) };
    let unknown = |who: &str| eprint(format_args!("warning: it is unknown whether {who} the new authority yet"));
    // A node whose certificate has ended cannot be asked, and needs a new one all the more.
    let asked = async {
        let (_, admin) = client_from_config(path, None).ok()?;
        Some((admin.status().await.ok()?.cluster, admin))
    };
    let Some((cluster, admin)) = asked.await else {
        unknown("the other nodes trust");
        return Ok(());
    };
    let begun = Instant::now();
    for node in cluster.peers.iter().map(|peer| peer.node).filter(|node| *node != cluster.node) {
        let trusted = loop {
            let trusted = admin.node_status(&node).await.map(|status| status.authorities).unwrap_or_default();
            if trusted.is_empty() || trusted.contains(&newest) || begun.elapsed() > RELOAD_TIME {
                break trusted;
            }
            tokio::time::sleep(RELOAD_TIME / 20).await;
        };
        if trusted.is_empty() {
            unknown(&format!("node {node} trusts"));
        } else if !trusted.contains(&newest) {
            let message =
                format!("node {node} does not trust the new authority yet: it would reject this node's connections");
            return Err(CommandFailure::new(Code::Argument, Exit::Refused, message)
                .next("run campanile node trust for it first; campanile node renew --insist renews anyway"));
        }
    }
    Ok(())
}

pub(crate) async fn run(path: &Path, insists: bool, as_json: bool) -> Result<(), CommandFailure> {
    if !insists {
        require_trusted(path).await?;
    }
    let config = load_config(path)?;
    let renewed = renew(&config, &load_keys(&config)?).map_err(|error| {
        let failure = CommandFailure::of_file(&error);
        match error {
            RenewError::NoAuthority(_) => {
                failure.next("let the node join again, through a node that has keys/ca.secret")
            }
            _ => failure,
        }
    })?;
    let result = json!({
        "certificate": renewed.certificate, "private_key": renewed.private_key, "client_apart": renewed.separate_client_certificate,
    });
    print_result(as_json, &result, || {
        let clients = match renewed.separate_client_certificate {
            true => {
                format!("clients get the certificate {}, which was not changed\n", config.client.certificate.display())
            }
            false => String::new(),
        };
        format!(
            "the new certificate is in {}\n{clients}a running node uses it for new connections within 5 seconds",
            renewed.certificate.display()
        )
    })
}

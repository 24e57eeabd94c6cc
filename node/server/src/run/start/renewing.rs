//! Renews the node's own certificate as long as the node runs. The files are replaced, and the node loads them as if an
//! operator had done it: no connection is cut.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use chat::ids::NodeId;
use cluster::{LiveAuthorities, LiveCertificate};
use zeroize::Zeroizing;

use crate::clock::unix_ms;
use crate::config::NodeConfig;
use crate::operators::certificates::{self, CertificateAuthority};
use crate::operators::renewal::RenewalReason;
use crate::people::actions::RemoteActions;
use crate::people::actions::remote::{CertificateActions, CertificateRequest};
use crate::run::init::renew::{self, RenewError};
use crate::tls::CertificateFiles;

/// Interval of the checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(3_600);
/// Pause after a failed attempt. It doubles up to the interval of the checks.
const FIRST_PAUSE: Duration = Duration::from_secs(2);
/// Checks between two warnings: a day.
const CHECKS_PER_WARNING: u32 = 24;

/// What other nodes and playbooks ask this node to do with certificates.
pub(super) fn certificate_actions(config: &NodeConfig) -> CertificateActions {
    let renewing = config.clone();
    let signing = config.clone();
    CertificateActions {
        renew: Box::new(move || renew::renew_running(&renewing).map_err(|error| format!("{error:#}"))),
        sign: Box::new(move |node, request| sign(&signing, node, request).map_err(|error| format!("{error:#}"))),
    }
}

/// Signs a certificate for another node, which has proved by its connection who it is.
fn sign(config: &NodeConfig, node: NodeId, wanted: &CertificateRequest) -> anyhow::Result<String> {
    let authority = CertificateAuthority::open(&config.load_keys()?.node, &config.keys.ca_key, &config.peer.ca)?;
    let after = renew::from_unix(wanted.after_s);
    let signed = authority.sign_after(&config.cluster.id, node, &wanted.hosts, &wanted.request, after)?;
    tracing::info!(event = "certificate_signed", node, hosts = ?wanted.hosts, "signed another node's certificate");
    Ok(signed)
}

/// Renews a certificate that has ended before the node starts: with the old one it would reach no other node.
pub(super) fn renew_if_ended(config: &NodeConfig) {
    let Ok(files) = CertificateFiles::open(&config.peer.certificate, &config.peer.private_key) else { return };
    let Some(reason) = reason(config, &files.live()).filter(RenewalReason::has_ended) else { return };
    match renew::renew_running(config) {
        Ok(()) => tracing::info!(event = "certificate_renewed", %reason, "the node has a new certificate"),
        Err(error) => tracing::error!(
            event = "certificate_not_renewed",
            %reason,
            error = format!("{error:#}"),
            "other nodes and clients will refuse this node: see campanile doctor"
        ),
    }
}

fn reason(config: &NodeConfig, certificate: &LiveCertificate) -> Option<RenewalReason> {
    let now_s = i64::try_from(unix_ms() / 1_000).unwrap_or(i64::MAX);
    RenewalReason::of(&certificate.facts()?, config.node.id, &renew::hosts(config), now_s)
}

/// Renews the certificate whenever there is a reason.
pub(super) async fn keep_renewed(
    config: NodeConfig,
    certificate: Arc<LiveCertificate>,
    authorities: Arc<LiveAuthorities>,
    actions: RemoteActions,
) {
    let mut pause = FIRST_PAUSE;
    let mut checks_since_warning = CHECKS_PER_WARNING;
    loop {
        // While the authority is replaced, the other nodes may not trust the new one yet. The operator says when they do.
        let is_possible = |reason: &RenewalReason| authorities.count() == 1 || reason.is_urgent();
        let Some(reason) = reason(&config, &certificate).filter(is_possible) else {
            tokio::time::sleep(CHECK_INTERVAL).await;
            continue;
        };
        match renew(&config, &certificate, &actions).await {
            Ok(()) => {
                tracing::info!(event = "certificate_renewed", %reason, "the node has a new certificate");
                // The new files are loaded by the next check.
                pause = CHECK_INTERVAL;
            }
            Err(error) => {
                if checks_since_warning >= CHECKS_PER_WARNING && pause >= CHECK_INTERVAL {
                    checks_since_warning = 0;
                    let error = format!("{error:#}");
                    tracing::warn!(event = "certificate_not_renewed", %reason, %error, "cannot renew the node's certificate");
                }
                pause = (pause * 2).min(CHECK_INTERVAL);
            }
        }
        checks_since_warning += 1;
        tokio::time::sleep(pause).await;
    }
}

/// Signs with the authority's key, or has another node do it.
async fn renew(config: &NodeConfig, certificate: &LiveCertificate, actions: &RemoteActions) -> anyhow::Result<()> {
    let mut hosts = renew::hosts(config);
    // Clients may still use an address from before. Repeated ones are left out.
    hosts.extend(certificate.facts().map(|facts| facts.hosts).unwrap_or_default());
    let own = config.clone();
    let own_hosts = hosts.clone();
    let signed = tokio::task::spawn_blocking(move || {
        let keys = own.load_keys()?;
        match renew::renew_for_hosts(&own, &keys, &own_hosts) {
            Err(RenewError::NoAuthority(_)) => Ok(false),
            result => result.map(|_| true).map_err(anyhow::Error::from),
        }
    });
    if signed.await?? {
        return Ok(());
    }
    let private_key = Zeroizing::new(certificates::node_key()?);
    let request = certificates::request(&private_key)?;
    let wanted = CertificateRequest { request, hosts, after_s: certificate.since_s() };
    let signed = actions.sign_elsewhere(wanted).await.map_err(|reason| anyhow!(reason));
    let signed = signed.context("this node has no key of the cluster's authority, and no other node has signed")?;
    let config = config.clone();
    tokio::task::spawn_blocking(move || renew::install(&config, &private_key, &signed)).await??;
    Ok(())
}

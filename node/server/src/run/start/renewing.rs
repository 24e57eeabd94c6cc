//! Renews the node's own certificate as long as the node runs. The files are replaced, and the node loads them as if an
//! operator had done it: no connection is cut.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use chat::ids::NodeId;
use cluster::{LiveAuthorities, LiveCertificate};
use node_base::certificates::{self, CertificateAuthority};
use node_base::clock::sure_ms;
use node_base::config::NodeConfig;
use node_control::init::renew::{self, RenewError};
use node_control::renewal::RenewalReason;
use time::OffsetDateTime;
use zeroize::Zeroizing;

use crate::people::actions::RemoteActions;
use crate::people::actions::remote::{CertificateActions, CertificateRequest};

/// Interval of the checks. After a failed attempt the pause doubles.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(3_600);
/// Failures with shorter pauses are not logged: at a start, the node that signs may not be connected yet.
const QUIET_PAUSE: Duration = Duration::from_secs(30);
/// The node loads the new files within this time.
const PAUSE_AFTER_RENEWAL: Duration = Duration::from_secs(60);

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

/// The time in Unix seconds, unless the machine's clock is in doubt. A certificate has the times of that clock, so a
/// wrong one would make a certificate that all other nodes refuse.
fn trusted_time_s() -> Option<i64> {
    let machine = OffsetDateTime::now_utc();
    let sure = renew::from_unix(sure_ms()? / 1_000);
    ((machine - sure).abs() < certificates::CLOCK_SLACK).then_some(machine.unix_timestamp())
}

/// Renews the certificate whenever there is a reason. It starts before the node has reached others, because they refuse a
/// certificate that has ended.
pub(super) async fn keep_renewed(
    config: NodeConfig,
    certificate: Arc<LiveCertificate>,
    authorities: Arc<LiveAuthorities>,
    actions: RemoteActions,
) {
    let hosts = renew::hosts(&config);
    let reason = || RenewalReason::of(&certificate.facts()?, config.node.id, &hosts, trusted_time_s()?);
    // While the authority is replaced, the other nodes may not trust the new one yet. The operator says when they do.
    let is_possible = |reason: &RenewalReason| authorities.count() == 1 || reason.is_urgent();
    let mut pause = CHECK_INTERVAL;
    loop {
        tokio::time::sleep(pause).await;
        let Some(reason) = reason().filter(is_possible) else {
            pause = CHECK_INTERVAL;
            continue;
        };
        match renew(&config, &certificate, &actions).await {
            Ok(()) => {
                tracing::info!(event = "certificate_renewed", %reason, "the node has a new certificate");
                pause = PAUSE_AFTER_RENEWAL;
            }
            Err(error) => {
                pause = (pause * 2).min(LONGEST_PAUSE);
                if pause >= QUIET_PAUSE {
                    let error = format!("{error:#}");
                    tracing::warn!(event = "certificate_not_renewed", %reason, %error, "cannot renew the node's certificate, will retry");
                }
            }
        }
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
    let wanted = CertificateRequest { request, hosts, after_s: renew::current_since_s(config) };
    let signed = actions.sign_elsewhere(wanted).await.map_err(|reason| anyhow!(reason));
    let signed = signed.context(
        "this node lacks the key of the cluster's certificate authority, and no other node signed the request",
    )?;
    let config = config.clone();
    tokio::task::spawn_blocking(move || renew::install(&config, &private_key, &signed)).await??;
    Ok(())
}

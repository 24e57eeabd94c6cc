//! Gets the certificate for `[acme] name` from a public authority, and renews it.
//!
//! The authority checks the name by a handshake with the clients' port, which may reach any node of that name. So the
//! node that orders sends its proof to all others first. They fetch the certificate from it afterwards.

mod advice;
mod core;
mod order;

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::ensure;
use chat::ids::NodeId;
use chat::limits;
use cluster::LiveCertificate;
use cluster::pending_calls::Questions;
use futures_util::future::join_all;
use node_base::clock::unix_ms;
use node_base::config::{AcmeSection, NodeConfig};
use node_base::net::outbound::{CallPurpose, Outbound};
use node_base::started_cluster::StartedCluster;
use node_base::tls::PublicCertificate;
use node_control::acme_files::{AcmeFiles, parse_certificate};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::peers::{PeerMessages, Topic};
use order::{ChallengeDigest, OpenOrder, challenge_certificate};

const PEER_TIMEOUT: Duration = Duration::from_millis(limits::PEER_TIMEOUT_MS);
/// Interval of the checks while the certificate is valid.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Interval at which a node asks for the certificate that another one orders.
const FETCH_INTERVAL: Duration = Duration::from_secs(2);

/// A message between nodes. The order of variants is the format: new ones go last.
#[derive(Serialize, Deserialize)]
enum AcmeMessage {
    /// Asks for the certificate of a name. With a digest, the receiver presents that proof to the authority from now on.
    Request {
        number: u64,
        name: String,
        directory: String,
        challenge: Option<ChallengeDigest>,
    },
    Response {
        number: u64,
        response: PeerCertificate,
    },
}

#[derive(Serialize, Deserialize)]
enum PeerCertificate {
    /// The node has another name, another authority or none.
    OtherName,
    Missing,
    /// The key and the chain, PEM.
    Stored(Zeroizing<String>),
}

/// The end of a check of the certificate.
enum Progress {
    Valid,
    /// Another node orders it.
    Waiting,
    /// The pause after a failed order lasts. Another node's certificate is still taken.
    Paused,
}

/// When a node calls the authority.
struct RenewalSchedule {
    next_order: Instant,
    next_advice: Instant,
    /// The end of the certificate that the authority was asked about, and the moment to renew it. Unix seconds.
    advised_s: Option<(i64, i64)>,
}

pub(crate) struct AcmeService {
    settings: AcmeSection,
    files: AcmeFiles,
    certificate: Arc<PublicCertificate>,
    outbound: Outbound,
    cluster: StartedCluster,
    pending_calls: Questions<PeerCertificate>,
}

impl AcmeService {
    /// `None` if the node has no `[acme] name`. It still answers other nodes then.
    pub(crate) async fn open(
        config: &NodeConfig,
        outbound: &Outbound,
        cluster: &StartedCluster,
        peers: &mut PeerMessages,
    ) -> Option<Arc<Self>> {
        let service = config.acme.clone().map(|settings| Self {
            files: AcmeFiles::new(&config.node.data_dir, &settings),
            certificate: PublicCertificate::new(settings.name.clone()),
            settings,
            outbound: outbound.for_purpose(CallPurpose::Notices),
            cluster: cluster.clone(),
            pending_calls: Questions::default(),
        });
        let service = service.map(Arc::new);
        let receiver = service.clone();
        let cluster = cluster.clone();
        peers.on(Topic::Acme, move |from, message| on_message(receiver.clone(), cluster.clone(), from, message));
        let service = service?;
        let stored = service.files.read_certificate().await;
        // A file that cannot be used is replaced by the next order.
        if let Some(certificate) = stored.and_then(|pem| parse_certificate(&pem).ok()) {
            service.certificate.set(certificate);
        }
        Some(service)
    }

    pub(crate) fn certificate(&self) -> Arc<PublicCertificate> {
        self.certificate.clone()
    }

    /// Keeps the certificate valid as long as the node runs. The clients' port must be open.
    pub(crate) async fn run(self: Arc<Self>) {
        let mut failures = 0;
        let mut waiting_since = None;
        let mut schedule = RenewalSchedule { next_order: Instant::now(), next_advice: Instant::now(), advised_s: None };
        loop {
            Box::pin(self.take_advice(&mut schedule)).await;
            let waited = waiting_since.map_or(Duration::ZERO, |since: Instant| since.elapsed());
            let pause = match Box::pin(self.check(waited, &schedule)).await {
                Ok(Progress::Valid) => {
                    failures = 0;
                    waiting_since = None;
                    CHECK_INTERVAL
                }
                Ok(Progress::Waiting) => {
                    waiting_since.get_or_insert_with(Instant::now);
                    FETCH_INTERVAL
                }
                Ok(Progress::Paused) => CHECK_INTERVAL,
                Err(error) => {
                    failures += 1;
                    let pause = core::pause_after(failures);
                    self.report(&format!("{error:#}"), pause).await;
                    schedule.next_order = Instant::now() + pause;
                    CHECK_INTERVAL
                }
            };
            tokio::time::sleep(pause).await;
        }
    }

    async fn take_advice(&self, schedule: &mut RenewalSchedule) {
        let Some(ends_s) = self.certificate.facts().map(|facts| facts.ends_s) else { return };
        if Instant::now() < schedule.next_advice {
            return;
        }
        let advice = advice::ask(&self.settings.directory, &self.files, &self.outbound).await;
        schedule.next_advice = Instant::now() + core::advice_pause(advice.and_then(|advice| advice.retry_after_s));
        schedule.advised_s = advice.map(|advice| (ends_s, advice.renew_s)).or(schedule.advised_s);
    }

    /// Advice can only bring a renewal forward.
    fn is_due(&self, schedule: &RenewalSchedule, now_s: i64) -> bool {
        let facts = self.certificate.facts();
        let advised = facts.as_ref().zip(schedule.advised_s);
        core::is_due(facts.as_ref(), now_s)
            || advised.is_some_and(|(facts, (ends_s, renew_s))| facts.ends_s == ends_s && renew_s <= now_s)
    }

    async fn report(&self, error: &str, pause: Duration) {
        let name = &self.settings.name;
        let retry_s = pause.as_secs();
        tracing::warn!(event = "acme_failed", name, error, retry_s, "cannot get the public certificate, will retry");
        // Only `campanile doctor` reads it, and the log has the reason, too.
        drop(self.files.write(self.files.failure(), error).await);
    }

    async fn check(&self, waited: Duration, schedule: &RenewalSchedule) -> anyhow::Result<Progress> {
        let now_s = i64::try_from(unix_ms() / 1_000).unwrap_or(i64::MAX);
        if !self.is_due(schedule, now_s) {
            return Ok(Progress::Valid);
        }
        let own = self.cluster.get().map_or(0, |cluster| cluster.node());
        let mut lower_nodes = 0;
        let responses = self.ask_peers(None).await;
        let members = self.cluster.get().map(|it| it.reached());
        let is_silent = |node| responses.iter().all(|(other, _)| *other != node);
        let lacks_lower = members.unwrap_or_default().into_iter().any(|(node, _)| node < own && is_silent(node));
        for (node, response) in responses {
            lower_nodes += u32::from(node < own && !matches!(response, PeerCertificate::OtherName));
            let PeerCertificate::Stored(pem) = response else { continue };
            let Ok(certificate) = parse_certificate(&pem) else { continue };
            // Also one that is due: clients accept it while its renewal fails.
            let own_ends_s = self.certificate.facts().map_or(now_s, |own| own.ends_s.max(now_s));
            if certificate.facts().is_some_and(|facts| facts.ends_s > own_ends_s) {
                self.install(certificate, &pem).await?;
            }
        }
        if !self.is_due(schedule, now_s) {
            return Ok(Progress::Valid);
        }
        if Instant::now() < schedule.next_order {
            return Ok(Progress::Paused);
        }
        if !core::is_own_turn(lower_nodes, lacks_lower, waited) {
            return Ok(Progress::Waiting);
        }
        let mut order = OpenOrder::open(&self.settings, &self.files, &self.outbound).await?;
        if let Some(digest) = order.challenge().await? {
            self.present(&digest)?;
            self.ask_peers(Some(digest)).await;
            order.start_check().await?;
        }
        let pem = order.finish().await?;
        self.install(parse_certificate(&pem)?, &pem).await?;
        Ok(Progress::Valid)
    }

    fn present(&self, digest: &ChallengeDigest) -> anyhow::Result<()> {
        self.certificate.set_challenge(challenge_certificate(&self.settings.name, digest)?);
        Ok(())
    }

    /// Uses the certificate, and stores `pem`, from which it was read.
    async fn install(&self, certificate: Arc<LiveCertificate>, pem: &str) -> anyhow::Result<()> {
        let name = &self.settings.name;
        let is_for_name = certificate.facts().is_some_and(|facts| facts.hosts.contains(name));
        ensure!(is_for_name, "the new certificate is not for {name}");
        // It is used even if it cannot be stored, or each attempt would order another one.
        self.certificate.set(certificate);
        tracing::info!(event = "acme_certificate", name, "the node has a new public certificate");
        self.files.write(self.files.certificate(), pem).await?;
        self.files.write(self.files.failure(), "").await
    }

    /// The responses of the other nodes that are reached and answer in time.
    async fn ask_peers(&self, challenge: Option<ChallengeDigest>) -> Vec<(NodeId, PeerCertificate)> {
        let Some(cluster) = self.cluster.get() else {
            return Vec::new();
        };
        let ask = async |node| {
            let AcmeSection { name, directory, .. } = self.settings.clone();
            let request = |number| Topic::Acme.encode(&AcmeMessage::Request { number, name, directory, challenge });
            let send = |number| cluster.send_message(node, request(number));
            Some((node, self.pending_calls.ask(node, PEER_TIMEOUT, send).await.ok()?))
        };
        let mut calls = Vec::new();
        for (node, is_reached) in cluster.reached() {
            if is_reached && node != cluster.node() {
                calls.push(ask(node));
            }
        }
        join_all(calls).await.into_iter().flatten().collect()
    }

    async fn respond(&self, challenge: Option<ChallengeDigest>) -> PeerCertificate {
        if let Some(Err(error)) = challenge.map(|digest| self.present(&digest)) {
            tracing::warn!(%error, "cannot present another node's challenge response to the certificate authority");
        }
        self.files.read_certificate().await.map_or(PeerCertificate::Missing, PeerCertificate::Stored)
    }
}

fn on_message(service: Option<Arc<AcmeService>>, cluster: StartedCluster, from: NodeId, message: AcmeMessage) {
    match message {
        AcmeMessage::Request { number, name, directory, challenge } => {
            let service = service.filter(|own| own.settings.name == name && own.settings.directory == directory);
            tokio::spawn(async move {
                let response = match service {
                    Some(service) => service.respond(challenge).await,
                    None => PeerCertificate::OtherName,
                };
                if let Some(cluster) = cluster.get() {
                    // If the connection is gone, the caller's own timeout ends the call.
                    let _ = cluster.send_message(from, Topic::Acme.encode(&AcmeMessage::Response { number, response }));
                }
            });
        }
        AcmeMessage::Response { number, response } => {
            if let Some(service) = service {
                service.pending_calls.answered(from, number, response);
            }
        }
    }
}

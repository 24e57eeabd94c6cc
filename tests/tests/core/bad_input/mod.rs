//! Every listener and outgoing call of a node gets oversized, truncated, malformed and endless input in each part of its
//! protocol.
//!
//! A script is first played without a fault, which shows that the node reads it to its end. After each faulty row, the
//! node must acknowledge another user's message, and its peak memory must not have grown with the input.

mod calls;
mod compatibility;
mod listeners;
mod protocols;
mod script;

use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use bench::usage::WatchedProcess;
use chat::ids::NodeId;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use serde_json::json;
use tests::attachments::ask;
use tests::raw::Raw;
use tests::{TestStage, until};
use tokio_rustls::{TlsAcceptor, TlsConnector};
use uuid::Uuid;

/// For one row. The largest input that a node keeps has 8 MiB.
const MAX_GROWTH_BYTES: u64 = 64 << 20;

/// Makes a test of each function, and lists what they cover, by the names in the manual's page on access.
macro_rules! table {
    ($($covered:literal => $module:ident::$name:ident,)*) => {
        const COVERED: &[&str] = &[$($covered),*];

        mod node_survives {
            $(#[tokio::test]
            async fn $name() -> anyhow::Result<()> {
                Box::pin(super::$module::$name()).await
            })*
        }
    };
}

table! {
    "`[client]`" => listeners::client_http,
    "`[client]`" => listeners::client_websocket,
    "`[client]`" => listeners::client_proxy_protocol,
    "`[admin]`" => listeners::admin_http,
    "`[peer]`" => listeners::connecting_peer,
    "other nodes" => calls::dialled_peer,
    "webhooks of apps" => calls::webhook,
    "message hooks" => calls::message_hook,
    "push services" => calls::push_service,
    "web pages, for previews of links" => calls::previewed_page,
    "OpenID Connect providers, and key sets" => calls::key_set,
    "LDAP directories" => calls::ldap_directory,
    "the mail server" => calls::mail_server,
    "the virus scanner" => calls::virus_scanner,
    "a certificate authority" => calls::acme_authority,
    "the LiveKit server" => calls::livekit_server,
    "a test of these servers" => calls::tried_server,
    "a test of the relay for calls" => calls::turn_relay,
    "the S3 store" => calls::s3_store,
    "the syslog collector" => calls::syslog_collector,
}

/// Calls without rows, each with the reason.
const EXEMPT: [(&str, &str); 5] = [
    ("webhooks for notices", "they use the client of `tried_server`, and read only the status"),
    ("the proxy of these HTTP calls", "calls to loopback never use it"),
    ("an admin listener", "commands call it"),
    ("the node's own listeners, to check their TLS", "no other program answers"),
    ("systemd", "no answer is read"),
];

#[test]
fn table_covers_every_connection() {
    let mut listed = [listed_under("## Listeners"), listed_under("## Outgoing calls")].concat();
    listed.sort();
    let mut covered = [COVERED, &EXEMPT.map(|(name, _)| name)].concat();
    covered.sort();
    covered.dedup();
    assert_eq!(listed, covered);
}

/// The first column of a section's tables. The page is generated from the code.
fn listed_under(heading: &str) -> Vec<String> {
    let page = tidy::read("docs/reference/access.md");
    let section = page.lines().skip_while(|line| *line != heading).skip(1).take_while(|line| !line.starts_with('#'));
    section.filter_map(|line| line.strip_prefix("| ")?.split(" | ").next()).skip(1).map(str::to_owned).collect()
}

/// A user of node 1 who stays connected during the rows.
struct Bystander {
    socket: Raw,
    nodes: Vec<WatchedProcess>,
    peak_bytes: u64,
}

impl Bystander {
    async fn log_in(stage: &TestStage) -> Result<Self> {
        let socket = stage.logged_in("bystander", "desk", 1).await?;
        let pids = [1, 2].into_iter().filter_map(|node| stage.cluster.pid(node));
        let nodes: Vec<_> = pids.map(|pid| WatchedProcess { name: "node".to_owned(), pid }).collect();
        Ok(Self { socket, peak_bytes: peak_bytes(&nodes)?, nodes })
    }

    async fn check(&mut self) -> Result<()> {
        until("the other user's message is acknowledged", async || {
            Ok(say(&mut self.socket, "bystander").await? == "ack")
        })
        .await?;
        let before = std::mem::replace(&mut self.peak_bytes, peak_bytes(&self.nodes)?);
        let growth = self.peak_bytes.saturating_sub(before);
        ensure!(growth < MAX_GROWTH_BYTES, "the node's memory has grown by {} MiB", growth >> 20);
        Ok(())
    }
}

fn peak_bytes(nodes: &[WatchedProcess]) -> Result<u64> {
    nodes.iter().map(|node| Ok(node.usage().context("a node has ended")?.peak_bytes)).sum()
}

/// Sends a message, and returns the type of the answer.
async fn say(socket: &mut Raw, to: &str) -> Result<String> {
    let body = json!({"kind": "text", "text": "hello"});
    let request = json!({"type": "send", "to": {"user": to}, "client_msg_id": Uuid::now_v7(), "body": body});
    Ok(ask(socket, 2, request).await?["type"].as_str().context("a type")?.to_owned())
}

/// Both ends of TLS, with the certificate of a node.
fn tls_of(stage: &TestStage, node: NodeId) -> Result<(TlsConnector, TlsAcceptor)> {
    let peer = &stage.cluster.config(node)?.peer;
    let chain: Vec<_> = CertificateDer::pem_file_iter(&peer.certificate)?.collect::<Result<_, _>>()?;
    let key = PrivateKeyDer::from_pem_file(&peer.private_key)?;
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(stage.cluster.ca_pem())?)?;
    let client =
        ClientConfig::builder_with_provider(default_provider().into()).with_safe_default_protocol_versions()?;
    let client = client.with_root_certificates(roots).with_client_auth_cert(chain.clone(), key.clone_key())?;
    let server =
        ServerConfig::builder_with_provider(default_provider().into()).with_safe_default_protocol_versions()?;
    Ok((Arc::new(client).into(), Arc::new(server.with_no_client_auth().with_single_cert(chain, key)?).into()))
}

/// A cluster in which the test can take the place of node 3.
async fn without_third_node() -> Result<TestStage> {
    let mut stage = TestStage::start(3, 1).await?;
    stage.cluster.stop(3, tests::DEADLINE).await?;
    Ok(stage)
}

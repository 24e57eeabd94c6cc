//! A node with the shipped playbooks, and clients that come from addresses of their own.

use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Context, Result};
use chat::proof::Challenge;
use futures_util::future::try_join_all;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::TestStage;
use tests::cli::Operator;
use tests::developer::repository;
use tests::http::HttpBackend;
use tests::logins::{ask, password};
use tests::outside::HookReceiver;
use tests::proofs::proof_for;
use tests::raw::Raw;
use tokio::net::TcpSocket;

pub(super) const PASSWORD: &str = "correct horse";
/// Names that are tried from each address.
const NAMES: usize = 6;

/// The shipped rules, of which those about passwords fire after 5 tries: each try costs a connection.
fn rules() -> Result<String> {
    let mut rules = std::fs::read_to_string(repository().join("node/security/src/data/rules.toml"))?;
    for (id, count) in [("A03.ip", "20"), ("A04", "30"), ("A01.ceiling", "100"), ("A01.ceiling", "10")] {
        let (before, from) = rules.split_once(&format!("id = \"{id}\"")).context("the rule is there")?;
        let (rule, after) = from.split_once("[[rule]]").context("another one follows")?;
        let rule =
            rule.replace(&format!("at_least = {count}\n"), "at_least = 5\n").replace("below = 0.05", "below = 0.25");
        rules = format!("{before}id = \"{id}\"{rule}[[rule]]{after}");
    }
    Ok(rules)
}

/// One node with the shipped playbooks, and the pages of its staff on call.
pub(super) struct Office {
    pub(super) stage: TestStage,
    pub(super) pages: HookReceiver,
    pub(super) officer: Operator,
}

impl Office {
    pub(super) async fn open() -> Result<Self> {
        Self::configured("").await
    }

    /// With `more` at the end of the node's configuration.
    pub(super) async fn configured(more: &str) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let mut cluster = LocalCluster::init(&dir.path().join("cluster"), 1, 1, 0)?;
        cluster.enable_playbooks();
        let node = cluster.dir().join("node-1");
        let pages = HookReceiver::start(&node.join("node.pem"), &node.join("node.key"), 0).await?;
        let secret = dir.path().join("webhook.secret");
        tests::secret(&secret, "a key of webhooks with more than 32 characters")?;
        let rules_file = dir.path().join("rules.toml");
        std::fs::write(&rules_file, rules()?)?;
        let config = format!(
            "\n[security]\nrules = {rules_file:?}\n[rates]\nlogins_per_ip = 0\nconnections_per_ip = 0\n[notify]\nca = {:?}\nwebhook_key = {secret:?}\n\
             private = [\"127.0.0.0/8\"]\n[notify.page]\nwebhooks = [\"https://127.0.0.1:{}/page\"]\n{more}",
            node.join("ca.pem"),
            pages.port
        );
        let file = node.join("campanile.toml");
        std::fs::OpenOptions::new().append(true).open(file)?.write_all(config.as_bytes())?;
        let stage = TestStage::of(cluster, dir).await?;
        let officer = Operator::hired(&stage, "olga", "security", 1).await?;
        let backend = HttpBackend::of(&stage, 1).await?;
        let people = ["alice", "bob", "clara"].map(|user| json!({"user": user, "password": PASSWORD}));
        backend.done("POST", "/v1/users/import", Some(json!({"users": people}))).await?;
        Ok(Self { stage, pages, officer })
    }

    /// A login from this address of the machine, and the answer.
    pub(super) async fn come(&self, from: Ipv4Addr, device: &str, auth: &Value) -> Result<(Raw, Value)> {
        let socket = TcpSocket::new_v4()?;
        socket.bind(SocketAddr::from((from, 0)))?;
        let mut raw =
            Raw::connect_with(socket, &self.stage.cluster.client_url(1)?, self.stage.cluster.ca_pem()).await?;
        let device = json!({"id": device, "platform": "test"});
        let answer = ask(&mut raw, json!({"id": 1, "type": "login", "auth": auth, "device": device})).await?;
        Ok((raw, answer))
    }

    /// The answer to a login that brings a proof of work, if one is asked for.
    pub(super) async fn insist(&self, from: Ipv4Addr, device: &str, auth: &Value) -> Result<Value> {
        let (mut raw, answer) = self.come(from, device, auth).await?;
        let Ok(challenge) = serde_json::from_value::<Challenge>(answer["challenge"].clone()) else { return Ok(answer) };
        let device = json!({"id": device, "platform": "test"});
        let proof = proof_for(&challenge);
        ask(&mut raw, json!({"id": 2, "type": "login", "auth": auth, "device": device, "proof": proof})).await
    }

    /// Tries stolen passwords from all of these addresses at the same time, until that is no use any more.
    pub(super) async fn attack(&self, from: &[Ipv4Addr]) -> Result<()> {
        for name in 0..NAMES {
            for row in from.chunks(4) {
                let tries = row.iter().map(async |address| {
                    let last = address.octets()[3];
                    // Too short for a password: it is refused without the work of hashing it.
                    let auth = password(&format!("name{name}-{last}"), &format!("{name}x{last}"));
                    // A blocked address may not even connect.
                    anyhow::Ok(self.come(*address, "a-machine", &auth).await.is_ok())
                });
                try_join_all(tries).await?;
            }
        }
        Ok(())
    }

    /// The open incidents.
    pub(super) async fn incidents(&self) -> Result<Vec<Value>> {
        Ok(self.stage.cluster.admin(1)?.get("/v1/incidents").await?)
    }

    pub(super) async fn blocked(&self) -> Result<usize> {
        Ok(self.held("net_blocked").await?.len())
    }

    /// The targets of the measures of one kind.
    pub(super) async fn held(&self, kind: &str) -> Result<Vec<Value>> {
        let held: Vec<Value> = self.stage.cluster.admin(1)?.get("/v1/containments").await?;
        Ok(held.iter().filter_map(|held| held["what"].get(kind).cloned()).collect())
    }
}

pub(super) fn address(last: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 0, last)
}

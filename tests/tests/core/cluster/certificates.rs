//! Certificates of running nodes are exchanged: no restart, no connection cut, and what does not fit is not used.

use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Result, ensure};
use chat::ids::{NodeId, peer_name};
use chat::wire::Target;
use node_base::tls::CertificateFiles;
use rcgen::{CertificateParams, DnType, Issuer, KeyPair};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde_json::Value;
use tests::cli::{done, refused};
use tests::http::HttpBackend;
use tests::{DEADLINE, TestStage, until, user};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_takes_another_certificate_without_a_restart_and_keeps_the_old_one_if_it_does_not_fit() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let (ann, mut events) = stage.connect("ann", &[1]).await?;
    stage.connect("ben", &[3]).await?;
    let session = ann.session();
    let look = HttpBackend::new(&stage.cluster.client_url(1)?, stage.cluster.ca_pem(), "")?;
    let (first, hybrid) = look.certificate().await?;
    ensure!(hybrid, "the key exchange is hybrid");

    done(&["node", "renew", "--config", &stage.config_file(1)]).await?;
    until("the other certificate is shown", async || Ok(look.certificate().await?.0 != first)).await?;
    let (second, _) = look.certificate().await?;
    ann.send_text(Target::User(user("ben")), "still here").await?;
    ensure!(ann.session() == session, "the connection was not cut");
    while let Some(event) = events.try_next() {
        ensure!(!format!("{event:?}").contains("Disconnected"), "{event:?}");
    }

    // Another node, which begins anew, knows this one by its new certificate, and the other way round.
    for node in [2, 3] {
        done(&["node", "renew", "--config", &stage.config_file(node)]).await?;
    }
    assert!(stage.cluster.stop(2, DEADLINE).await?);
    // As an earlier release made it, on a node whose operator keeps the authority's key elsewhere.
    certify(&stage, 2, 0..3_650)?;
    std::fs::remove_file(stage.cluster.dir().join("node-2/keys/ca.secret"))?;
    stage.cluster.start(2)?;
    stage.cluster.wait_ready(2, DEADLINE).await?;
    stage.connect("ben", &[2]).await?;
    stage.equal_digests().await?;
    let shown = HttpBackend::new(&stage.cluster.client_url(2)?, stage.cluster.ca_pem(), "")?;
    until("another node has signed one that Apple's devices take", async || {
        let config = stage.cluster.config(2)?;
        let Ok(files) = CertificateFiles::open(&config.peer.certificate, &config.peer.private_key) else {
            return Ok(false);
        };
        let is_short = files.live().facts().is_some_and(|facts| facts.ends_s - facts.since_s < 825 * 24 * 3_600);
        Ok(is_short && shown.certificate().await?.0 == *CertificateDer::from_pem_file(&config.peer.certificate)?)
    })
    .await?;

    // A certificate whose key is another one's.
    let file = |node: NodeId| stage.cluster.dir().join(format!("node-{node}/node.pem"));
    std::fs::copy(file(3), file(1))?;
    until("the log says so", async || {
        Ok(std::fs::read_to_string(stage.cluster.log(1))?.contains("certificate_not_reloaded"))
    })
    .await?;
    ensure!(look.certificate().await?.0 == second, "the one from before stays");
    let admin = stage.cluster.admin(1)?;
    until("detection has found it", async || {
        let entries: Vec<Value> = admin.get("/v1/security/log?limit=1000&reason=tests").await?;
        Ok(entries.iter().any(|entry| entry["event"]["alert"]["alert"]["rule"] == "K03.unusable"))
    })
    .await?;
    ann.ping().await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_a_renewal_the_key_from_before_is_refused() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let file = |name: &str| stage.cluster.dir().join("node-3").join(name);
    let stolen: Vec<_> = ["node.pem", "node.key"].map(|name| (file(name), std::fs::read(file(name)))).into();
    done(&["node", "renew", "--config", &stage.config_file(3)]).await?;
    until("the others have heard of it", async || {
        Ok(std::fs::read_to_string(stage.cluster.log(1))?.contains("its certificate was replaced"))
    })
    .await?;
    stage.equal_digests().await?;
    assert!(stage.cluster.stop(3, DEADLINE).await?);

    for (path, content) in stolen {
        std::fs::write(path, content?)?;
    }
    stage.cluster.start(3)?;
    until("a peer that comes with it is refused", async || {
        Ok(std::fs::read_to_string(stage.cluster.log(1))?.contains("its certificate was followed by a newer one"))
    })
    .await?;
    // It may not have come so far that it answers at all.
    ensure!(stage.cluster.admin(3)?.ready().await.map_or(true, |readiness| !readiness.ready));
    done(&["node", "renew", "--config", &stage.config_file(3)]).await?;
    stage.cluster.wait_ready(3, DEADLINE).await?;
    stage.equal_digests().await?;

    // A node that was off for years.
    assert!(stage.cluster.stop(3, DEADLINE).await?);
    certify(&stage, 3, -1_000..-600)?;
    stage.cluster.start(3)?;
    stage.cluster.wait_ready(3, DEADLINE).await?;
    stage.equal_digests().await
}

/// Gives a node that does not run a certificate of the cluster's authority, valid between these days from now.
pub(crate) fn certify(stage: &TestStage, node: NodeId, days: Range<i64>) -> Result<()> {
    let cluster = stage.cluster.dir();
    let signs = KeyPair::from_pem(&std::fs::read_to_string(cluster.join("ca.key"))?)?;
    let authority = Issuer::from_ca_cert_pem(std::str::from_utf8(stage.cluster.ca_pem())?, signs)?;
    let known_as = peer_name(&stage.cluster.config(node)?.cluster.id, node);
    let mut params = CertificateParams::new(vec![known_as, "localhost".to_owned(), "127.0.0.1".to_owned()])?;
    params.distinguished_name.push(DnType::CommonName, format!("Campanile node {node}"));
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
    let at =
        |days: i64| rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(now_s.saturating_add_signed(days * 86_400));
    params.not_before = at(days.start);
    params.not_after = at(days.end);
    let key = KeyPair::generate()?;
    let dir = cluster.join(format!("node-{node}"));
    std::fs::write(dir.join("node.pem"), params.signed_by(&key, &authority)?.pem())?;
    std::fs::write(dir.join("node.key"), key.serialize_pem())?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_authority_is_followed_by_another_while_people_talk_and_its_nodes_are_strangers_then() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let (ann, _) = stage.connect("ann", &[1]).await?;
    let (_ben, _) = stage.connect("ben", &[3]).await?;
    let at = |name: &str| stage.cluster.dir().join(name).display().to_string();
    let dir = at("next");
    let authority = at("next/ca.next.pem");
    let key = at("next/ca.next.key");
    // A holder of the old authority's key makes certificates as it likes.
    let stolen: Vec<_> = ["node-3/node.pem", "node-3/node.key"].map(|name| (at(name), std::fs::read(at(name)))).into();
    done(&["cluster", "authority", "--config", &stage.config_file(1), "--to", &dir]).await?;
    for node in 1..=3 {
        let new = ["--authority", &authority, "--key", &key];
        done(&[&["node", "trust", "--config", &stage.config_file(node)], &new[..]].concat()).await?;
    }
    let says = async |words: &str, times: usize| {
        until(words, async || {
            let log = |node| Ok::<_, anyhow::Error>(std::fs::read_to_string(stage.cluster.log(node))?);
            let said = [log(1)?, log(2)?, log(3)?];
            Ok(said.iter().all(|log| log.matches(words).count() >= times))
        })
        .await
    };
    says("authorities_reloaded", 1).await?;
    let alone = |node| {
        ["node", "trust", "--newest-alone", "--config"]
            .map(str::to_owned)
            .into_iter()
            .chain([stage.config_file(node)])
            .collect::<Vec<_>>()
    };
    let words: Vec<String> = alone(1);
    refused(&words.iter().map(String::as_str).collect::<Vec<_>>(), 5, "would be locked out").await?;
    for node in 1..=3 {
        done(&["node", "renew", "--config", &stage.config_file(node)]).await?;
    }
    says("certificate_reloaded", 1).await?;
    ann.send_text(Target::User(user("ben")), "still here").await?;
    for node in 1..=3 {
        let words: Vec<String> = alone(node);
        done(&words.iter().map(String::as_str).collect::<Vec<_>>()).await?;
    }
    says("authorities_reloaded", 2).await?;
    ann.send_text(Target::User(user("ben")), "and still").await?;

    assert!(stage.cluster.stop(3, DEADLINE).await?);
    for (path, content) in stolen {
        std::fs::write(path, content?)?;
    }
    stage.cluster.start(3)?;
    until("a peer with a certificate of the old one is a stranger", async || {
        Ok(std::fs::read_to_string(stage.cluster.log(1))?.contains("UnknownIssuer"))
    })
    .await?;
    ann.send_text(Target::User(user("ben")), "without it").await?;
    Ok(())
}

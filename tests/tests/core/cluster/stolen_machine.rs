//! An operator follows docs/operate/authority.md.

use std::fs;

use anyhow::{Result, ensure};
use chat::ids::NodeId;
use node_control::local::LocalCluster;
use node_control::status::metrics_token;
use serde_json::json;
use tests::cli::{done, refused};
use tests::http::HttpBackend;
use tests::{DEADLINE, TestStage, attachments, until};

async fn run(stage: &TestStage, node: NodeId, words: &[&str]) -> Result<String> {
    let config = stage.config_file(node);
    done(&[words, &["--config", config.as_str()][..]].concat()).await
}

fn admin(stage: &TestStage, node: NodeId, token: &str) -> Result<HttpBackend> {
    HttpBackend::new(&stage.cluster.admin_url(node)?, stage.cluster.ca_pem(), token)
}

async fn is_replaced_everywhere(stage: &TestStage, old: &str, new: &str) -> Result<()> {
    for node in stage.cluster.nodes() {
        let root = admin(stage, node, new)?;
        until("the node has the new token", async || Ok(root.ask("GET", "/v1/me", None).await?.status == 200)).await?;
        assert_eq!(admin(stage, node, old)?.ask("GET", "/v1/me", None).await?.status, 401, "node {node}");
        let sign_in = admin(stage, node, "")?.ask("POST", "/v1/session", Some(json!({ "token": old }))).await?;
        assert_eq!(sign_in.status, 401, "node {node}");
        for (token, status) in [(old, 401), (new, 200)] {
            let bearer = format!("Bearer {}", *metrics_token(token));
            assert_eq!(
                root.fetch_as("GET", "/v1/metrics", &[("authorization", &bearer)]).await?.0,
                status,
                "node {node}"
            );
        }
    }
    Ok(())
}

/// Nodes take new certificates at once when they start. The test then uses today's `ca.pem` and `admin.token`.
async fn restart(stage: &mut TestStage) -> Result<()> {
    ensure!(stage.cluster.stop_all(DEADLINE).await);
    stage.cluster = LocalCluster::open(stage.cluster.dir())?;
    stage.cluster.forget(3);
    stage.cluster.start_all()?;
    Ok(stage.cluster.wait_all_ready(DEADLINE).await?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_token_of_a_stolen_machine_opens_no_node() -> Result<()> {
    let mut stage = TestStage::start(3, 1).await?;
    let dir = stage.cluster.dir().to_owned();
    let at = |name: &str| dir.join(name).display().to_string();
    let read = |name: &str| fs::read_to_string(at(name)).map(|text| text.trim().to_owned());
    let stolen = read("node-3/keys/admin.token")?;
    let mut ann = stage.logged_in("ann", "phone", 1).await?;
    let sealed_before = attachments::place(&mut ann, 1).await?;
    ensure!(stage.cluster.stop(3, DEADLINE).await?);
    stage.cluster.forget(3);

    run(&stage, 1, &["cluster", "root-token", "--to", &at("first.token")]).await?;
    let first = read("first.token")?;
    is_replaced_everywhere(&stage, &stolen, &first).await?;
    run(&stage, 1, &["cluster", "join-token", "--withdraw"]).await?;
    run(&stage, 1, &["node", "remove", "3", "--yes", "--accept-loss"]).await?;
    let files = attachments::client(&stage, 1)?;
    ensure!(
        (400..500).contains(&files.patch(&sealed_before, 0, b"a").await?.status),
        "the old key seals nothing valid"
    );
    attachments::brought(&files, &mut ann, b"a").await?;
    drop(ann);

    run(&stage, 1, &["cluster", "authority", "--to", &at("")]).await?;
    for node in [1, 2] {
        run(&stage, node, &["node", "trust", "--authority", &at("ca.next.pem"), "--key", &at("ca.next.key")]).await?;
        if node == 1 {
            refused(&["node", "renew", "--config", &stage.config_file(1)], 5, "node 2 does not trust").await?;
        }
    }
    for node in [1, 2] {
        run(&stage, node, &["node", "renew"]).await?;
    }
    fs::copy(at("ca.next.pem"), at("ca.pem"))?;

    // Node 2 starts with the stolen token in its file. It neither accepts it, nor hands it to a new node.
    restart(&mut stage).await?;
    is_replaced_everywhere(&stage, &stolen, &first).await?;
    let second = stage.config_file(2);
    refused(&["cluster", "join-token", "--config", &second, "--token-file", &at("first.token")], 5, "--from").await?;
    run(&stage, 2, &["cluster", "root-token", "--from", &at("first.token")]).await?;
    for node in [1, 2] {
        run(&stage, node, &["node", "trust", "--newest-alone"]).await?;
    }

    run(&stage, 1, &["cluster", "root-token", "--to", &at("root.token")]).await?;
    let last = read("root.token")?;
    is_replaced_everywhere(&stage, &first, &last).await?;
    run(&stage, 2, &["cluster", "root-token", "--from", &at("root.token")]).await?;
    fs::rename(at("root.token"), at("admin.token"))?;
    run(&stage, 1, &["keys", "rotate"]).await?;

    restart(&mut stage).await?;
    let joined = Box::pin(stage.cluster.join("", None)).await?;
    stage.cluster.start(joined)?;
    stage.cluster.wait_ready(joined, DEADLINE).await?;
    is_replaced_everywhere(&stage, &stolen, &last).await?;
    let records = admin(&stage, 1, &last)?.get("/v1/security/records?staff=root&reason=theft").await?;
    ensure!(records.to_string().contains("root_token.replace"), "what the old tokens did is still found: {records}");
    Ok(())
}

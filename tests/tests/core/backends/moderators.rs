//! Staff see and remove reported messages without an API key.

use std::io::Write;

use anyhow::{Context, Result};
use node_control::local::LocalCluster;
use serde_json::json;
use tests::attachments::{self, ask};
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::{TestStage, until};

use crate::security::side_doors::DoorUser;

const REVIEWS: &str = "/v1/apps/main/reviews";

fn root_token(stage: &TestStage) -> Result<String> {
    Ok(std::fs::read_to_string(stage.cluster.dir().join("node-1/keys/admin.token"))?.trim().to_owned())
}

fn root(stage: &TestStage) -> Result<HttpBackend> {
    HttpBackend::new(&stage.cluster.admin_url(1)?, stage.cluster.ca_pem(), &root_token(stage)?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_report_lets_staff_read_its_file_and_remove_its_message() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let root = root(&stage)?;
    let mut bob = DoorUser::new(&stage, "bob").await?;
    let mut ann = stage.logged_in("ann", "phone", 1).await?;
    let group = bob.creates("work", &["ann"]).await?;
    let conversation = format!("g:{group}");
    let content = attachments::content(100_000, 1);
    let files = attachments::client(&stage, 1)?;
    let mut seqs = Vec::new();
    for _ in 0..2 {
        let url = attachments::brought(&files, &mut ann, &content).await?;
        let seq = attachments::send(&mut ann, &json!({"group": group}), &url, json!({})).await?;
        bob.does(json!({"type": "report", "conversation": conversation, "seq": seq})).await?;
        seqs.push(seq);
    }
    ask(&mut ann, 3, json!({"type": "recall", "conversation": conversation, "seq": seqs[1]})).await?;
    assert_eq!(root.get(&format!("{REVIEWS}/count")).await?, json!({"held": 0, "reported": 2}));

    let bearer = format!("Bearer {}", root_token(&stage)?);
    for review in root.get(REVIEWS).await?["reviews"].as_array().context("a list")? {
        assert_eq!(review["group_name"], "Bells");
        let at = format!("{REVIEWS}/{}", review["id"].as_str().context("an id")?);
        let file = format!("{at}/file");
        let (status, _, bytes) = root.fetch_as("GET", &file, &[("authorization", &bearer)]).await?;
        assert!(status == 200 && bytes == content, "{status}: {review}");
        root.done("POST", &format!("{at}/remove"), None).await?;
        root.refused("GET", &file, None, 404, "no_such_resource").await?;
        root.refused("POST", &format!("{at}/remove"), None, 404, "no_such_resource").await?;
    }
    assert_eq!(root.get(&format!("{REVIEWS}/count")).await?, json!({"held": 0, "reported": 0}));
    let history = bob.does(json!({"type": "history", "conversation": conversation})).await?;
    assert!(!history.to_string().contains("application/zip"), "{history}");
    let of_author = tests::cli::done(&["audit", "search", "--user", "ann", "--config", &stage.config_file(1)]).await?;
    // One read of the list, and two each of files and of removals.
    assert_eq!(
        ["review.read", "review.remove"].map(|verb| of_author.matches(&format!(r#""name":"{verb}""#)).count()),
        [3, 2]
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reported_file_serves_the_thumbnail_but_no_file_of_another_message() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let root = root(&stage)?;
    let mut bob = DoorUser::new(&stage, "bob").await?;
    let mut ann = stage.logged_in("ann", "phone", 1).await?;
    let files = attachments::client(&stage, 1)?;
    let to = json!({"user": "bob"});
    let mut urls = Vec::new();
    for content in ["picture", "thumbnail", "unreported"] {
        urls.push(attachments::brought(&files, &mut ann, content.as_bytes()).await?);
    }
    let body = json!({"kind": "image", "file": urls[0], "thumbnail": urls[1], "name": "a.png", "type": "image/png"});
    let seq = attachments::send(&mut ann, &to, &urls[0], json!({"body": body})).await?;
    let other = attachments::send(&mut ann, &to, &urls[2], json!({})).await?;
    bob.does(json!({"type": "report", "conversation": "p:ann:bob", "seq": seq})).await?;

    let review = root.get(REVIEWS).await?["reviews"][0].take();
    let path = |file: &str| format!("{REVIEWS}/{}/file?file={file}", review["id"].as_str().unwrap_or_default());
    let bearer = format!("Bearer {}", root_token(&stage)?);
    let thumbnail = path(review["body"]["thumbnail"].as_str().context("a thumbnail")?);
    assert_eq!(root.fetch_as("GET", &thumbnail, &[("authorization", &bearer)]).await?.2, "thumbnail");
    let unreported = path(&attachments::file_of(&mut ann, "p:ann:bob", other).await?);
    root.refused("GET", &unreported, None, 404, "file_not_found").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn report_notifies_moderators_without_its_content() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let cluster = LocalCluster::init(&dir.path().join("cluster"), 1, 1, 0)?;
    let node = cluster.dir().join("node-1");
    let (moderators, notify) = HookReceiver::for_notices(&node).await?;
    let config = format!("{notify}[notify.reviews]\nwebhooks = [\"https://127.0.0.1:{}/\"]\n", moderators.port);
    std::fs::OpenOptions::new().append(true).open(node.join("campanile.toml"))?.write_all(config.as_bytes())?;
    let stage = TestStage::of(cluster, dir).await?;
    let mut bob = DoorUser::new(&stage, "bob").await?;
    let seq = DoorUser::new(&stage, "ann").await?.says(&json!({"user": "bob"}), "hunter2").await?;
    bob.does(json!({"type": "report", "conversation": "p:ann:bob", "seq": seq})).await?;
    until("a notice arrives", async || Ok(!moderators.calls().is_empty())).await?;
    let notice = String::from_utf8(moderators.calls().remove(0).text)?;
    assert!(notice.contains("waits for your review") && !notice.contains("hunter2"), "{notice}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn list_of_users_tells_staff_who_is_online_or_has_never_logged_in() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    backend.done("POST", "/v1/users/import", Some(json!({"users": [{"user": "absent"}]}))).await?;
    let _ann = DoorUser::new(&stage, "ann").await?;
    let listed = root(&stage)?.get("/v1/apps/main/users").await?;
    let state = |at: usize| json!(["user", "online", "never_logged_in"].map(|field| &listed["users"][at][field]));
    assert_eq!([state(0), state(1)], [json!(["absent", null, true]), json!(["ann", true, null])]);
    Ok(())
}

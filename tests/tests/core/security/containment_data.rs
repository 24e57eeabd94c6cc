//! Blocked links, paused data exports and suspended staff accounts.

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, SendError};
use chat::privacy::{RequestState, Right};
use chat::wire::Target;
use tests::cli::{done, refused};
use tests::http::HttpBackend;
use tests::{TestStage, until, user};
use uuid::Uuid;

/// Runs an operator's command at node 1.
async fn security(stage: &TestStage, words: &[&str]) -> Result<String> {
    let config = stage.config_file(1);
    done(&[&["security"], words, &["--config", &config]].concat()).await
}

async fn says(client: &Client, text: &str) -> Result<String> {
    match client.send_text(Target::User(user("ben")), text).await {
        Ok(_) => Ok("sent".to_owned()),
        Err(SendError::Rejected { error }) => Ok(error.name),
        Err(error) => Err(error.into()),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_with_a_blocked_link_is_refused_and_others_are_not() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    stage.connect("ben", &[1]).await?;
    let (ann, _events) = stage.connect("ann", &[1]).await?;
    let phishing = "your parcel: https://www.evil.example/track?id=7";
    assert_eq!(says(&ann, phishing).await?, "sent");
    let for_a_while = ["block", "--link", "Evil.example", "--for", "1h", "--reason", "phishing"];
    ensure!(security(&stage, &for_a_while).await?.contains("users of app main cannot mention"));
    until("the link is refused", async || Ok(says(&ann, phishing).await? == "link_blocked")).await?;
    assert_eq!(says(&ann, "is evil.example.org the same?").await?, "sent");
    security(&stage, &["unblock", "--link", "evil.example"]).await?;
    until("it may be sent again", async || Ok(says(&ann, phishing).await? == "sent")).await?;
    let page = ["security", "block", "--link", "https://evil.example/", "--for", "1h", "--reason", "x"];
    refused(&[&page[..], &["--config", &stage.config_file(1)]].concat(), 5, "a host").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_user_gets_a_copy_of_data_that_is_held_back() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let node = HttpBackend::of(&stage, 1).await?;
    let request = Uuid::now_v7();
    let ask = async || anyhow::Ok(alice.ask_right(request, Right::Access, stage.credentials("alice")?).await?);
    let before = ask().await?.archive.context("an address")?;

    let hold = ["block", "--user", "alice", "--how", "no-copies", "--for", "1h", "--reason", "a new phone"];
    security(&stage, &hold).await?;
    let fetched = async |path: &str| -> Result<(u16, String)> {
        let (status, answer) = node.fetch(path).await?;
        Ok((status, String::from_utf8_lossy(&answer).into_owned()))
    };
    until("the address is good for nothing", async || {
        let (status, answer) = fetched(&before).await?;
        Ok(status == 503 && answer.contains("exports_paused"))
    })
    .await?;
    until("there is no other", async || Ok(ask().await?.archive.is_none())).await?;
    ensure!(ask().await?.item.state == RequestState::Verified, "the request is on record, and its clock runs");

    security(&stage, &["unblock", "--user", "alice", "--how", "no-copies"]).await?;
    let mut address = None;
    until("there is an address again", async || {
        address = ask().await?.archive;
        Ok(address.is_some())
    })
    .await?;
    let address = address.context("an address")?;
    until("the copy is given out", async || Ok(fetched(&address).await?.0 == 200)).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn staff_that_is_suspended_is_let_in_by_no_node_until_it_is_over() -> Result<()> {
    let stage = TestStage::start(3, 1).await?;
    let file = stage.cluster.dir().join("ann.token").display().to_string();
    let root = stage.config_file(1);
    let nowhere = format!("{file}/missing");
    refused(&["staff", "add", "--config", &root, "ann", "--role", "security", "--to", &nowhere], 3, &nowhere).await?;
    ensure!(done(&["staff", "list", "--config", &root]).await?.contains("only the root account exists"));
    done(&["staff", "add", "--config", &root, "ann", "--role", "security", "--to", &file]).await?;
    let other = stage.config_file(3);
    let looks = ["incident", "list", "--config", &other, "--token-file", &file];
    done(&looks).await?;
    security(&stage, &["block", "--staff", "ann", "--for", "1h", "--reason", "her laptop is gone"]).await?;
    // At once, on every node: the accounts are read as a majority has them.
    refused(&looks, 5, "token").await?;
    security(&stage, &["unblock", "--staff", "ann"]).await?;
    done(&looks).await.map(drop)
}

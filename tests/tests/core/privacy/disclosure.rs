//! Staff sees nothing of what people say, unless two people open it; then the ledger has every copy, with its hash.

use std::io::Read;

use anyhow::{Context, Result, ensure};
use chat::ids::{ConversationId, GroupId, KeyId};
use chat::staff::StaffRole;
use chat::user::Profile;
use chat::wire::{Body, Target};
use node_control::retention::{RetentionChange, RetentionLimits, RetentionTarget};
use node_control::staff::AddStaff;
use serde_json::Value;
use sha2::{Digest, Sha256};
use tests::cli::{done, refused};
use tests::{TestStage, app, secret, until, user};
use uuid::Uuid;

/// A person of staff, with a file that holds the token.
async fn hire(stage: &TestStage, name: &str) -> Result<String> {
    let roles = [StaffRole::Privacy].into();
    let lifetime_ms = 3_600_000;
    let wanted = AddStaff { name: KeyId::new(name)?, roles, of_app: None, lifetime_ms };
    let made: node_control::staff::CreatedStaff = stage.cluster.admin(1)?.post("/v1/staff", &wanted).await?;
    let path = stage.cluster.dir().join(format!("{name}.token"));
    secret(&path, &made.token)?;
    Ok(path.to_str().context("a path")?.to_owned())
}

/// The files of a tar archive that hold messages, as one text.
fn messages(archive: &[u8]) -> Result<(Vec<String>, String)> {
    let mut names = Vec::new();
    let mut text = String::new();
    for entry in tar::Archive::new(archive).entries()? {
        let mut entry = entry?;
        names.push(entry.path()?.display().to_string());
        if names.last().is_some_and(|name| name.starts_with("messages")) {
            entry.read_to_string(&mut text)?;
        }
    }
    Ok((names, text))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_people_open_what_somebody_said_and_the_ledger_has_each_copy() -> Result<()> {
    let stage = TestStage::start(3, 2).await?;
    let (eve, _events) = stage.connect("eve", &[1]).await?;
    eve.send_text(Target::User(user("eve")), "the bells ring at noon").await?;
    let ann = hire(&stage, "ann").await?;
    let ben = hire(&stage, "ben").await?;
    let config = stage.config_file(1);
    let other = stage.config_file(3);
    let as_ann = ["--config", &config, "--token-file", &ann];
    let as_ben = ["--config", &other, "--token-file", &ben];
    let run = |verb: &'static str, whose: [&str; 4], more: &[&str]| {
        let line: Vec<String> =
            ["disclosure", verb].iter().chain(&whose).chain(more).map(|word| (*word).to_owned()).collect();
        async move { done(&line.iter().map(String::as_str).collect::<Vec<_>>()).await }
    };

    let about = ["--part", "messages", "--reason", "She asked for help", "--case", "T-812"];
    let root = [&["disclosure", "ask", "--config", &config, "eve"][..], &about].concat();
    refused(&root, 5, "a personal account").await?;
    let asked = run("ask", as_ann, &[&["eve"][..], &about].concat()).await?;
    ensure!(asked.contains("disclosure 1 is waiting"), "{asked}");
    let to = stage.cluster.dir().join("copy.tar");
    let to = to.to_str().context("a path")?;
    let fetch = ["disclosure", "fetch", "--config", &config, "--token-file", &ann, "1", "--to", to];
    refused(&fetch, 5, "a second person has to approve it").await?;
    let own = ["disclosure", "agree", "--config", &config, "--token-file", &ann, "1"];
    refused(&own, 5, "a second person has to approve this").await?;
    run("agree", as_ben, &["1"]).await?;

    let fetched = run("fetch", as_ann, &["1", "--to", to]).await?;
    let copy = std::fs::read(to)?;
    let (names, text) = messages(&copy)?;
    ensure!(text.contains("the bells ring at noon"), "{names:?}: {text}");
    ensure!(!names.iter().any(|name| name.starts_with("profile")), "more than was asked for: {names:?}");
    let hash = storage::hex(&Sha256::digest(&copy));
    ensure!(fetched.contains(&hash), "{fetched}");
    let ledger: Vec<Value> = serde_json::from_str(&run("list", as_ben, &["--json"]).await?)?;
    let one = &ledger[0];
    ensure!((&one["asked_by"], &one["agreed_by"]) == (&"ann".into(), &"ben".into()), "{one}");
    ensure!(one["copies"][0]["sha256"] == *hash && one["wanted"]["case"] == "T-812", "{one}");

    run("end", as_ben, &["1"]).await?;
    std::fs::remove_file(to)?;
    refused(&fetch, 5, "is not open").await?;

    // What leaves the house is sealed to whom it is for.
    let reader = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";
    let outside = ["--authority", "District Court", "--law", "StPO 100j", "--for-reader", reader];
    run("ask", as_ben, &[&["eve"][..], &about, &outside].concat()).await?;
    run("agree", as_ann, &["2"]).await?;
    run("fetch", as_ann, &["2", "--to", to]).await?;
    let sealed = std::fs::read(to)?;
    ensure!(sealed.starts_with(b"age-encryption.org/v1\n") && messages(&sealed).is_err(), "it is sealed");
    let shown = run("list", as_ann, &[]).await?;
    ensure!(shown.contains("2 were copied, 1 of them for authorities"), "{shown}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hold_keeps_what_anybody_removes_until_it_ends() -> Result<()> {
    let stage = TestStage::configured(1, 1, "\n[retention]\nsweep_every = \"300ms\"\n").await?;
    let (eve, _events) = stage.connect("eve", &[1]).await?;
    let (bob, _events) = stage.connect("bob", &[1]).await?;
    let group = GroupId(Uuid::now_v7());
    let choir = ConversationId::Group(group);
    bob.create_group(group, "The choir", vec![user("eve")]).await?;
    eve.set_profile(Profile { name: "word-profile".to_owned(), ..Profile::default() }).await?;
    let recalled = eve.send_text(Target::Group(group), "word-recalled").await?;
    let edited = eve.send_text(Target::Group(group), "word-edited").await?;
    eve.react(choir.clone(), recalled.seq, "word-react", true).await?;
    let config = stage.config_file(1);
    let hold = ["--config", &config, "--user", "eve", "--how", "kept"];
    done(&[&["security", "block", "--reason", "case-17"][..], &hold].concat()).await?;
    done(&[&["security", "block", "--reason", "case-17"][..], &hold].concat()).await?;
    refused(&[&["security", "block", "--reason", "case-18"][..], &hold].concat(), 5, "case-17").await?;
    let other = ["security", "block", "--config", &config, "--how", "kept", "--reason", "case-18"];
    let unknown = format!("g:{}", Uuid::now_v7());
    for target in [["--user", "Eve"], ["--group", unknown.as_str()]] {
        refused(&[&other[..], &target].concat(), 5, "there is no").await?;
    }
    ensure!(done(&["security", "unblock", "--config", &config, "--user", "eve"]).await?.contains("case-17"));

    // Users notice nothing, and staff learn of the hold.
    eve.set_profile(Profile::default()).await?;
    eve.edit(choir.clone(), edited.seq, Body::Text { text: "harmless".to_owned() }).await?;
    bob.recall(choir.clone(), recalled.seq).await?;
    eve.leave(group).await?;
    refused(&["keys", "destroy", "--config", &config, "--app", "main", "--user", "eve", "--yes"], 5, "case-17").await?;
    refused(&["keys", "destroy", "--config", &config, "--app", "main", "--yes"], 5, "case-17").await?;
    bob.send_text(Target::User(user("bob")), "old").await?;
    let notes = bob.send_text(Target::User(user("bob")), "new").await?.conversation;
    let policy = Some(RetentionLimits { max_age_ms: None, max_count: Some(1) });
    stage.cluster.admin(1)?.call(&RetentionChange { app: app(), conversation: None, policy }).await?;
    let target = RetentionTarget { app: app(), conversation: Some(notes) };
    until("retention has run", async || Ok(stage.cluster.admin(1)?.retention(&target).await?.oldest_seq == Some(2)))
        .await?;

    let ann = hire(&stage, "ann").await?;
    let ben = hire(&stage, "ben").await?;
    let about = ["eve", "--part", "messages", "--part", "profile", "--reason", "A court asks", "--case", "17"];
    done(&[&["disclosure", "ask", "--config", &config, "--token-file", &ann][..], &about].concat()).await?;
    done(&["disclosure", "agree", "--config", &config, "--token-file", &ben, "1"]).await?;
    let to = stage.cluster.dir().join("copy.tar");
    let to = to.to_str().context("a path")?;
    let copy = async || -> Result<String> {
        done(&["disclosure", "fetch", "--config", &config, "--token-file", &ann, "1", "--to", to]).await?;
        let bytes = std::fs::read(to)?;
        std::fs::remove_file(to)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    };
    let held = copy().await?;
    ensure!(held.contains(">Kept by a legal hold</a>") && held.contains("\"Text\">word-recalled"), "no table shows it");
    for word in ["word-profile", "word-recalled", "word-edited", "word-react"] {
        ensure!(held.contains(word), "{word} is gone");
    }

    done(&[&["security", "unblock"][..], &hold].concat()).await?;
    let target = RetentionTarget { app: app(), conversation: Some(choir) };
    until("it catches up", async || Ok(stage.cluster.admin(1)?.retention(&target).await?.oldest_seq > Some(1))).await?;
    until("what waited is deleted", async || Ok(!copy().await?.contains("word-"))).await
}

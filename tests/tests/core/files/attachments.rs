//! Files of messages, on real nodes: uploaded over bad lines, readable like their messages, and deleted with them.

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use bench::usage::WatchedProcess;
use chat::app::{AppChange, FileLimit};
use chat::ids::NodeId;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use storage::files::FileStore;
use tests::attachments::{
    acks_of, address, ask, brought, client, content, fetched, file_of, message, on_disk, pieces, place, send,
    with_pieces,
};
use tests::cli::done;
use tests::figures::bound;
use tests::files::BadLine;
use tests::http::HttpBackend;
use tests::{TestStage, app, sized, until};
use tokio::task::JoinSet;
use uuid::Uuid;

const OFTEN: &str = "\n[retention]\nsweep_every = \"200ms\"\n";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_arrives_once_over_a_line_that_is_cut_while_nodes_die() -> Result<()> {
    let cuts_wanted = sized(8, 20) as u64;
    let size = cuts_wanted as usize * sized(512, 5 * 1024) * 1024;
    // Before anybody is there: it takes a while, and who says nothing meanwhile is sent away.
    let content = content(size, 7);
    let mut stage = TestStage::start(3, 2).await?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    stage.logged_in("bob", "desk", 3).await?;
    let url = place(&mut alice, size).await?;
    let mut passed = 0;
    let mut cuts = 0;
    let mut node = 1;
    loop {
        let mut files = client(&stage, node)?;
        let mut told = 0;
        until("a node says how much there is", async || {
            let answer = files.ask("HEAD", &url, &[], b"").await.and_then(|answer| answer.offset());
            told = *answer.as_ref().unwrap_or(&0);
            Ok(answer.is_ok())
        })
        .await?;
        if told == size as u64 {
            break;
        }
        let line = BadLine::start(files.address, size as u64 / cuts_wanted).await?;
        files.address = line.address;
        let answer = files.patch(&url, told, &content).await;
        passed += line.passed();
        cuts += u64::from(answer.is_err());
        if cuts == cuts_wanted / 3 || cuts == 2 * cuts_wanted / 3 {
            // Without a warning. Its sender goes on at the next one.
            stage.cluster.kill(node)?;
            stage.cluster.start(node)?;
            node = node % 3 + 1;
        }
    }
    ensure!(cuts >= cuts_wanted, "{cuts} cuts");
    // What was on its way at each cut, and what TLS and HTTP add.
    let twice = passed as f64 / size as f64 - 1.0;

    stage.cluster.wait_all_ready(tests::DEADLINE).await?;
    let mut alice = stage.logged_in("alice", "phone", 2).await?;
    let seq = send(&mut alice, &json!({ "user": "bob" }), &url, json!({})).await?;
    let mut bob = stage.logged_in("bob", "desk", 3).await?;
    let file = file_of(&mut bob, "p:alice:bob", seq).await?;
    // First of all: a silent client is disconnected while much is fetched.
    let mut addresses = Vec::new();
    for node in 1..=3 {
        addresses.push((node, address(&mut bob, "p:alice:bob", seq, &file).await?));
    }
    for (node, address) in addresses {
        let whole = fetched(&stage, node, &address).await?;
        ensure!(whole.status == 200 && Sha256::digest(&whole.body) == Sha256::digest(&content), "node {node}");
    }
    let copies: Vec<usize> =
        (1..=3).map(|node| on_disk(&stage, node).map(|files| files.len() / 2)).collect::<Result<_>>()?;
    ensure!(copies.iter().sum::<usize>() >= 2, "{copies:?}");
    // A node that waits for a processor has more bytes in memory when it is killed, and those are sent again.
    bound("percent of a file that came twice", twice * 100.0, ..2.0)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_user_who_may_not_read_a_message_has_no_file() -> Result<()> {
    let stage = TestStage::start(2, 2).await?;
    let files = client(&stage, 1)?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let mut bob = stage.logged_in("bob", "phone", 2).await?;
    let mut eve = stage.logged_in("eve", "phone", 1).await?;
    let group = Uuid::now_v7();
    let created = json!({ "type": "create_group", "group": group, "name": "Choir", "members": ["bob"] });
    ensure!(ask(&mut alice, 1, created).await?["type"] == "ack");
    let content = content(200_000, 3);
    let url = brought(&files, &mut alice, &content).await?;
    let seq = send(&mut alice, &json!({ "group": group }), &url, json!({})).await?;
    let talk = format!("g:{group}");
    let file = file_of(&mut bob, &talk, seq).await?;

    // As a browser gets it: nothing in it is run, and it keeps its name.
    let his = address(&mut bob, &talk, seq, &file).await?;
    let got = fetched(&stage, 2, &his).await?;
    ensure!(got.body == content && got.header("content-type") == "application/octet-stream", "{:?}", got.headers);
    ensure!(got.header("content-disposition").starts_with("attachment;"), "{:?}", got.headers);
    ensure!(got.header("content-disposition").ends_with("%E7%8C%AB%20%221%22.bin"), "{:?}", got.headers);
    ensure!(
        got.header("x-content-type-options") == "nosniff" && got.header("content-security-policy").contains("sandbox")
    );
    ensure!(got.header("content-security-policy").contains("media-src 'self'"), "a film would not play");
    let part = files.ask("GET", his["url"].as_str().context("a url")?, &[("range", "bytes=70000-70009")], b"").await?;
    ensure!(part.status == 206 && part.body == content[70_000..70_010], "{part:?}");

    let none = address(&mut eve, &talk, seq, &Uuid::now_v7().to_string()).await?;
    let hers = address(&mut eve, &talk, seq, &file).await?;
    ensure!(hers["name"] == "file_not_found" && hers["message"] == none["message"], "{hers}");
    // What bob was given is not hers to send, and a made-up address gives no file.
    for stolen in [his["url"].as_str().context("a url")?, &url, "/v1/files/AbC"] {
        let sent = send(&mut eve, &json!({ "user": "eve" }), stolen, json!({})).await;
        ensure!(sent.is_err_and(|error| error.to_string().contains("file_not_found")));
    }
    let unknown = files.ask("GET", "/v1/files/AbC", &[], b"").await?;
    let kick = json!({ "type": "kick", "group": group, "user": "bob" });
    ensure!(ask(&mut alice, 2, kick).await?["type"] == "ack");
    until("bob has it no more", async || Ok(fetched(&stage, 2, &his).await?.status == 404)).await?;
    let gone = fetched(&stage, 1, &his).await?;
    ensure!((gone.status, &gone.body) == (unknown.status, &unknown.body), "{gone:?} is not {unknown:?}");
    let again = address(&mut bob, &talk, seq, &file).await?;
    ensure!(again["name"] == "file_not_found" && again["message"] == none["message"], "{again}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_goes_with_the_last_message_that_has_it() -> Result<()> {
    let stage = TestStage::configured(3, 2, OFTEN).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    let files = client(&stage, 1)?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let mut wren = stage.logged_in("wren", "phone", 2).await?;
    // They have accounts from then on.
    for name in ["bob", "carol"] {
        stage.logged_in(name, "phone", 3).await?;
    }
    let (bob, talk) = (json!({ "user": "bob" }), "p:alice:bob");
    let mut sent = Vec::new();
    for seed in 1..=4 {
        sent.push(brought(&files, &mut alice, &content(100_000, seed)).await?);
    }
    let hers = brought(&files, &mut wren, &content(100_000, 9)).await?;
    // Everything of them, and of a copy that is kept elsewhere.
    let copy = tempfile::tempdir()?;
    let config = stage.config_file(1);
    let mirror = ["backup", "files", "--config", &config, "--to", &copy.path().to_string_lossy(), "--json"];
    done(&mirror).await?;
    let all = pieces(copy.path())?;
    ensure!(all.len() == 5 && !with_pieces(stage.cluster.dir(), &all)?.is_empty(), "{}", all.len());

    // Nobody has answered the nodes' pings during the copy and the search, so the first connections may have ended.
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let mut wren = stage.logged_in("wren", "phone", 2).await?;
    let kept = send(&mut alice, &bob, &sent[0], json!({})).await?;
    let recalled = send(&mut alice, &bob, &sent[1], json!({})).await?;
    send(&mut alice, &bob, &sent[2], json!({ "expires_in_ms": 1_000 })).await?;
    send(&mut wren, &json!({ "user": "alice" }), &hers, json!({})).await?;

    // Carol gets the same file, and keeps it when it is taken back from bob.
    let file = file_of(&mut alice, talk, kept).await?;
    let address = address(&mut alice, talk, kept, &file).await?;
    let forwarded = address["url"].as_str().context("a url")?;
    let carols = send(&mut alice, &json!({ "user": "carol" }), forwarded, json!({})).await?;
    ensure!(file_of(&mut alice, "p:alice:carol", carols).await? == file, "it is the same file");
    for seq in [kept, recalled] {
        let recall = json!({ "type": "recall", "conversation": talk, "seq": seq });
        ensure!(ask(&mut alice, 1, recall).await?["type"] == "ack");
    }
    let right = json!({ "request": Uuid::now_v7(), "right": "deletion" });
    let filed = backend.done("POST", "/v1/users/wren/requests", Some(right)).await?;
    let request = filed["request"].as_str().context("a request")?;
    backend.done("PUT", &format!("/v1/users/wren/requests/{request}"), Some(json!({ "state": "verified" }))).await?;

    // What is left is carol's, and the one that no message has yet.
    until("the others are gone from every node", async || {
        let mut all = BTreeSet::new();
        for node in 1..=3 {
            all.extend(on_disk(&stage, node)?);
        }
        Ok(all.len() == 2 * 2)
    })
    .await?;
    done(&mirror).await?;
    let kept = pieces(copy.path())?;
    let gone: Vec<_> = all.into_iter().filter(|piece| !kept.contains(piece)).collect();
    ensure!((kept.len(), gone.len()) == (2, 3));
    let left = [with_pieces(stage.cluster.dir(), &gone)?, with_pieces(copy.path(), &gone)?].concat();
    ensure!(left.is_empty(), "{left:?}");
    let mut carol = stage.logged_in("carol", "desk", 2).await?;
    let his = self::address(&mut carol, "p:alice:carol", carols, &file).await?;
    ensure!(fetched(&stage, 3, &his).await?.body == content(100_000, 1), "it is hers still");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_too_much_is_refused_before_a_byte_flows_and_a_lost_copy_is_made_anew() -> Result<()> {
    let mut stage = TestStage::configured(3, 2, OFTEN).await?;
    let limits = [FileLimit::FileBytes(1_000_000), FileLimit::UserBytes(1_500_000)].map(AppChange::Files);
    stage.cluster.admin(1)?.set_app(&app(), limits.to_vec()).await?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let files = client(&stage, 1)?;
    let whole = content(1_000_000, 5);
    until("every node knows the limits", async || {
        Ok(ask(&mut alice, 1, json!({ "type": "upload", "size": 1_000_001 })).await?["name"] == "file_too_large")
    })
    .await?;
    let url = brought(&files, &mut alice, &whole).await?;
    let full = ask(&mut alice, 2, json!({ "type": "upload", "size": 500_001 })).await?;
    ensure!(full["name"] == "files_full", "{full}");
    let seq = send(&mut alice, &json!({ "user": "alice" }), &url, json!({})).await?;
    let file = file_of(&mut alice, "p:alice:alice", seq).await?;

    // A disk is lost; the others have everything, and give it back.
    let has: Vec<NodeId> = (1..=3).filter(|node| on_disk(&stage, *node).is_ok_and(|files| !files.is_empty())).collect();
    ensure!(has.len() == 2, "{has:?}");
    let lost = has[0];
    let dir = stage.cluster.config(lost)?.node.data_dir.join("files");
    stage.cluster.kill(lost)?;
    std::fs::remove_dir_all(&dir)?;
    stage.cluster.start(lost)?;
    stage.cluster.wait_ready(lost, tests::DEADLINE).await?;
    until("it is on two disks again", async || Ok(on_disk(&stage, lost)?.len() == 2)).await?;
    let other = has[1];
    let store = FileStore::at(&dir, &stage.cluster.config(lost)?.load_keys()?.cluster)?;
    until("it has all of it", async || Ok(store.facts(file.parse()?)?.is_some_and(|facts| facts.is_whole))).await?;
    stage.cluster.kill(other)?;
    let mut alice = stage.logged_in("alice", "desk", lost).await?;
    let address = address(&mut alice, "p:alice:alice", seq, &file).await?;
    ensure!(fetched(&stage, lost, &address).await?.body == whole);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_away_learns_which_messages_have_its_files() -> Result<()> {
    let mut stage = TestStage::configured(3, 2, OFTEN).await?;
    let files = client(&stage, 1)?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let url = brought(&files, &mut alice, &content(100_000, 3)).await?;
    let homes: Vec<NodeId> =
        (1..=3).filter(|node| on_disk(&stage, *node).is_ok_and(|files| !files.is_empty())).collect();
    ensure!(homes.len() == 2, "{homes:?}");
    let kept = homes[0];
    let away = homes[1];

    stage.cluster.kill(away)?;
    let mut alice = stage.logged_in("alice", "phone", kept).await?;
    let seq = send(&mut alice, &json!({ "user": "alice" }), &url, json!({})).await?;
    let file: Uuid = file_of(&mut alice, "p:alice:alice", seq).await?.parse()?;
    stage.cluster.start(away)?;
    stage.cluster.wait_ready(away, tests::DEADLINE).await?;
    let returned = stage.cluster.config(away)?;
    let store = FileStore::at(&returned.node.data_dir.join("files"), &returned.load_keys()?.cluster)?;
    until("it knows the message", async || Ok(store.facts(file)?.is_some_and(|facts| !facts.named_by.is_empty())))
        .await?;

    // What it knows by now is all that is left of the file.
    stage.cluster.kill(kept)?;
    let copy = tempfile::tempdir()?;
    let config = stage.config_file(away);
    done(&["backup", "files", "--config", &config, "--to", &copy.path().to_string_lossy()]).await?;
    let store = FileStore::at(copy.path(), &stage.cluster.config(away)?.load_keys()?.cluster)?;
    let facts = store.facts(file)?.context("it is in the copy")?;
    ensure!(facts.is_whole && facts.named_by.len() == 1, "{facts:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_stays_for_the_first_of_a_thousand_messages_and_for_a_report() -> Result<()> {
    const OTHERS: usize = 1_000;
    // All files are looked at within four seconds.
    let stage = TestStage::configured(1, 1, "\n[retention]\nsweep_every = \"100ms\"\n").await?;
    let files = client(&stage, 1)?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let (prices, talk, to) = (content(100_000, 3), "p:alice:alice", json!({ "user": "alice" }));
    let url = brought(&files, &mut alice, &prices).await?;
    let first = send(&mut alice, &to, &url, json!({})).await?;
    let others = std::iter::repeat_with(|| message(&to, &url)).take(OTHERS).collect();
    let sent = acks_of(&mut alice, others).await?;
    ensure!(sent.iter().filter_map(|ack| ack["seq"].as_u64()).max() == Some(first + OTHERS as u64), "stored twice");
    let recall = |sent: &Value| json!({ "type": "recall", "conversation": talk, "seq": sent["seq"] });
    acks_of(&mut alice, sent.iter().map(recall).collect()).await?;

    let mut bob = stage.logged_in("bob", "phone", 1).await?;
    let threat = content(100_000, 5);
    let url = brought(&files, &mut bob, &threat).await?;
    let seq = send(&mut bob, &to, &url, json!({})).await?;
    let reported = file_of(&mut alice, "p:alice:bob", seq).await?;
    for (user, kind) in [(&mut alice, "report"), (&mut bob, "recall")] {
        let answer = ask(user, 1, json!({ "type": kind, "conversation": "p:alice:bob", "seq": seq })).await?;
        ensure!(answer["type"] != "error", "{answer}");
    }

    let admin = stage.cluster.admin(1)?;
    let before = admin.status().await?.uptime_ms;
    until("all files were looked at", async || Ok(admin.status().await?.uptime_ms > before + 5_000)).await?;
    let file = file_of(&mut alice, talk, first).await?;
    let address = address(&mut alice, talk, first, &file).await?;
    ensure!(fetched(&stage, 1, &address).await?.body == prices);

    ensure!(self::address(&mut alice, "p:alice:bob", 0, &reported).await?["type"] == "error", "it is for moderators");
    let backend = HttpBackend::of(&stage, 1).await?;
    let path = |seq: u64| format!("/v1/conversations/p:alice:bob/messages/{seq}/files/{reported}");
    ensure!(backend.ask("GET", &path(seq), None).await?.name() == "file_not_found");
    let kept = backend.get(&path(0)).await?;
    ensure!(fetched(&stage, 1, &kept).await?.body == threat);
    let review = backend.get("/v1/reviews").await?["reviews"][0]["id"].take();
    backend.done("DELETE", &format!("/v1/reviews/{}", review.as_str().context("a review")?), None).await?;
    ensure!(fetched(&stage, 1, &kept).await?.status == 404);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_node_leaves_and_its_pictures_stay() -> Result<()> {
    const PICTURES: u64 = 5;
    // Nothing waits for the next time that files are looked at.
    let mut stage = TestStage::configured(1, 2, "\n[retention]\nsweep_every = \"1h\"\n").await?;
    let files = client(&stage, 1)?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let mut sent = Vec::new();
    for seed in 1..=PICTURES {
        let url = brought(&files, &mut alice, &content(300_000, 2 * seed + 1)).await?;
        sent.push((seed, send(&mut alice, &json!({ "user": "alice" }), &url, json!({})).await?));
    }
    let second = stage.cluster.join("", None).await?;
    stage.cluster.start(second)?;
    stage.cluster.wait_ready(second, tests::DEADLINE).await?;
    let admin = stage.cluster.admin(second)?;
    admin.remove_node(1, false).await?;
    until("node 1 is gone", async || Ok(admin.status().await?.cluster.peers.iter().all(|peer| peer.node != 1))).await?;

    let mut alice = stage.logged_in("alice", "desk", second).await?;
    for (seed, seq) in sent {
        let file = file_of(&mut alice, "p:alice:alice", seq).await?;
        let address = address(&mut alice, "p:alice:alice", seq, &file).await?;
        ensure!(!address["url"].is_null(), "{address}");
        ensure!(fetched(&stage, second, &address).await?.body == content(300_000, 2 * seed + 1), "picture {seed}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hundred_files_at_once_take_little_memory() -> Result<()> {
    const MOST: u64 = 40 << 20;
    let stage = TestStage::start(1, 1).await?;
    let files = client(&stage, 1)?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let film = Arc::new(content(sized(1, 2) << 20, 13));
    let first = brought(&files, &mut alice, &film).await?;
    // Otherwise it would count as one of her unsent uploads.
    send(&mut alice, &json!({ "user": "alice" }), &first, json!({})).await?;
    let node = WatchedProcess { name: "node 1".to_owned(), pid: stage.cluster.pid(1).context("a process")? };
    let before = node.usage()?.resident_bytes;
    let mut all = JoinSet::new();
    for _ in 0..100 {
        let url = place(&mut alice, film.len()).await?;
        let files = files.clone();
        let film = film.clone();
        all.spawn(async move { files.patch(&url, 0, &film).await });
    }
    let mut most = 0;
    until("they have come", async || {
        most = most.max(node.usage()?.resident_bytes);
        while let Some(brought) = all.try_join_next() {
            ensure!(brought??.status == 204);
        }
        Ok(all.is_empty())
    })
    .await?;
    ensure!(most < before + MOST, "{} MiB more", (most - before) >> 20);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tus_is_spoken_as_its_text_says() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let files = client(&stage, 1)?;
    let told = files.ask("OPTIONS", "/v1/files", &[], b"").await?;
    ensure!((told.status, told.header("tus-version")) == (204, "1.0.0"), "{told:?}");
    let token = format!("Bearer {}", stage.token("alice")?);
    let stranger = files.ask("POST", "/v1/files", &[("upload-length", "11")], b"").await?;
    ensure!(stranger.status == 401, "{stranger:?}");

    // By a token, with the first bytes.
    let lines = [
        ("authorization", token.as_str()),
        ("tus-resumable", "1.0.0"),
        ("upload-length", "11"),
        ("content-type", "application/offset+octet-stream"),
    ];
    let made = files.ask("POST", "/v1/files", &lines, b"hello").await?;
    ensure!((made.status, made.offset()?) == (201, 5) && made.header("upload-expires").ends_with("GMT"), "{made:?}");
    let url = made.header("location").to_owned();
    let at = |offset: &'static str, more: &[(&'static str, &'static str)]| {
        let lines = [("upload-offset", offset), ("content-type", "application/offset+octet-stream")];
        [&lines[..], more].concat()
    };
    let wrong = files.ask("PATCH", &url, &at("3", &[]), b"lo world").await?;
    ensure!((wrong.status, wrong.offset()?) == (409, 5), "{wrong:?}");
    let old = files.ask("PATCH", &url, &at("5", &[("tus-resumable", "0.2.2")]), b" world").await?;
    ensure!((old.status, old.header("tus-version")) == (412, "1.0.0"), "{old:?}");
    let sum = ("upload-checksum", "sha1 Kq5sNclPz7QV2+lfQIuc6R7oRu0=");
    let other = files.ask("PATCH", &url, &at("5", &[sum]), b" world").await?;
    ensure!(other.status == 460, "{other:?}");
    let head = files.ask("HEAD", &url, &[], b"").await?;
    ensure!((head.offset()?, head.header("upload-length")) == (5, "11"), "nothing of it stays: {head:?}");
    let many = files.ask("PATCH", &url, &at("5", &[]), b" world and more").await?;
    ensure!(many.status == 413, "{many:?}");
    let override_method = ("x-http-method-override", "PATCH");
    let rest = files.ask("POST", &url, &at("5", &[override_method]), b" world").await?;
    ensure!((rest.status, rest.offset()?) == (204, 11), "{rest:?}");
    ensure!(rest.header("upload-expires") == made.header("upload-expires"), "{rest:?}");
    ensure!(files.ask("DELETE", &url, &[], b"").await?.status == 204);
    ensure!(files.ask("HEAD", &url, &[], b"").await?.status == 404);
    Ok(())
}

//! What people ask for about their data, on three real nodes: a copy of everything, signed, fetched once; less collected, nothing
//! optional for a while; what people of the app have to answer, with its clock.

use std::collections::BTreeMap;
use std::io::Read;

use anyhow::{Context, Result, ensure};
use campanile_client::chat::user::Profile;
use campanile_client::{Client, RequestError};
use chat::errors::ErrorCode;
use chat::ids::GroupId;
use chat::privacy::{FieldGroup, RequestState, Right};
use chat::wire::{Credentials, Target};
use serde_json::{Value, json};
use storage::audit::merkle::sha256;
use storage::hex;
use tests::attachments::{brought, client, send};
use tests::http::HttpBackend;
use tests::person::{comes, publish, signed};
use tests::{TestStage, until, user};
use uuid::Uuid;

type Files = BTreeMap<String, String>;

/// The files of an archive, once its list and the list's signature hold.
async fn opened(backend: &HttpBackend, archive: &[u8]) -> Result<Files> {
    let mut files = Files::new();
    for entry in tar::Archive::new(archive).entries()? {
        let mut entry = entry?;
        let mut text = String::new();
        entry.read_to_string(&mut text)?;
        files.insert(entry.path()?.display().to_string(), text);
    }
    let manifest = files.get("manifest.json").context("a manifest")?;
    let claims = signed(backend, files.get("manifest.jwt").context("a signature")?).await?;
    ensure!(claims["sha256"] == hex(&sha256(manifest.as_bytes())) && claims["sub"] == "alice", "{claims}");
    let manifest: Value = serde_json::from_str(manifest)?;
    ensure!(manifest["missing_nodes"] == json!([]), "{manifest:#}");
    let listed = manifest["files"].as_array().context("files")?;
    ensure!(listed.len() + 2 == files.len(), "{manifest:#}");
    for file in listed {
        let path = file["path"].as_str().context("a path")?;
        let text = files.get(path).context("a file that is listed")?;
        ensure!(file["sha256"] == hex(&sha256(text.as_bytes())), "{path}");
    }
    Ok(files)
}

/// Alice asks for her data and fetches it from another node.
async fn copy(stage: &TestStage, alice: &Client, from: &HttpBackend) -> Result<(Files, String)> {
    let asked = alice.ask_right(Uuid::now_v7(), Right::Access, stage.credentials("alice")?).await?;
    ensure!(asked.item.state == RequestState::Verified, "{asked:?}");
    let path = asked.archive.context("an address")?;
    let (status, archive) = from.fetch(&path).await?;
    ensure!(status == 200, "{status}: {}", String::from_utf8_lossy(&archive));
    until("it is noted as delivered", async || {
        let rights = alice.rights().await?;
        Ok(rights.iter().any(|item| item.request == asked.item.request && item.state == RequestState::Delivered))
    })
    .await?;
    Ok((opened(from, &archive).await?, path))
}

fn refusal(error: RequestError) -> u16 {
    if let RequestError::Rejected { error, .. } = error { error.code } else { 0 }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_user_gets_a_copy_of_everything_once_and_only_the_user_does() -> Result<()> {
    let stage = TestStage::start(3, 2).await?;
    let app = HttpBackend::of(&stage, 1).await?;
    let other = HttpBackend::of(&stage, 3).await?;
    publish(&app, 1, true).await?;
    let alice = comes(&stage, "alice", "phone", 1).await?;
    let policy = alice.consent().await?.policy.context("a policy")?;
    alice.agree(&policy, vec![FieldGroup::C2], "en").await?;
    drop(comes(&stage, "alice", "laptop", 2).await?);
    let (bob, _bobs) = stage.connect("bob", &[2]).await?;
    alice.set_profile(Profile { name: "Alice A.".to_owned(), ..Profile::default() }).await?;
    let group = GroupId(Uuid::now_v7());
    alice.create_group(group, "The choir", vec![user("bob")]).await?;
    for number in 0..30 {
        alice.send_text(Target::Group(group), format!("hers {number}")).await?;
    }
    bob.send_text(Target::Group(group), "his own words").await?;
    alice.send_text(Target::User(user("bob")), "in private").await?;

    let mut camera = stage.logged_in("alice", "phone", 1).await?;
    let picture = "what she sees ".repeat(9_000);
    let url = brought(&client(&stage, 1)?, &mut camera, picture.as_bytes()).await?;
    send(&mut camera, &json!({ "user": "bob" }), &url, json!({})).await?;

    let (files, path) = copy(&stage, &alice, &other).await?;
    ensure!(files.iter().any(|(path, file)| path.starts_with("files/") && path.ends_with(".bin") && *file == picture));
    ensure!(files["profile.ndjson"].contains("Alice A.") && files["index.html"].contains("messages/0001.ndjson"));
    let pages: String =
        files.iter().filter(|(path, _)| path.starts_with("conversations/")).map(|(_, page)| &**page).collect();
    ensure!(
        pages.contains("The choir</h1>") && pages.contains("hers 29") && pages.contains("Chat with bob"),
        "{pages}"
    );
    ensure!(files["index.html"].contains("The choir</a></span><span>30 messages"), "{}", files["index.html"]);
    ensure!(files["groups.ndjson"].lines().count() == 2 && files["groups.ndjson"].contains("The choir"));
    let messages = &files["messages/0001.ndjson"];
    ensure!(messages.lines().count() == 32 && messages.contains("hers 29") && messages.contains("in private"));
    ensure!(files.values().all(|file| !file.contains("his own words")), "what others said is theirs");
    ensure!(files["consents.ndjson"].lines().count() == 1 && files["devices.ndjson"].contains("laptop"));
    // From the logs of all nodes, and legible for her: the device of the second login, which she had agreed to.
    let logins = &files["logins/0001.ndjson"];
    ensure!(logins.contains(r#""node":1"#) && logins.contains(r#""node":2"#) && logins.contains("Pixel 9"), "{logins}");
    ensure!(!logins.contains("bob"));

    // It may not have arrived whole: a client that comes back goes on where it broke off.
    let (status, headers, _) = other.fetch_as("HEAD", &path, &[]).await?;
    let size: usize = headers["content-length"].to_str()?.parse()?;
    let (again, whole) = other.fetch(&path).await?;
    ensure!((status, again, whole.len()) == (200, 200, size), "{status} {again} {size}");
    let (status, headers, rest) = other.fetch_as("GET", &path, &[("range", "bytes=512-")]).await?;
    ensure!(status == 206 && rest == whole[512..], "{status} {headers:?}");
    // A made-up address never was good.
    ensure!(other.fetch("/v1/archives/bWFpbi9hbGljZQ").await?.0 == 404);
    let as_bob = alice.ask_right(Uuid::now_v7(), Right::Access, stage.credentials("bob")?).await;
    ensure!(refusal(as_bob.err().context("bob's token")?) == ErrorCode::BadCredentials.number());
    let guess = Credentials::Password { app: tests::app(), user: user("alice"), password: "correct horse".to_owned() };
    let guessed = alice.ask_right(Uuid::now_v7(), Right::Access, guess).await;
    ensure!(refusal(guessed.err().context("a guess")?) == ErrorCode::BadCredentials.number());

    // With her consent what was collected under it goes, also from what was written long ago.
    alice.withdraw_consent(Vec::new()).await?;
    let (files, _) = copy(&stage, &alice, &app).await?;
    ensure!(files.values().all(|file| !file.contains("Pixel 9")), "the model is still there to read");
    ensure!(files["consents.ndjson"].lines().count() == 2);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_needs_nobody_is_done_at_once_and_the_rest_has_a_clock() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    publish(&backend, 1, true).await?;
    let alice = comes(&stage, "alice", "phone", 1).await?;
    let policy = alice.consent().await?.policy.context("a policy")?;
    alice.agree(&policy, vec![FieldGroup::C2, FieldGroup::C7], "en").await?;
    let ask = async |right| {
        alice.ask_right(Uuid::now_v7(), right, stage.credentials("alice")?).await.map_err(anyhow::Error::from)
    };
    let collected = async || anyhow::Ok(alice.consent().await?.collected.len() - 2);

    ensure!(ask(Right::Restriction(true)).await?.item.state == RequestState::Delivered && collected().await? == 0);
    ensure!(ask(Right::Restriction(false)).await?.item.state == RequestState::Delivered && collected().await? == 2);
    ask(Right::Scope(vec![FieldGroup::C7])).await?;
    ensure!(collected().await? == 1);

    // People of the app answer these: the one that is due in a day comes first.
    let correction = ask(Right::Correction("I was born in 1990".to_owned())).await?.item;
    let review = ask(Right::Review("I was locked out on Monday".to_owned())).await?.item;
    let due = backend.get("/v1/privacy/requests").await?["requests"].clone();
    let named: Vec<_> = due.as_array().into_iter().flatten().map(|due| due["request"].clone()).collect();
    ensure!(named == [json!(review.request), json!(correction.request)], "{due:#}");
    let at = |item: Uuid| format!("/v1/users/alice/requests/{item}");
    let refuse = json!({ "state": "refused", "reason": "the lock was right: 40 wrong passwords" });
    backend.refused("PUT", &at(review.request), Some(json!({ "state": "refused" })), 400, "invalid_field").await?;
    backend.done("PUT", &at(review.request), Some(refuse)).await?;
    backend.done("PUT", &at(correction.request), Some(json!({ "state": "delivered" }))).await?;
    backend.refused("PUT", &at(correction.request), Some(json!({ "state": "running" })), 409, "out_of_order").await?;
    ensure!(backend.get("/v1/privacy/requests").await?["requests"] == json!([]));
    let answered = alice.rights().await?;
    let review = answered.iter().find(|item| item.request == review.request).context("the review")?;
    ensure!(review.steps.last().is_some_and(|step| step.reason.contains("40 wrong passwords")), "{review:?}");

    // Asked in the app's own pages: nothing is given out before the app knows who it is.
    let request = Uuid::now_v7();
    let filed = json!({ "request": request, "right": "access" });
    let filed = backend.done("POST", "/v1/users/alice/requests", Some(filed)).await?;
    ensure!(filed["state"] == "received" && filed.get("archive").is_none(), "{filed:#}");
    let verified = backend.done("PUT", &at(request), Some(json!({ "state": "verified" }))).await?;
    let archive = verified["archive"].as_str().context("an address")?;
    let (status, archive) = backend.fetch(archive).await?;
    ensure!(status == 200 && opened(&backend, &archive).await?.contains_key("profile.ndjson"));
    backend
        .refused(
            "PUT",
            "/v1/users/bob/requests/0193a1b2-7c00-7000-8000-00000000000a",
            Some(json!({ "state": "closed" })),
            404,
            "request_not_found",
        )
        .await?;
    Ok(())
}

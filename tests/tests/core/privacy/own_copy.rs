//! What a person asks the office about her data: a copy that she can open, a correction, and who looked at it.

use std::collections::BTreeMap;
use std::io::{Cursor, Read};

use anyhow::{Context, Result, ensure};
use campanile_client::chat::user::Profile;
use chat::ids::GroupId;
use chat::privacy::{RequestState, Right};
use serde_json::{Value, json};
use tests::attachments::{brought, client, send};
use tests::cli::Operator;
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::{TestStage, until, user};
use uuid::Uuid;

type Files = BTreeMap<String, Vec<u8>>;

/// What a browser sends when a user clicks on a link.
const BROWSER: [(&str, &str); 2] =
    [("accept", "text/html,application/xhtml+xml,*/*;q=0.8"), ("accept-language", "en-GB,en;q=0.9")];

fn unpacked(archive: &[u8]) -> Result<Files> {
    let mut archive = zip::ZipArchive::new(Cursor::new(archive))?;
    let mut files = Files::new();
    for index in 0..archive.len() {
        let mut file = archive.by_index(index)?;
        let mut content = Vec::new();
        file.read_to_end(&mut content)?;
        files.insert(file.name()?.into_owned(), content);
    }
    Ok(files)
}

fn text<'a>(files: &'a Files, path: &str) -> Result<&'a str> {
    let file = files.get(path).with_context(|| format!("{path} in {:?}", files.keys()))?;
    Ok(std::str::from_utf8(file)?)
}

/// Sends a file to the group, as the chat page does.
async fn share(stage: &TestStage, raw: &mut Raw, group: GroupId, mut body: Value, content: &[u8]) -> Result<()> {
    let files = client(stage, 1)?;
    let url = brought(&files, raw, content).await?;
    if body["kind"] == "image" {
        body["thumbnail"] = brought(&files, raw, b"a smaller picture").await?.into();
    }
    body["file"] = url.clone().into();
    send(raw, &json!({ "group": group }), &url, json!({ "body": body })).await.map(drop)
}

/// Fetches the copy that `rights` has a link to.
async fn fetched(backend: &HttpBackend, alice: &campanile_client::Client, request: Uuid) -> Result<Files> {
    let rights = alice.rights().await?;
    let item = rights.iter().find(|item| item.request == request).context("the request")?;
    let path = item.archive.as_deref().with_context(|| format!("a link in {item:?}"))?;
    let (status, headers, archive) = backend.fetch_as("GET", path, &BROWSER).await?;
    ensure!(status == 200 && headers["content-type"] == "application/zip", "{status} {headers:?}");
    unpacked(&archive)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_user_opens_the_copy_of_her_data_and_finds_who_looked_at_it() -> Result<()> {
    let mut stage = TestStage::start(1, 2).await?;
    let pia = Operator::hired(&stage, "pia", "privacy", 1).await?;
    let sam = Operator::hired(&stage, "sam", "security", 1).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    alice.set_profile(Profile { name: "Alica".to_owned(), ..Profile::default() }).await?;
    let group = GroupId(Uuid::now_v7());
    alice.create_group(group, "Holidays", vec![]).await?;
    let mut phone = stage.logged_in("alice", "phone", 1).await?;
    for caption in ["Holidays <2026>", "And the evening"] {
        let body = json!({ "kind": "image", "name": "beach.jpg", "type": "image/jpeg", "text": caption });
        share(&stage, &mut phone, group, body, caption.as_bytes()).await?;
    }
    let body = json!({ "kind": "file", "name": "Flüge: 1.pdf", "type": "application/pdf" });
    share(&stage, &mut phone, group, body, b"a ticket").await?;

    // Her name is corrected where the office sees her request, and she reads what was changed.
    let wrong = Right::Correction("I am called Alice".to_owned());
    let correction = alice.ask_right(Uuid::now_v7(), wrong, stage.credentials("alice")?).await?.item;
    let id = correction.request.to_string();
    let correct = ["privacy", "correct", "alice", &id, "--name", "Alice", "--mail-address", "a@b.example"];
    let corrected = pia.does(&correct).await?;
    ensure!(corrected.contains("Name: Alica → Alice"), "{corrected}");
    let rights = alice.rights().await?;
    let answered = rights.iter().find(|item| item.request == correction.request).context("the correction")?;
    ensure!(answered.state == RequestState::Delivered, "{answered:?}");

    // A copy that waits for her is no duty of the office, and it is still there after a restart.
    let request = Uuid::now_v7();
    alice.ask_right(request, Right::Access, stage.credentials("alice")?).await?;
    ensure!(pia.does(&["privacy", "requests"]).await?.contains("no request is waiting"));
    drop((alice, phone));
    stage.cluster.stop(1, tests::DEADLINE).await?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, tests::DEADLINE).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let files = fetched(&backend, &alice, request).await?;

    let index = text(&files, "index.html")?;
    for part in ["<dd>Alice", "a@b.example", ">Holidays</a>", "3 messages", "data/profile.ndjson"] {
        ensure!(index.contains(part), "{part} in {index}");
    }
    let page = text(&files, "conversations/0001.html")?;
    for part in ["src=\"../files/beach.jpg\"", "src=\"../files/beach%20%282%29.jpg\"", "Holidays &lt;2026&gt;"] {
        ensure!(page.contains(part), "{part} in {page}");
    }
    ensure!(text(&files, "files/beach.jpg")? == "Holidays <2026>" && text(&files, "files/Flüge_ 1.pdf")? == "a ticket");
    ensure!(files.keys().filter(|path| path.starts_with("files/")).count() == 3, "{:?}", files.keys());
    ensure!(
        index.contains("Who looked at the data</a></span><span>2 records"),
        "the correction, and its new address: {index}"
    );

    // An officer reads her logins, and the next copy says so. What staff wrote about it is only for staff.
    sam.does(&["audit", "read", "--reason", "ticket 77"]).await?;
    let asked = pia.does(&["privacy", "readers", "alice"]).await?;
    ensure!(asked.contains("sam") && asked.contains("ticket 77"), "{asked}");
    stage.connect("carl", &[1]).await?;
    ensure!(pia.does(&["privacy", "readers", "carl"]).await?.contains("no staff member and no backend"));
    let next = Uuid::now_v7();
    alice.ask_right(next, Right::Access, stage.credentials("alice")?).await?;
    let files = fetched(&backend, &alice, next).await?;
    let page = text(&files, "more/readers-0001.html")?;
    ensure!(page.contains("staff sam") && page.contains("records of logins and use were read"), "{page}");
    let telling = files.iter().find(|(_, file)| String::from_utf8_lossy(file).contains("ticket 77"));
    ensure!(telling.is_none(), "the reason is in {:?}", telling.map(|(path, _)| path));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_user_who_writes_a_letter_gets_the_same_copy_from_the_office() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let pia = Operator::hired(&stage, "pia", "privacy", 1).await?;
    let ben = Operator::hired(&stage, "ben", "privacy", 1).await?;
    let (eve, _events) = stage.connect("eve", &[1]).await?;
    eve.send_text(chat::wire::Target::User(user("eve")), "see you").await?;
    let why = ["--part", "all", "--reason", "She asked by letter", "--case", "L-7", "--for-person"];
    pia.does(&[&["disclosure", "ask", "eve"][..], &why].concat()).await?;
    ben.does(&["disclosure", "agree", "1"]).await?;
    let to = stage.cluster.dir().join("eve.zip");
    pia.does(&["disclosure", "fetch", "1", "--to", to.to_str().context("a path")?]).await?;
    let files = unpacked(&std::fs::read(&to)?)?;
    let index = text(&files, "index.html")?;
    ensure!(index.contains("<h1>Your data</h1>") && index.contains("at the user's request"), "{index}");
    ensure!(text(&files, "conversations/0001.html")?.contains("see you"));
    let ledger = ben.does(&["disclosure", "list"]).await?;
    ensure!(ledger.contains("person") && ledger.contains("L-7"), "{ledger}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_backend_reads_is_listed_at_once_and_survives_a_stop() -> Result<()> {
    async fn is_listed(stage: &TestStage, name: &str) -> Result<bool> {
        let found: Value = stage.cluster.admin(1)?.get(&format!("/v1/privacy/readers/main/{name}")).await?;
        Ok(found["reads"].as_array().context("reads")?.iter().any(|read| read["verb"] == "api.use"))
    }
    let mut stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let users = json!({ "users": [{ "user": "alice" }, { "user": "bob" }, { "user": "carl" }] });
    backend.done("POST", "/v1/users/import", Some(users)).await?;
    let note = async |name: &str, body: Value| {
        let message = json!({ "from": name, "to": { "user": name }, "client_msg_id": Uuid::now_v7(), "body": body });
        backend.done("POST", "/v1/messages", Some(message)).await
    };

    // An event names its author.
    let start = backend.get("/v1/events").await?;
    note("alice", json!({ "kind": "text", "text": "hi" })).await?;
    backend.get(&format!("/v1/events?wait=30&after={}", start["cursor"].as_str().context("a cursor")?)).await?;
    until("the read is listed", async || is_listed(&stage, "alice").await).await?;

    // A poll has no id of its author, and the node stops at once.
    note("carl", json!({ "kind": "text", "text": "never read" })).await?;
    let sent = note("bob", json!({ "kind": "poll", "question": "Tea?", "options": ["yes", "no"] })).await?;
    backend.get(&format!("/v1/conversations/p:bob:bob/messages/{}/poll", sent["seq"])).await?;
    stage.cluster.stop(1, tests::DEADLINE).await?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, tests::DEADLINE).await?;
    ensure!(is_listed(&stage, "bob").await?, "the stop has lost a read");
    ensure!(!is_listed(&stage, "carl").await?, "sending is no read");
    Ok(())
}

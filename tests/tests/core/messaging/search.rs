//! The search finds every message that a user can read and no other, on every node.

mod plain;
mod talk;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, Range, RequestError};
use chat::app::{AppChange, Scope};
use chat::ids::{ClientMsgId, ConversationId, GroupId, NodeId};
use chat::wire::{Body, MessageQuery, Relations, Target};
use node_control::apps::AddApiKey;
use serde_json::{Value, json};
use storage::thief::Thief;
use tests::cli::done;
use tests::figures::{figure, search_cache_bytes};
use tests::http::HttpBackend;
use tests::search::search_all;
use tests::{DEADLINE, TestStage, app, attachments, sample, sized, until, user};
use uuid::Uuid;

use self::talk::{PEOPLE, Talk};

const PATH: &str = "/v1/messages/search";
/// The beginnings of the words that only the customer uses, and of those that only searches have.
const HER_WORDS: &str = "zqwritten";
const UNUSED_WORDS: &str = "zqsearched";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_answers_are_those_of_a_plain_scan_of_the_history() -> Result<()> {
    const ROUNDS: usize = 4;
    /// More than two pages.
    const HITS: usize = 110;
    let mut stage = TestStage::start(3, 4).await?;
    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    let mut talk = Talk::begin(&stage).await?;
    let queries = sized(100, 1_000);
    let mut answered = 0;
    for round in 0..ROUNDS {
        talk.round(&stage, round, sized(200, 2_000)).await?;
        // This node has no signatures then.
        if round == ROUNDS - 1 {
            stage.cluster.kill(3)?;
            stage.cluster.start(3)?;
            stage.cluster.wait_ready(3, DEADLINE).await?;
        }
        let transcripts = [talk.transcript(0).await?, talk.transcript(1).await?, talk.transcript(2).await?];
        for number in 0..queries / ROUNDS {
            let person = number % 3;
            let (transcript, times_ms) = &transcripts[person];
            let question = talk.question(times_ms)?;
            let expected = transcript.answer(&question, HITS);
            let hits = match talk.clients[person][number / 3 % 3].search(&question.query, None, Some(HITS)).await {
                Err(RequestError::Rejected { error, .. }) if error.name == "not_a_member" => Vec::new(),
                page => page?.hits,
            };
            let found: Vec<_> = hits.iter().map(|hit| &hit.message).collect();
            let difference = (0..HITS).map(|at| (found.get(at), expected.get(at))).find(|(one, other)| one != other);
            ensure!(
                difference.is_none(),
                "{}: {:?}: found and expected: {difference:?}",
                PEOPLE[person],
                question.query
            );
            ensure!(hits.iter().all(|hit| hit.marks.contains_key("text")), "{:?} marks nothing", question.query);
            answered += usize::from(!hits.is_empty());
        }
    }
    ensure!(answered > queries / 4, "only {answered} queries have hits");
    figure("search: queries with the same answer as a plain scan", format!("{queries}, of which {answered} have hits"))
}

/// The seqs of all hits of a backend's search.
async fn backend_finds(backend: &HttpBackend, search: Value) -> Result<Vec<u64>> {
    let found = search_all(search, async |page| backend.done("POST", PATH, Some(page)).await).await?;
    Ok(found["hits"].as_array().context("hits")?.iter().filter_map(|hit| hit["message"]["seq"].as_u64()).collect())
}

/// One page of a backend's search. At full size, the key's rate is reached.
async fn within_the_rate(backend: &HttpBackend, search: Value) -> Result<Value> {
    let mut page = Value::Null;
    until("the search is answered", async || {
        let answer = backend.ask("POST", PATH, Some(search.clone())).await?;
        page = answer.body;
        Ok(answer.status != 429)
    })
    .await?;
    Ok(page)
}

async fn finds(client: &Client, text: &str) -> Result<Vec<u64>> {
    let page = client.search(&MessageQuery::of_text(text), None, None).await?;
    Ok(page.hits.iter().map(|hit| hit.message.seq).collect())
}

fn words(beginning: &str) -> Vec<String> {
    (1..=1_000_u32).map(|number| format!("{beginning}{:x}", number.wrapping_mul(0x9e37_79b9))).collect()
}

/// The customer writes her order number, 1,000 words of her own and a file. Returns the seqs of the first and the last.
async fn customer_writes(stage: &TestStage, desk: &Client) -> Result<(u64, u64)> {
    let (customer, _events) = stage.connect("c-17", &[2]).await?;
    let to = || Target::User(user("desk"));
    let order = customer.send_text(to(), "Grüße 😀 my order ORD-88412 has not arrived").await?;
    until("the desk has the conversation", async || Ok(!desk.conversations(None).await?.items.is_empty())).await?;
    for some in words(HER_WORDS).chunks(100) {
        customer.send_text(to(), some.join(" ")).await?;
    }
    let mut raw = stage.logged_in("c-17", "laptop", 2).await?;
    let url = attachments::brought(&attachments::client(stage, 2)?, &mut raw, b"a receipt").await?;
    let body = json!({ "kind": "file", "file": url, "name": "Receipt_März.pdf", "type": "application/pdf" });
    Ok((order.seq, attachments::send(&mut raw, &json!({ "user": "desk" }), &url, json!({ "body": body })).await?))
}

/// A backend needs its scope, and is told what is wrong with a search.
async fn refusals(stage: &TestStage, backend: &HttpBackend) -> Result<()> {
    for (search, status, name) in [
        (json!({ "text": "order" }), 400, "invalid_field"),
        (json!({ "user": "desk", "text": " " }), 400, "invalid_field"),
        (json!({ "user": "desk", "text": "order", "cursor": "next" }), 400, "invalid_field"),
        (json!({ "user": "desk", "text": "order", "limit": 0 }), 400, "invalid_field"),
        (json!({ "user": "stranger", "text": "order" }), 404, "user_not_found"),
        (json!({ "user": "eve", "conversation": "p:desk:c-17", "text": "order" }), 404, "not_a_member"),
    ] {
        backend.refused("POST", PATH, Some(search), status, name).await?;
    }
    let scopes = vec![Scope::MessagesSend];
    let wanted = AddApiKey { name: "sender".into(), scopes, lifetime_ms: None, reads_all: None, networks: Vec::new() };
    let sender = backend.with_key(&stage.cluster.admin(1)?.make_api_key(&app(), &wanted).await?.key);
    sender.refused("POST", PATH, Some(json!({ "user": "desk", "text": "order" })), 403, "missing_scope").await
}

fn files(dir: &Path, found: &mut Vec<PathBuf>) -> Result<()> {
    for entry in std::fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() { files(&path, found)? } else { found.push(path) }
    }
    Ok(())
}

/// With all keys that remain, the files of a stopped node have neither her words nor those of searches.
fn search_files(stage: &TestStage, node: NodeId) -> Result<()> {
    let config = stage.cluster.config(node)?;
    let keys = config.load_keys()?;
    let people = ["desk", "eve", "c-17"].map(|name| (app(), user(name)));
    let thief = Thief::new(&keys.node, &keys.cluster, &config.open_vault(&keys)?, &people);
    let mut paths = vec![stage.cluster.log(node)];
    files(&stage.cluster.dir().join(format!("node-{node}")), &mut paths)?;
    let mut reads_others = false;
    for path in paths {
        let bytes = std::fs::read(&path)?;
        let found = thief.find(&bytes, &[HER_WORDS, UNUSED_WORDS]);
        ensure!(found.is_none(), "{} has {found:?}", path.display());
        reads_others = reads_others || thief.find(&bytes, &["is on its way"]).is_some();
    }
    ensure!(reads_others, "the desk's own words are not found either");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_support_desk_finds_an_order_until_the_customer_is_erased() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let backend = HttpBackend::of(&stage, 3).await?;
    let users = json!({ "users": [{ "user": "c-17", "name": "Renée Müller" }, { "user": "desk" }, { "user": "eve" }] });
    backend.done("POST", "/v1/users/import", Some(users)).await?;
    let (desk, _events) = stage.connect("desk", &[1]).await?;
    let (order, receipt) = customer_writes(&stage, &desk).await?;
    let answer = desk.send_text(Target::User(user("c-17")), "Your order is on its way").await?;

    // By her name, then by her order number at that time, and then to the place.
    let customer = desk.find_people("renee mu", None).await?.pop().context("the customer")?.user;
    let sent_ms = desk.history(answer.conversation.clone(), Range::After(0)).await?.events[0].time_ms;
    let query = MessageQuery { from: Some(customer), since_ms: Some(sent_ms), ..MessageQuery::of_text("88412 GRUSSE") };
    let hit = desk.search(&query, None, None).await?.hits.pop().context("the order")?;
    assert_eq!(json!(hit.marks), json!({ "text": [[0, 5], [22, 27]] }));
    assert_eq!(finds(&desk, "ord88412 gruesse").await?, [order]);
    let place = desk.history(hit.message.conversation.clone(), Range::Before(hit.message.seq + 1)).await?;
    assert_eq!((place.events.last(), hit.message.seq), (Some(&hit.message), order));
    let earlier = MessageQuery { since_ms: None, before_ms: Some(sent_ms), ..query.clone() };
    ensure!(desk.search(&earlier, None, None).await?.hits.is_empty() && finds(&desk, "?").await?.is_empty());
    assert_eq!(backend_finds(&backend, json!({ "user": "desk", "text": "marz" })).await?, [receipt]);
    assert_eq!(backend_finds(&backend, json!({ "user": "desk", "files": true })).await?, [receipt]);
    let in_chat = json!({ "conversation": "p:desk:c-17", "text": "order", "limit": 1 });
    assert_eq!(backend_finds(&backend, in_chat).await?, [answer.seq, order]);
    assert_eq!(backend_finds(&backend, json!({ "user": "eve", "text": "order" })).await?, [0; 0]);
    refusals(&stage, &backend).await?;

    // Every node has signatures of her words when she is erased.
    let mut backends = Vec::new();
    for node in 1..=3 {
        let backend = HttpBackend::of(&stage, node).await?;
        assert_eq!(backend_finds(&backend, json!({ "user": "desk", "text": HER_WORDS })).await?.len(), 10);
        backends.push(backend);
    }
    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    done(&["user", "erase", "--config", &stage.config_file(1), "c-17", "--yes"]).await?;
    for (node, backend) in (1..).zip(&backends) {
        until("her signatures have left the memory", async || {
            Ok(stage.cluster.admin(node)?.metrics().await?.contains("\ncampanile_search_cache_bytes 0\n"))
        })
        .await?;
        let (desk, _events) = stage.connect("desk", &[node]).await?;
        ensure!(desk.search(&query, None, None).await?.hits.is_empty() && finds(&desk, HER_WORDS).await?.is_empty());
        assert_eq!(finds(&desk, "order").await?, [answer.seq]);
        for word in sample(words(HER_WORDS).into_iter().chain(words(UNUSED_WORDS)), 200) {
            let search = json!({ "conversation": "p:desk:c-17", "text": word });
            let found = search_all(search, async |page| within_the_rate(backend, page).await).await?;
            ensure!(found["hits"] == json!([]), "{word}: {found}");
        }
    }
    drop(desk);
    ensure!(stage.cluster.stop_all(DEADLINE).await, "a node did not stop by itself");
    (1..=3).try_for_each(|node| search_files(&stage, node))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_asks_those_that_have_the_conversations_and_changes_count_from_their_ack() -> Result<()> {
    let stage = TestStage::start(4, 4).await?;
    let mut clients = Vec::new();
    for node in stage.cluster.nodes() {
        clients.push(stage.connect("ann", &[node]).await?.0);
    }
    let ann = &clients[0];
    let groups: Vec<GroupId> = (1..=12).map(|number| GroupId(Uuid::from_u128(number))).collect();
    for group in &groups {
        ann.create_group(*group, "Team", Vec::new()).await?;
        ann.send_text(Target::Group(*group), "the price list").await?;
    }
    until("the list is complete", async || Ok(ann.conversations(None).await?.items.len() == groups.len())).await?;
    let query = MessageQuery::of_text("price");
    let all = ann.search(&query, None, None).await?.hits;
    ensure!(all.len() == groups.len() && all.is_sorted_by(|one, next| one.message.time_ms >= next.message.time_ms));
    for client in &clients {
        let first = client.search(&query, None, Some(5)).await?;
        let rest = client.search(&query, first.cursor, None).await?;
        assert_eq!([first.hits, rest.hits].concat(), all);
    }
    for (number, group) in groups.iter().enumerate() {
        let conversation = ConversationId::Group(*group);
        let reader = &clients[number % 4];
        ann.edit(conversation.clone(), 2, Body::Text { text: "the offer".to_owned() }).await?;
        assert_eq!(finds(reader, "offer").await?, [2]);
        assert_eq!(finds(reader, "price").await?.len(), groups.len() - number - 1);
        ann.recall(conversation, 2).await?;
        assert_eq!(finds(reader, "offer").await?, [0; 0]);
    }
    // A message that burns would be read without its end.
    stage.logged_in("ben", "phone", 1).await?;
    let mut burning = Relations::default();
    burning.life.burn = true;
    let code = Body::Text { text: "the code".to_owned() };
    let sent = ann.send_related(Target::User(user("ben")), ClientMsgId(Uuid::now_v7()), code, burning).await?;
    let in_chat = json!({ "user": "ben", "conversation": sent.conversation, "text": "code" });
    assert_eq!(backend_finds(&HttpBackend::of(&stage, 4).await?, in_chat).await?, [0; 0]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn signatures_outlast_a_kill_and_hide_no_edit() -> Result<()> {
    let mut stage = TestStage::start(1, 1).await?;
    let (ann, _events) = stage.connect("ann", &[1]).await?;
    let group = GroupId(Uuid::from_u128(1));
    ann.create_group(group, "Team", Vec::new()).await?;
    for some in words("tea").chunks(12) {
        ann.send_text(Target::Group(group), some.join(" ")).await?;
    }
    until("the list has the group", async || Ok(!ann.conversations(None).await?.items.is_empty())).await?;
    ensure!(finds(&ann, "coffee").await?.is_empty());
    let built = search_cache_bytes(&stage).await?;
    ann.edit(ConversationId::Group(group), 2, Body::Text { text: "coffee".to_owned() }).await?;
    drop(ann);
    stage.cluster.kill(1)?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;

    // The newest hit needs the signatures of eight events. All others are from the file.
    let (ann, _events) = stage.connect("ann", &[1]).await?;
    assert_eq!(ann.search(&MessageQuery::of_text("tea"), None, Some(1)).await?.hits.len(), 1);
    let loaded = search_cache_bytes(&stage).await?;
    ensure!(built / 2 < loaded && loaded < built, "{loaded} of {built} bytes");
    assert_eq!(finds(&ann, "coffee").await?, [2]);
    Ok(())
}

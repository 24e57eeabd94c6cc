//! Every request, and every frame that it pushes, at one size and at ten times that. Whatever grows has a reason.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use chat::wire::Request;
use serde_json::{Value, json};
use tests::attachments::{ask, ask_all};
use tests::developer::repository;
use tests::figures::figure;
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::{TestStage, until};
use uuid::Uuid;

/// Both are above a page.
const SIZES: [usize; 2] = [150, 1_500];
/// What background jobs, longer numbers and a page of the index may add. Growth in a line adds more.
const SLACK: u64 = 400;
/// These would end the connection. The login is measured by itself.
const LEFT_OUT: [&str; 4] = ["login", "refresh", "logout", "revoke_logins"];
/// These would take away what the other requests need.
const LAST: [&str; 8] = ["mute", "set_role", "recall", "kick", "ban", "block", "dissolve", "leave"];

const WHOLE_LIST: &str = "a message writes nothing for each member, so it reads the list, which has a limit (ADR 92)";
const JOINS: &str = "the page has the events of the invitations, each of which names up to 500 users";
const GROWS: &[(&str, &str)] = &[
    ("conversations reads", WHOLE_LIST),
    ("recent_conversations reads", WHOLE_LIST),
    ("unread_total reads", WHOLE_LIST),
    ("unread_counts reads", WHOLE_LIST),
    ("unread_counts bytes", "it names each unread conversation, once for a connection"),
    ("calls reads", WHOLE_LIST),
    ("threads reads", WHOLE_LIST),
    ("search reads", "it searches each conversation of the list"),
    (
        "find_people reads",
        "the first search reads the app's encrypted names, and each one the people whom the user knows",
    ),
    ("readers reads", "it counts the members who have read the message"),
    ("history bytes", JOINS),
    ("main_history bytes", JOINS),
    ("resume reads", "it starts the delivery of each conversation of the list"),
    ("resume bytes", "it names the position of each conversation of the list"),
];

/// Records that were read, and bytes, by request and by kind of pushed frame.
type Costs = BTreeMap<String, u64>;

/// Alice has as many conversations, unread ones and marks as her group has members and messages.
async fn fill(stage: &TestStage, size: usize) -> Result<Uuid> {
    let office = HttpBackend::of(stage, 1).await?;
    let names: Vec<String> = (0..size).map(|number| format!("user-{number:04}")).collect();
    for some in names.chunks(100) {
        let users: Vec<_> = some.iter().map(|name| json!({"user": name, "name": name})).collect();
        office.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
    }
    let group = Uuid::now_v7();
    let send = |to| json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": {"kind": "text", "text": "Hello"}});
    drop(stage.logged_in("alice", "filler", 1).await?);
    for name in names.iter().map(String::as_str).chain(["bob"]) {
        ask(&mut stage.logged_in(name, "phone", 1).await?, 2, send(json!({"user": "alice"}))).await?;
    }
    let mut requests = vec![json!({"type": "create_group", "group": group, "name": "All", "members": ["bob"]})];
    requests.extend(names.chunks(500).map(|users| json!({"type": "invite", "group": group, "users": users})));
    for name in &names {
        requests.push(send(json!({"group": group})));
        requests.push(json!({"type": "mark", "conversation": format!("p:alice:{name}"), "muted_until_ms": 1}));
    }
    requests.push(send(json!({"user": "bob"})));
    let answers = ask_all(&mut stage.logged_in("alice", "filler", 1).await?, requests).await?;
    let refused = answers.iter().find(|answer| answer["type"] == "error");
    ensure!(refused.is_none(), "{refused:?}");
    Ok(group)
}

/// The example of each request, aimed at the group and at Bob.
fn requests(group: Uuid, size: usize) -> Result<Vec<Value>> {
    let mut files = std::fs::read_dir(repository().join("chat/golden/frames"))?.collect::<Result<Vec<_>, _>>()?;
    files.retain(|file| file.file_name().to_string_lossy().starts_with("client_"));
    files.sort_by_key(std::fs::DirEntry::file_name);
    let read = |file: &std::fs::DirEntry| Ok(serde_json::from_slice(&std::fs::read(file.path())?)?);
    let mut examples = files.iter().map(read).collect::<Result<Vec<Value>>>()?;
    ensure!(Request::TYPES.iter().all(|(name, _)| examples.iter().any(|example| example["type"] == *name)));
    examples.retain(|example| !LEFT_OUT.iter().any(|name| example["type"] == *name));
    examples.push(json!({"type": "recent_conversations", "only": ["p:alice:bob", format!("g:{group}")]}));
    examples.push(json!({"type": "find_people", "text": "bob", "group": group}));
    examples.sort_by_key(|it| (it["type"] != "resume", LAST.iter().position(|name| it["type"] == *name)));
    let aims =
        [(json!({"group": group}), format!("g:{group}"), size), (json!({"user": "bob"}), "p:alice:bob".to_owned(), 2)];
    let mut all = Vec::new();
    for example in examples {
        let has_two_aims = example.get("to").or(example.get("conversation")).is_some();
        for (to, conversation, seq) in &aims[..1 + usize::from(has_two_aims)] {
            let mut request = example.clone();
            let is_creation = request["type"] == "create_group";
            let fields = request.as_object_mut().context("an object")?;
            fields.retain(|name, _| {
                !["after", "before", "cursor", "have", "folder"].contains(&name.as_str())
                    || example["type"].as_str().is_some_and(|it| it.ends_with("_folder"))
            });
            fields.insert("limit".to_owned(), json!(20));
            for (name, field) in fields {
                *field = match name.as_str() {
                    "user" => json!("bob"),
                    "users" | "members" | "only_to" => json!(["bob"]),
                    "group" if !is_creation => json!(group),
                    "to" => to.clone(),
                    "conversation" => json!(conversation),
                    "seq" | "reply_to" | "thread" => json!(seq),
                    "group" | "client_msg_id" | "later_id" => json!(Uuid::now_v7()),
                    "offset" => json!(0),
                    "mentions" => json!({"users": ["bob"]}),
                    _ => continue,
                };
            }
            all.push(request);
        }
    }
    Ok(all)
}

pub(super) async fn records_read(stage: &TestStage) -> Result<u64> {
    let page = stage.cluster.admin(1)?.metrics().await?;
    let count = page.lines().find_map(|line| line.strip_prefix("campanile_records_read_total "));
    Ok(count.context("the metric")?.parse()?)
}

/// Waits until the node reads nothing more.
async fn records_read_when_idle(stage: &TestStage) -> Result<u64> {
    let mut counts = vec![0];
    until("the node is idle", async || {
        counts.push(records_read(stage).await?);
        Ok(counts.len() > 2 && counts[counts.len() - 1] - counts[counts.len() - 2] < SLACK / 8)
    })
    .await?;
    Ok(counts[counts.len() - 1])
}

fn note(costs: &mut Costs, what: String, cost: u64) {
    let highest = costs.entry(what).or_default();
    *highest = cost.max(*highest);
}

/// Returns the size of the answer, and notes those of the frames that came before it.
async fn answer_bytes(raw: &mut Raw, mut request: Value, costs: &mut Costs) -> Result<u64> {
    request["id"] = json!(7);
    raw.text(request.to_string()).await?;
    loop {
        let frame = raw.frame().await.with_context(|| request.to_string())?;
        let bytes = frame.to_string().len() as u64;
        if frame["re"] == 7 {
            return Ok(bytes);
        }
        let kind: Vec<_> = [&frame["type"], &frame["event"]].into_iter().filter_map(Value::as_str).collect();
        note(costs, format!("pushed {} bytes", kind.join(" ")), bytes);
    }
}

async fn measure(size: usize) -> Result<Costs> {
    let stage = TestStage::configured(1, 1, "\n[calls]\nrelay_only = \"never\"\n").await?;
    let group = fill(&stage, size).await?;
    let mut costs = Costs::new();
    let mut bob = stage.logged_in("bob", "phone", 1).await?;
    ask(&mut bob, 2, json!({"type": "resume"})).await?;
    let mut before = records_read_when_idle(&stage).await?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let mut note_reads = async |costs: &mut Costs, name: &str| {
        let now = records_read_when_idle(&stage).await?;
        note(costs, format!("{name} reads"), now - std::mem::replace(&mut before, now));
        anyhow::Ok(())
    };
    note_reads(&mut costs, "login").await?;
    for request in requests(group, size)? {
        let by_key = if request.get("only").is_some() { " only" } else { "" };
        let name = format!("{}{by_key}", request["type"].as_str().unwrap_or_default());
        let bytes = answer_bytes(&mut alice, request, &mut costs).await?;
        note(&mut costs, format!("{name} bytes"), bytes);
        note_reads(&mut costs, &name).await?;
        answer_bytes(&mut bob, json!({"type": "ping"}), &mut costs).await?;
    }
    Ok(costs)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_cost_grows_without_a_reason() -> Result<()> {
    let small = Box::pin(measure(SIZES[0])).await?;
    let large = Box::pin(measure(SIZES[1])).await?;
    let mut wrong = Vec::new();
    for (what, cost) in &large {
        let before = small.get(what).copied().unwrap_or_default();
        let grows = *cost > 2 * before + SLACK;
        match (grows, GROWS.iter().find(|(name, _)| name == what)) {
            (true, Some((_, why))) => figure(what, format!("{before} to {cost}: {why}"))?,
            (true, None) => wrong.push(format!("{what} grow from {before} to {cost}")),
            (false, Some(_)) => wrong.push(format!("{what} no longer grow: {before} and {cost}")),
            (false, None) => {}
        }
    }
    figure("costs that were compared", large.len())?;
    ensure!(wrong.is_empty(), "{wrong:#?}");
    Ok(())
}

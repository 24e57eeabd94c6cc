//! `campanile import run` on a real node: interrupted, repeated, beside live chat, after an erasure, and at full size.

use std::cell::Cell;
use std::io::{BufWriter, Cursor, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use bench::usage::WatchedProcess;
use chat::app::AppChange;
use chat::ids::ConversationId;
use chat::privacy::Right;
use chat::wire::Target;
use node_base::clock::unix_ms;
use node_control::imports::{HistoryPart, PartLine};
use node_control::local::find_binary;
use node_control::retention::{RetentionChange, RetentionLimits, RetentionTarget};
use node_interchange::{CheckedLine, FolderReader};
use serde_json::{Value, json};
use tests::attachments::{address, ask, content, fetched};
use tests::cli::{Operator, done, refused};
use tests::figures::{bound, figure};
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::search::search_all;
use tests::{DEADLINE, TestStage, app, breath, sized, until, user};
use uuid::Uuid;

const DAY_MS: u64 = 24 * 3_600_000;
const TALK: &str = "p:alice:bob";
/// More than one request.
const PICTURE_BYTES: usize = 1_200_000;

fn write_folder(folder: &Path, lines: impl IntoIterator<Item = Value>) -> Result<()> {
    std::fs::create_dir_all(folder.join("files"))?;
    std::fs::write(folder.join("manifest.json"), json!({ "format": 1, "source": "test:team" }).to_string())?;
    let mut file = BufWriter::new(std::fs::File::create(folder.join("lines.jsonl"))?);
    for line in lines {
        writeln!(file, "{line}")?;
    }
    Ok(file.flush()?)
}

fn spawn_import(stage: &TestStage, folder: &Path, options: &[&str]) -> Result<Child> {
    let mut command = Command::new(find_binary().context("cargo build -p campanile")?);
    command.args(["import", "run", "--json", "--config", &stage.config_file(1)]).arg(folder).args(options);
    Ok(command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?)
}

async fn report_of(import: Child) -> Result<Value> {
    let ended = tokio::task::spawn_blocking(|| import.wait_with_output()).await??;
    ensure!(ended.status.success(), "{ended:?}");
    Ok(serde_json::from_slice(&ended.stdout)?)
}

/// A team with a channel, and a private conversation from 400 and from 10 days ago.
struct OldTeam {
    folder: PathBuf,
    now_ms: u64,
    messages: u64,
}

impl OldTeam {
    fn time_of(&self, number: u64) -> u64 {
        self.now_ms - 300 * DAY_MS + number * 60_000
    }

    /// Every fifth message answers the one before it. Carol is no member any more, and Alice joined after the first.
    fn message(&self, number: u64) -> Value {
        let from = ["A", "B", "C"][number as usize % 3];
        let mut line = json!({ "type": "message", "id": number, "group": "G", "from": from,
            "time": self.time_of(number), "text": format!("line {number}") });
        if number % 5 == 4 {
            line["thread"] = (number - 1).into();
        }
        match number {
            0 => line["files"] = json!(["F"]),
            1 => line["pinned"] = true.into(),
            3 => line["edited"] = self.time_of(9).into(),
            6 => line["mentions"] = json!({ "users": ["B"] }),
            7 => line["reply_to"] = 6.into(),
            _ => {}
        }
        line
    }

    fn write(&self, carol: &str, more: Vec<Value>) -> Result<()> {
        let person =
            |(id, user)| json!({ "type": "user", "id": id, "user": user, "email": format!("{id}@example.org") });
        let mut lines: Vec<Value> = [("A", "alice"), ("B", "bob"), ("C", carol)].map(person).into();
        lines.push(json!({ "type": "group", "id": "G", "name": "General", "kind": "work", "history": "since_join" }));
        lines.push(json!({ "type": "membership", "group": "G", "user": "A", "reads_from": self.time_of(1) }));
        lines.push(json!({ "type": "membership", "group": "G", "user": "B" }));
        lines.push(json!({ "type": "file", "id": "F", "path": "files/plan.png" }));
        lines.extend((0..self.messages).map(|number| self.message(number)));
        lines.push(json!({ "type": "reaction", "group": "G", "message": 1, "reaction": "👍", "users": ["A", "B"] }));
        for (days, text) in [(400, "ancient word"), (10, "recent word")] {
            let time = self.now_ms - days * DAY_MS;
            lines.push(json!({ "type": "message", "id": days, "private": ["A", "B"], "from": "A", "time": time, "text": text }));
        }
        write_folder(&self.folder, lines.into_iter().chain(more))?;
        Ok(std::fs::write(self.folder.join("files/plan.png"), content(PICTURE_BYTES, 1))?)
    }

    fn channel(&self) -> Result<ConversationId> {
        let mut reader = FolderReader::open(&self.folder, self.now_ms)?;
        loop {
            if let CheckedLine::Group(group) = reader.read()?.context("a group")? {
                return Ok(group.group.into());
            }
        }
    }
}

async fn messages(raw: &mut Raw, conversation: &str) -> Result<Vec<Value>> {
    let mut events: Vec<Value> = Vec::new();
    loop {
        let after = events.last().map_or(json!(0), |event| event["seq"].clone());
        let page =
            ask(raw, 1, json!({ "type": "history", "conversation": conversation, "after": after, "limit": 100 }))
                .await?;
        events.extend(page["events"].as_array().with_context(|| page.to_string())?.iter().cloned());
        if page["more"] != true {
            return Ok(events.into_iter().filter(|event| event["event"] == "message").collect());
        }
    }
}

fn texts(messages: &[Value]) -> Vec<&str> {
    messages.iter().filter_map(|message| message["body"]["text"].as_str()).collect()
}

/// Kills the command, and then the node under the next one.
async fn import_with_kills(stage: &mut TestStage, team: &OldTeam) -> Result<()> {
    let seed = unix_ms();
    let of = RetentionTarget { app: app(), conversation: Some(team.channel()?) };
    let admin = stage.cluster.admin(1)?;
    let reaches = async |seq: u64| {
        let has_it = async || Ok(admin.retention(&of).await.is_ok_and(|status| status.head >= Some(seq)));
        until(&format!("the channel has {seq} events"), has_it).await
    };
    let third = team.messages / 3;
    let mut first = spawn_import(stage, &team.folder, &["--accept-existing"])?;
    reaches(1 + seed % third).await?;
    first.kill()?;
    first.wait()?;
    // A command that has not reached its node yet gives up at once. It begins its list of people when it has.
    let lists = tempfile::tempdir()?;
    let people = lists.path().join("people.csv");
    let second = spawn_import(stage, &team.folder, &["--people", people.to_str().context("a path")?])?;
    until("the second command has connected", async || Ok(lists.path().read_dir()?.next().is_some())).await?;
    reaches(third + seed / 7 % third).await?;
    stage.cluster.kill(1)?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    report_of(second).await.map(drop).with_context(|| format!("seed {seed}"))
}

async fn check_channel(stage: &TestStage, bob: &mut Raw, team: &OldTeam) -> Result<Vec<Value>> {
    let channel = team.channel()?.to_string();
    let all = messages(bob, &channel).await?;
    let expected: Vec<String> = (0..team.messages).map(|number| format!("line {number}")).collect();
    ensure!(texts(&all) == expected, "each message once, in order: {} of {}", all.len(), team.messages);
    for (number, message) in (0..).zip(&all) {
        let thread = if number % 5 == 4 { all[number as usize - 1]["seq"].clone() } else { Value::Null };
        let is_right = message["time_ms"] == team.time_of(number) && message["thread"] == thread;
        ensure!(is_right && message["imported"] == true, "{message}");
    }
    ensure!(all[1]["pinned"] == true && all[1]["reactions"][0]["count"] == 2 && all[2]["from"] == "carol", "{all:?}");
    ensure!(all[3]["edited_seq"].is_u64() && all[3]["answers"]["count"] == 1, "{}", all[3]);
    ensure!(all[6]["mentions"]["users"][0] == "bob" && all[7]["reply_to"] == all[6]["seq"], "{}", all[7]);
    let file = all[0]["body"]["file"].as_str().context("a file")?;
    let download = address(bob, &channel, all[0]["seq"].as_u64().context("a seq")?, file).await?;
    ensure!(fetched(stage, 1, &download).await?.body == content(PICTURE_BYTES, 1));
    Ok(all)
}

/// The messages in the copy of a user's data.
async fn copy_of(stage: &TestStage, backend: &HttpBackend, name: &str) -> Result<String> {
    let (client, _events) = stage.connect(name, &[1]).await?;
    client.ask_right(Uuid::now_v7(), Right::Access, stage.credentials(name)?).await?;
    let rights = client.rights().await?;
    let path = rights.iter().find_map(|item| item.archive.as_deref()).context("a link")?;
    let (_, _, archive) = backend.fetch_as("GET", path, &[("accept", "text/html")]).await?;
    let mut archive = zip::ZipArchive::new(Cursor::new(archive))?;
    let mut page = String::new();
    archive.by_name("conversations/0001.html")?.read_to_string(&mut page)?;
    Ok(page)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn history_moves_in_once_and_quietly_and_what_was_removed_stays_away() -> Result<()> {
    let mut stage = TestStage::configured(1, 2, "\n[retention]\nsweep_every = \"300ms\"\n").await?;
    let team =
        OldTeam { folder: stage.cluster.dir().join("old"), now_ms: unix_ms(), messages: sized(1_500, 30_000) as u64 };
    team.write("carol", Vec::new())?;
    let folder = team.folder.to_str().context("a path")?;
    let olga = Operator::hired(&stage, "olga", "operator", 1).await?;
    let refused = tests::cli::campanile(&olga.with(&["import", "run", folder])).await?;
    ensure!(refused.code != Some(0) && refused.err.contains("may not do this"), "{refused:?}");

    // Alice and Bob chat already.
    let bob = stage.logged_in("bob", "desk", 1).await?;
    let (alice, events) = stage.connect("alice", &[1]).await?;
    alice.send_text(Target::User(user("bob")), "live word").await?;
    drop((alice, events, bob));
    let backend = HttpBackend::of(&stage, 1).await?;
    let cursor = backend.get("/v1/events").await?["cursor"].as_str().context("a cursor")?.to_owned();
    let unasked = ["import", "run", "--config", &stage.config_file(1), folder];
    tests::cli::refused(&unasked, 1, "bob (B@example.org): the account bob has the same id").await?;
    import_with_kills(&mut stage, &team).await?;

    let mut bob = stage.logged_in("bob", "desk", 1).await?;
    let all = check_channel(&stage, &mut bob, &team).await?;
    let channel = team.channel()?;
    let list = json!({ "type": "recent_conversations" });
    until("the channel is listed", async || Ok(ask(&mut bob, 2, list.clone()).await?["items"][1].is_object())).await?;
    let items = ask(&mut bob, 2, list).await?["items"].take();
    ensure!(items[0]["conversation"] == TALK && items[0]["unread"] == 1, "only the live message is unread: {items}");
    ensure!(items[0]["active_ms"].as_u64() >= Some(team.now_ms), "{items}");
    ensure!(items[1]["unread"] == 0 && items[1]["active_ms"] == team.time_of(team.messages - 1), "{items}");
    ensure!(texts(&messages(&mut bob, TALK).await?) == ["live word", "ancient word", "recent word"]);
    let search = json!({ "type": "search", "text": "word", "conversation": TALK });
    let found = search_all(search, async |page| ask(&mut bob, 3, page).await).await?;
    let hits: Vec<Value> = found["hits"].as_array().context("hits")?.iter().map(|hit| hit["message"].clone()).collect();
    ensure!(texts(&hits) == ["live word", "recent word", "ancient word"], "{found}");
    let feed = backend.get(&format!("/v1/events?wait=0&after={cursor}")).await?;
    ensure!(feed["events"] == json!([]), "the backend hears nothing: {feed}");
    ensure!(copy_of(&stage, &backend, "carol").await?.contains("line 2<"), "also for a former member");
    let of_alice = messages(&mut stage.logged_in("alice", "desk", 1).await?, &channel.to_string()).await?;
    ensure!(texts(&of_alice) == texts(&all[1..]), "Alice reads from when she joined: {:?}", of_alice.first());

    // A later export has one more message from before Alice joined.
    let early =
        json!({ "type": "message", "id": "early", "group": "G", "from": "B", "time": team.time_of(0), "text": "a" });
    team.write("carol", vec![early])?;
    tests::cli::refused(&unasked, 1, "General: members who joined later, such as alice, would read").await?;

    // A message is recalled, a reaction taken back, and Carol is erased.
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let seq_of = |number: usize| all[number]["seq"].as_u64().context("a seq");
    alice.recall(channel.clone(), seq_of(6)?).await?;
    alice.react(channel.clone(), seq_of(1)?, "👍", false).await?;
    let admin = stage.cluster.admin(1)?;
    admin.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    admin.post::<Value>("/v1/privacy/erasures/main/carol", &json!({})).await?;
    let hers = json!({ "type": "history", "conversation": channel, "after": seq_of(1)?, "limit": 1 });
    until("carol is erased", async || Ok(ask(&mut bob, 1, hers.clone()).await?["events"][0]["recalled"].is_object()))
        .await?;

    // A month later the source has more, and calls Carol by another name.
    let time = team.now_ms - DAY_MS;
    let answer = |id, from| json!({ "type": "message", "id": id, "group": "G", "from": from, "time": time, "text": id, "thread": 3 });
    let reaction = json!({ "type": "reaction", "group": "G", "message": 7, "reaction": "🎉", "users": ["B", "C"] });
    team.write("caroline", vec![answer("late", "A"), answer("revived", "C"), reaction])?;
    ask(&mut bob, 4, json!({ "type": "resume", "have": [] })).await?;
    let people = stage.cluster.dir().join("people.csv").display().to_string();
    let config = stage.config_file(1);
    let report: Value = serde_json::from_str(
        &done(&["import", "run", "--config", &config, folder, "--people", &people, "--json"]).await?,
    )?;
    let added = json!({ "users": 0, "groups": 0, "members": 0, "messages": 1, "edits": 0, "reactions": 1, "pins": 0, "files": 0 });
    ensure!(report["added"] == added, "{report}");
    while bob.frame().await?["body"]["text"] != "late" {}
    let now = messages(&mut bob, &channel.to_string()).await?;
    ensure!(now.len() == all.len() + 1 && now[3]["answers"]["count"] == 2, "{}", now[3]);
    ensure!(
        now[2]["body"].is_null() && now[6]["body"].is_null() && now[1]["reactions"][0]["count"] == 1,
        "{:?}",
        &now[..7]
    );
    let passwords = stage.cluster.dir().join("passwords.csv").display().to_string();
    done(&["user", "import", "--config", &config, &people, "--passwords", &passwords, "--yes"]).await?;
    ensure!(std::fs::read_to_string(&passwords)?.lines().count() == 3, "a password each for Alice and Bob");

    // Retention goes by each message's own time, also behind younger ones.
    let policy = Some(RetentionLimits { max_age_ms: Some(365 * DAY_MS), max_count: None });
    admin.call(&RetentionChange { app: app(), conversation: None, policy }).await?;
    until("the old message expires", async || {
        Ok(texts(&messages(&mut bob, TALK).await?) == ["live word", "recent word"])
    })
    .await?;
    let again = report_of(spawn_import(&stage, &team.folder, &[])?).await?;
    ensure!(again["added"]["messages"] == 0, "{again}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn later_imports_show_members_what_was_sent_since_they_joined() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let team = OldTeam { folder: stage.cluster.dir().join("old"), now_ms: unix_ms(), messages: 0 };
    let joins = [("ann", 1), ("bob", 2), ("cleo", 4), ("dora", 5)];
    let import = async |members: usize, history: Vec<Value>| {
        let mut lines = Vec::from(joins.map(|(name, _)| json!({ "type": "user", "id": name, "user": name })));
        lines.push(json!({ "type": "group", "id": "G", "name": "General", "kind": "work", "history": "since_join" }));
        for &(name, first) in &joins[..members] {
            lines.push(json!({ "type": "membership", "group": "G", "user": name, "reads_from": team.time_of(first) }));
        }
        write_folder(&team.folder, lines.into_iter().chain(history))?;
        report_of(spawn_import(&stage, &team.folder, &[])?).await
    };
    let line = |number: u64| {
        json!({ "type": "message", "id": number, "group": "G", "from": "ann", "time": team.time_of(number),
            "text": number.to_string() })
    };
    import(2, vec![line(1), line(2)]).await?;
    // Bob is not shown the edit of a message from before he joined, so that is no reason to stop.
    let mut edited = line(1);
    edited["edited"] = team.time_of(3).into();
    let report = import(3, vec![edited, line(2), line(3), line(4)]).await?;
    ensure!(report["added"]["edits"] == 1, "{report}");
    // This export has nothing from before Dora joined.
    import(4, vec![line(5)]).await?;

    let channel = team.channel()?.to_string();
    for (name, expected) in [("bob", "2345"), ("cleo", "45"), ("dora", "5")] {
        let read = messages(&mut stage.logged_in(name, "desk", 1).await?, &channel).await?;
        ensure!(texts(&read).concat() == expected, "{name}: {read:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_import_goes_on_with_another_export() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let team = OldTeam { folder: stage.cluster.dir().join("old"), now_ms: unix_ms(), messages: 0 };
    let people = ["ann", "bob"].map(|name| json!({ "type": "user", "id": name, "user": name }));
    write_folder(&team.folder, people.clone())?;
    report_of(spawn_import(&stage, &team.folder, &[])?).await?;
    // The messages of every other group are closer together than clocks may differ.
    let time_of = |group: usize, digit: char| team.time_of(0) + [10_000, 100_000][group % 2] * u64::from(digit);
    let export = |group: usize, digits: &str, joins: char| {
        let time_of = |digit| time_of(group, digit);
        let mut lines = people.to_vec();
        lines.push(json!({ "type": "group", "id": group, "name": "All", "kind": "work", "history": "since_join" }));
        lines.push(json!({ "type": "membership", "group": group, "user": "bob", "reads_from": time_of(joins) }));
        lines.extend(digits.chars().map(|digit| {
            json!({ "type": "message", "id": digit, "group": group, "from": "ann", "time": time_of(digit), "text": digit })
        }));
        write_folder(&team.folder, lines)
    };
    let mut bob = stage.logged_in("bob", "desk", 1).await?;
    // Each digit is a message with that time. A row has the messages that the first run stored (`|` is Bob's place, for
    // the time 5), the messages of the second export, the time at which Bob joins in it, and the messages that he reads.
    // Hiding an old message also hides all messages that are stored before it.
    let rows = [
        ("24|68", "24689", '5', "689"),
        ("24|68", "4689", '5', "689"),
        ("24|68", "2689", '5', "689"),
        ("24|68", "9", '5', "689"),
        ("24|68", "24689", '6', "689"),
        ("24", "24689", '5', "689"),
        ("24", "689", '5', "689"),
        ("24|68", "234689", '5', "9"),
        ("24|68", "24689", '7', "9"),
        ("2|64", "2649", '5', "9"),
        ("2|648", "269", '5', "9"),
    ];
    for (group, (stored, digits, joins, expected)) in rows.into_iter().flat_map(|row| [row; 2]).enumerate() {
        export(group, &stored.replace('|', ""), '5')?;
        let mut reader = FolderReader::open(&team.folder, team.now_ms)?;
        let mut lines = Vec::new();
        while let Some(line) = reader.read()? {
            if let CheckedLine::Group(group) = line {
                lines.push(PartLine::Group(group));
            } else if let CheckedLine::Message(message) = line {
                lines.push(PartLine::Message(message));
            }
        }
        if let Some(place) = stored.find('|') {
            lines.insert(1 + place, PartLine::JoinsLater { user: user("bob"), reads_from_ms: time_of(group, '5') });
        }
        let part = serde_json::to_vec(&HistoryPart { lines, ..HistoryPart::default() })?;
        let channel = team.channel()?;
        stage.cluster.admin(1)?.import_history(&app(), &channel, &part).await?;

        export(group, digits, joins)?;
        report_of(spawn_import(&stage, &team.folder, &[])?).await?;
        let read = messages(&mut bob, &channel.to_string()).await?;
        ensure!(texts(&read).concat() == expected, "{stored}, then {digits} from {joins}: {:?}", texts(&read));
    }
    Ok(())
}

/// A Mattermost server with the channel `hr`, in which the first person writes at these times. Those who have left are no
/// members.
fn mattermost(kind: &str, addresses: &[&str], left: &[&str], times_ms: &[u64]) -> String {
    let name = |address: &str| address.split('@').next().unwrap_or_default().to_owned();
    let mut lines = vec![json!({ "type": "channel", "channel": { "team": "staff", "name": "hr", "type": kind } })];
    let teams = json!([{ "name": "staff", "channels": [{ "name": "hr" }] }]);
    for &address in addresses {
        lines.push(json!({ "type": "user", "user": { "username": name(address), "email": address, "teams": teams } }));
    }
    for &address in left {
        lines.push(json!({ "type": "user", "user": { "username": name(address), "email": address, "delete_at": 1 } }));
    }
    for &time_ms in times_ms {
        let post = json!({ "team": "staff", "channel": "hr", "user": name(addresses[0]), "message": "hello",
            "create_at": 1_700_000_000_000 + time_ms });
        lines.push(json!({ "type": "post", "post": post }));
    }
    lines.iter().map(Value::to_string).collect::<Vec<_>>().join("\n")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_gives_nothing_to_strangers_without_the_word_of_the_administrator() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let config = stage.config_file(1);
    let path = |name: &str| stage.cluster.dir().join(name).display().to_string();
    let convert = async |export: &str, folder: &str, more: &[&str]| {
        let [file, folder] = [path("export.jsonl"), path(folder)];
        std::fs::write(&file, export)?;
        done(&[&["import", "convert", "mattermost", &file, "--to", &folder][..], more].concat()).await
    };
    let stops =
        async |folder: &str, why: &str| refused(&["import", "run", "--config", &config, &path(folder)], 1, why).await;
    let imports =
        async |folder: &str, more: &[&str]| report_of(spawn_import(&stage, Path::new(&path(folder)), more)?).await;
    let [alex, ben, cleo] = ["alex@north.example", "ben@north.example", "cleo@north.example"];
    convert(&mattermost("O", &[alex, ben, cleo], &[], &[1]), "north", &[]).await?;
    imports("north", &[]).await?;

    // Other servers have a channel or a user of the same name. Cleo works at two of them.
    convert(&mattermost("O", &["dora@west.example"], &[], &[2]), "west", &[]).await?;
    stops("west", "hr: it has another history here").await?;
    let south = mattermost("P", &["alex@south.example", cleo], &[], &[3]);
    convert(&south, "south", &[]).await?;
    stops("south", "the account alex was imported for this person with another mail address").await?;
    convert(&south, "south", &["--source", "south"]).await?;
    stops("south", "the account alex has the same id").await?;
    std::fs::write(path("south/user-ids.txt"), "alex alex-south\ncleo cleo-south\n")?;
    convert(&south, "south", &[]).await?;
    stops("south", "the account cleo has the same mail address").await?;
    let report = imports("south", &["--domain", "north.example"]).await?;
    ensure!(["users", "groups", "messages"].iter().all(|what| report["added"][*what] == 1), "{report}");
    ensure!(report["other_ids"] == json!({ "cleo-south": "cleo" }), "{report}");

    // The first channel becomes private, and Ben leaves. The channel only matters with a new message.
    convert(&mattermost("P", &[alex], &[ben], &[1]), "later", &[]).await?;
    stops("later", "ben is deactivated at the source, and active here").await?;
    HttpBackend::of(&stage, 1).await?.done("POST", "/v1/users/ben/deactivate", None).await?;
    ensure!(imports("later", &[]).await?["added"]["messages"] == 0);
    convert(&mattermost("P", &[alex], &[ben], &[1, 4]), "later", &[]).await?;
    stops("later", "hr: it is easier to join here than at the source; members only here: cleo").await?;
    ensure!(imports("later", &["--accept-readers"]).await?["added"]["messages"] == 1);

    // A new address is confirmed once.
    convert(&mattermost("P", &["alex@new.example"], &[], &[1, 4]), "later", &[]).await?;
    imports("later", &["--accept-existing"]).await?;
    imports("later", &[]).await?;
    let records: Value = stage.cluster.admin(1)?.get("/v1/security/log?limit=1000&reason=tests").await?;
    for by in ["by=address", "by=accept_readers", "by=accept_existing"] {
        ensure!(records.to_string().contains(by), "{by}: {records}");
    }
    Ok(())
}

/// Channels one after the other, the first with half of all messages. One message in a hundred has a file, one in ten
/// is an answer, and one in twenty has a reaction.
fn write_company(folder: &Path, messages: usize) -> Result<()> {
    const PEOPLE: usize = 30;
    let first_ms = unix_ms() - 1_000 * DAY_MS;
    let channels = sized(3, 50);
    let channel_of =
        |number: usize| (2 * number).saturating_sub(messages) * (channels - 1) / messages + 2 * number / messages;
    let people = (0..PEOPLE).map(|id| json!({ "type": "user", "id": id, "user": format!("person{id}") }));
    let groups = (0..channels).flat_map(|id| {
        let members = (0..PEOPLE).map(move |user| json!({ "type": "membership", "group": id, "user": user }));
        std::iter::once(json!({ "type": "group", "id": id, "name": format!("Channel {id}") })).chain(members)
    });
    let history = (0..messages).flat_map(|id| {
        let group = channel_of(id);
        let text = format!("This is message {id}, about as long as what people write to each other at work.");
        let time = first_ms + id as u64 * 60_000;
        let mut line =
            json!({ "type": "message", "id": id, "group": group, "from": id % PEOPLE, "time": time, "text": text });
        if id % 10 == 9 && channel_of(id - 5) == group {
            line["thread"] = (id - 5).into();
        }
        let file =
            id.is_multiple_of(100).then(|| json!({ "type": "file", "id": id, "path": format!("files/{id}.png") }));
        if file.is_some() {
            line["files"] = json!([id]);
        }
        let reaction = || json!({ "type": "reaction", "group": group, "message": id, "reaction": "👍", "users": [1] });
        [file, Some(line), id.is_multiple_of(20).then(reaction)].into_iter().flatten()
    });
    write_folder(folder, people.chain(groups).chain(history))?;
    let file = content(30_000, 2);
    (0..messages).step_by(100).try_for_each(|id| Ok(std::fs::write(folder.join(format!("files/{id}.png")), &file)?))
}

/// Sends messages until `is_over`, and describes the times until their acks.
async fn chat_latency(client: &campanile_client::Client, mut is_over: impl FnMut(usize) -> bool) -> Result<String> {
    let mut times: Vec<Duration> = Vec::new();
    while times.is_empty() || !is_over(times.len()) {
        let sent = Instant::now();
        client.send_text(Target::User(user("bob")), "still here").await?;
        times.push(sent.elapsed());
        breath().await;
    }
    times.sort_unstable();
    let at = |percent: usize| times[(times.len() - 1) * percent / 100];
    Ok(format!("median {:.1?}, 99 % {:.1?}, slowest {:.1?}", at(50), at(99), at(100)))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_million_messages_move_in_while_people_chat() -> Result<()> {
    let stage = TestStage::start(1, sized(2, 16) as u16).await?;
    let messages = sized(1_000, 1_000_000);
    let folder = stage.cluster.dir().join("company");
    write_company(&folder, messages)?;
    let _bob = stage.logged_in("bob", "desk", 1).await?;
    let (alice, mut events) = stage.connect("alice", &[1]).await?;
    tokio::spawn(async move { while events.next().await.is_some() {} });
    let before = chat_latency(&alice, |sent| sent >= sized(5, 300)).await?;

    let started = Instant::now();
    let import = spawn_import(&stage, &folder, &[])?;
    let node = WatchedProcess { name: "node".to_owned(), pid: stage.cluster.pid(1).context("the node runs")? };
    let command = WatchedProcess { name: "command".to_owned(), pid: import.id() };
    let took = Cell::new(None);
    let mut memory: Vec<[u64; 2]> = Vec::new();
    let sample = |sent: usize| {
        if let (1, Ok(node), Ok(command)) = (sent % 10, node.usage(), command.usage()) {
            memory.push([node.resident_bytes >> 20, command.resident_bytes >> 20]);
        }
        took.get().is_some()
    };
    let ended = async {
        let report = report_of(import).await;
        took.set(Some(started.elapsed()));
        report
    };
    let (report, during) = tokio::try_join!(ended, chat_latency(&alice, sample))?;
    let added = &report["added"];
    ensure!(
        added["messages"] == messages && added["files"] == messages / 100 && added["reactions"] == messages / 20,
        "{report}"
    );

    let took = took.get().context("the import has ended")?;
    let record = |what: &str, value: String| figure(format!("import of {messages} messages: {what}"), value);
    record("time to an ack before it", before)?;
    record("time to an ack during it", during)?;
    for (process, name) in ["node", "command"].into_iter().enumerate() {
        let quarters = memory.chunks(memory.len().div_ceil(4).max(1));
        let most: Vec<u64> = quarters.filter_map(|samples| samples.iter().map(|both| both[process]).max()).collect();
        record(&format!("memory of the {name} in each quarter"), format!("{most:?} MiB"))?;
    }
    bound(&format!("import of {messages} messages with {} files", messages / 100), took, ..Duration::from_secs(600))
}

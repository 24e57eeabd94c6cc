//! Alice prepares a greeting for 3 a.m. of the night in which the clocks change, with `faketime` around the real binary.

use std::io::Read;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientEvent, Events, Range, RequestError};
use chat::app::AppChange;
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, DeviceId};
use chat::privacy::Right;
use chat::wire::{Credentials, DueTime, LaterState, Target};
use node_base::clock::{rfc3339, unix_ms};
use node_control::local::find_binary;
use serde_json::{Value, json};
use tests::attachments::{address, ask, brought, client, content, fetched, file_of};
use tests::cli::done;
use tests::faketime::{ahead, library};
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::scheduled::{HOUR_MS, between, messages, new_id, text_to};
use tests::{DEADLINE, TestStage, app, until, user};
use tokio::time::timeout;
use uuid::Uuid;

const PASSWORD: &str = "correct horse battery";

const DAY_MS: u64 = 24 * HOUR_MS;

const ZONE: &str = "Europe/Berlin";

/// A night in which the clocks change in Berlin, more than a month from now: its date, and the instant of 3 a.m.
fn night_of_change() -> Result<(String, u64)> {
    let mut sundays = (unix_ms() / DAY_MS + 35..).filter(|day| day % 7 == 3).take(53);
    let found = sundays.find_map(|day| {
        let date = rfc3339(day * DAY_MS)[..10].to_owned();
        let utc_hour = match &date[5..7] {
            "03" => 1,
            "10" => 2,
            _ => return None,
        };
        (&date[8..] >= "25").then_some((date, day * DAY_MS + utc_hour * HOUR_MS))
    });
    found.context("clocks change twice a year")
}

fn password(name: &str) -> Credentials {
    Credentials::Password { app: app(), user: user(name), password: PASSWORD.to_owned() }
}

fn is_too_late<T>(result: Result<T, RequestError>) -> bool {
    matches!(result, Err(RequestError::Rejected { error, .. }) if error.code == ErrorCode::TooLate.number())
}

async fn hears_of_a_change(events: &mut Events) -> Result<()> {
    let heard = async {
        while !matches!(events.next().await.context("the client ended")?, ClientEvent::LaterChanged) {}
        anyhow::Ok(())
    };
    timeout(DEADLINE, heard).await.context("the other device hears nothing")?
}

/// One node whose clock can be set, and what Alice has prepared on it.
struct Night {
    stage: TestStage,
    backend: HttpBackend,
    library: String,
    binary: PathBuf,
    date: String,
    at_ms: u64,
    greeting: ClientMsgId,
    card: ClientMsgId,
    withdrawn: ClientMsgId,
    unwelcome: ClientMsgId,
    reminder: ClientMsgId,
    /// Due two days after the others.
    last: ClientMsgId,
    broadcast: Value,
}

impl Night {
    async fn before(library: String) -> Result<Self> {
        let stage = TestStage::configured(1, 2, "\n[retention]\nsweep_every = \"200ms\"\n").await?;
        let backend = HttpBackend::of(&stage, 1).await?;
        let users = ["alice", "bob", "carol"].map(|name| json!({ "user": name, "password": PASSWORD }));
        backend.done("POST", "/v1/users/import", Some(json!({ "users": users }))).await?;
        stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
        let binary = find_binary().context("the program is built")?;
        let (date, at_ms) = night_of_change()?;
        let [greeting, card, withdrawn, unwelcome, reminder, last] = std::array::from_fn(|_| new_id());
        let broadcast = json!({ "id": Uuid::now_v7(), "body": { "kind": "text", "text": "Clocks change soon" } });
        Ok(Self {
            stage,
            backend,
            library,
            binary,
            date,
            at_ms,
            greeting,
            card,
            withdrawn,
            unwelcome,
            reminder,
            last,
            broadcast,
        })
    }

    fn three_in_the_morning(&self) -> DueTime {
        DueTime::local(format!("{}T03:00", self.date), ZONE)
    }

    /// Logs in with a password, because tokens of the real time have expired on the node.
    async fn device(&self, name: &str, device: &str) -> Result<(Client, Events)> {
        let mut options = self.stage.options(name, &[1])?;
        options.auth = password(name).into();
        options.device.id = DeviceId::new(device)?;
        Ok(Client::connect(options).await?)
    }

    async fn raw(&self, name: &str) -> Result<Raw> {
        let mut raw = Raw::connect(&self.stage.cluster.client_url(1)?, self.stage.cluster.ca_pem()).await?;
        let device = json!({ "id": "tablet", "platform": "test" });
        let hello = ask(&mut raw, 1, json!({ "type": "login", "auth": password(name), "device": device })).await?;
        ensure!(hello["type"] == "hello", "{hello}");
        Ok(raw)
    }

    /// Kills the node, and starts it again a few seconds before `at_ms`.
    async fn restart_before(&mut self, at_ms: u64) -> Result<()> {
        let by_s = (at_ms - unix_ms()) / 1_000 - 4;
        self.stage.cluster.kill(1)?;
        let program = ahead(self.stage.cluster.dir(), &self.library, &self.binary, &by_s.to_string())?;
        self.stage.cluster.use_binary(program);
        self.stage.cluster.start(1)?;
        self.stage.cluster.wait_ready(1, DEADLINE).await?;
        done(&["node", "confirm-time", "--config", &self.stage.config_file(1), "--yes"]).await?;
        Ok(())
    }

    async fn alice_schedules_on_two_devices(&self) -> Result<()> {
        let (phone, _events) = self.device("alice", "phone").await?;
        let (laptop, mut on_laptop) = self.device("alice", "laptop").await?;
        let (bob, _bobs) = self.device("bob", "phone").await?;
        ensure!(laptop.later().await?.is_empty());
        let when = self.three_in_the_morning();
        let item = phone.schedule(self.greeting, when.clone(), text_to("bob", "Hapy birthday")).await?;
        assert_eq!((item.when.at_ms, item.state), (Some(self.at_ms), LaterState::Waiting));
        hears_of_a_change(&mut on_laptop).await?;
        let mut item = laptop.later().await?.pop().context("the laptop has the greeting")?;
        item.message = Some(text_to("bob", "Happy birthday"));
        let changed = laptop.change_later(item).await?;
        // A late repeat of the first request does not undo the change.
        assert_eq!(phone.schedule(self.greeting, when.clone(), text_to("bob", "Hapy birthday")).await?, changed);

        phone.schedule(self.withdrawn, when.clone(), text_to("bob", "You are old")).await?;
        ensure!(bob.later().await?.is_empty() && is_too_late(bob.withdraw_later(self.withdrawn).await));
        assert_eq!(self.backend.get("/v1/users/alice/scheduled").await?["items"], json!([]));
        laptop.withdraw_later(self.withdrawn).await?;
        ensure!(is_too_late(phone.schedule(new_id(), DueTime::at(1_000), text_to("bob", "yesterday")).await));
        let nowhere = DueTime::local(format!("{}T03:00", self.date), "Europe/Atlantis");
        ensure!(phone.schedule(new_id(), nowhere, text_to("bob", "lost")).await.is_err());

        phone.schedule(self.unwelcome, when.clone(), text_to("carol", "Still friends?")).await?;
        self.device("carol", "phone").await?.0.block(user("alice")).await?;
        phone.schedule(self.last, DueTime::at(self.at_ms + 2 * DAY_MS), text_to("bob", "How was the party?")).await?;

        let mut tablet = self.raw("alice").await?;
        let url = brought(&client(&self.stage, 1)?, &mut tablet, &content(5_000, 7)).await?;
        let body = json!({ "kind": "file", "file": url, "name": "card.bin", "type": "application/zip" });
        let message = json!({ "to": { "user": "bob" }, "body": body });
        let card = json!({ "type": "schedule", "later_id": self.card, "when": when, "message": message });
        let answer = ask(&mut tablet, 2, card).await?;
        ensure!(answer["item"]["state"] == "waiting", "{answer}");
        Ok(())
    }

    async fn alice_keeps_what_bob_says(&self) -> Result<()> {
        let (alice, _events) = self.device("alice", "phone").await?;
        let (bob, _bobs) = self.device("bob", "phone").await?;
        let recipe = bob.send_text(Target::User(user("alice")), "Three eggs").await?;
        let secret = bob.send_text(Target::User(user("alice")), "The key is under the mat").await?;
        let talk = recipe.conversation;
        alice.remind(self.reminder, self.three_in_the_morning(), talk.clone(), recipe.seq, "bake the cake").await?;
        alice.save(talk.clone(), recipe.seq, "recipe").await?;
        let note = alice.save(talk.clone(), secret.seq, "").await?;
        let has_message = async || -> Result<Vec<(u64, bool)>> {
            Ok(alice.saved(None).await?.items.iter().map(|item| (item.seq, item.event.is_some())).collect())
        };
        assert_eq!(has_message().await?, [(secret.seq, true), (recipe.seq, true)]);
        bob.recall(talk.clone(), secret.seq).await?;
        assert_eq!(has_message().await?, [(secret.seq, false), (recipe.seq, true)]);
        alice.recall(between("alice", "alice"), note).await?;
        assert_eq!(has_message().await?, [(recipe.seq, true)]);

        let (carol, _carols) = self.device("carol", "phone").await?;
        carol.save(talk.clone(), recipe.seq, "").await?;
        ensure!(carol.saved(None).await?.items[0].event.is_none(), "a reference gives no right to read");
        ensure!(carol.remind(new_id(), self.three_in_the_morning(), talk, recipe.seq, "").await.is_err());
        Ok(())
    }

    async fn the_app_broadcasts(&self) -> Result<()> {
        until("all three have the broadcast", async || {
            let progress = self.backend.done("POST", "/v1/broadcasts", Some(self.broadcast.clone())).await?;
            Ok(progress["state"] == "finished" && progress["sent"] == 3)
        })
        .await
    }

    async fn everything_is_due_once(&self) -> Result<()> {
        let (alice, _events) = self.device("alice", "laptop").await?;
        let (bob, _bobs) = self.device("bob", "phone").await?;
        let mut expected =
            [(self.unwelcome, LaterState::Failed), (self.reminder, LaterState::Due), (self.last, LaterState::Waiting)];
        expected.sort_by_key(|(id, _)| id.0);
        until("the night's items are carried out", async || {
            let mut states: Vec<_> = alice.later().await?.iter().map(|item| (item.later_id, item.state)).collect();
            states.sort_by_key(|(id, _)| id.0);
            Ok(states == expected)
        })
        .await?;
        let greetings = messages(&bob, between("alice", "bob"), self.greeting).await?;
        ensure!(greetings.len() == 1 && greetings[0].time_ms >= self.at_ms, "{greetings:?}");
        assert_eq!(json!(greetings[0])["body"]["text"], "Happy birthday");
        ensure!(messages(&bob, between("alice", "bob"), self.withdrawn).await?.is_empty());
        ensure!(is_too_late(alice.withdraw_later(self.greeting).await));

        let seq = messages(&bob, between("alice", "bob"), self.card).await?.first().context("the card")?.seq;
        let mut tablet = self.raw("bob").await?;
        let file = file_of(&mut tablet, "p:alice:bob", seq).await?;
        let card = fetched(&self.stage, 1, &address(&mut tablet, "p:alice:bob", seq, &file).await?).await?;
        ensure!(card.body == content(5_000, 7), "the card has waited with its message: {}", card.status);

        let items = json!(alice.later().await?);
        let item = |id: ClientMsgId| items.as_array()?.iter().find(|item| item["later_id"] == json!(id));
        assert_eq!(item(self.unwelcome).context("the failed message")?["error"], "not_accepted");
        assert_eq!(item(self.reminder).context("the reminder")?["reminder"]["event"]["body"]["text"], "Three eggs");
        for id in [self.unwelcome, self.reminder] {
            until("Alice is told", async || Ok(messages(&alice, between("alice", "system"), id).await?.len() == 1))
                .await?;
        }

        // More than a month has passed since the broadcast.
        let repeat = self.backend.done("POST", "/v1/broadcasts", Some(self.broadcast.clone())).await?;
        ensure!(repeat["duplicate"] == true && repeat["state"] == "finished", "{repeat}");
        assert_eq!(bob.history(between("bob", "system"), Range::After(0)).await?.head, 1);
        Ok(())
    }

    async fn alice_takes_her_copy_and_leaves(&self) -> Result<()> {
        let (alice, _events) = self.device("alice", "phone").await?;
        let (bob, _bobs) = self.device("bob", "phone").await?;
        let greeting = messages(&bob, between("alice", "bob"), self.greeting).await?.remove(0);
        bob.save(greeting.conversation, greeting.seq, "").await?;

        let asked = alice.ask_right(Uuid::now_v7(), Right::Access, password("alice")).await?;
        let (_, archive) = self.backend.fetch(&asked.archive.context("an address")?).await?;
        let mut copy = String::new();
        for entry in tar::Archive::new(&archive[..]).entries()? {
            let mut entry = entry?;
            if entry.path()?.ends_with("later.ndjson") {
                entry.read_to_string(&mut copy)?;
            }
        }
        ensure!(copy.contains("How was the party?") && copy.contains("bake the cake"), "{copy}");

        let asked = alice.ask_right(Uuid::now_v7(), Right::Deletion, password("alice")).await?;
        let certificate = asked.certificate.context("an address")?;
        until("Alice is erased", async || Ok(self.backend.fetch(&certificate).await?.0 == 200)).await?;
        until("Bob's saved message has lost her words", async || {
            Ok(bob.saved(None).await?.items.first().is_some_and(|item| item.event.is_none()))
        })
        .await
    }

    /// The app's own message is due after Alice's last one, so its arrival shows that hers will not come.
    async fn nothing_comes_from_the_erased(&mut self) -> Result<()> {
        let at_ms = self.at_ms + 2 * DAY_MS;
        let id = new_id();
        let body = json!({ "kind": "text", "text": "Good morning" });
        let message = json!({ "to": { "user": "bob" }, "body": body, "when": { "at_ms": at_ms + 1_000 } });
        self.backend.done("PUT", &format!("/v1/users/system/scheduled/{}", id.0), Some(message.clone())).await?;
        let spare = format!("/v1/users/system/scheduled/{}", Uuid::now_v7());
        self.backend.done("PUT", &spare, Some(message)).await?;
        self.backend.done("DELETE", &spare, None).await?;
        self.backend.refused("DELETE", &spare, None, 409, "too_late").await?;
        let listed = self.backend.get("/v1/users/system/scheduled").await?;
        ensure!(listed["items"][0]["later_id"] == json!(id) && listed["items"][1].is_null(), "{listed}");

        self.restart_before(at_ms).await?;
        let (bob, _bobs) = self.device("bob", "phone").await?;
        until("the app's message", async || Ok(messages(&bob, between("bob", "system"), id).await?.len() == 1)).await?;
        ensure!(messages(&bob, between("alice", "bob"), self.last).await?.is_empty());
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_greeting_arrives_once_at_three_in_the_night_when_the_clocks_change() -> Result<()> {
    let library = library()?;
    let mut night = Night::before(library).await?;
    night.alice_schedules_on_two_devices().await?;
    night.alice_keeps_what_bob_says().await?;
    night.the_app_broadcasts().await?;
    night.restart_before(night.at_ms).await?;
    night.everything_is_due_once().await?;
    night.alice_takes_her_copy_and_leaves().await?;
    night.nothing_comes_from_the_erased().await
}

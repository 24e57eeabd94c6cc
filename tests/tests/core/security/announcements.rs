//! An officer declares a leak and says what happened; others approve; and every inbox has exactly that text.

use std::io::Write;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use campanile_client::{ClientEvent, Events};
use chat::ids::KeyId;
use chat::staff::StaffRole;
use chat::wire::{Body, EventContent};
use node_control::local::LocalCluster;
use node_control::staff::{AddStaff, CreatedStaff};
use serde_json::{Value, json};
use tests::http::{HttpAnswer, HttpBackend};
use tests::person::publish;
use tests::slow_mail::SlowMailServer;
use tests::{DEADLINE, TestStage, until};
use tokio::time::timeout;

use crate::accounts::password_reset::body_of;

const INCIDENT: &str = "/v1/incidents/1";
const ENGLISH: (&str, &str) =
    ("A laptop was stolen", "It held your name and your number.\n\nBe careful with calls about your account.\n");
const CHINESE: (&str, &str) = ("一台笔记本电脑被盗", "其中有您的姓名和电话号码。\n\n请警惕有关您账号的来电。\n");

const NAMES: [&str; 3] = ["alice", "bob", "carol"];

/// One node that sends mail, and the console of three officers.
struct Office {
    stage: TestStage,
    mail: SlowMailServer,
    officers: [HttpBackend; 3],
}

impl Office {
    async fn open() -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let mut cluster = LocalCluster::init(&dir.path().join("cluster"), 1, 1, 0)?;
        cluster.enable_playbooks();
        let node = cluster.dir().join("node-1");
        let mail = SlowMailServer::start(Duration::ZERO).await?;
        let config = format!(
            "\n[notify]\nservice = \"Bell\"\n[notify.mail]\nserver = \"127.0.0.1:{}\"\ntls = false\n\
             from = \"Bell <security@bell.example>\"\n",
            mail.port
        );
        let file = node.join("campanile.toml");
        std::fs::OpenOptions::new().append(true).open(file)?.write_all(config.as_bytes())?;
        let stage = TestStage::of(cluster, dir).await?;
        let mut officers = Vec::new();
        for name in ["ann", "ben", "cleo"] {
            let roles = [StaffRole::Security].into();
            let wanted = AddStaff { name: KeyId::new(name)?, roles, of_app: None, lifetime_ms: 3_600_000 };
            let made: CreatedStaff = stage.cluster.admin(1)?.post("/v1/staff", &wanted).await?;
            officers.push(HttpBackend::new(&stage.cluster.admin_url(1)?, stage.cluster.ca_pem(), &made.token)?);
        }
        let officers = officers.try_into().map_err(|_| anyhow::anyhow!("three officers"))?;
        Ok(Self { stage, mail, officers })
    }

    /// A step as the console shows it, if it has this status.
    async fn step(&self, step: &str, status: &str) -> Result<Option<Value>> {
        let view = self.officers[0].ask("GET", INCIDENT, None).await?.body;
        let runs = view["runs"].as_array().context("runs")?.iter();
        let mut steps = runs.flat_map(|run| run["steps"].as_array().into_iter().flatten());
        Ok(steps.find(|one| one["id"] == step && one["status"] == status).cloned())
    }

    /// The notice of a step that waits for approval.
    async fn waiting(&self, step: &str) -> Result<Value> {
        until("the notice waits for approval", async || Ok(self.step(step, "asking").await?.is_some())).await?;
        Ok(self.step(step, "asking").await?.context("it waits")?["notice"].take())
    }

    /// Approves what `notice` shows.
    async fn approve(&self, officer: usize, step: &str, notice: &Value) -> Result<HttpAnswer> {
        let answer = json!({
            "run": "pb.declared", "step": step, "approve": true, "reason": "it is true", "text": notice["sha256"],
        });
        self.officers[officer].ask("POST", &format!("{INCIDENT}/answer"), Some(answer)).await
    }

    async fn write(&self, draft: &str, (subject, body): (&str, &str)) -> Result<()> {
        let edit = json!({ "subject": subject, "body": body });
        let done = self.officers[0].ask("PUT", &format!("{INCIDENT}/drafts/{draft}"), Some(edit)).await?;
        ensure!(done.status == 200, "{done:?}");
        Ok(())
    }

    /// Waits for the end of a step. Returns the mails since the first `skip`, ordered by their recipients.
    async fn mails_after(&self, step: &str, skip: usize) -> Result<Vec<ReceivedMail>> {
        until("the step is done", async || Ok(self.step(step, "done").await?.is_some())).await?;
        let mut mails = self.mail.addressed_texts().split_off(skip);
        mails.sort();
        mails.into_iter().map(|(to, mail)| ReceivedMail::parse(to, &mail)).collect()
    }
}

#[derive(Debug, PartialEq)]
struct ReceivedMail {
    to: String,
    subject: String,
    body: String,
}

impl ReceivedMail {
    fn new(user: &str, (subject, body): (&str, &str)) -> Self {
        Self { to: format!("{user}@example.org"), subject: subject.to_owned(), body: body.trim_end().to_owned() }
    }

    fn parse(to: String, mail: &str) -> Result<Self> {
        let subject = mail.lines().find_map(|line| line.strip_prefix("Subject: ")).context("a subject")?;
        let subject = match subject.strip_prefix("=?utf-8?b?").and_then(|word| word.strip_suffix("?=")) {
            Some(encoded) => String::from_utf8(STANDARD.decode(encoded)?)?,
            None => subject.to_owned(),
        };
        Ok(Self { to, subject, body: body_of(mail)?.replace("\r\n", "\n").trim_end().to_owned() })
    }
}

/// The next message that the service sends in the app.
async fn message(events: &mut Events) -> Result<String> {
    let found = async {
        loop {
            if let ClientEvent::Event(event) = events.next().await.context("the client ended")?
                && let EventContent::Message { body: Some(Body::Text { text }), .. } = event.content
            {
                return anyhow::Ok(text);
            }
        }
    };
    timeout(DEADLINE, found).await.context("no notice arrives")?
}

/// A notice as a message in the app.
fn in_app((subject, body): (&str, &str)) -> String {
    format!("{subject}\n\n{}", body.trim())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_inbox_has_exactly_the_text_that_was_approved_in_its_language() -> Result<()> {
    let mut office = Office::open().await?;
    let backend = HttpBackend::of(&office.stage, 1).await?;
    for name in NAMES {
        drop(office.stage.connect(name, &[1]).await?);
    }
    for name in ["alice", "bob"] {
        let address = json!({ "address": format!("{name}@example.org") });
        backend.done("PUT", &format!("/v1/users/{name}/mail-address"), Some(address)).await?;
    }
    // Alice has read the privacy policy in Chinese.
    publish(&backend, 1, true).await?;
    let consent = json!({ "version": 1, "sha256": format!("{:064x}", 1), "groups": [], "language": "zh-Hans" });
    backend.done("PUT", "/v1/users/alice/consent", Some(consent)).await?;

    let leak = json!({
        "id": uuid::Uuid::now_v7(), "category": "DS", "level": "III", "subjects": 1200, "app": "main",
        "users": NAMES, "reason": "A laptop with an export of 1,200 profiles was stolen",
    });
    ensure!(office.officers[0].ask("POST", "/v1/incidents", Some(leak)).await?.status == 200);

    // The draft says what is known, and cannot be sent, because no officer has said what data it was.
    let draft = office.waiting("tell").await?;
    let text = draft["texts"][0]["body"].as_str().context("a text")?;
    ensure!(text.contains("A laptop with an export of 1,200 profiles was stolen."), "{text}");
    let refused = office.approve(1, "tell", &draft).await?;
    let why = refused.body.to_string();
    ensure!(refused.status != 200 && why.contains("words are missing") && why.contains("Data affected"), "{refused:?}");

    office.write("user_notice.en", ENGLISH).await?;
    office.write("user_notice.zh", CHINESE).await?;
    let refused = office.approve(1, "tell", &draft).await?;
    ensure!(refused.status != 200 && refused.body.to_string().contains("has changed since you read it"), "{refused:?}");

    // One of two has approved the announcement, then it is edited: both are asked again, also by a node that was
    // restarted in between.
    let first = office.waiting("announce").await?;
    ensure!(office.approve(1, "announce", &first).await?.status == 200);
    ensure!(office.waiting("announce").await?["approved"] == json!(["ben"]));
    let corrected = ("A laptop was stolen on Monday", ENGLISH.1);
    office.write("user_notice.en", corrected).await?;
    ensure!(office.stage.cluster.stop(1, DEADLINE).await?);
    office.stage.cluster.start(1)?;
    office.stage.cluster.wait_all_ready(DEADLINE).await?;
    let mut inboxes = Vec::new();
    for name in NAMES {
        inboxes.push(office.stage.connect(name, &[1]).await?);
    }
    let second = office.waiting("announce").await?;
    ensure!(second["approved"] == json!([]) && second["texts"][0]["subject"] == corrected.0, "{second}");
    ensure!(office.approve(2, "announce", &second).await?.status == 200);
    ensure!(office.waiting("announce").await?["approved"] == json!(["cleo"]), "one of two");
    ensure!(office.approve(1, "announce", &second).await?.status == 200);
    for (place, expected) in [(0, CHINESE), (1, corrected), (2, corrected)] {
        assert_eq!(message(&mut inboxes[place].1).await?, in_app(expected));
    }
    let mails = [ReceivedMail::new("alice", CHINESE), ReceivedMail::new("bob", corrected)];
    assert_eq!(office.mails_after("announce", 0).await?, mails);

    // The notice to the affected users has its own approval, and is sent in addition to the announcement.
    let notice = office.waiting("tell").await?;
    ensure!(office.approve(1, "tell", &notice).await?.status == 200);
    assert_eq!(message(&mut inboxes[2].1).await?, in_app(corrected), "carol has no mail address");
    assert_eq!(office.mails_after("tell", mails.len()).await?, mails);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_an_officer_writes_by_hand_is_what_people_read() -> Result<()> {
    let office = Office::open().await?;
    let (_alice, mut inbox) = office.stage.connect("alice", &[1]).await?;
    let leak =
        json!({ "id": uuid::Uuid::now_v7(), "category": "NA", "level": "IV", "app": "main", "reason": "a call" });
    ensure!(office.officers[0].ask("POST", "/v1/incidents", Some(leak)).await?.status == 200);
    let notice = async |body: &str| {
        let texts = json!([{ "language": "en", "subject": "About your call", "body": body }]);
        let step = json!({
            "id": uuid::Uuid::now_v7(), "action": "notify.user", "app": "main", "targets": ["alice"],
            "args": { "channels": ["app"] }, "texts": texts,
        });
        office.officers[0].ask("POST", &format!("{INCIDENT}/notices"), Some(step)).await
    };
    let refused = notice("We found [not known yet].").await?;
    ensure!(refused.status != 200 && refused.body.to_string().contains("We found [not known yet]."), "{refused:?}");
    let sent = notice("We found it: all is well.").await?;
    ensure!(sent.status == 200, "{sent:?}");
    assert_eq!(message(&mut inbox).await?, "About your call\n\nWe found it: all is well.");
    Ok(())
}

//! Notices of an incident: by a real mail server, by webhooks, in the app on another node; each once. Drills reach only
//! those who are named for drills.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use campanile_client::{ClientEvent, Events};
use chat::app::Scope;
use chat::incident::{Category, Level};
use chat::limits;
use chat::push::AwayMail;
use chat::wire::{Body, EventContent, PresenceState, Target};
use node_control::apps::AddApiKey;
use node_control::client::AdminClient;
use node_control::incidents::NewIncident;
use node_control::local::LocalCluster;
use node_control::notices::ManualStep;
use node_control::push::PushMail;
use security::playbook::Verb;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tests::cli::{campanile, done};
use tests::http::HttpBackend;
use tests::outside::{HookReceiver, MailServer, free_port, only, pager_in_deployment};
use tests::slow_mail::{SLOW_RECIPIENT, SlowMailServer};
use tests::{DEADLINE, TestStage, app, secret, until, user};
use uuid::Uuid;

const KEY: &str = "a key of webhooks with more than 32 characters";

/// Three nodes that can reach a mail server and a webhook, and those.
struct Town {
    stage: TestStage,
    mail: MailServer,
    webhook: HookReceiver,
}

async fn town(refusals: usize) -> Result<Town> {
    let dir = tempfile::tempdir()?;
    let cluster = LocalCluster::init(&dir.path().join("cluster"), 3, 4, 0)?;
    let node = cluster.dir().join("node-1");
    let port = free_port()?;
    let (certificate, key): (PathBuf, PathBuf) = (node.join("node.pem"), node.join("node.key"));
    // Both kinds of encryption are tried.
    let starttls = refusals == 0;
    let mail = match starttls {
        true => MailServer::with_starttls(port, dir.path(), &certificate, &key).await?,
        false => MailServer::start(port, dir.path(), &certificate, &key).await?,
    };
    let webhook = HookReceiver::start(&certificate, &key, refusals).await?;
    let hook = webhook.port;
    let ca = node.join("ca.pem");
    let signing = dir.path().join("webhook.secret");
    secret(&signing, KEY)?;
    let config = format!(
        r#"
[notify]
service = "Bell"
operator = "Bell Inc."
contact = "security@bell.example"
ca = {ca:?}
webhook_key = {signing:?}
private = ["127.0.0.0/8"]
[notify.mail]
server = "127.0.0.1:{port}"
from = "Bell Security <security@bell.example>"
starttls = {starttls}
away_after = "1s"
[notify.page]
webhooks = ["https://127.0.0.1:{hook}/page"]
mail = ["oncall@bell.example"]
[notify.drill]
webhooks = ["https://127.0.0.1:{hook}/drill"]
mail = ["drills@bell.example"]
[[notify.apps]]
id = "main"
webhooks = ["https://127.0.0.1:{hook}/backend"]
mail = ["controller@bell.example"]
"#
    );
    for node in cluster.nodes() {
        let file = cluster.dir().join(format!("node-{node}/campanile.toml"));
        // Links in mails need the address of the service.
        let url = format!("[client]\nurl = \"wss://{}\"\n", cluster.config(node)?.client.listen);
        let settings = std::fs::read_to_string(&file)?.replacen("[client]\n", &url, 1);
        std::fs::write(&file, settings + &config)?;
    }
    Ok(Town { stage: TestStage::of(cluster, dir).await?, mail, webhook })
}

async fn declare(admin: &AdminClient, drill: bool) -> Result<u64> {
    let new = NewIncident {
        id: Uuid::now_v7(),
        category: Category::DataSecurity,
        level: Level::III,
        reason: "a customer has reported a leak".to_owned(),
        app: Some("main".to_owned()),
        subjects: 1,
        users: vec!["alice".to_owned()],
        drill,
        playbook: None,
    };
    Ok(admin.call(&new).await?.incident.id)
}

/// Declares an incident, and tells those on call.
pub(super) async fn page(admin: AdminClient) -> Result<()> {
    admin.notify(declare(&admin, false).await?, &ask(Verb::Page, &[], &["webhook", "email"])).await?;
    Ok(())
}

impl Town {
    async fn backend(&self) -> Result<HttpBackend> {
        let cluster = &self.stage.cluster;
        let wanted = AddApiKey {
            name: "backend".into(),
            scopes: vec![Scope::UsersWrite],
            lifetime_ms: None,
            reads_all: None,
            networks: Vec::new(),
        };
        let made = cluster.admin(1)?.make_api_key(&app(), &wanted).await?;
        HttpBackend::new(&cluster.client_url(1)?, cluster.ca_pem(), &made.key)
    }

    /// Asked of one node, and once more of another, which knows nothing of the first time but what the cluster has.
    async fn twice(&self, incident: u64, asked: &ManualStep) -> Result<[String; 2]> {
        let first = self.stage.cluster.admin(2)?.notify(incident, asked).await?.note;
        Ok([first, self.stage.cluster.admin(3)?.notify(incident, asked).await?.note])
    }

    fn mails_to(&self, address: &str) -> Result<Vec<String>> {
        let mails = self.mail.mails()?;
        Ok(mails.into_iter().filter(|mail| mail.contains(&format!("To: {address}"))).collect())
    }
}

fn ask(action: Verb, targets: &[&str], channels: &[&str]) -> ManualStep {
    let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>();
    let args = [("channels".to_owned(), texts(channels))].into();
    ManualStep {
        id: Uuid::now_v7(),
        action,
        app: Some("main".to_owned()),
        targets: texts(targets),
        args,
        texts: Default::default(),
    }
}

async fn notice(events: &mut Events) -> Result<(String, String)> {
    let found = async {
        loop {
            let event = events.next().await.context("the client ended")?;
            if let ClientEvent::Event(event) = event
                && let EventContent::Message { from, body: Some(Body::Text { text }), .. } = event.content
            {
                return anyhow::Ok((from.to_string(), text));
            }
        }
    };
    tokio::time::timeout(DEADLINE, found).await.context("no notice in time")?
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn people_are_told_once_by_mail_webhook_and_in_the_app_whichever_node_is_asked() -> Result<()> {
    // The backend is away at first: it is called again.
    let town = town(1).await?;
    let (_alice, mut events) = town.stage.connect("alice", &[3]).await?;
    let backend = town.backend().await?;
    let address = json!({ "address": "alice@example.org" });
    backend.done("PUT", "/v1/users/alice/mail-address", Some(address)).await?;

    let incident = declare(&town.stage.cluster.admin(1)?, false).await?;
    let notes = town.twice(incident, &ask(Verb::NotifyUser, &["alice", "nobody"], &["email", "push", "app"])).await?;
    println!("{notes:?}");
    let history = town.stage.cluster.admin(1)?.get::<Value>(&format!("/v1/incidents/{incident}")).await?.to_string();
    ensure!(history.contains("notify.user at the request of "), "{history}");
    let (from, text) = notice(&mut events).await?;
    ensure!(from == "system" && text.starts_with("Security notice from Bell"), "{from}: {text}");

    let call = only(&town.webhook.calls())?;
    let body = call.body()?;
    assert_eq!((&body["type"], &body["user"]), (&json!("user_notice"), &json!("alice")));
    assert_eq!(call.signature, signature(&call.id, &call.timestamp, &call.text));

    town.stage.cluster.admin(1)?.notify(incident, &ask(Verb::Page, &[], &["webhook", "email"])).await?;
    assert_eq!(town.webhook.calls().len(), 2);
    let mail = only(&town.mails_to("alice@example.org")?)?;
    ensure!(
        mail.contains("Subject: Security notice from Bell") && mail.contains("Auto-Submitted: auto-generated"),
        "{mail}"
    );
    only(&town.mails_to("oncall@bell.example")?)?;
    assert_eq!(town.mail.mails()?.len(), 2);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_page_reaches_a_pager_that_answers_404_first_and_a_slow_mail_server() -> Result<()> {
    const INTERNATIONAL: &str = "张三@例子.cn";
    let dir = tempfile::tempdir()?;
    let cluster = LocalCluster::init(&dir.path().join("cluster"), 1, 1, 0)?;
    let node = cluster.dir().join("node-1");
    // Longer than the ten seconds that other calls get.
    let mail = SlowMailServer::start(Duration::from_millis(10_500)).await?;
    let pager = HookReceiver::start(&node.join("node.pem"), &node.join("node.key"), 0).await?;
    pager.answer_with(pager_in_deployment())?;
    secret(&node.join("webhook.secret"), KEY)?;
    let config = format!(
        r#"
[notify]
ca = "ca.pem"
webhook_key = "webhook.secret"
private = ["127.0.0.0/8"]
[notify.mail]
server = "127.0.0.1:{}"
from = "Bell Security <security@bell.example>"
tls = false
[notify.page]
webhooks = ["https://127.0.0.1:{}/page"]
mail = ["{SLOW_RECIPIENT}", "{INTERNATIONAL}"]
"#,
        mail.port, pager.port
    );
    let file = node.join("campanile.toml");
    std::fs::write(&file, std::fs::read_to_string(&file)? + &config)?;
    let stage = TestStage::of(cluster, dir).await?;
    let paging = tokio::spawn(page(stage.cluster.admin(1)?));

    until("the pager is called again with the same id", async || {
        let calls = pager.calls();
        Ok(calls.iter().skip(1).any(|call| call.id == calls[0].id))
    })
    .await?;
    ensure!(mail.recipients().is_empty(), "the pager did not wait for the mail server");
    paging.await??;
    let recipients = mail.recipients();
    for address in [SLOW_RECIPIENT, INTERNATIONAL] {
        ensure!(recipients.iter().any(|recipient| recipient == address), "{address}: {recipients:?}");
    }
    Ok(())
}

/// As a receiver computes it (Standard Webhooks, v1; RFC 2104), with another library than the product's.
fn signature(id: &str, timestamp: &str, body: &[u8]) -> String {
    let block = |pad: u8| {
        let mut block = [pad; 64];
        block.iter_mut().zip(KEY.bytes()).for_each(|(byte, key)| *byte ^= key);
        block
    };
    let text = [id.as_bytes(), b".", timestamp.as_bytes(), b".", body].concat();
    let inner = Sha256::digest([&block(0x36)[..], &text].concat());
    format!("v1,{}", STANDARD.encode(Sha256::digest([&block(0x5c)[..], &inner].concat())))
}

/// Recipients of one step: several times as many as are told at once.
const MANY: usize = 40;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_user_gets_a_mail_twice_though_the_node_that_sends_them_is_killed() -> Result<()> {
    let mut town = town(0).await?;
    let backend = town.backend().await?;
    let names: Vec<String> = (0..MANY).map(|number| format!("user{number}")).collect();
    let users: Vec<_> = names.iter().map(|name| json!({ "user": name })).collect();
    backend.done("POST", "/v1/users/import", Some(json!({ "users": users }))).await?;
    for name in &names {
        let address = json!({ "address": format!("{name}@example.org") });
        backend.done("PUT", &format!("/v1/users/{name}/mail-address"), Some(address)).await?;
    }
    let incident = declare(&town.stage.cluster.admin(1)?, false).await?;
    let asked = ask(Verb::NotifyUser, &names.iter().map(String::as_str).collect::<Vec<_>>(), &["email"]);
    let second = town.stage.cluster.admin(2)?;
    let again = asked.clone();
    let told = tokio::spawn(async move { second.notify(incident, &again).await });
    until("the first mails are there", async || Ok(town.mail.mails()?.len() >= 5)).await?;
    town.stage.cluster.kill(2)?;
    ensure!(told.await?.is_err(), "it was killed before it was done");
    let before = town.mail.mails()?.len();
    let note = town.stage.cluster.admin(3)?.notify(incident, &asked).await?.note;
    println!("{before} mails of {MANY} before the kill; then: {note}");
    let all = town.mail.mails()?;
    let to = |name: &String| all.iter().filter(|mail| mail.contains(&format!("To: {name}@"))).count();
    let counts: Vec<usize> = names.iter().map(to).collect();
    ensure!(counts.iter().all(|count| *count <= 1), "{counts:?}");
    let missing = counts.iter().filter(|count| **count == 0).count();
    ensure!(missing <= limits::NOTIFY_AT_ONCE, "only what was on its way may be missing: {missing}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_drill_reaches_only_those_named_for_drills() -> Result<()> {
    let town = town(0).await?;
    let (_alice, mut events) = town.stage.connect("alice", &[1]).await?;
    let incident = declare(&town.stage.cluster.admin(1)?, true).await?;
    for asked in [
        ask(Verb::NotifyUser, &["alice"], &["email", "push", "app"]),
        ask(Verb::NotifyController, &["main"], &[]),
        ask(Verb::Page, &[], &["webhook", "email"]),
    ] {
        town.stage.cluster.admin(2)?.notify(incident, &asked).await?;
    }
    for call in town.webhook.calls() {
        let body = call.body()?;
        ensure!(
            body["type"] == "drill" && body["subject"].as_str().is_some_and(|text| text.starts_with("[DRILL")),
            "{body}"
        );
    }
    // What the plan for declared incidents says comes on top.
    ensure!(town.webhook.calls().len() >= 3, "{:?}", town.webhook.calls().len());
    let all = town.mail.mails()?.len();
    let drills = town.mails_to("drills@bell.example")?.len();
    ensure!(all >= 3 && all == drills, "{drills} of {all}");
    // What the app says to alice next is the first that she hears.
    let real = declare(&town.stage.cluster.admin(1)?, false).await?;
    town.stage.cluster.admin(2)?.notify(real, &ask(Verb::NotifyUser, &["alice"], &["app"])).await?;
    let (_, text) = notice(&mut events).await?;
    ensure!(!text.contains("DRILL"), "{text}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reports_are_drafted_in_both_languages_and_wait_in_the_cluster() -> Result<()> {
    let mut town = town(0).await?;
    let incident = declare(&town.stage.cluster.admin(1)?, false).await?;
    let all = ManualStep { args: Default::default(), ..ask(Verb::ReportDraft, &[], &[]) };
    town.stage.cluster.admin(1)?.notify(incident, &all).await?;
    assert!(town.stage.cluster.stop(1, DEADLINE).await?);
    let admin = town.stage.cluster.admin(2)?;
    let drafts = format!("/v1/incidents/{incident}/drafts");
    until("another node has the drafts", async || {
        Ok(admin.get::<Vec<Value>>(&drafts).await.is_ok_and(|drafts| drafts.len() == 16))
    })
    .await?;
    let draft = async |name: &str| admin.get::<Value>(&format!("{drafts}/{name}")).await;
    let english = draft("gdpr33.en").await?;
    let body = english["body"].as_str().context("a text")?;
    ensure!(body.contains("Bell Inc., service Bell") && body.starts_with("DRAFT"), "{english}");
    let chinese = draft("cac_initial.zh").await?;
    ensure!(chinese["subject"].as_str().is_some_and(|subject| subject.contains("首次报告")), "{chinese}");
    ensure!(draft("other").await.is_err(), "there is no such draft");
    ensure!(town.webhook.calls().is_empty(), "a draft is not sent");

    // The running node tries what it calls.
    let tried = done(&["doctor", "--outbound", "--config", &town.stage.config_file(2)]).await?;
    ensure!(tried.contains("incident notices: 127.0.0.1") && tried.contains("answers 200 OK"), "{tried}");
    ensure!(tried.contains("answers with STARTTLS, and accepts the sender"), "{tried}");
    // The first node does not run.
    let settings = std::fs::read_to_string(town.stage.config_file(1))?;
    let wrong = town.stage.cluster.dir().join("node-1/wrong.toml");
    std::fs::write(&wrong, settings.replace("starttls = true", "starttls = false"))?;
    let tried = campanile(&["doctor", "--outbound", "--config", &wrong.display().to_string()]).await?;
    let advice = "speaks STARTTLS: set `starttls = true` in [notify.mail]";
    ensure!(tried.code == Some(1) && tried.out.matches(advice).count() == 1, "{tried:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_away_gets_one_mail_of_what_they_missed() -> Result<()> {
    let town = town(0).await?;
    let mail = &town.mail;
    let admin = town.stage.cluster.admin(1)?;
    let backend = HttpBackend::of(&town.stage, 1).await?;
    let (alice, _events) = town.stage.connect("alice", &[1]).await?;
    drop(town.stage.logged_in("bob", "phone", 2).await?);
    let address = json!({ "address": "bob@example.org" });
    backend.done("PUT", "/v1/users/bob/mail-address", Some(address)).await?;
    let set_mail = async |after_ms, link: &str| {
        let wanted = PushMail { mail: Some(AwayMail { after_ms, link: link.to_owned() }) };
        admin.post::<Value>("/v1/apps/main/push/mail", &wanted).await
    };
    let page = format!("https://{}", town.stage.cluster.config(1)?.client.listen);
    ensure!(set_mail(1_000, "https://bank.example").await.is_err(), "it is no page of the app");
    ensure!(set_mail(999, &page).await.is_err(), "that is no absence");
    set_mail(1_000, &page).await?;
    for text in ["a secret", "another"] {
        alice.send(Target::User(user("bob")), Body::Text { text: text.to_owned() }).await?;
    }
    until("bob gets mail", async || Ok(!mail.mails()?.is_empty())).await?;
    // The leader of bob's shard checks again meanwhile.
    drop(town.stage.logged_in("carol", "phone", 3).await?);
    backend.done("PUT", "/v1/users/carol/mail-address", Some(json!({ "address": "carol@example.org" }))).await?;
    alice.send(Target::User(user("carol")), Body::Text { text: "hello".to_owned() }).await?;
    until("carol gets mail", async || Ok(mail.mails()?.iter().any(|mail| mail.contains("carol@example.org")))).await?;
    let to = |name: &str| {
        Ok::<_, anyhow::Error>(mail.mails()?.into_iter().filter(|mail| mail.contains(name)).collect::<Vec<_>>())
    };
    let to_bob = only(&to("bob@example.org")?)?;
    ensure!(to_bob.contains(&page) && !to_bob.contains("secret"), "it does not say what was said: {to_bob}");

    // The button of bob's mail program sends this.
    ensure!(to_bob.contains("List-Unsubscribe-Post: List-Unsubscribe=One-Click"), "{to_bob}");
    let headers = to_bob.replace("\n ", " ").replace("\r\n ", " ");
    let link =
        headers.split_once("List-Unsubscribe: <").and_then(|(_, rest)| rest.split_once('>')).context("a link")?.0;
    // Each node names its own address.
    let path =
        &link[link.find("/mail/").filter(|_| link.starts_with("https://")).context("a page of the service")?..];
    let ended = backend.send("POST", path, "List-Unsubscribe=One-Click".to_owned()).await?;
    ensure!(ended.status == 200 && ended.body.to_string().contains("no more emails"), "{ended:?}");
    ensure!(backend.fetch("/mail/x").await?.0 == 404);
    drop(town.stage.logged_in("bob", "phone", 2).await?);
    // Leaders move in a new cluster. A subscriber lets the next one know that carol was there.
    let visit = town.stage.logged_in("carol", "phone", 3).await?;
    until("alice sees carol", async || {
        let seen = alice.subscribe_presence(vec![user("carol")]).await?;
        Ok(seen.iter().any(|carol| carol.state == PresenceState::Online))
    })
    .await?;
    drop(visit);
    for name in ["bob", "carol"] {
        alice.send(Target::User(user(name)), Body::Text { text: "again".to_owned() }).await?;
    }
    until("carol gets another mail", async || Ok(to("carol@example.org")?.len() >= 2)).await?;
    only(&to("bob@example.org")?)?;
    assert_eq!(to("carol@example.org")?.len(), 2, "one mail for each absence");
    Ok(())
}

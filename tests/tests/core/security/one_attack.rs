//! One attack is one incident, with one page and one decision. Who is innocent is believed afterwards, and who has lost a
//! phone is asked before anything is held back.

use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use chat::errors::CloseCode;
use futures_util::future::try_join_all;
use node_base::clock::unix_ms;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::cli::Operator;
use tests::developer::repository;
use tests::http::HttpBackend;
use tests::logins::{ask, login, password};
use tests::outside::HookReceiver;
use tests::raw::{Raw, RawHeard};
use tests::slow_mail::SlowMailServer;
use tests::{TestStage, until};
use tokio::net::TcpSocket;

const PASSWORD: &str = "correct horse";
/// Names that are tried from each address.
const NAMES: usize = 6;

/// The shipped rules, of which the one about stolen passwords fires after 5 names instead of 20: each try costs a connection.
fn rules() -> Result<String> {
    let shipped = std::fs::read_to_string(repository().join("node/security/src/data/rules.toml"))?;
    let (before, from) = shipped.split_once("id = \"A03.ip\"").context("the rule is there")?;
    let (rule, after) = from.split_once("[[rule]]").context("another one follows")?;
    let rule = rule.replace("at_least = 20", "at_least = 5").replace("below = 0.05", "below = 0.5");
    Ok(format!("{before}id = \"A03.ip\"{rule}[[rule]]{after}"))
}

/// One node with the shipped playbooks, and the pages of its staff on call.
struct Office {
    stage: TestStage,
    pages: HookReceiver,
    officer: Operator,
}

impl Office {
    async fn open() -> Result<Self> {
        Self::configured("").await
    }

    /// With `more` at the end of the node's configuration.
    async fn configured(more: &str) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let mut cluster = LocalCluster::init(&dir.path().join("cluster"), 1, 1, 0)?;
        cluster.enable_playbooks();
        let node = cluster.dir().join("node-1");
        let pages = HookReceiver::start(&node.join("node.pem"), &node.join("node.key"), 0).await?;
        let secret = dir.path().join("webhook.secret");
        tests::secret(&secret, "a key of webhooks with more than 32 characters")?;
        let rules_file = dir.path().join("rules.toml");
        std::fs::write(&rules_file, rules()?)?;
        let config = format!(
            "\n[security]\nrules = {rules_file:?}\n[rates]\nlogins_per_ip = 0\nconnections_per_ip = 0\n[notify]\nca = {:?}\nwebhook_key = {secret:?}\n\
             private = [\"127.0.0.0/8\"]\n[notify.page]\nwebhooks = [\"https://127.0.0.1:{}/page\"]\n{more}",
            node.join("ca.pem"),
            pages.port
        );
        let file = node.join("campanile.toml");
        std::fs::OpenOptions::new().append(true).open(file)?.write_all(config.as_bytes())?;
        let stage = TestStage::of(cluster, dir).await?;
        let officer = Operator::hired(&stage, "olga", "security", 1).await?;
        let backend = HttpBackend::of(&stage, 1).await?;
        let people = ["alice", "bob", "clara"].map(|user| json!({"user": user, "password": PASSWORD}));
        backend.done("POST", "/v1/users/import", Some(json!({"users": people}))).await?;
        Ok(Self { stage, pages, officer })
    }

    /// A login from this address of the machine, and the answer.
    async fn come(&self, from: Ipv4Addr, device: &str, auth: &Value) -> Result<(Raw, Value)> {
        let socket = TcpSocket::new_v4()?;
        socket.bind(SocketAddr::from((from, 0)))?;
        let mut raw =
            Raw::connect_with(socket, &self.stage.cluster.client_url(1)?, self.stage.cluster.ca_pem()).await?;
        let device = json!({"id": device, "platform": "test"});
        let answer = ask(&mut raw, json!({"id": 1, "type": "login", "auth": auth, "device": device})).await?;
        Ok((raw, answer))
    }

    /// Tries stolen passwords from all of these addresses at the same time, until that is no use any more.
    async fn attack(&self, from: &[Ipv4Addr]) -> Result<()> {
        for name in 0..NAMES {
            for row in from.chunks(4) {
                let tries = row.iter().map(async |address| {
                    let last = address.octets()[3];
                    // Too short for a password: it is refused without the work of hashing it.
                    let auth = password(&format!("name{name}-{last}"), &format!("{name}x{last}"));
                    // A blocked address may not even connect.
                    anyhow::Ok(self.come(*address, "a-machine", &auth).await.is_ok())
                });
                try_join_all(tries).await?;
            }
        }
        Ok(())
    }

    /// The open incidents.
    async fn incidents(&self) -> Result<Vec<Value>> {
        Ok(self.stage.cluster.admin(1)?.get("/v1/incidents").await?)
    }

    async fn blocked(&self) -> Result<usize> {
        let held: Vec<Value> = self.stage.cluster.admin(1)?.get("/v1/containments").await?;
        Ok(held.iter().filter(|held| held["what"]["net_blocked"].is_object()).count())
    }
}

fn address(last: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 0, last)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attack_from_eight_addresses_is_one_incident_with_one_page_and_one_decision() -> Result<()> {
    let office = Office::open().await?;
    // One of the stolen passwords fits.
    let (_session, hello) = office.come(address(11), "a-machine", &password("clara", PASSWORD)).await?;
    ensure!(hello["type"] == "hello", "{hello}");
    let attackers: Vec<Ipv4Addr> = (11..19).map(address).collect();
    office.attack(&attackers).await?;
    until("all addresses are blocked", async || Ok(office.blocked().await? == 8)).await?;
    until("the incident names them all", async || {
        Ok(office.incidents().await?.iter().any(|incident| incident["address_count"] == 8))
    })
    .await?;
    until("an officer has to decide about clara", async || {
        Ok(office.incidents().await?.iter().any(|incident| incident["asking"] == 1))
    })
    .await?;
    let incidents = office.incidents().await?;
    ensure!(incidents.len() == 1 && office.pages.calls().len() == 1, "{incidents:?}, {:?}", office.pages.calls());
    ensure!(incidents[0]["app"] == "main" && incidents[0]["addresses"][0].is_string(), "{incidents:?}");

    let id = incidents[0]["id"].to_string();
    office.officer.does(&["incident", "show", &id]).await?;
    let admin = office.stage.cluster.admin(1)?;
    until("it is on record that olga has read about clara", async || {
        let looks: Value = admin.get("/v1/privacy/readers/main/clara").await?;
        Ok(looks["reads"].as_array().is_some_and(|looks| looks.iter().any(|look| look["by"] == "staff olga")))
    })
    .await?;
    office.officer.does(&["incident", "approve", &id, "reset", "--reason", "somebody was in her account"]).await?;
    until("her password is useless", async || {
        let (_, answer) = office.come(address(1), "her-phone", &password("clara", PASSWORD)).await?;
        Ok(answer["name"] == "password_reset_required")
    })
    .await?;
    // What was decided holds for addresses that join later.
    office.attack(&[address(19)]).await?;
    until("the ninth is blocked, too", async || Ok(office.blocked().await? == 9)).await?;
    let incidents = office.incidents().await?;
    ensure!(incidents.len() == 1 && office.pages.calls().len() == 1, "{incidents:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_intruder_in_two_of_25_accounts_is_put_out_without_approval_and_the_owners_chat_on() -> Result<()> {
    let mail = SlowMailServer::start(Duration::ZERO).await?;
    let server = format!("server = \"127.0.0.1:{}\"", mail.port);
    let office =
        Office::configured(&format!("[notify.mail]\n{server}\nfrom = \"chat@bell.example\"\ntls = false\n")).await?;
    let backend = HttpBackend::of(&office.stage, 1).await?;
    let colleagues: Vec<Value> = (4..=25).map(|number| json!({"user": format!("colleague{number}")})).collect();
    backend.done("POST", "/v1/users/import", Some(json!({"users": colleagues}))).await?;
    let victims = ["alice", "bob"];
    let mut owners = Vec::new();
    for user in victims {
        let mailbox = json!({"address": format!("{user}@bell.example")});
        backend.done("PUT", &format!("/v1/users/{user}/mail-address"), Some(mailbox)).await?;
        owners.push(office.come(address(1), "own-phone", &password(user, PASSWORD)).await?.0);
    }
    // The clocks of nodes may differ by a second, so a device of the last second counts as the intruder's.
    let known_ms = unix_ms();
    until("the owners' devices are older than the attack", async || Ok(unix_ms() > known_ms + 1_000)).await?;
    let attacker = address(30);
    let mut stolen = Vec::new();
    for user in victims {
        let (session, hello) = office.come(attacker, "a-machine", &password(user, PASSWORD)).await?;
        ensure!(hello["type"] == "hello", "{hello}");
        stolen.push(session);
    }
    office.attack(&[attacker]).await?;
    until("the address is blocked", async || Ok(office.blocked().await? == 1)).await?;

    // The block ends the sessions, but admits the devices until the accounts have forgotten them.
    for (user, session) in victims.into_iter().zip(stolen) {
        let mut session = Some(session);
        until("the intruder, who reconnects each time, is refused", async || {
            if let Some(mut open) = session.take() {
                while !matches!(open.hear().await?, RawHeard::Closed(_)) {}
            }
            // The address is slowed, too.
            let Ok((raw, answer)) = office.come(attacker, "a-machine", &password(user, PASSWORD)).await else {
                return Ok(false);
            };
            session = (answer["type"] == "hello").then_some(raw);
            Ok(answer["name"] == "address_blocked")
        })
        .await?;
    }
    for user in victims {
        until("the owner is told", async || {
            let mut mails = mail.addressed_texts().into_iter();
            Ok(mails.any(|(to, text)| to.contains(&format!("{user}@")) && text.contains("A safety notice")))
        })
        .await?;
    }
    for owner in &mut owners {
        let body = json!({"kind": "text", "text": "Still here"});
        let send = json!({"id": 2, "type": "send", "to": {"user": "clara"}, "client_msg_id": uuid::Uuid::now_v7(), "body": body});
        let mut answer = ask(owner, send).await?;
        while answer["re"] != 2 {
            answer = owner.frame().await?;
        }
        ensure!(answer["type"] == "ack", "{answer}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_office_that_was_freed_as_a_false_alarm_is_believed_afterwards() -> Result<()> {
    let office = Office::open().await?;
    let building = address(40);
    office.attack(&[building]).await?;
    until("the office is blocked, and the incident contained", async || {
        let incidents = office.incidents().await?;
        Ok(office.blocked().await? == 1 && incidents.iter().any(|incident| incident["stage"] == "contained"))
    })
    .await?;
    let (_, refused) = office.come(building, "a-new-pc", &password("alice", PASSWORD)).await?;
    ensure!(refused["name"] == "address_blocked", "{refused}");

    let id = office.incidents().await?[0]["id"].to_string();
    let reason = "old passwords of our office";
    office.officer.does(&["incident", "move", &id, "false_positive", "--yes", "--reason", reason]).await?;
    ensure!(office.blocked().await? == 0, "it ends at once");
    let admin = office.stage.cluster.admin(1)?;
    let mutes = admin.get::<Value>("/v1/security/rules").await?["mutes"].clone();
    ensure!(mutes[0]["value"] == "127.0.0.40" && mutes[0]["owner"] == "olga", "{mutes}");
    until("the rules know it", async || {
        let (mut colleague, hello) = office.come(building, "a-new-pc", &password("alice", PASSWORD)).await?;
        Ok(hello["type"] == "hello"
            && ask(&mut colleague, json!({"id": 2, "type": "devices"})).await?["type"] == "devices")
    })
    .await?;
    // The next colleague has a new device and the right password. The rule about such logins finds that, and is muted.
    let (mut colleague, hello) = office.come(building, "another-new-pc", &password("bob", PASSWORD)).await?;
    ensure!(hello["type"] == "hello", "{hello}");
    until("the rule has judged the login", async || {
        let rules: Value = admin.get("/v1/security/rules").await?;
        let mut rules = rules["rules"].as_array().into_iter().flatten();
        Ok(rules.any(|rule| rule["id"] == "A05.ip" && rule["here"]["muted"].as_u64() > Some(0)))
    })
    .await?;
    ensure!(ask(&mut colleague, json!({"id": 2, "type": "devices"})).await?["type"] == "devices", "he goes on");
    ensure!(office.incidents().await?.is_empty(), "{:?}", office.incidents().await?);
    Ok(())
}

/// The questions to a user.
async fn questions(raw: &mut Raw) -> Result<Vec<Value>> {
    let answer = ask(raw, json!({"id": 9, "type": "login_questions"})).await?;
    Ok(answer["questions"].as_array().with_context(|| format!("questions: {answer}"))?.clone())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_logs_out_a_lost_phone_keeps_all_rights_and_a_stranger_who_does_so_is_thrown_out() -> Result<()> {
    let office = Office::open().await?;
    let log_out = |device: &str| json!({"id": 2, "type": "revoke_logins", "which": {"device": device}});
    let answer = |question: &Value, mine: bool| json!({"id": 3, "type": "answer_login_question", "question": question["id"], "mine": mine});
    let (_lost, _) = login(&office.stage, 1, "old-phone", password("alice", PASSWORD)).await?;
    let (mut laptop, _) = login(&office.stage, 1, "laptop", password("alice", PASSWORD)).await?;
    let (mut new, _) = login(&office.stage, 1, "new-phone", password("alice", PASSWORD)).await?;
    ensure!(ask(&mut new, log_out("old-phone")).await?["type"] == "done");
    until("alice is asked", async || Ok(!questions(&mut laptop).await?.is_empty())).await?;
    let asked = questions(&mut laptop).await?;
    ensure!(asked[0]["kind"] == "devices_logged_out" && asked[0]["device"] == "new-phone", "{asked:?}");
    let id = uuid::Uuid::now_v7();
    let auth = password("alice", PASSWORD);
    let copy =
        ask(&mut new, json!({"id": 4, "type": "ask_right", "request": id, "right": "access", "auth": auth})).await?;
    ensure!(copy["archive"].is_string(), "she gets her copy at once: {copy}");
    ensure!(ask(&mut laptop, answer(&asked[0], true)).await?["type"] == "done");
    ensure!(questions(&mut laptop).await?.is_empty(), "it is settled");
    ensure!(office.incidents().await?.is_empty() && office.pages.calls().is_empty(), "no other user is concerned");

    // Bob's tablet is asked as well. It was not Bob.
    let (mut tablet, _) = login(&office.stage, 1, "tablet", password("bob", PASSWORD)).await?;
    let (_phone, _) = login(&office.stage, 1, "phone", password("bob", PASSWORD)).await?;
    let (mut stranger, _) = login(&office.stage, 1, "strange", password("bob", PASSWORD)).await?;
    ensure!(ask(&mut stranger, log_out("phone")).await?["type"] == "done");
    until("bob is asked", async || Ok(!questions(&mut tablet).await?.is_empty())).await?;
    let asked = questions(&mut tablet).await?;
    ensure!(ask(&mut tablet, answer(&asked[0], false)).await?["type"] == "done");
    ensure!(stranger.closed().await? == CloseCode::Revoked as u16, "the stranger is out");
    until("the password that he knows is no use", async || {
        let held: Vec<Value> = office.stage.cluster.admin(1)?.get("/v1/containments").await?;
        Ok(held.iter().any(|held| held["what"]["password_reset"]["user"] == "bob"))
    })
    .await?;
    until("staff on call is told", async || Ok(office.pages.calls().len() == 1)).await?;
    let incidents = office.incidents().await?;
    ensure!(incidents.len() == 1 && incidents[0]["people"] == json!(["bob"]), "{incidents:?}");

    let change = json!({"id": 5, "type": "change_password", "password": PASSWORD, "new": "battery staple 7"});
    let changed = ask(&mut tablet, change).await?;
    ensure!(changed["type"] == "done", "he sets a new one where he is: {changed}");
    let devices = ask(&mut tablet, json!({"id": 6, "type": "devices"})).await?;
    let devices = devices["devices"].as_array().into_iter().flatten();
    let out: Vec<&Value> = devices.filter(|device| device["logged_out"] == true).map(|device| &device["id"]).collect();
    ensure!(out == ["strange"], "his own phone is let in again: {out:?}");
    Ok(())
}

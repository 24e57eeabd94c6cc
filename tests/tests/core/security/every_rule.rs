//! Every shipped rule is fired by its real event on a real node. Thresholds are lowered, and nothing else is changed.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::app::AppChange;
use security::detect::Ruleset;
use serde_json::{Value, json};
use tests::cli::{Operator, done};
use tests::developer::repository;
use tests::http::HttpBackend;
use tests::logins::password;
use tests::places::{PlaceValue, database};
use tests::raw::Raw;
use tests::rules::{fired, lowered};
use tests::{TestStage, app, until};
use tokio::net::TcpSocket;
use uuid::Uuid;

use crate::cluster::certificates::certify;

const PASSWORD: &str = "correct horse";
const READER: &str = "age1snvutea4dgr6zfsva88wnpu0dpczjzjyz6xeyu0722uf7mk4dapq80hagt";
/// More than any lowered threshold.
const MANY: u8 = 5;
const CARRIER: Ipv4Addr = Ipv4Addr::new(127, 0, 9, 1);
const OTHER_NETWORK: Ipv4Addr = Ipv4Addr::new(127, 0, 9, 2);

/// Rules whose event another test makes, with its file below `tests/tests`.
const ELSEWHERE: [(&str, &str); 15] = [
    ("B02.related", "core/security/bystanders.rs"),
    ("B06", "outside/services/virus_scan.rs"),
    ("A06", "core/security/places.rs"),
    ("B03.mentions", "core/security/signals.rs"),
    ("N01.probe", "core/security/signals.rs"),
    ("N04.problem", "core/security/audit_proofs.rs"),
    ("K02", "core/storage/damage.rs"),
    ("K03.unusable", "core/cluster/certificates.rs"),
    ("P01", "core/backends/apps.rs"),
    ("P02", "core/privacy/claims.rs"),
    ("N01.identity", "journeys/security/node_rules.rs"),
    ("N03.divergence", "journeys/security/node_rules.rs"),
    ("N03.removed", "journeys/security/node_rules.rs"),
    ("N03.terms", "journeys/security/node_rules.rs"),
    ("N04.silence", "journeys/security/node_rules.rs"),
];

struct RuleScene {
    stage: TestStage,
    backend: HttpBackend,
    /// The rules that have fired when they should.
    shown: BTreeSet<&'static str>,
    _files: tempfile::TempDir,
}

fn address(last: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 8, last)
}

async fn ask(raw: &mut Raw, mut request: Value) -> Result<Value> {
    request["id"] = 1.into();
    raw.text(request.to_string()).await?;
    loop {
        let frame = raw.frame().await?;
        if frame["re"] == 1 {
            return Ok(frame);
        }
    }
}

async fn say(raw: &mut Raw, group: Uuid, text: &str) -> Result<()> {
    let body = json!({"kind": "text", "text": text});
    let sent = ask(raw, json!({"type": "send", "to": {"group": group}, "client_msg_id": Uuid::now_v7(), "body": body}))
        .await?;
    ensure!(sent["type"] == "ack", "{sent}");
    Ok(())
}

async fn new_group(raw: &mut Raw) -> Result<Uuid> {
    let group = Uuid::now_v7();
    ask(raw, json!({"type": "create_group", "group": group, "name": "Bells", "members": []})).await?;
    Ok(group)
}

impl RuleScene {
    async fn open() -> Result<Self> {
        let files = tempfile::tempdir()?;
        let [rules, networks] = ["rules.toml", "asn.mmdb"].map(|name| files.path().join(name));
        std::fs::write(&rules, format!("watched = [\"main/ceo\"]\nhoneytokens = [\"main/decoy\"]\n{}", lowered()))?;
        let network = |number| PlaceValue::Map(vec![("autonomous_system_number", PlaceValue::Number(number))]);
        std::fs::write(&networks, database(&[(CARRIER, 32, network(9_808)), (OTHER_NETWORK, 32, network(64_500))]))?;
        let stage =
            TestStage::configured(1, 1, &format!("\n[security]\nrules = {rules:?}\ngeoip_asn = {networks:?}\n"))
                .await?;
        let backend = HttpBackend::of(&stage, 1).await?;
        let people = ["ann", "ben", "early", "late"].map(|user| json!({"user": user, "password": PASSWORD}));
        backend.done("POST", "/v1/users/import", Some(json!({"users": people}))).await?;
        Ok(Self { stage, backend, shown: BTreeSet::new(), _files: files })
    }

    async fn connect(&self, from: Ipv4Addr) -> Result<Raw> {
        let socket = TcpSocket::new_v4()?;
        socket.bind(SocketAddr::from((from, 0)))?;
        Raw::connect_with(socket, &self.stage.cluster.client_url(1)?, self.stage.cluster.ca_pem()).await
    }

    async fn come(&self, from: Ipv4Addr, device: &str, auth: Value) -> Result<Raw> {
        let mut raw = self.connect(from).await?;
        ask(&mut raw, json!({"type": "login", "auth": auth, "device": {"id": device, "platform": "test"}})).await?;
        Ok(raw)
    }

    /// Returns the first session of a new device, once that is on record.
    async fn first_login(&self, user: &str, device: &str) -> Result<Raw> {
        let mut raw = self.stage.logged_in(user, device, 1).await?;
        let is_listed = async || Ok(ask(&mut raw, json!({"type": "devices"})).await?.to_string().contains(device));
        until("the device is known", is_listed).await?;
        Ok(raw)
    }

    /// Waits for the rules.
    async fn fires(&mut self, rules: &[&'static str]) -> Result<()> {
        for rule in rules {
            until(&format!("{rule} fires"), async || Ok(fired(&self.stage, 1).await?.contains(*rule))).await?;
        }
        self.shown.extend(rules);
        Ok(())
    }

    async fn tokens(&mut self) -> Result<()> {
        // The node knows the same token or password again about a second after its start.
        until("A08.device fires", async || {
            let token = json!({"token": self.stage.token("tom")?});
            self.come(address(1), "phone", token.clone()).await?;
            self.come(address(1), "laptop", token).await?;
            Ok(fired(&self.stage, 1).await?.contains("A08.device"))
        })
        .await?;
        let token = json!({"token": self.stage.token("tom")?});
        for from in [CARRIER, OTHER_NETWORK].repeat(3) {
            self.come(from, "phone", token.clone()).await?;
        }
        for number in 0..MANY {
            self.come(address(2), "machine", json!({"token": format!("a.b.{number}")})).await?;
            self.come(address(3), "machine", json!({"token": self.stage.token(&format!("new{number}"))?})).await?;
        }
        let [head, claims] =
            [r#"{"alg":"none"}"#, r#"{"sub":"tom","aud":"main"}"#].map(|part| URL_SAFE_NO_PAD.encode(part));
        self.come(address(2), "machine", json!({"token": format!("{head}.{claims}.")})).await?;
        self.stage.logged_in("decoy", "machine", 1).await?;
        self.fires(&["A08.device", "A08.asn", "A09.bad", "A09.none", "A10", "D07"]).await
    }

    async fn passwords(&mut self) -> Result<()> {
        self.first_login("ann", "her-phone").await?;
        for (from, device) in [(address(10), "machine"), (address(11), "her-phone")] {
            for number in 0..MANY {
                self.come(from, device, password("ann", &format!("a guess, number {number}"))).await?;
            }
        }
        self.fires(&["A01.burst", "A01.own", "A01.ceiling", "A02"]).await?;
        self.come(address(12), "machine", password("early", PASSWORD)).await?;
        for number in 0..MANY {
            self.come(address(12), "machine", password(&format!("nobody{number}"), PASSWORD)).await?;
        }
        self.fires(&["A03.ip", "A04", "A11", "A05.earlier"]).await?;
        self.come(address(12), "machine", password("late", PASSWORD)).await?;
        self.fires(&["A05.ip", "A05.tag"]).await?;
        // Only an account's first device is established on its first day.
        for user in ["colleague0", "colleague1", "colleague2"] {
            self.first_login(user, user).await?;
            self.come(address(13), user, json!({"token": self.stage.token(user)?})).await?;
        }
        for number in 0..MANY {
            self.come(address(13), "guesser", password(&format!("nobody{number}"), "short")).await?;
        }
        until("A05.device fires", async || {
            self.come(address(13), "guesser", json!({"token": self.stage.token(&Uuid::now_v7().to_string())?})).await?;
            Ok(fired(&self.stage, 1).await?.contains("A05.device"))
        })
        .await?;
        self.fires(&["A05.device", "A06.shared"]).await?;

        let mut own = self.first_login("ben", "his-phone").await?;
        let mut stranger = self.first_login("ben", "strange").await?;
        self.stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::OwnMailAddress(true)]).await?;
        let auth = password("ben", PASSWORD);
        ask(&mut stranger, json!({"type": "set_mail_address", "address": "b@thief.example", "auth": auth})).await?;
        self.fires(&["A07"]).await?;
        let mut question = Value::Null;
        until("ben is asked", async || {
            question = ask(&mut own, json!({"type": "login_questions"})).await?["questions"][0]["id"].clone();
            Ok(!question.is_null())
        })
        .await?;
        ask(&mut own, json!({"type": "answer_login_question", "question": question, "mine": false})).await?;
        self.fires(&["A07.denied"]).await
    }

    async fn messages(&mut self) -> Result<()> {
        self.first_login("eve", "old").await?;
        let mut first = self.first_login("eve", "machine").await?;
        let mut group = Uuid::nil();
        for _ in 0..MANY {
            group = new_group(&mut first).await?;
            for _ in 0..10 {
                say(&mut first, group, "Earn much money from home, write to me at once").await?;
            }
        }
        for number in 0..MANY {
            let mut newcomer = self.stage.logged_in(&format!("new{number}"), "phone", 1).await?;
            ask(&mut newcomer, json!({"type": "join", "group": group})).await?;
            say(&mut newcomer, group, "https://example.org/look").await?;
        }
        self.fires(&["B01.burst", "B01.sustained", "B02", "B03.first", "B03.wave"]).await?;

        let history = json!({"type": "history", "conversation": format!("g:{group}")});
        ask(&mut first, history.clone()).await?;
        let mut again = self.stage.logged_in("eve", "machine", 1).await?;
        ask(&mut again, history).await?;
        let strangers: Vec<String> = (0..MANY).map(|number| format!("stranger{number}")).collect();
        ask(&mut again, json!({"type": "profiles", "users": strangers})).await?;
        self.fires(&["D01.first_sync", "D01.user", "D02.user", "D02.device"]).await
    }

    async fn floods(&mut self) -> Result<()> {
        let mut open = Vec::new();
        for number in 0..MANY {
            open.extend([self.connect(address(20)).await?, self.connect(CARRIER).await?]);
            open.push(self.stage.logged_in("many", &format!("tab{number}"), 1).await?);
            // The node may close before all is sent.
            drop(self.connect(address(21)).await?.text("x".repeat(2 << 20)).await);
        }
        self.fires(&["B04.user", "B05", "B04.ip", "B04.carrier", "B04.half_open"]).await
    }

    async fn staff(&mut self) -> Result<()> {
        let root = self.stage.cluster.admin(1)?;
        self.first_login("ceo", "phone").await?;
        for user in ["ceo", "new0", "new1", "new2"] {
            root.get::<Value>(&format!("/v1/apps/main/users/{user}/devices")).await?;
        }
        self.fires(&["D03.many", "D03.watched"]).await?;
        for user in ["new0", "new1", "new2"] {
            root.post::<Value>(&format!("/v1/apps/main/users/{user}/password/reset"), &json!({})).await?;
        }
        root.get::<Value>("/v1/apps/main/users").await?;
        self.backend.get("/v1/users").await?;
        self.fires(&["D03.takeovers", "D04.rows", "D04.key"]).await?;

        let pia = Operator::hired(&self.stage, "pia", "privacy", 1).await?;
        let sam = Operator::hired(&self.stage, "sam", "security", 1).await?;
        pia.does(&["export", "ask", "--reason", "We move on", "--for-reader", READER]).await?;
        sam.does(&["export", "agree", "1"]).await?;
        pia.does(&["export", "fetch", "1", "--to", &self.stage.cluster.dir().join("export").display().to_string()])
            .await?;
        done(&["incident", "vulnerability", "CVE-2026-1", "--score", "5", "--config", &self.stage.config_file(1)])
            .await?;
        std::fs::remove_file(self.stage.cluster.dir().join("node-1/keys/ca.secret"))?;
        certify(&self.stage, 1, -1..5)?;
        self.fires(&["D04.share", "V01", "K03.expiry"]).await
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_shipped_rule_is_fired_by_its_real_event() -> Result<()> {
    let mut scene = RuleScene::open().await?;
    Box::pin(scene.tokens()).await?;
    Box::pin(scene.passwords()).await?;
    Box::pin(scene.messages()).await?;
    Box::pin(scene.floods()).await?;
    Box::pin(scene.staff()).await?;
    for (rule, file) in ELSEWHERE {
        let test = std::fs::read_to_string(repository().join("tests/tests").join(file)).context(file)?;
        ensure!(test.contains(&format!("\"{rule}\"")), "{file} does not wait for {rule}");
        scene.shown.insert(rule);
    }
    let shipped = Ruleset::shipped();
    let untried: Vec<&str> =
        shipped.rules.iter().map(|rule| &*rule.id).filter(|id| !scene.shown.contains(id)).collect();
    ensure!(untried.is_empty(), "no test makes the event of {untried:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn single_messages_count_as_history_only_if_they_are_older_than_the_session() -> Result<()> {
    let mut scene = RuleScene::open().await?;
    let mut first = scene.first_login("eve", "machine").await?;
    let group = new_group(&mut first).await?;
    say(&mut first, group, "Hello").await?;
    let one = json!({"type": "history", "conversation": format!("g:{group}"), "after": 1, "limit": 1});
    let read = async |session: &mut Raw| {
        for _ in 0..MANY {
            ask(session, one.clone()).await?;
        }
        anyhow::Ok(())
    };
    read(&mut first).await?;
    read(&mut scene.stage.logged_in("eve", "machine", 1).await?).await?;
    // The first session's device was new, so its reads would have fired the other rule before this one.
    scene.fires(&["D01.user"]).await?;
    assert!(!fired(&scene.stage, 1).await?.contains("D01.first_sync"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn single_messages_from_before_a_membership_count_as_history() -> Result<()> {
    let mut scene = RuleScene::open().await?;
    let mut eve = scene.first_login("eve", "machine").await?;
    let mut ann = scene.stage.logged_in("ann", "machine", 1).await?;
    let group = new_group(&mut ann).await?;
    say(&mut ann, group, "Hello").await?;
    ask(&mut ann, json!({"type": "invite", "group": group, "users": ["eve"]})).await?;
    let one = json!({"type": "history", "conversation": format!("g:{group}"), "after": 1, "limit": 1});
    let page = ask(&mut eve, one.clone()).await?;
    assert_eq!(page["events"][0]["body"]["text"], "Hello", "{page}");
    for _ in 0..MANY {
        ask(&mut eve, one.clone()).await?;
    }
    scene.fires(&["D01.first_sync"]).await
}

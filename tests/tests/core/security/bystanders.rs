//! The response hits the intruder, and nobody else: not the owner, not a bystander at the same address, not a colleague.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::{Result, ensure};
use node_base::clock::unix_ms;
use serde_json::{Value, json};
use tests::cli::campanile;
use tests::http::HttpBackend;
use tests::logins::password;
use tests::raw::{Raw, RawHeard};
use tests::slow_mail::SlowMailServer;
use tests::{sample, until};
use uuid::Uuid;

use super::office::{Office, PASSWORD, address};
use crate::accounts::password_reset::body_of;

#[derive(Debug, Clone, Copy, PartialEq)]
enum PasswordAttack {
    Stuffing,
    Spraying,
    Guessing,
}

struct Town {
    office: Office,
    mail: SlowMailServer,
    backend: HttpBackend,
}

async fn ask(raw: &mut Raw, mut request: Value) -> Result<Value> {
    request["id"] = 7.into();
    raw.text(request.to_string()).await?;
    loop {
        let frame = raw.frame().await?;
        if frame["re"] == 7 {
            return Ok(frame);
        }
    }
}

async fn say(raw: &mut Raw, user: &str, text: &str) -> Result<Value> {
    let body = json!({"kind": "text", "text": text});
    ask(raw, json!({"type": "send", "to": {"user": user}, "client_msg_id": Uuid::now_v7(), "body": body})).await
}

impl Town {
    /// Alice, Bob and Clara have passwords and mailboxes. The others are `colleague4` and so on.
    async fn of(people: usize) -> Result<Self> {
        let mail = SlowMailServer::start(Duration::ZERO).await?;
        let server = format!("server = \"127.0.0.1:{}\"", mail.port);
        let office =
            Office::configured(&format!("[notify.mail]\n{server}\nfrom = \"chat@bell.example\"\ntls = false\n"))
                .await?;
        let backend = HttpBackend::of(&office.stage, 1).await?;
        let colleagues: Vec<Value> = (4..=people).map(|number| json!({"user": format!("colleague{number}")})).collect();
        for some in colleagues.chunks(chat::limits::API_USERS) {
            backend.done("POST", "/v1/users/import", Some(json!({"users": some}))).await?;
        }
        for user in ["alice", "bob", "clara"] {
            let mailbox = json!({"address": format!("{user}@bell.example")});
            backend.done("PUT", &format!("/v1/users/{user}/mail-address"), Some(mailbox)).await?;
        }
        Ok(Self { office, mail, backend })
    }

    /// The second session of the user's own device.
    async fn at_home(&self, user: &str, from: Ipv4Addr) -> Result<Raw> {
        let device = format!("phone-of-{user}");
        let come = async || self.office.come(from, &device, &json!({"token": self.office.stage.token(user)?})).await;
        come().await?;
        let devices = format!("/v1/users/{user}/devices");
        until("the device is known", async || Ok(self.backend.get(&devices).await?["devices"] != json!([]))).await?;
        Ok(come().await?.0)
    }

    fn mails(&self, user: &str) -> Result<String> {
        let own = self.mail.addressed_texts().into_iter().filter(|(to, _)| to.contains(&format!("{user}@")));
        own.map(|(_, text)| body_of(&text)).collect()
    }

    async fn is_mailed(&self, user: &str, words: &str) -> Result<()> {
        until(&format!("{user} reads {words:?}"), async || Ok(self.mails(user)?.contains(words))).await
    }

    async fn is_held(&self, kind: &str, user: &str) -> Result<bool> {
        Ok(self.office.held(kind).await?.iter().any(|what| what["user"] == user))
    }
}

/// The clocks of nodes may differ by a second, so a device of the last second counts as the intruder's.
async fn let_devices_age() -> Result<()> {
    let known_ms = unix_ms();
    until("the devices are older than the attack", async || Ok(unix_ms() > known_ms + 1_100)).await
}

async fn attack_beside_a_bystander(attack: PasswordAttack, people: usize) -> Result<()> {
    let town = Town::of(people).await?;
    let office = &town.office;
    let building = address(30);
    let mut alice = town.at_home("alice", address(1)).await?;
    let mut clara = town.at_home("clara", address(2)).await?;
    let mut bob = town.at_home("bob", building).await?;
    // In a larger app, the address is that of an office.
    for number in 4..people.min(6) {
        town.at_home(&format!("colleague{number}"), building).await?;
    }
    let group = Uuid::now_v7();
    ask(
        &mut alice,
        json!({"type": "create_group", "group": group, "name": "Plans", "kind": "work", "members": ["bob"]}),
    )
    .await?;
    let link =
        |code: Uuid| json!({"type": "add_invite", "group": group, "code": code, "life_ms": 3_600_000, "uses": 9});
    let (own_code, stolen_code) = (Uuid::now_v7(), Uuid::now_v7());
    ask(&mut alice, link(own_code)).await?;
    let_devices_age().await?;

    let stolen = password("alice", PASSWORD);
    let mut intruder = None;
    if attack != PasswordAttack::Guessing {
        let session = intruder.insert(office.come(building, "a-machine", &stolen).await?.0);
        ask(session, link(stolen_code)).await?;
        let given = ask(session, json!({"type": "set_role", "group": group, "user": "bob", "role": "owner"})).await?;
        ensure!(given["type"] != "error", "{given}");
        let joined = ask(&mut clara, json!({"type": "join", "group": group, "invite": stolen_code})).await?;
        ensure!(joined["type"] != "error", "{joined}");
    }
    // The logins of the colleagues count against the failures of their address.
    for number in 0..if attack == PasswordAttack::Stuffing { 30 } else { 8 } {
        let (from, guess) = match attack {
            PasswordAttack::Stuffing => (building, password(&format!("name{number}"), &format!("x{number}"))),
            PasswordAttack::Spraying => (address(40 + number), password(&format!("name{number}"), PASSWORD)),
            PasswordAttack::Guessing => (building, password("alice", &format!("x{number}"))),
        };
        // A blocked address may not even connect.
        drop(office.come(from, "a-machine", &guess).await);
    }

    town.is_mailed("alice", "only on devices that you have used before").await?;
    if let Some(mut session) = intruder {
        while !matches!(session.hear().await?, RawHeard::Closed(_)) {}
        town.is_mailed("alice", "Somebody else").await?;
        let members = format!("/v1/groups/{group}/members");
        until("his guest is out", async || Ok(!town.backend.get(&members).await?.to_string().contains("clara")))
            .await?;
        town.is_mailed("alice", "No longer admin or owner: bob").await?;
        assert_eq!(town.backend.get(&format!("/v1/groups/{group}")).await?["owner"], "alice");
        let again = ask(&mut clara, json!({"type": "join", "group": group, "invite": stolen_code})).await?;
        ensure!(again["name"] == "invite_invalid", "{again}");
    }
    let refused = office.insist(address(99), "a-machine", &stolen).await?;
    ensure!(refused["name"] == "account_locked", "{refused}");
    let invites = town.backend.get(&format!("/v1/groups/{group}/invites")).await?;
    ensure!(invites["invites"].as_array().map(Vec::len) == Some(1), "her own link stays: {invites}");
    until("staff are paged", async || Ok(!office.pages.calls().is_empty())).await?;
    for session in [&mut alice, &mut bob] {
        ensure!(say(session, "clara", "Still here").await?["type"] == "ack");
    }
    for (user, from) in [("alice", address(1)), ("bob", building)] {
        let token = json!({"token": office.stage.token(user)?});
        let hello = office.insist(from, &format!("phone-of-{user}"), &token).await?;
        ensure!(hello["type"] == "hello", "{user}: {hello}");
    }
    ensure!(people == 3 || office.blocked().await? == 0, "a shared address is not blocked");
    ensure!(town.mails("bob")?.is_empty() && town.mails("clara")?.is_empty(), "{}", town.mails("bob")?);

    let new = json!({"password": "battery staple 7"});
    town.backend.done("PUT", "/v1/users/alice/password", Some(new)).await?;
    ensure!(!town.is_held("account_locked", "alice").await?, "a new password ends the lock");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_attack_on_passwords_spares_the_owner_and_a_bystander_in_an_app_of_any_size() -> Result<()> {
    let attacks = [PasswordAttack::Spraying, PasswordAttack::Stuffing, PasswordAttack::Guessing];
    let cases = attacks.into_iter().flat_map(|attack| [3, 25, 5_000].map(|people| (attack, people)));
    for (attack, people) in sample(cases, 4) {
        let done = Box::pin(attack_beside_a_bystander(attack, people)).await;
        done.map_err(|error| error.context(format!("{attack:?} in an app of {people}")))?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_command_frees_an_office_and_corrects_its_notices() -> Result<()> {
    let town = Town::of(3).await?;
    let office = &town.office;
    let building = address(30);
    town.at_home("alice", address(1)).await?;
    let_devices_age().await?;
    // Alice brings a new laptop to the introduction. For Bob it is the first login.
    office.come(building, "laptop", &password("alice", PASSWORD)).await?;
    office.come(building, "pc", &password("bob", PASSWORD)).await?;
    for number in 0..10 {
        drop(
            office
                .come(building, &format!("pc{number}"), &password(&format!("name{number}"), &format!("x{number}")))
                .await,
        );
    }
    town.is_mailed("alice", "Somebody else").await?;
    town.is_mailed("alice", "only on devices that you have used before").await?;
    until("the reset waits", async || Ok(office.incidents().await?.iter().any(|incident| incident["asking"] == 1)))
        .await?;

    let id = office.incidents().await?[0]["id"].to_string();
    let shown = office.officer.does(&["incident", "show", &id]).await?;
    ensure!(
        shown.lines().any(|line| line.contains("security unblock") && line.ends_with("--net 127.0.0.30/32")),
        "{shown}"
    );
    let doctor = campanile(&["doctor", "--config", &office.stage.config_file(1)]).await?;
    ensure!(doctor.out.contains("security unblock"), "{doctor:?}");
    let freed = office.officer.does(&["security", "unblock", "--net", "127.0.0.30"]).await?;
    ensure!(freed.contains("trusted for 30 days: 127.0.0.30 ") && freed.contains("1 users are notified"), "{freed}");
    for kind in ["net_blocked", "net_challenged", "net_throttled", "account_locked"] {
        ensure!(office.held(kind).await?.is_empty(), "{kind}");
    }
    town.is_mailed("alice", "false alarm").await?;
    for (user, device) in [("alice", "laptop"), ("clara", "her-pc")] {
        let (_, hello) = office.come(building, device, &password(user, PASSWORD)).await?;
        ensure!(hello["type"] == "hello", "{user}: {hello}");
    }

    let dismiss = ["incident", "move", &id, "false_positive", "--yes", "--reason", "an introduction"];
    let undone = office.officer.asks(&dismiss).await?["undone"].take();
    ensure!(undone["trusted"] == json!(["127.0.0.30"]) && undone["corrected"] == 0, "she is told once: {undone}");
    for number in 0..8 {
        office.come(address(50), "a-machine", &password("alice", &format!("x{number}"))).await?;
    }
    until("her account is as protected as before", async || town.is_held("account_locked", "alice").await).await?;
    ensure!(town.mails("bob")?.is_empty() && town.mails("clara")?.is_empty(), "{}", town.mails("bob")?);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_false_alarm_leaves_the_victim_of_another_address_protected() -> Result<()> {
    let town = Town::of(3).await?;
    let office = &town.office;
    town.at_home("alice", address(1)).await?;
    let_devices_age().await?;
    office.attack(&[address(30)]).await?;
    until("the office is blocked", async || Ok(office.blocked().await? == 1)).await?;
    office.come(address(90), "a-machine", &password("alice", PASSWORD)).await?;
    office.attack(&[address(90)]).await?;
    town.is_mailed("alice", "only on devices that you have used before").await?;
    town.is_mailed("alice", "Somebody else").await?;

    let id = office.incidents().await?[0]["id"].to_string();
    let undone =
        office.officer.does(&["incident", "move", &id, "false_positive", "--yes", "--reason", "typos"]).await?;
    for words in [
        "ended: 127.0.0.30/32 is blocked",
        "for 30 days: 127.0.0.30 ",
        "not trusted: 127.0.0.90",
        "alice of main is locked",
    ] {
        ensure!(undone.contains(words), "{undone}");
    }
    until("the playbook has undone its lock", async || {
        let view = office.officer.asks(&["incident", "show", &id]).await?;
        let mut steps = view["runs"][0]["steps"].as_array().into_iter().flatten();
        Ok(steps.any(|step| step["id"] == "lock" && step["status"] == "undone"))
    })
    .await?;
    office.officer.does(&["security", "unblock", "--user", "alice", "--how", "muted"]).await?;
    let refused = office.insist(address(91), "a-machine", &password("alice", PASSWORD)).await?;
    ensure!(refused["name"] == "account_locked" && !town.mails("alice")?.contains("false alarm"), "{refused}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_same_text_mutes_only_who_sends_it_to_strangers() -> Result<()> {
    let town = Town::of(40).await?;
    let colleagues: Vec<String> = (4..=40).map(|number| format!("colleague{number}")).collect();
    let members = [&colleagues[1..], &["alice".to_owned()]].concat();
    town.backend
        .done("POST", "/v1/groups", Some(json!({"name": "All", "owner": colleagues[0], "members": members})))
        .await?;
    let groups = "/v1/users/colleague40/groups";
    until("the lists have the group", async || Ok(town.backend.get(groups).await?.to_string().contains("All"))).await?;
    // As the manual says for a load test.
    town.backend.done("PUT", "/v1/users/bob/kind", Some(json!({"kind": "bot"}))).await?;
    let mut sessions = Vec::new();
    for (user, text) in [
        ("alice", "A happy new year to you and your family"),
        ("bob", "This is a message of the test of our load"),
        ("clara", "Earn much money from home, write to me at once"),
    ] {
        let mut session = town.at_home(user, address(1)).await?;
        for colleague in &colleagues {
            say(&mut session, colleague, text).await?;
        }
        sessions.push(session);
    }
    until("clara is muted", async || town.is_held("account_muted", "clara").await).await?;
    ensure!(tests::has_incident(&town.office.stage, "B02.related").await?, "staff have a finding");
    ensure!(
        town.office.held("account_muted").await?.len() == 1 && town.office.held("account_throttled").await?.is_empty()
    );
    until("she is told until when", async || {
        let page = ask(&mut sessions[2], json!({"type": "history", "conversation": "p:clara:system"})).await?;
        Ok(page.to_string().contains("you can read, but not write"))
    })
    .await?;
    let freed = town.office.officer.does(&["security", "unblock", "--user", "clara"]).await?;
    ensure!(freed.contains("ended: user clara of main is muted"), "{freed}");
    Ok(())
}

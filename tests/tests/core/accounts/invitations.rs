//! People make their own accounts: by a link, by a mail, or with a mailbox in a named domain.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use chat::ids::ShardId;
use chat::proof::Challenge;
use futures_util::future::{join, try_join_all};
use serde_json::{Value, json};
use tests::cli::{Operator, campanile, done};
use tests::http::{HttpAnswer, HttpBackend};
use tests::logins::{login, password};
use tests::proofs::proof_for;
use tests::slow_mail::SlowMailServer;
use tests::{TestStage, until};
use uuid::Uuid;

use super::password_reset::body_of;
use super::second_factor::text;

pub(super) const PASSWORD: &str = "correct horse";
const SIGN_UP: &str = "/v1/account/sign-up";

/// One node that sends mail.
pub(super) async fn with_mail() -> Result<(TestStage, SlowMailServer)> {
    let mail = SlowMailServer::start(Duration::ZERO).await?;
    let settings =
        format!("\n[notify.mail]\nserver = \"127.0.0.1:{}\"\nfrom = \"chat@bell.example\"\ntls = false\n", mail.port);
    Ok((TestStage::configured(1, 2, &settings).await?, mail))
}

pub(crate) async fn staff(stage: &TestStage, command: &str) -> Result<Value> {
    let config = stage.config_file(1);
    Ok(serde_json::from_str(
        &done(&command.split(' ').chain(["--json", "--config", &config]).collect::<Vec<_>>()).await?,
    )?)
}

pub(super) fn secret_in(link: &str) -> Result<String> {
    Ok(link.split_once("#invitation=").context("a link")?.1.split(['&', '\n']).next().context("a secret")?.to_owned())
}

/// Solves the proof of work, if one is asked for.
pub(crate) async fn post(visitor: &HttpBackend, path: &str, mut form: Value) -> Result<HttpAnswer> {
    form["app"] = "main".into();
    let answer = visitor.ask("POST", path, Some(form.clone())).await?;
    let Ok(challenge) = serde_json::from_value::<Challenge>(answer.body["challenge"].clone()) else {
        return Ok(answer);
    };
    form["proof"] = proof_for(&challenge).into();
    visitor.ask("POST", path, Some(form)).await
}

/// Asks for a code, and signs up with it. Returns the first refusal.
pub(super) async fn sign_up(
    visitor: &HttpBackend,
    mail: &SlowMailServer,
    invitation: Option<&str>,
    address: &str,
) -> Result<HttpAnswer> {
    let mut form = json!({"invitation": invitation, "address": address});
    let asked = post(visitor, "/v1/account/sign-up-code", form.clone()).await?;
    if asked.status != 200 {
        return Ok(asked);
    }
    // A notice about an account may arrive after the code.
    let bodies = mail.texts().iter().map(|mail| Ok(body_of(mail)? + "\n")).collect::<Result<String>>()?;
    let code = bodies.lines().rfind(|line| line.len() == 9 && line.contains('-')).with_context(|| bodies.clone())?;
    form["name"] = "New Comer".into();
    form["password"] = PASSWORD.into();
    form["code"] = "AAAA-AAAA".into();
    assert_eq!(post(visitor, SIGN_UP, form.clone()).await?.name(), "bad_credentials");
    form["code"] = code.to_lowercase().replace('-', " ").into();
    post(visitor, SIGN_UP, form).await
}

/// Logs the user in, and returns the names of the groups.
pub(super) async fn groups_after_login(stage: &TestStage, backend: &HttpBackend, user: &str) -> Result<Vec<String>> {
    let (_, hello) = login(stage, 1, &Uuid::now_v7().to_string(), password(user, PASSWORD)).await?;
    let user = text(&hello["user"]).with_context(|| hello.to_string())?;
    until("the device is noted", async || {
        Ok(backend.get(&format!("/v1/users/{user}/devices")).await?["devices"] != json!([]))
    })
    .await?;
    let mut names = Vec::new();
    for group in backend.get("/v1/groups").await?["groups"].as_array().context("groups")? {
        let members = backend.get(&format!("/v1/groups/{}/members", text(&group["group"])?)).await?;
        names.extend(members.to_string().contains(user).then_some(text(&group["name"])?.to_owned()));
    }
    Ok(names)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn colleagues_and_a_client_come_in_with_confirmed_addresses() -> Result<()> {
    let (stage, mail) = with_mail().await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let visitor = backend.with_key("");
    let boss = json!({"user": "boss", "password": PASSWORD, "mail_address": "boss@bell.example"});
    backend.done("POST", "/v1/users/import", Some(json!({"users": [boss]}))).await?;
    let all = staff(&stage, "group create All --owner boss").await?["group"].take();
    staff(&stage, "group create Case --owner boss").await?;
    assert_eq!(sign_up(&visitor, &mail, None, "ann@bell.example").await?.name(), "forbidden");
    assert_eq!(visitor.get("/app.json").await?, visitor.get("/app.json?app=none").await?);

    staff(&stage, "app set main --sign-up-domains @Bell.example --welcome-group all --title Bells").await?;
    assert_eq!(visitor.get("/app.json").await?, json!({"name": "Bells", "sign_up": true}));
    assert_eq!(visitor.get("/manifest.json").await?["name"], "Bells");
    assert_eq!(sign_up(&visitor, &mail, None, "eve@mail.bell.example").await?.name(), "forbidden");
    assert_eq!(sign_up(&visitor, &mail, None, "BOSS@bell.example").await?.name(), "account_exists");
    let ann = sign_up(&visitor, &mail, None, " Ann@bell.example").await?;
    ensure!(ann.status == 200, "{ann:?}");
    let ann = &ann.body["user"];
    assert_eq!(groups_after_login(&stage, &backend, "ann@bell.example").await?, ["All"]);
    staff(&stage, &format!("group remove All {}", text(ann)?)).await?;
    ensure!(groups_after_login(&stage, &backend, "ann@bell.example").await?.is_empty(), "a removal holds");
    staff(&stage, &format!("user deactivate {}", text(ann)?)).await?;
    assert_eq!(sign_up(&visitor, &mail, None, "ann@bell.example").await?.name(), "account_exists");
    assert_eq!(sign_up(&visitor, &mail, None, "ann+2@bell.example").await?.name(), "forbidden");

    staff(&stage, &format!("security block --group {} --for 1h --reason spam", text(&all)?)).await?;
    ensure!(sign_up(&visitor, &mail, None, "boss+2@bell.example").await?.status == 200);
    ensure!(groups_after_login(&stage, &backend, "boss+2@bell.example").await?.is_empty(), "it is quarantined");
    staff(&stage, &format!("security unblock --group {}", text(&all)?)).await?;
    assert_eq!(groups_after_login(&stage, &backend, "boss+2@bell.example").await?, ["All"]);

    staff(&stage, "invitation add --limited --group Case --mail carol@client.example").await?;
    let secret = secret_in(&body_of(&mail.texts().pop().context("a mail")?)?)?;
    assert_eq!(sign_up(&visitor, &mail, Some(&secret), "eve@client.example").await?.name(), "forbidden");
    let carol = sign_up(&visitor, &mail, Some(&secret), "Carol@client.example").await?.body["user"].take();
    assert_eq!(backend.get(&format!("/v1/users/{}", text(&carol)?)).await?["kind"], "limited");
    assert_eq!(groups_after_login(&stage, &backend, "carol@client.example").await?, ["Case"]);
    assert_eq!(sign_up(&visitor, &mail, Some(&secret), "carol@client.example").await?.name(), "invite_invalid");
    let list = staff(&stage, "invitation list").await?;
    assert_eq!((&list["invitations"], &list["ended"][0]["accounts"]), (&json!([]), &json!([carol])));

    let records = done(&["audit", "search", "--config", &stage.config_file(1), "--log", "usage"]).await?;
    ensure!(records.contains("sign_up"), "{records}");
    ensure!(stage.incidents(1).await?.is_empty(), "an incident has opened");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn staff_sees_the_groups_of_each_invitation_and_the_invitations_of_each_group() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let config = stage.config_file(1);
    let says = async |command: &str| done(&command.split(' ').chain(["--config", &config]).collect::<Vec<_>>()).await;
    backend.done("POST", "/v1/users/import", Some(json!({"users": [{"user": "boss"}]}))).await?;
    for (name, kind) in [("Acme", "work"), ("Birch", "meeting"), ("All", "work")] {
        backend.done("POST", "/v1/groups", Some(json!({"name": name, "owner": "boss", "kind": kind}))).await?;
    }
    staff(&stage, "app set main --welcome-group All").await?;

    let of_client = r#""Acme" (with all earlier messages)"#;
    let of_colleague = r#""Birch" (without earlier messages), "All" (with all earlier messages)"#;
    let made = says("invitation add --name client --limited --group Acme").await?;
    ensure!(made.contains(&format!("limited accounts, and adds them to {of_client}\n")), "{made}");
    let made = says("invitation add --name colleague --group Birch").await?;
    ensure!(made.contains(&format!("ordinary accounts, and adds them to {of_colleague}\n")), "{made}");
    let list = says("invitation list").await?;
    for (name, groups) in [("client", of_client), ("colleague", of_colleague)] {
        ensure!(list.lines().any(|line| line.contains(name) && line.ends_with(groups)), "{list}");
    }
    ensure!(!backend.get("/v1/invitations").await?.to_string().contains("Acme"), "an API key gets only ids");

    for (group, name) in [("Acme", "client"), ("Birch", "colleague"), ("All", "colleague")] {
        let page = staff(&stage, &format!("group invites {group}")).await?;
        let names: Vec<_> = page["invitations"].as_array().into_iter().flatten().map(|one| &one["name"]).collect();
        ensure!(page["invites"] == json!([]) && names == [name], "{group}: {page}");
    }
    let shown = says("group invites Acme").await?;
    ensure!(shown.contains(of_client) && !shown.contains("colleague"), "{shown}");
    let officer = Operator::hired(&stage, "pia", "privacy", 1).await?;
    let ended = campanile(&officer.with(&["group", "invites", "Acme"])).await?;
    ensure!(ended.code == Some(0) && !ended.out.contains("client") && ended.err.contains("left out"), "{ended:?}");

    staff(&stage, "group dissolve Acme --yes").await?;
    let list = says("invitation list").await?;
    ensure!(list.lines().any(|line| line.contains("client") && line.ends_with("no group")), "{list}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_twenty_who_race_for_one_use_through_a_leaders_death_one_gets_an_account() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let secret = secret_in(text(&staff(&stage, "invitation add").await?["link"])?)?;
    let shards = stage.cluster.admin(1)?.status().await?.cluster.shards;
    let leader = shards.iter().find(|it| it.shard == ShardId::META).and_then(|it| it.leader).context("a leader")?;
    let others = try_join_all((1..=3).filter(|node| *node != leader).map(|node| HttpBackend::of(&stage, node))).await?;
    let before = others[0].get("/v1/users").await?["users"].as_array().map_or(0, Vec::len);
    let race = async |number: u8| {
        let visitor = others[usize::from(number) % 2].with_key("").from([127, 0, 1, number].into());
        let form = json!({"invitation": secret, "attempt": Uuid::new_v4(), "name": "Racer", "password": PASSWORD});
        let mut answer = None;
        until("the answer is final", async || {
            Ok(answer.insert(post(&visitor, SIGN_UP, form.clone()).await?).body["retryable"] != true)
        })
        .await?;
        answer.context("an answer")
    };
    let kill = async {
        post(&others[0].with_key(""), "/v1/account/invitation", json!({"invitation": secret})).await?;
        stage.cluster.kill(leader).map_err(anyhow::Error::from)
    };
    let (answers, killed) = join(try_join_all((1..=20).map(race)), kill).await;
    killed?;
    let (won, lost): (Vec<_>, Vec<_>) = answers?.into_iter().partition(|answer| answer.status == 200);
    ensure!(won.len() == 1 && lost.iter().all(|answer| answer.name() == "invite_invalid"), "{won:?} {lost:?}");
    assert_eq!(others[1].get("/v1/users").await?["users"].as_array().map_or(0, Vec::len), before + 1);
    Ok(())
}

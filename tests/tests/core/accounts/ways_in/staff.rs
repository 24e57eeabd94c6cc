//! Who sets a way into an account can read its messages, and an ordinary day is no incident.

use std::net::Ipv4Addr;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tests::cli::Operator;
use tests::logins::password;
use tests::until;
use uuid::Uuid;

use super::town::{MailTown, ORIGIN, PASSWORD, succeed};

async fn add_and_use(town: &MailTown, user: &str) -> Result<()> {
    town.add(user).await?;
    town.come_by_token(Ipv4Addr::LOCALHOST, "phone", user).await?;
    let devices = format!("/v1/users/{user}/devices");
    until("the device is on record", async || Ok(town.backend.get(&devices).await?["devices"][0].is_object())).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_help_desk_cannot_take_an_account_and_an_admin_not_unnoticed() -> Result<()> {
    let town = MailTown::open().await?;
    add_and_use(&town, "vic").await?;
    let desk = Operator::hired(&town.stage, "sam", "security", 1).await?;
    desk.is_refused(&["user", "reset", "vic"], 5, "link by mail").await?;
    let (_, hello) = town.come(Ipv4Addr::LOCALHOST, "phone", &password("vic", PASSWORD)).await?;
    ensure!(hello["type"] == "hello", "nothing has changed: {hello}");
    let shown = desk.does(&["user", "reset", "vic", "--mail"]).await?;
    let secret = town.mailed_code("vic@home.example", "&password=").await?;
    ensure!(!shown.contains(&secret), "only the user gets the password: {shown}");

    let root = town.stage.cluster.admin(1)?;
    town.run(&["user", "reset", "vic"]).await?;
    town.mail_with("vic@home.example", "root").await?;
    let readers: Value = root.get("/v1/privacy/readers/main/vic").await?;
    let takeovers =
        readers["reads"].as_array().into_iter().flatten().filter(|read| read.to_string().contains("takeover"));
    assert_eq!(takeovers.count(), 2, "{readers}");
    town.run(&["policy", "verify"]).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_busy_ordinary_day_opens_no_incident() -> Result<()> {
    let town = MailTown::open().await?;
    let root = town.stage.cluster.admin(1)?;
    for batch in 0..2 {
        let person = |number| json!({"user": format!("p{}", 100 * batch + number), "name": "A colleague"});
        root.post::<Value>("/v1/apps/main/users/import", &json!({"users": (0..100).map(person).collect::<Vec<_>>()}))
            .await?;
    }
    root.get::<Value>("/v1/apps/main/users?limit=200").await?;

    let (group, code) = (Uuid::now_v7(), "aaaabbbbccccddddeeeeffff");
    let (mut host, _) = town.come_by_token(Ipv4Addr::LOCALHOST, "laptop", "p199").await?;
    succeed(&mut host, json!({"type": "create_group", "group": group, "name": ORIGIN, "members": []})).await?;
    succeed(&mut host, json!({"type": "add_invite", "group": group, "code": code, "life_ms": 3_600_000, "uses": 60}))
        .await?;
    for number in 0..60 {
        let (mut colleague, _) = town.come_by_token(Ipv4Addr::LOCALHOST, "laptop", &format!("p{number}")).await?;
        succeed(&mut colleague, json!({"type": "join", "group": group, "invite": code, "text": ""})).await?;
    }
    for number in 0..10 {
        root.post::<Value>(&format!("/v1/apps/main/users/p{number}/password/reset"), &json!({})).await?;
    }

    // Signals are judged in their order, so the day's have been once this one has.
    town.run(&["incident", "vulnerability", "CVE-2026-1", "--score", "5"]).await?;
    until("the last signal is judged", async || tests::has_incident(&town.stage, "V01").await).await?;
    let incidents = town.stage.incidents(1).await?;
    ensure!(incidents.len() == 1, "{incidents:?}");
    Ok(())
}

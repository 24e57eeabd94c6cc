//! People are found by name, however they write it: by the office, and by colleagues.

use anyhow::{Context, Result, ensure};
use campanile_client::Client;
use chat::app::AppChange;
use chat::user::Profile;
use chat::wire::{Body, Target};
use serde_json::json;
use tests::cli::done;
use tests::http::HttpBackend;
use tests::{TestStage, app, until, user};

/// The ids of the people whom the office finds.
async fn office_finds(office: &HttpBackend, text: &str) -> Result<Vec<String>> {
    let text: String = text.bytes().map(|byte| format!("%{byte:02x}")).collect();
    let found = office.get(&format!("/v1/users?search={text}")).await?;
    let users = found["users"].as_array().context("users")?;
    users.iter().map(|found| Ok(found["user"].as_str().context("an id")?.to_owned())).collect()
}

async fn finds(client: &Client, text: &str) -> Result<Vec<String>> {
    let people = client.find_people(text, None).await?;
    Ok(people.into_iter().map(|person| format!("{} {}", person.user, person.profile.name).trim().to_owned()).collect())
}

async fn hire(office: &HttpBackend) -> Result<()> {
    let staff = json!({ "users": [
        { "user": "u-7f3a91", "name": "Jürgen Müller", "mail_address": "j.mueller@example.org" },
        { "user": "u-2", "name": "Anna Jürgens" },
        { "user": "bob", "name": "Bob" },
    ] });
    office.done("POST", "/v1/users/import", Some(staff)).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_colleague_is_found_by_name_until_he_is_erased() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let office = HttpBackend::of(&stage, 1).await?;
    let admin = stage.cluster.admin(1)?;
    hire(&office).await?;
    assert_eq!(office_finds(&office, "jurgen mu").await?, ["u-7f3a91"]);
    assert_eq!(office_finds(&office, "JÜRGEN").await?, ["u-7f3a91", "u-2"]);
    assert_eq!(office_finds(&office, "mueller@example").await?, ["u-7f3a91"]);
    let config = stage.config_file(1);
    let listed = done(&["user", "list", "--config", &config, "--search", "mueller"]).await?;
    ensure!(listed.contains("Jürgen Müller") && !listed.contains("Anna"), "{listed}");

    // A colleague finds only people she knows, until the app opens its directory.
    let (anna, _events) = stage.connect("u-2", &[1]).await?;
    assert_eq!(finds(&anna, "jurgen").await?, [""; 0]);
    assert_eq!(finds(&anna, "U-7F3A91").await?, ["u-7f3a91 Jürgen Müller"]);
    admin.set_app(&app(), vec![AppChange::Directory(true)]).await?;
    until("the directory is open", async || Ok(finds(&anna, "jurgen mu").await? == ["u-7f3a91 Jürgen Müller"])).await?;
    anna.send(Target::User(user("u-7f3a91")), Body::Text { text: "Hello".into() }).await?;
    admin.set_app(&app(), vec![AppChange::Directory(false)]).await?;
    until("it is closed", async || Ok(finds(&anna, "bo").await?.is_empty())).await?;
    assert_eq!(finds(&anna, "jürgen").await?, ["u-7f3a91 Jürgen Müller"], "they have a conversation");

    let (juergen, _events) = stage.connect("u-7f3a91", &[1]).await?;
    juergen.set_profile(Profile { name: "Jürgen Weiß".to_owned(), ..Profile::default() }).await?;
    until("the new name is found", async || Ok(finds(&anna, "weiss").await? == ["u-7f3a91 Jürgen Weiß"])).await?;
    assert_eq!(finds(&anna, "muller").await?, [""; 0]);

    admin.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    done(&["user", "erase", "--config", &config, "u-7f3a91", "--yes"]).await?;
    until("he is not found", async || {
        Ok(finds(&anna, "weiss").await?.is_empty() && office_finds(&office, "weiss").await?.is_empty())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_finds_people_whose_names_only_others_have() -> Result<()> {
    let stage = TestStage::start(4, 1).await?;
    hire(&HttpBackend::of(&stage, 1).await?).await?;
    for node in stage.cluster.nodes() {
        let office = HttpBackend::of(&stage, node).await?;
        until("every node finds him", async || Ok(office_finds(&office, "jurgen mu").await? == ["u-7f3a91"])).await?;
    }
    Ok(())
}

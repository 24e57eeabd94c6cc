//! An address that several accounts have logs in to its first holder. Backends and staff may share one, and users may not.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tests::TestStage;
use tests::cli::campanile;
use tests::http::HttpBackend;
use tests::logins::{ask, login, password};

use super::invitations::staff;

const PASSWORD: &str = "correct horse";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shared_address_stays_the_login_name_of_its_first_holder() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let parent = "Parent@bell.example";
    backend.done("POST", "/v1/users/import", Some(json!({"users": [{"user": "elder", "password": PASSWORD}]}))).await?;
    let users = json!([
        {"user": "first", "password": PASSWORD, "mail_address": parent.to_lowercase()},
        {"user": "second", "password": PASSWORD, "mail_address": parent},
        {"user": "third"},
        // Accounts that only tokens open lose no login.
        {"user": "mother", "mail_address": "family@bell.example"}, {"user": "son", "mail_address": "family@bell.example"},
    ]);
    let imported = backend.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
    // A backend repeats a request.
    backend.done("PUT", "/v1/users/first/mail-address", Some(json!({"address": parent.to_lowercase()}))).await?;
    let is_warning = |text: &str| text.contains("has this mail address too, so this account cannot log in with it");
    let results = imported["results"].as_array().context("results")?;
    ensure!(results.iter().all(|result| result["created"] == true), "{imported}");
    let warned: Vec<bool> = results.iter().map(|result| is_warning(&result["warning"].to_string())).collect();
    assert_eq!(warned, [false, true, false, false, false], "{imported}");
    backend.done("PUT", "/v1/users/third/mail-address", Some(json!({"address": parent}))).await?;
    assert_eq!(backend.get("/v1/users/third").await?["has_mail_address"], true);

    let config = stage.config_file(1);
    let list = stage.cluster.dir().join("children.csv").display().to_string();
    std::fs::write(&list, format!("user,mail,password\nfourth,{parent},{PASSWORD}\n"))?;
    let secret = stage.cluster.dir().join("password");
    tests::secret(&secret, PASSWORD)?;
    let secret = secret.display().to_string();
    let commands: [&[&str]; 3] = [
        &["import", &list, "--dry-run"],
        &["import", &list, "--yes"],
        &["add", "fifth", "--mail-address", parent, "--password-file", &secret],
    ];
    for command in commands {
        let ended = campanile(&[&["user"], command, &["--config", &config]].concat()).await?;
        ensure!(ended.code == Some(0) && is_warning(&ended.err), "{ended:?}");
    }
    for child in ["first", "second", "fourth", "fifth"] {
        assert_eq!(login(&stage, 1, "phone", password(child, PASSWORD)).await?.1["user"], child);
    }
    backend.done("PUT", "/v1/users/elder/mail-address", Some(json!({"address": parent}))).await?;
    assert_eq!(login(&stage, 1, "phone", password(parent, PASSWORD)).await?.1["user"], "first");
    backend.done("PUT", "/v1/users/first/mail-address", Some(json!({"address": "first@bell.example"}))).await?;
    assert_eq!(login(&stage, 1, "phone", password(parent, PASSWORD)).await?.1["user"], "second");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn neither_a_user_nor_a_list_without_ids_takes_an_address_that_others_have() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    staff(&stage, "app set main --own-mail-address on").await?;
    let taken = "Anna.Lind@bell.example";
    let shared = "parent@bell.example";
    let people = [("anna", taken), ("first", shared), ("second", shared), ("eve", "eve@bell.example")];
    let users = people.map(|(user, address)| json!({"user": user, "password": PASSWORD, "mail_address": address}));
    let backend = HttpBackend::of(&stage, 1).await?;
    backend.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
    let (mut eve, _) = login(&stage, 1, "phone", password("eve", PASSWORD)).await?;
    for address in [taken, shared] {
        let set = json!({"id": 2, "type": "set_mail_address", "address": address, "auth": password("eve", PASSWORD)});
        let answer = ask(&mut eve, set).await?;
        ensure!(answer["name"] == "account_exists", "{address}: {answer}");
    }
    let file = stage.cluster.dir().join("staff.csv");
    std::fs::write(&file, format!("name,mail\nAnna Lind,{taken}\n"))?;
    staff(&stage, &format!("user import {} --yes", file.display())).await?;
    backend.refused("GET", "/v1/users/anna.lind", None, 404, "user_not_found").await?;
    assert_eq!(login(&stage, 1, "phone", password(taken, PASSWORD)).await?.1["user"], "anna");
    Ok(())
}

//! The audit log has each change of access, with the old and the new value.

use anyhow::{Context, Result, ensure};
use chat::staff::StaffRole;
use node_base::clock::unix_ms;
use serde_json::{Value, json};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::until;

use super::rows;
use super::team::Team;

/// The actions that were done, the newest first.
async fn actions(auditor: &HttpBackend, user: Option<&str>, since_ms: u64) -> Result<Vec<Value>> {
    let of_user = user.map_or_else(String::new, |user| format!("&app=main&user={user}"));
    let path = format!("/v1/security/records?log=admin&limit=500&reason=test&since_ms={since_ms}{of_user}");
    let found = auditor.get(&path).await?;
    let all = found["records"].as_array().context("records")?.iter().map(|it| it["event"]["administration"].clone());
    Ok(all.filter(|act| act["result"] == "done").collect())
}

fn shows(act: &Value, old: &str, new: &str) -> bool {
    let values = act["subject"].as_str().and_then(|it| it.split_once("before=")?.1.split_once(" after="));
    values.is_some_and(|(before, after)| before.contains(old) && after.contains(new))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn search_finds_each_change_with_its_old_and_new_value() -> Result<()> {
    let mut team = Team::start().await?;
    let auditor = team.hire("audrey", StaffRole::Auditor).await?;
    let admin = team.hire("eve", StaffRole::AppAdmin).await?;
    let root = team.root.clone();
    let mut wrong = Vec::new();
    for row in rows() {
        if row.actor == "last" {
            ensure!(wrong.is_empty(), "{}", wrong.join("\n"));
            Box::pin(check_erasure_and_command_line(&team, &auditor)).await?;
        }
        let since_ms = unix_ms();
        let mut answer = team.ask(&row, &admin).await?;
        if answer.status == 403 {
            answer = team.ask(&row, &root).await?;
        }
        let [old, new] = [row.old, row.new].map(|text| team.filled(text));
        // The result of a backend's change is written after its response, and before the record of a later read.
        if row.actor == "key" {
            auditor.get("/v1/apps/main/users?limit=1").await?;
            root.done("POST", "/v1/security/searches", Some(json!({"what": "nothing", "reason": "x"}))).await?;
        }
        let found = actions(&auditor, row.user, since_ms).await?;
        ensure!(!json!(found).to_string().contains("hush"), "a secret is recorded: {found:?}");
        if answer.status != 200 || !found.iter().any(|act| shows(act, &old, &new)) {
            let subjects: Vec<&Value> = found.iter().map(|act| &act["subject"]).collect();
            wrong.push(format!(
                "{} {}: {} {} {}",
                row.method,
                row.path,
                answer.status,
                answer.body["message"],
                json!(subjects)
            ));
        }
    }
    ensure!(wrong.is_empty(), "{}", wrong.join("\n"));
    Ok(())
}

async fn check_erasure_and_command_line(team: &Team, auditor: &HttpBackend) -> Result<()> {
    let config = team.stage.config_file(1);
    let search = async |more: &[&str]| done(&[&["audit", "search", "--config", &config], more].concat()).await;
    let decrypted = ["--user", "KIM", "--decrypt", "--reason", "test"];
    ensure!(search(&decrypted).await?.contains("kim@new.example"));
    ensure!(search(&["--staff", "eve"]).await?.contains("\"user.password\""));
    until("the sender is recorded", async || Ok(search(&["--user", "boss"]).await?.contains("\"api.act_as\""))).await?;
    let verified = tests::cli::campanile(&["policy", "verify", "--config", &config]).await?;
    ensure!(!verified.out.contains("was not recorded in advance"), "{verified:?}");
    let of_eve = search(&["--staff", "eve", "--decrypt", "--reason", "test"]).await?;
    ensure!(of_eve.contains(r#""users":["main/listed"]"#), "the review names her accounts: {of_eve}");
    let without_user = json!(actions(auditor, None, 0).await?).to_string();
    ensure!(without_user.contains("(hidden)") && !without_user.contains("kim@"), "only a search for her shows it");
    let readers = team.root.get("/v1/privacy/readers/main/kim").await?.to_string();
    ensure!(!readers.contains("api.user.") && !readers.contains("api.group."), "a change is no read: {readers}");
    done(&["app", "set", "main", "--cooling-off", "0", "--config", &config]).await?;
    team.root.done("POST", "/v1/privacy/erasures/main/kim", None).await?;
    until("her addresses are unreadable", async || {
        let found = json!(actions(auditor, Some("kim"), 0).await?).to_string();
        Ok(found.contains("api.user.mail_address") && !found.contains("kim@"))
    })
    .await
}

//! A restore of an older backup: the operator sees what it undoes, before anybody else gets in.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::attachments::ask;
use tests::cli::{campanile, done, refused};
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::slow_mail::SlowMailServer;
use tests::{DEADLINE, TestStage, until};
use uuid::Uuid;

use super::site::{Site, text};
use crate::accounts::password_reset::{proved_wish, secret_in};

async fn run(stage: &TestStage, line: &str) -> Result<String> {
    done(&line.split(' ').chain(["--config", &stage.config_file(1)]).collect::<Vec<_>>()).await
}

/// Returns the running cluster and the report.
async fn restore(site: &Site, backup: &Path, more: &[&str]) -> Result<(TestStage, String)> {
    let temp = tempfile::tempdir()?;
    let to = temp.path().join("restored");
    let place = ["--to", &text(&to), "--nodes", "1", "--port", &LocalCluster::free_port(1)?.to_string()];
    let report = done(&[&["backup", "restore", &text(backup), "--key", &site.key], &place[..], more].concat()).await?;
    std::fs::write(to.join("apps/main.key"), site.stage.cluster.app_key_pem())?;
    Ok((TestStage::of(LocalCluster::open(&to)?, temp).await?, report))
}

fn has_all(text: &str, expected: &[&str]) -> Result<()> {
    expected
        .iter()
        .try_for_each(|part| text.contains(part).then_some(()).with_context(|| format!("{part:?} is not in\n{text}")))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closed_cluster_admits_only_staff_and_the_restore_names_whom_it_lets_back_in() -> Result<()> {
    let mail = SlowMailServer::start(Duration::ZERO).await?;
    let hooks = HookReceiver::plain(0).await?;
    let settings = format!(
        "\n[notify.mail]\nserver = \"127.0.0.1:{}\"\nfrom = \"chat@bell.example\"\ntls = false\n\
         [outbound]\nproxy = \"\"\nprivate = [\"127.0.0.1/32\"]\n",
        mail.port
    );
    let mut site = Site::on(TestStage::configured(1, 1, &settings).await?).await?;
    let stage = &site.stage;
    let key: Value = run(stage, "app api-key create main --name backend --all-scopes --json").await?.parse()?;
    let key = key["key"].as_str().context("a key")?;
    let door = |stage: &TestStage| HttpBackend::new(&stage.cluster.client_url(1)?, stage.cluster.ca_pem(), key);
    let backend = door(stage)?;
    let users = json!([{"user": "alice", "password": "correct horse"}, {"user": "cat"}, {"user": "hal"}]);
    backend.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
    backend.done("PUT", "/v1/users/alice/mail-address", Some(json!({"address": "alice@example.org"}))).await?;
    let group: Value = run(stage, "group create Team bob cat --owner alice --json").await?.parse()?;
    let group = group["group"].as_str().context("a group")?;
    let chat = format!("g:{group}");
    let mut alice = stage.logged_in("alice", "desk", 1).await?;
    let body = json!({"kind": "text", "text": "a slip"});
    let send = json!({"type": "send", "to": {"group": group}, "client_msg_id": Uuid::now_v7(), "body": body});
    let seq = ask(&mut alice, 1, send).await?["seq"].take();
    let code = "a-long-code-for-guests";
    ask(&mut alice, 1, json!({"type": "add_invite", "group": group, "code": code, "life_ms": 3_600_000, "uses": 1}))
        .await?;
    run(stage, "app set main --password-reset on").await?;
    run(stage, &format!("hooks add main members http://127.0.0.1:{}/events --event member.*", hooks.port)).await?;
    run(stage, "user erase hal --yes").await?;
    let visitor = backend.with_key("");
    visitor.done("POST", "/v1/account/forgot-password", Some(proved_wish(&visitor, "alice").await?)).await?;
    until("the link has come", async || Ok(!mail.texts().is_empty())).await?;
    let first = site.back_up_on(1).await?;

    run(stage, "user keep hal").await?;
    run(stage, "security block --user cat --how kept --reason court").await?;
    for request in [
        json!({"type": "kick", "group": group, "user": "bob"}),
        json!({"type": "revoke_invite", "group": group, "code": code}),
        json!({"type": "recall", "conversation": chat, "seq": seq}),
        json!({"type": "block", "user": "cat"}),
    ] {
        let answer = ask(&mut alice, 1, request).await?;
        ensure!(answer["type"] != "error", "{answer}");
    }
    until("the webhook is told", async || Ok(hooks.calls().len() == 1)).await?;
    site.back_up_on(2).await?;
    run(stage, "user deactivate cat").await?;
    ensure!(site.stage.cluster.stop(1, DEADLINE).await?);

    let old_disk = text(&site.stage.cluster.config(1)?.node.data_dir);
    let (stage, report) = restore(&site, &first, &["--old-is-gone", "--closed", "--later", &old_disk]).await?;
    let team = format!("group \"Team\" ({chat})");
    has_all(&report, &[&format!("bob left or was removed from {team}"), &format!("to {team} ended")])?;
    has_all(&report, &[&format!("alice recalled message {seq} in {team}"), "alice blocked cat", "user cat of main"])?;
    has_all(
        &report,
        &["user.keep app=main user=hal", "user keep --app main hal", "user.deactivate app=main user=cat"],
    )?;
    ensure!(!report.contains("user.erase") && !report.contains("warning"), "{report}");
    let kept = run(&stage, "audit search --all-nodes --log admin").await?;
    has_all(&kept, &["user.keep", "user.deactivate"])?;

    let backend = door(&stage)?;
    let refusal = stage.logged_in("zoe", "desk", 1).await.err().context("zoe is let in")?;
    ensure!(format!("{refusal:#}").contains("app_frozen"), "{refusal:#}");
    backend.refused("GET", "/v1/users/bob", None, 403, "app_frozen").await?;
    refused(&["user", "show", "zoe", "--config", &stage.config_file(1)], 5, "user_not_found").await?;
    let new: Value = run(&stage, "app api-key create main --name again --all-scopes --json").await?.parse()?;
    backend.with_key(new["key"].as_str().context("a key")?).get("/v1/users/bob").await?;
    has_all(&run(&stage, "cluster status").await?, &["cluster open", "cluster allow-deletion"])?;
    let doctor = campanile(&["doctor", "--config", &stage.config_file(1)]).await?;
    has_all(&doctor.out, &["cluster open", "cluster allow-deletion"])?;
    ensure!(!run(&stage, "security blocks").await?.contains("restore"));
    run(&stage, "user keep --app main hal").await?;
    run(&stage, "group remove Team bob").await?;
    run(&stage, "hooks remove main members").await?;
    run(&stage, &format!("hooks add main marker http://127.0.0.1:{}/marker --event member.*", hooks.port)).await?;

    run(&stage, "cluster open").await?;
    run(&stage, "group remove Team cat").await?;
    until("the new webhook is told", async || Ok(hooks.calls().len() > 1)).await?;
    ensure!(hooks.calls()[1..].iter().all(|call| call.head.contains(" /marker ")), "the removed webhook was called");
    let mut bob = stage.logged_in("bob", "desk", 1).await?;
    ensure!(ask(&mut bob, 1, json!({"type": "history", "conversation": chat})).await?["name"] == "not_a_member");
    let reset = json!({"app": "main", "user": "alice", "reset": secret_in(&mail.texts()[0])?, "new": "battery staple"});
    backend.with_key("").refused("POST", "/v1/account/reset-password", Some(reset), 403, "bad_credentials").await?;
    run(&stage, "cluster allow-deletion").await?;
    ensure!(!run(&stage, "cluster status").await?.contains("RESTORED"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_newer_backup_stops_no_restore_and_a_closed_cluster_is_restored_open() -> Result<()> {
    let site = Site::start().await?;
    let first = site.back_up_on(1).await?;
    run(&site.stage, "user deactivate bob").await?;
    site.back_up_on(2).await?;
    let newest = site.back_up_on(3).await?;
    std::fs::remove_dir_all(newest.join("messages"))?;
    let (closed, report) = restore(&site, &first, &["--closed"]).await?;
    has_all(&report, &["user.deactivate app=main user=bob", "warning: ", &text(&newest)])?;

    let again = Site { stage: closed, ..site };
    let former = again.temp.path().join("former");
    std::fs::rename(again.backups(), &former)?;
    std::fs::create_dir(again.backups())?;
    let (open, report) = restore(&again, &again.back_up_on(4).await?, &["--later", &text(&former)]).await?;
    has_all(&report, &["later changes are unknown", "belongs to another cluster"])?;
    open.logged_in("bob", "desk", 1).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copied_backup_learns_of_erasures_from_the_later_ones() -> Result<()> {
    let site = Site::start().await?;
    let elsewhere = tempfile::tempdir_in(site.backups().parent().context("a directory")?)?;
    let copy = elsewhere.path().join("copy");
    std::fs::rename(site.back_up_on(1).await?, &copy)?;
    run(&site.stage, "app set main --cooling-off 0").await?;
    run(&site.stage, "user erase bob --yes").await?;
    until("bob is erased", async || {
        let refusal = site.stage.logged_in("bob", "desk", 1).await.err();
        Ok(format!("{refusal:?}").contains("user_erased"))
    })
    .await?;
    site.back_up_on(2).await?;
    let (restored, report) = restore(&site, &copy, &["--later", &text(&site.backups())]).await?;
    has_all(&report, &["1 erasure(s)"])?;
    ensure!(restored.logged_in("bob", "desk", 1).await.is_err());
    Ok(())
}

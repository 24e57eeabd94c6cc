//! A user gets a notice in the app if its email and its webhook have both failed, also when that turns out after a restart.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use node_control::local::LocalCluster;
use serde_json::json;
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::slow_mail::{SlowMailServer, SmtpFault, SmtpStep};
use tests::{DEADLINE, TestStage, until};

use super::mail_faults::{address, notices_in, warning};
use super::notice_marks::run_until;

const USERS: usize = chat::limits::NOTIFY_AT_ONCE;
const DOWN: &str = "503 Service Unavailable";

/// After the restart, the mail server refuses for good, if it is still configured.
#[derive(Debug)]
struct Restart {
    refusal_before: SmtpFault,
    answer_before: &'static str,
    /// `None` removes the webhook from the configuration.
    answer_after: Option<&'static str>,
    has_mail_server: bool,
}

async fn count_messages_in_app(restart: &Restart) -> Result<usize> {
    let mail = SlowMailServer::start(Duration::ZERO).await?;
    mail.plan(&[(SmtpStep::Recipient, restart.refusal_before); 1_000]);
    let dir = tempfile::tempdir()?;
    let cluster = LocalCluster::init(&dir.path().join("cluster"), 1, 1, 0)?;
    let node = cluster.dir().join("node-1");
    let (receiver, notify) = HookReceiver::for_notices(&node).await?;
    receiver.say(Some(restart.answer_before))?;
    let config = node.join("campanile.toml");
    let base = fs::read_to_string(&config)? + &notify;
    let webhook = format!("[[notify.apps]]\nid = \"main\"\nwebhooks = [\"https://127.0.0.1:{}/\"]\n", receiver.port);
    fs::write(&config, format!("{base}{webhook}{}", mail.settings()))?;
    let mut stage = TestStage::of(cluster, dir).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let names: Vec<_> = (0..USERS).map(|number| format!("user{number}")).collect();
    let users: Vec<_> = names.iter().map(|name| json!({"user": name, "mail_address": address(name)})).collect();
    backend.done("POST", "/v1/users/import", Some(json!({ "users": users }))).await?;

    let (incident, mut step) = warning(&stage, names.clone()).await?;
    step.args.insert("channels".to_owned(), ["email", "push"].map(str::to_owned).into());
    let is_retried = [matches!(restart.refusal_before, SmtpFault::Temporary), restart.answer_before == DOWN];
    let waiting = USERS * is_retried.into_iter().filter(|is_retried| *is_retried).count();
    let are_waiting = async || {
        let are_tried = receiver.turned_away() >= USERS && mail.faults().len() >= USERS;
        Ok(are_tried && notices_in(&stage, 1, "notices")?.len() == waiting)
    };
    run_until(stage.cluster.admin(1)?.notify(incident, &step), "the failed notices wait", are_waiting).await?;
    ensure!(stage.cluster.stop(1, DEADLINE).await?);

    mail.plan(&[(SmtpStep::Recipient, SmtpFault::NoMailbox); 2 * USERS]);
    receiver.say(restart.answer_after)?;
    let webhook = if restart.answer_after.is_some() { webhook } else { String::new() };
    let mail_server = if restart.has_mail_server { mail.settings() } else { String::new() };
    fs::write(&config, format!("{base}{webhook}{mail_server}"))?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    until("no notice waits", async || Ok(notices_in(&stage, 1, "notices")?.is_empty())).await?;
    let mut messages = 0;
    for name in names {
        let page = backend.ask("GET", &format!("/v1/conversations/p:system:{name}/messages"), None).await?;
        messages += page.body.to_string().matches("\"client_msg_id\"").count();
    }
    Ok(messages)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_email_falls_back_to_the_app_unless_a_webhook_succeeds() -> Result<()> {
    let mut wrong = Vec::new();
    for (refusal_before, answer_before, answer_after, has_mail_server, expected) in [
        (SmtpFault::Temporary, "410 Gone", Some("410 Gone"), true, USERS),
        (SmtpFault::Temporary, "200 OK", Some("200 OK"), true, 0),
        (SmtpFault::Temporary, DOWN, Some("200 OK"), false, 0),
        (SmtpFault::Temporary, DOWN, Some("410 Gone"), false, USERS),
        (SmtpFault::NoMailbox, DOWN, None, true, USERS),
        (SmtpFault::Temporary, DOWN, None, false, USERS),
    ] {
        let restart = Restart { refusal_before, answer_before, answer_after, has_mail_server };
        let messages = Box::pin(count_messages_in_app(&restart)).await.with_context(|| format!("{restart:?}"))?;
        wrong.extend((messages != expected).then(|| format!("{messages} messages after {restart:?}")));
    }
    ensure!(wrong.is_empty(), "{wrong:#?}");
    Ok(())
}

//! A notification goes to the person who has the phone now, unless the app runs there.

use std::time::Instant;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tests::attachments::ask;
use tests::cli::done;
use tests::outside::HookReceiver;
use tests::raw::Raw;
use tests::{TestStage, app, until, user};
use uuid::Uuid;

async fn with_carriers(nodes: u16) -> Result<(TestStage, HookReceiver)> {
    let service = HookReceiver::plain(0).await?;
    let stage =
        TestStage::configured(nodes, 3, &format!("{}\n[calls]\nrelay_only = \"never\"\n", service.settings())).await?;
    let config = stage.config_file(1);
    done(&["push", "backend", "--config", &config, "main", &format!("http://127.0.0.1:{}/push", service.port)]).await?;
    done(&["push", "web", "--config", &config, "main", "--contact", "mailto:ops@example.org"]).await?;
    Ok((stage, service))
}

async fn does(device: &mut Raw, request: Value) -> Result<()> {
    let answer = ask(device, 2, request).await?;
    ensure!(answer["type"] != "error", "{answer}");
    Ok(())
}

fn set_push(token: &str) -> Value {
    json!({"type": "set_push", "push": {"carrier": "backend", "token": token}})
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_connected_device_is_notified_if_it_sleeps_and_not_if_it_runs() -> Result<()> {
    let (stage, service) = with_carriers(3).await?;
    let mut ann = stage.logged_in("ann", "desk", 1).await?;
    let group = Uuid::now_v7();
    // A connection that is not read answers no ping, as that of a suspended app.
    let mut sleeping = Vec::new();
    for node in 1..=3 {
        let name = format!("asleep{node}");
        let mut phone = stage.logged_in(&name, "phone", node).await?;
        does(&mut phone, set_push(&name)).await?;
        sleeping.push(phone);
    }
    let mut in_use = stage.logged_in("awake", "phone", 2).await?;
    does(&mut in_use, set_push("awake")).await?;
    let reading = tokio::spawn(async move { while in_use.frame().await.is_ok() {} });
    let mut tab = stage.logged_in("bob", "tab", 3).await?;
    let keys = json!({
        "p256dh": "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
        "auth": "BTBZMqHH6r4Tts7J_aSIgg",
    });
    let endpoint = format!("http://127.0.0.1:{}/browser", service.port);
    does(&mut tab, json!({"type": "set_push", "push": {"carrier": "web", "token": endpoint, "keys": keys}})).await?;
    let members = ["asleep1", "asleep2", "asleep3", "awake"];
    does(&mut ann, json!({"type": "create_group", "group": group, "name": "Bells", "members": members})).await?;
    let body = json!({"kind": "text", "text": "Lunch?"});
    does(&mut ann, json!({"type": "send", "to": {"group": group}, "client_msg_id": Uuid::now_v7(), "body": body}))
        .await?;
    let notified = || notified_tokens(&service);
    until("those who sleep are notified", async || Ok(notified().len() >= 3)).await?;
    does(&mut ann, json!({"type": "start_call", "user": "bob", "client_msg_id": Uuid::now_v7()})).await?;
    until("the browser rings", async || Ok(service.calls().iter().any(|call| call.head.contains("/browser")))).await?;
    ensure!(notified().len() == 3 && !notified().contains(&json!("awake")), "{:?}", notified());
    reading.abort();
    Ok(())
}

#[tokio::test]
async fn an_address_belongs_to_its_newest_owner() -> Result<()> {
    let (stage, _service) = with_carriers(1).await?;
    let admin = stage.cluster.admin(1)?;
    // Whether the next registration is the same user's, whether it is shared, and the devices that the first user keeps.
    for (row, (is_same_user, shared, kept)) in
        [(false, false, 0), (false, true, 1), (true, false, 1), (true, true, 1)].into_iter().enumerate()
    {
        for common in ["token", "call token"] {
            let first = format!("first{row}{}", common.len());
            let next = if is_same_user { first.clone() } else { format!("next-{first}") };
            for (name, device) in [(&first, "old"), (&next, "new")] {
                let token = |kind: &str| {
                    storage::hex(format!("{first}{kind}{}", if kind == common { "" } else { device }).as_bytes())
                };
                let mut phone = stage.logged_in(name, device, 1).await?;
                let mut push = set_push(&token("token"));
                push["shared"] = shared.into();
                does(&mut phone, push).await?;
                does(&mut phone, json!({"type": "set_call_push", "token": token("call token")})).await?;
            }
            // A backend's token may stand for the user.
            let kept = kept + usize::from(is_same_user && common == "token");
            let devices = async |name: &str| admin.test_push(&app(), &user(name)).await.map_or(0, |all| all.len());
            assert_eq!(
                (devices(&first).await, devices(&next).await),
                (kept, if is_same_user { kept } else { 1 }),
                "{first}"
            );
        }
    }
    Ok(())
}

#[tokio::test]
async fn several_accounts_keep_one_token_if_they_share_it() -> Result<()> {
    let (stage, service) = with_carriers(1).await?;
    let mut push = set_push("one-phone");
    push["shared"] = true.into();
    for account in ["at-work", "at-home"] {
        does(&mut stage.logged_in(account, "phone", 1).await?, push.clone()).await?;
    }
    let mut ann = stage.logged_in("ann", "desk", 1).await?;
    for account in ["at-work", "at-home"] {
        writes(&mut ann, account).await?;
    }
    until("both accounts are notified", async || Ok(notified_tokens(&service) == ["one-phone", "one-phone"])).await
}

fn notified_tokens(service: &HookReceiver) -> Vec<Value> {
    service.calls().iter().filter_map(|call| Some(call.body().ok()?["data"]["token"].take())).collect()
}

async fn logs_out(device: &mut Raw) -> Result<()> {
    let answer = ask(device, 2, json!({"type": "logout"})).await;
    ensure!(answer.as_ref().is_err_and(|closed| closed.to_string().contains("4507")), "{answer:?}");
    Ok(())
}

async fn writes(from: &mut Raw, to: &str) -> Result<()> {
    let body = json!({"kind": "text", "text": "Lunch?"});
    does(from, json!({"type": "send", "to": {"user": to}, "client_msg_id": Uuid::now_v7(), "body": body})).await
}

#[tokio::test]
async fn a_waiting_notification_outlasts_its_node_but_not_its_registration() -> Result<()> {
    let (mut stage, service) = with_carriers(1).await?;
    let mut ann = stage.logged_in("ann", "desk", 1).await?;
    let mut phones = Vec::new();
    for name in ["leaving", "asleep", "late"] {
        let mut phone = stage.logged_in(name, "phone", 1).await?;
        does(&mut phone, set_push(name)).await?;
        phones.push(phone);
    }
    let mut absent = stage.logged_in("absent", "phone", 1).await?;
    does(&mut absent, set_push("absent")).await?;
    drop(absent);
    let is_notified =
        async |token: &str| until(token, async || Ok(notified_tokens(&service).contains(&json!(token)))).await;
    for name in ["leaving", "asleep", "absent"] {
        writes(&mut ann, name).await?;
    }
    is_notified("absent").await?;
    logs_out(&mut phones[0]).await?;
    is_notified("asleep").await?;
    writes(&mut ann, "late").await?;
    // The node stores its position each second, and the notification waits for six.
    let written = Instant::now();
    until("a position was due", async || Ok(written.elapsed().as_millis() > 2_500)).await?;
    stage.cluster.kill(1)?;
    stage.cluster.start(1)?;
    is_notified("late").await?;
    ensure!(!notified_tokens(&service).contains(&json!("leaving")));
    Ok(())
}

#[tokio::test]
async fn a_logout_that_is_completed_later_ends_no_other_session() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    done(&["app", "set", "--config", &stage.config_file(1), "main", "--login-policy", "newest-wins"]).await?;
    let mut desk = stage.logged_in("ann", "desk", 1).await?;
    let mut phone = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    let device = json!({"id": "phone", "platform": "ios"});
    let auth = json!({"token": stage.token("ann")?});
    does(&mut phone, json!({"type": "login", "auth": auth, "device": device, "to_log_out": true})).await?;
    ensure!(ask(&mut phone, 3, json!({"type": "resume"})).await?["type"] == "error");
    logs_out(&mut phone).await?;
    writes(&mut desk, "ann").await
}

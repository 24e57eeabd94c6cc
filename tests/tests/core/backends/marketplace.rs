//! A buyer and a seller talk in a group that only the backend manages, and neither can rewrite what the other reported.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::http::HttpBackend;
use tests::search::search_all;
use tests::{TestStage, until};
use uuid::Uuid;

use crate::accounts::invitations::staff;
use crate::accounts::second_factor::text;
use crate::security::side_doors::DoorUser;

fn plain(text: &str) -> Value {
    json!({"kind": "text", "text": text})
}

async fn erase(stage: &TestStage, backend: &HttpBackend, user: &str) -> Result<()> {
    staff(stage, "app set main --cooling-off 0").await?;
    staff(stage, &format!("user erase {user} --yes")).await?;
    let path = format!("/v1/users/{user}/erasure");
    until("the user is erased", async || Ok(backend.get(&path).await?["stage"] == "erased")).await
}

/// For each report: the present text, the reported one, and whether the message is marked as edited and as recalled.
async fn reports(backend: &HttpBackend) -> Result<Vec<Value>> {
    let mut reviews = backend.get("/v1/reviews").await?["reviews"].as_array().cloned().context("reviews")?;
    reviews.sort_by_key(|review| review["seq"].as_u64());
    let row = |it: &Value| json!([it["body"]["text"], it["reported_body"]["text"], it["edited"], it["recalled"]]);
    Ok(reviews.iter().map(row).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moderators_read_what_was_reported_until_the_review_ends_or_the_author_is_erased() -> Result<()> {
    const CHAT: &str = "p:buyer:seller";
    let stage = TestStage::configured(1, 2, "\n[retention]\nsweep_every = \"200ms\"\n").await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut buyer = DoorUser::new(&stage, "buyer").await?;
    let mut seller = DoorUser::new(&stage, "seller").await?;
    let to = json!({"user": "buyer"});
    for text in ["rude", "secret fraud", "secret threat", "a typo"] {
        seller.says(&to, text).await?;
    }
    let mut burning = json!({"type": "send", "to": to, "expires_in_ms": 1_000, "burn": true});
    burning["client_msg_id"] = json!(Uuid::now_v7());
    burning["body"] = plain("secret insult");
    seller.does(burning).await?;
    let change = |kind: &str, seq: u64| json!({"type": kind, "conversation": CHAT, "seq": seq});
    let edit = |seq: u64, text: &str| json!({"type": "edit", "conversation": CHAT, "seq": seq, "client_msg_id": Uuid::now_v7(), "body": plain(text)});
    seller.does(edit(4, "a demand")).await?;
    for seq in 1..=5 {
        buyer.does(change("report", seq)).await?;
    }
    for request in [edit(2, "thanks"), change("recall", 3), edit(4, "sorry")] {
        seller.does(request).await?;
    }
    assert_eq!(buyer.does(change("report", 1)).await?["duplicate"], true);
    // A second report after an edit is one of its own, and does not replace what the first has kept.
    buyer.does(change("report", 2)).await?;
    let second = backend.get("/v1/reviews").await?["reviews"][5].take();
    ensure!(second["seq"] == 2 && second["body"]["text"] == "thanks" && second["reported_body"].is_null(), "{second}");
    backend.done("DELETE", &format!("/v1/reviews/{}", second["id"].as_str().context("id")?), None).await?;
    buyer.does(change("read", 5)).await?;
    let history = json!({"type": "history", "conversation": CHAT});
    until("the message expires", async || Ok(buyer.does(history.clone()).await?.to_string().contains("\"expired\"")))
        .await?;
    let mut expected = vec![
        json!(["rude", null, null, null]),
        json!(["thanks", "secret fraud", true, null]),
        json!([null, "secret threat", null, true]),
        json!(["sorry", "a demand", true, null]),
        json!([null, "secret insult", null, true]),
    ];
    assert_eq!(reports(&backend).await?, expected);

    let found = search_all(json!({"type": "search", "text": "secret"}), async |page| buyer.does(page).await).await?;
    assert_eq!(found["hits"], json!([]));
    for shown in [buyer.does(history).await?, backend.get(&format!("/v1/conversations/{CHAT}/messages")).await?] {
        ensure!(shown.to_string().contains("thanks") && !shown.to_string().contains("secret"), "{shown}");
    }

    let reviews = backend.get("/v1/reviews").await?;
    let mut reviews = reviews["reviews"].as_array().context("reviews")?.iter();
    ensure!(reviews.clone().all(|review| review["author"] == "seller"), "{reviews:?}");
    let threat = reviews.find(|review| review["seq"] == 3).context("its review")?;
    backend.done("DELETE", &format!("/v1/reviews/{}", text(&threat["id"])?), None).await?;
    // A new report would show a body that had outlived the first one.
    buyer.does(change("report", 3)).await?;
    expected[2] = json!([null, null, null, true]);
    assert_eq!(reports(&backend).await?, expected);

    erase(&stage, &backend, "seller").await?;
    until("the node has destroyed his key", async || Ok(reports(&backend).await?[0][0].is_null())).await?;
    let left = reports(&backend).await?;
    ensure!(left.len() == 5 && left.iter().all(|row| row[0].is_null() && row[1].is_null()), "{left:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_backend_manages_a_group_without_an_owner() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut buyer = DoorUser::new(&stage, "buyer").await?;
    let mut seller = DoorUser::new(&stage, "seller").await?;
    let mut other = DoorUser::new(&stage, "other").await?;
    let group = Uuid::now_v7();
    let path = format!("/v1/groups/{group}");
    let to = json!({"group": group});
    let new = json!({"group": group, "name": "Bike", "members": ["buyer", "seller"], "attributes": {"listing": "17"}});
    assert_eq!(backend.done("POST", "/v1/groups", Some(new.clone())).await?["duplicate"], false);
    let made = backend.get(&path).await?;
    ensure!(made.get("owner").is_none() && made["admins"] == json!([]) && made["members"] == 2, "{made}");
    ensure!(made["kind"] == "work" && made["attributes"] == new["attributes"], "{made}");

    let seq = buyer.says(&to, "You promised a refund").await?;
    let change = |change: Value| json!({"type": "change_group", "group": group, "change": change});
    for request in [
        json!({"type": "recall", "conversation": format!("g:{group}"), "seq": seq}),
        json!({"type": "kick", "group": group, "user": "buyer"}),
        json!({"type": "ban", "group": group, "user": "buyer"}),
        json!({"type": "mute", "group": group, "user": "buyer"}),
        json!({"type": "invite", "group": group, "users": ["other"]}),
        json!({"type": "add_invite", "group": group, "code": "q7Xz0bN4tGm2Vw9KcR1s5A", "life_ms": 60_000, "uses": 1}),
        json!({"type": "set_role", "group": group, "user": "seller", "role": "owner"}),
        json!({"type": "dissolve", "group": group}),
        change(json!({"name": "Car"})),
        change(json!({"attribute": {"key": "listing", "value": "18"}})),
        change(json!({"join": "open"})),
    ] {
        assert_eq!(seller.asks(request.clone()).await?["name"], "forbidden", "{request}");
    }
    assert_eq!(other.asks(json!({"type": "join", "group": group})).await?["name"], "not_a_member");

    backend.done("PATCH", &path, Some(json!({"change": {"mute_all": true}}))).await?;
    for party in [&mut buyer, &mut seller] {
        let send = json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": plain("Hello")});
        assert_eq!(party.asks(send).await?["name"], "muted");
    }
    backend.done("DELETE", &format!("{path}/members/buyer"), None).await?;
    let before = backend.get(&path).await?;
    assert_eq!(backend.done("POST", "/v1/groups", Some(new)).await?["duplicate"], true);
    assert_eq!(backend.get(&path).await?, before);

    backend.done("POST", &format!("{path}/members"), Some(json!({"users": ["other"]}))).await?;
    erase(&stage, &backend, "seller").await?;
    let members = backend.get(&format!("{path}/members")).await?;
    ensure!(members["members"][0]["role"] == "member" && members["members"][1].is_null(), "{members}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_is_made_with_all_its_settings_or_not_at_all() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut buyer = DoorUser::new(&stage, "buyer").await?;
    DoorUser::new(&stage, "seller").await?;
    let many: Value = (0..=chat::limits::ATTRIBUTES).map(|number| (format!("key{number}"), "1")).collect();
    for (field, value, error) in [
        ("attributes", json!({"@live": "20"}), "invalid_field"),
        ("attributes", many, "invalid_field"),
        ("members", json!(["nobody"]), "user_not_found"),
        ("owner", json!("system"), "user_not_found"),
        ("findable", json!(true), "invalid_field"),
    ] {
        let answer = backend.ask("POST", "/v1/groups", Some(json!({"name": "Bike", field: value}))).await?;
        assert_eq!(answer.name(), error, "{field}: {answer:?}");
    }
    assert_eq!(backend.get("/v1/groups").await?["groups"], json!([]));

    let new = json!({
        "name": "Bikes", "owner": "seller", "kind": "work", "join": "approval", "history": "since_join",
        "rights": {"send": "admin", "invite": "owner", "change_info": "owner"}, "findable": true,
        "attributes": {"@pins": "member", "shop": "17"},
    });
    let group = backend.done("POST", "/v1/groups", Some(new.clone())).await?["group"].take();
    let made = backend.get(&format!("/v1/groups/{}", text(&group)?)).await?;
    for (field, value) in new.as_object().context("fields")? {
        assert_eq!(made[field], *value, "{field}");
    }
    assert_eq!(buyer.does(json!({"type": "find_groups", "text": "bik"})).await?["groups"][0]["group"], group);
    Ok(())
}

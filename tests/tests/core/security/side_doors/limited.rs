//! Every request of the protocol from a limited account: whoever is hidden from it looks like an id without an account.

use anyhow::{Result, ensure};
use chat::errors::CloseCode;
use serde_json::{Value, json};
use tests::TestStage;
use tests::http::HttpBackend;
use tests::raw::RawHeard;
use uuid::Uuid;

use super::every_request::examples;
use super::{DoorUser, SETTINGS, staff};

const EXAMPLE_GROUP: &str = "01936f3e-7c00-7000-8000-00000000000a";
/// They need the user's credentials, and wrong ones would have her challenged.
const WITH_CREDENTIALS: [&str; 4] = ["ask_right", "change_password", "change_factors", "set_mail_address"];

/// The example as `alice` would send it about this user and group, with ids of its own.
fn aimed(example: &Value, user: &str, group: Uuid) -> Result<Value> {
    let mut text = example.to_string().replace(EXAMPLE_GROUP, &group.to_string());
    for name in ["bob", "carol", "dave", "eve"] {
        text = text
            .replace(&format!("\"{name}\""), &format!("\"{user}\""))
            .replace(&format!(":{name}\""), &format!(":{user}\""));
    }
    let mut request: Value = serde_json::from_str(&text)?;
    for field in ["client_msg_id", "later_id"] {
        if let Some(id) = request.get_mut(field) {
            *id = json!(Uuid::now_v7());
        }
    }
    if request["type"] == "find_people" {
        request["text"] = user.into();
    }
    Ok(request)
}

/// What an answer says, apart from the names in its request and from what differs in any two answers.
fn gist(answer: Value, user: &str, group: Uuid) -> String {
    let mut answer = answer;
    for field in ["trace_id", "seq", "duplicate"] {
        answer.as_object_mut().map(|fields| fields.remove(field));
    }
    answer.to_string().replace(user, "USER").replace(&group.to_string(), "GROUP")
}

#[tokio::test]
async fn a_limited_account_cannot_tell_a_hidden_user_or_group_from_none() -> Result<()> {
    let stage = TestStage::configured(1, 2, SETTINGS).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let users = json!([
        {"user": "alice", "kind": "limited"}, {"user": "desk", "kind": "staff", "name": "Desk"},
        {"user": "lawyer", "name": "Lawyer"}, {"user": "zhidden", "name": "zhidden"},
    ]);
    backend.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
    staff(&stage, "app set main --directory on").await?;
    let mut lawyer = DoorUser::new(&stage, "lawyer").await?;
    let mut hidden = DoorUser::new(&stage, "zhidden").await?;
    let open = hidden.creates("public", &["lawyer"]).await?;
    hidden.does(json!({"type": "change_group", "group": open, "change": {"findable": true}})).await?;
    hidden.does(json!({"type": "set_live", "group": open})).await?;
    hidden.says(&json!({"group": open}), "for colleagues").await?;
    let mut alice = DoorUser::new(&stage, "alice").await?;
    let own = lawyer.creates("work", &["alice"]).await?;
    // An admin can ask the most.
    lawyer.does(json!({"type": "set_role", "group": own, "user": "alice", "role": "admin"})).await?;
    lawyer.says(&json!({"group": own}), "welcome").await?;
    alice.hears("welcome").await?;

    let people = async |user: &mut DoorUser| -> Result<Vec<Value>> {
        let found = user.does(json!({"type": "find_people", "text": "", "browse": true})).await?;
        Ok(found["people"].as_array().into_iter().flatten().map(|person| person["user"].clone()).collect())
    };
    assert_eq!(people(&mut alice).await?, ["lawyer"]);
    assert_eq!(people(&mut hidden).await?, ["desk", "lawyer"]);
    assert_eq!(lawyer.does(json!({"type": "profiles", "users": ["alice"]})).await?["limited"], json!(["alice"]));
    assert_eq!(alice.does(json!({"type": "get_account"})).await?["kind"], "limited");
    for to in [json!({"group": own}), json!({"user": "lawyer"}), json!({"user": "desk"})] {
        alice.says(&to, "hello").await?;
    }

    let mut compared = 0;
    for example in examples()?.iter().filter(|it| !WITH_CREDENTIALS.iter().any(|name| it["type"] == *name)) {
        let pairs = [[("zhidden", own), ("znobody", own)], [("lawyer", open), ("lawyer", Uuid::now_v7())]];
        let names_user = aimed(example, "zhidden", own)?.to_string().contains("zhidden");
        let names_group = example.to_string().contains(EXAMPLE_GROUP);
        for (pair, _) in pairs.into_iter().zip([names_user, names_group]).filter(|(_, applies)| *applies) {
            let mut answers = Vec::new();
            for (user, group) in pair {
                answers.push(gist(alice.asks(aimed(example, user, group)?).await?, user, group));
            }
            ensure!(answers[0] == answers[1] && !answers[0].contains("rate_limited"), "{example}: {answers:#?}");
            compared += 1;
        }
    }
    ensure!(compared > 80, "{compared}");
    lawyer.says(&json!({"user": "zhidden"}), "the end").await?;
    hidden.hears("the end").await?;
    ensure!(!json!(hidden.pushed).to_string().contains("alice"), "{:?}", hidden.pushed);

    sees_presence_only_within_her_group(&stage, &mut alice, &mut lawyer, own).await?;

    // Who turns to her can be answered.
    hidden.says(&json!({"user": "alice"}), "hello").await?;
    alice.says(&json!({"user": "zhidden"}), "to you").await?;
    // A session does not keep the rights that it began with.
    staff(&stage, "user kind zhidden limited").await?;
    let code = loop {
        if let RawHeard::Closed(code) = hidden.raw.hear().await? {
            break code;
        }
    };
    assert_eq!(code, CloseCode::Revoked as u16);
    let create = json!({"type": "create_group", "group": Uuid::now_v7(), "name": "Own"});
    assert_eq!(DoorUser::new(&stage, "zhidden").await?.asks(create).await?["name"], "forbidden");
    Ok(())
}

async fn sees_presence_only_within_her_group(
    stage: &TestStage,
    alice: &mut DoorUser,
    lawyer: &mut DoorUser,
    group: Uuid,
) -> Result<()> {
    let mut former = DoorUser::new(stage, "former").await?;
    lawyer.does(json!({"type": "invite", "group": group, "users": ["former"]})).await?;
    alice.does(json!({"type": "subscribe_presence", "users": ["former", "lawyer"]})).await?;
    lawyer.does(json!({"type": "kick", "group": group, "user": "former"})).await?;
    for user in [&mut former, lawyer] {
        user.does(json!({"type": "set_presence", "state": "away"})).await?;
    }
    alice.hears("away").await?;
    alice.does(json!({"type": "profiles", "users": ["former"]})).await?;
    let away: Vec<String> = alice.pushed.iter().map(Value::to_string).filter(|it| it.contains("away")).collect();
    ensure!(away.iter().all(|frame| !frame.contains("former")), "{away:?}");
    Ok(())
}

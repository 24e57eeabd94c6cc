//! The parts of an admission that other shards know. `chat/src/state/groups/admission_tests.rs` has those of the group's own.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tests::{TestStage, until};
use uuid::Uuid;

use super::{DoorUser, staff};

#[tokio::test]
async fn a_group_that_two_share_outlasts_a_block_and_the_app_can_still_add() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let mut eve = DoorUser::new(&stage, "eve").await?;
    let group = eve.creates("work", &["ann"]).await?;
    ann.does(json!({"type": "block", "user": "eve"})).await?;
    eve.says(&json!({"group": group}), "to all").await?;
    ann.hears("to all").await?;
    ann.does(json!({"type": "leave", "group": group})).await?;
    ensure!(eve.asks(json!({"type": "invite", "group": group, "users": ["ann"]})).await?["name"] == "not_accepted");
    staff(&stage, &format!("group add {group} ann")).await.map(drop)
}

#[tokio::test]
async fn who_is_blocked_makes_no_member_of_a_writer_and_no_owner_of_a_member() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let mut eve = DoorUser::new(&stage, "eve").await?;
    let shared = eve.creates("work", &["ann"]).await?;
    let room = eve.creates("public", &[]).await?;
    eve.does(json!({"type": "set_live", "group": room})).await?;
    ann.says(&json!({"group": room}), "Hello").await?;
    ann.does(json!({"type": "block", "user": "eve"})).await?;
    let role = |group, role| json!({"type": "set_role", "group": group, "user": "ann", "role": role});
    let add = json!({"type": "invite", "group": room, "users": ["ann"]});
    for request in [add, role(room, "admin"), role(room, "owner"), role(shared, "owner")] {
        ensure!(eve.asks(request.clone()).await?["name"] == "not_accepted", "{request}");
    }
    eve.does(role(shared, "admin")).await.map(drop)
}

/// How a user stands to the teacher, and whether the teacher can add her.
const PUPILS: [(&str, bool); 7] = [
    ("in-class", true),
    ("stranger", false),
    ("in-open-group", false),
    ("in-findable", false),
    ("in-live-room", false),
    ("own-choice", false),
    ("blocking", false),
];

/// Gives each of [`PUPILS`] her relation to the teacher, whose app takes no strangers.
async fn teacher_of_pupils(stage: &TestStage) -> Result<DoorUser> {
    let mut teacher = DoorUser::new(stage, "teacher").await?;
    for (name, _) in PUPILS {
        let mut pupil = DoorUser::new(stage, name).await?;
        if name == "stranger" {
            continue;
        }
        let group = teacher.creates(if name == "in-class" { "work" } else { "public" }, &[name]).await?;
        match name {
            "in-findable" => {
                teacher.does(json!({"type": "change_group", "group": group, "change": {"findable": true}})).await?
            }
            "in-live-room" => teacher.does(json!({"type": "set_live", "group": group})).await?,
            "own-choice" => pupil.does(json!({"type": "set_settings", "settings": {"strangers": "may_ask"}})).await?,
            "blocking" => pupil.does(json!({"type": "block", "user": "teacher"})).await?,
            _ => Value::Null,
        };
        for user in [&mut teacher, &mut pupil] {
            until("the group is in the user's list", async || {
                Ok(user.does(json!({"type": "conversations"})).await?.to_string().contains(&group.to_string()))
            })
            .await?;
        }
    }
    staff(stage, "app set main --strangers may-ask").await?;
    Ok(teacher)
}

#[tokio::test]
async fn an_apps_default_for_strangers_applies_to_groups_and_the_refusal_names_the_user() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let mut teacher = teacher_of_pupils(&stage).await?;
    for (name, accepts) in PUPILS {
        let members = if name == "in-class" { vec![name] } else { vec!["in-class", name] };
        let create = json!({"type": "create_group", "group": Uuid::now_v7(), "name": "Maths", "members": members});
        let invite = json!({"type": "invite", "group": teacher.creates("work", &[]).await?, "users": members});
        for request in [create, invite] {
            let answer = teacher.asks(request).await?;
            let is_named = answer["name"] == "not_accepted"
                && answer["message"] == format!("user {name} does not accept being added by you");
            let is_expected = if accepts { answer["type"] == "ack" } else { is_named };
            ensure!(is_expected, "{name}: {answer}");
        }
    }
    Ok(())
}

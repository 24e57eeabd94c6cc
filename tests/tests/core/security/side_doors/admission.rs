//! The parts of an admission that other shards know. `chat/src/state/groups/admission_tests.rs` has those of the group's own.

use anyhow::{Result, ensure};
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::cli::campanile;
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

/// How a user stands to the teacher, and whether the teacher can add her without `[client] guard_users` and with it.
const PUPILS: [(&str, [bool; 2]); 7] = [
    ("in-class", [true, true]),
    ("stranger", [true, false]),
    ("in-open-group", [true, false]),
    ("in-findable", [true, false]),
    ("in-live-room", [true, false]),
    ("own-choice", [false, false]),
    ("blocking", [false, false]),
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
async fn an_apps_default_for_strangers_applies_to_groups_only_with_the_guard_and_the_refusal_names_the_user()
-> Result<()> {
    for is_guarded in [false, true] {
        let dir = tempfile::tempdir()?;
        let cluster = LocalCluster::init(&dir.path().join("cluster"), 1, 2, 0)?;
        if !is_guarded {
            let config = cluster.dir().join("node-1/campanile.toml");
            std::fs::write(&config, std::fs::read_to_string(&config)?.replace("guard_accounts = true\n", ""))?;
        }
        let stage = TestStage::of(cluster, dir).await?;
        let doctor = campanile(&["doctor", "--config", &stage.config_file(1)]).await?;
        ensure!(doctor.out.contains("guard_users") != is_guarded, "{doctor:?}");
        let mut teacher = teacher_of_pupils(&stage).await?;
        for (name, accepts) in PUPILS {
            let members = if name == "in-class" { vec![name] } else { vec!["in-class", name] };
            let create = json!({"type": "create_group", "group": Uuid::now_v7(), "name": "Maths", "members": members});
            let invite = json!({"type": "invite", "group": teacher.creates("work", &[]).await?, "users": members});
            for request in [create, invite] {
                let answer = teacher.asks(request).await?;
                let is_named = answer["name"] == "not_accepted"
                    && answer["message"] == format!("user {name} does not accept being added by you");
                let is_expected = if accepts[usize::from(is_guarded)] { answer["type"] == "ack" } else { is_named };
                ensure!(is_expected, "{name}, guarded: {is_guarded}: {answer}");
            }
        }
    }
    Ok(())
}

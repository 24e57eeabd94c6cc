//! Colleagues tell guests and apps from each other, and staff name people by their mail addresses.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::cli::{Operator, done, refused};
use tests::http::HttpBackend;
use tests::{TestStage, until};

use super::invitations::{staff, with_mail};
use super::second_factor::text;
use crate::releases::fixture;
use crate::security::side_doors::DoorUser;

/// Makes accounts, each with a kind, and with a name and an address that follow from its id.
async fn hire(stage: &TestStage, people: &[(&str, &str)]) -> Result<HttpBackend> {
    let backend = HttpBackend::of(stage, 1).await?;
    let account = |(user, kind): &(&str, &str)| json!({"user": user, "kind": kind, "name": format!("Mx {user}"), "mail_address": format!("{user}@bell.example")});
    backend
        .done("POST", "/v1/users/import", Some(json!({"users": Vec::from_iter(people.iter().map(account))})))
        .await?;
    Ok(backend)
}

/// The users whom an answer marks as guests, those it marks as apps, and those whose addresses it has.
fn standings(answer: &Value) -> [String; 3] {
    let addresses = answer["addresses"].as_object().into_iter().flatten().map(|(user, address)| {
        assert_eq!(*address, format!("{user}@bell.example"));
        user.as_str()
    });
    let marked = |field: &str| answer[field].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    [marked("limited"), marked("apps"), addresses.collect()].map(|mut users: Vec<&str>| {
        users.sort_unstable();
        users.join(" ")
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn guests_and_apps_are_marked_and_only_colleagues_see_addresses() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let members = [("ben", "person"), ("bot", "bot"), ("gil", "limited"), ("sam", "staff")];
    let strangers = [("xen", "person"), ("xot", "bot"), ("xil", "limited")];
    hire(&stage, &[&[("ann", "person")][..], &members, &strangers].concat()).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let mut gil = DoorUser::new(&stage, "gil").await?;
    let group = ann.creates("work", &members.map(|(user, _)| user)).await?;
    staff(&stage, &format!("hooks incoming add main {group} --name Alerts")).await?;
    let listed = ann.does(json!({"type": "members", "group": group})).await?;
    let mut ids = listed["members"].as_array().context("members")?.iter().filter_map(|member| member["user"].as_str());
    let hook = ids.find(|user| user.starts_with("hook-")).context("the webhook is a member")?;
    for user in [&mut ann, &mut gil] {
        let is_listed = async || Ok(user.does(json!({"type": "conversations"})).await?["items"] != json!([]));
        until("the list has the group", is_listed).await?;
    }

    let counted = ann.does(json!({"type": "group", "group": group, "outsiders": true})).await?;
    ensure!(counted["members"] == 6 && counted["guests"] == 1 && counted["apps"] == 2, "{counted}");
    let plain = ann.does(json!({"type": "group", "group": group})).await?;
    ensure!(plain.get("guests").is_none() && plain.get("apps").is_none(), "{plain}");

    let profiles = json!({"type": "profiles", "users": ["ben", "bot", "gil", hook, "sam", "xen", "xil", "xot"]});
    let find = |text: &str| json!({"type": "find_people", "text": text});
    let in_group = json!({"type": "find_people", "text": "mx", "group": group});
    let apps = format!("bot {hook}");
    assert_eq!(standings(&ann.does(profiles.clone()).await?), ["gil", &apps, ""]);
    assert_eq!(standings(&ann.does(find("mx")).await?), ["gil", "bot", ""]);

    staff(&stage, "app set main --show-emails on").await?;
    assert_eq!(standings(&ann.does(profiles.clone()).await?), ["gil", &apps, "ben bot gil sam"]);
    for request in [find("mx"), in_group.clone()] {
        assert_eq!(standings(&ann.does(request).await?), ["gil", "bot", "ben bot gil sam"]);
    }
    for (stranger, _) in strangers {
        let found = ann.does(find(&stranger.to_uppercase())).await?;
        ensure!(found["people"][0]["user"] == stranger && standings(&found) == [""; 3], "{found}");
    }

    staff(&stage, "app set main --directory on").await?;
    let all = ["gil xil", &format!("{apps} xot"), "ben bot gil sam xen xil xot"];
    assert_eq!(standings(&ann.does(profiles.clone()).await?), all);
    assert_eq!(standings(&ann.does(find("xen")).await?), ["", "", "xen"]);
    // A guest reaches staff and bots, but no other stranger.
    assert_eq!(standings(&gil.does(profiles.clone()).await?), ["gil", all[1], ""]);
    assert_eq!(standings(&gil.does(in_group).await?), ["", "bot", ""]);

    staff(&stage, "user erase ben --yes").await?;
    assert_eq!(standings(&ann.does(profiles.clone()).await?)[2], "bot gil sam xen xil xot");
    staff(&stage, "app set main --show-emails off").await?;
    assert_eq!(standings(&ann.does(profiles).await?)[2], "");
    Ok(())
}

/// The error with which a group's ordinary member is refused when she adds a colleague and a guest, if any.
async fn member_adds_guest(stage: &TestStage) -> Result<Value> {
    let group = DoorUser::new(stage, "ann").await?.creates("work", &["ben"]).await?;
    let invite = json!({"type": "invite", "group": group, "users": ["cy", "gil"]});
    Ok(DoorUser::new(stage, "ben").await?.asks(invite).await?["name"].take())
}

const TEAM: [(&str, &str); 4] = [("ann", "person"), ("ben", "person"), ("cy", "person"), ("gil", "limited")];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_new_cluster_only_a_groups_admins_add_guests() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = hire(&stage, &TEAM).await?;
    assert_eq!(member_adds_guest(&stage).await?, "forbidden");

    let mut ann = DoorUser::new(&stage, "ann").await?;
    let mut ben = DoorUser::new(&stage, "ben").await?;
    let group = ann.creates("work", &["ben"]).await?;
    let invite = |users: &[&str]| json!({"type": "invite", "group": group, "users": users});
    let set_role = |role: &str| json!({"type": "set_role", "group": group, "user": "ben", "role": role});
    ann.does(set_role("admin")).await?;
    ben.does(invite(&["gil"])).await?;
    ann.does(set_role("member")).await?;
    // A guest who is a member already is not added.
    ben.does(invite(&["cy", "gil"])).await?;
    ann.does(json!({"type": "kick", "group": group, "user": "gil"})).await?;
    backend.done("POST", &format!("/v1/groups/{group}/members"), Some(json!({"users": ["gil"]}))).await?;

    staff(&stage, "app create shop").await?;
    assert_eq!(staff(&stage, "app show shop").await?["settings"]["team"]["members_add_guests"], false);
    staff(&stage, "app set main --show-emails on").await?;
    assert_eq!(member_adds_guest(&stage).await?, "forbidden");
    staff(&stage, "app set main --members-add-guests on").await?;
    assert_eq!(member_adds_guest(&stage).await?, Value::Null);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_cluster_from_level_8_members_add_guests_until_staff_forbid_it() -> Result<()> {
    let stage = fixture::upgraded("level-8").await?;
    hire(&stage, &TEAM).await?;
    assert_eq!(member_adds_guest(&stage).await?, Value::Null);
    staff(&stage, "app set main --members-add-guests off").await?;
    assert_eq!(member_adds_guest(&stage).await?, "forbidden");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attribute_lets_all_members_pin() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let mut ben = DoorUser::new(&stage, "ben").await?;
    let group = ann.creates("work", &["ben"]).await?;
    let seq = ann.says(&json!({"group": group}), "Bells at eight").await?;
    let set = |key: &str, value: Option<&str>| json!({"type": "change_group", "group": group, "change": {"attribute": {"key": key, "value": value}}});
    assert_eq!(ben.asks(set("@pins", Some("member"))).await?["name"], "forbidden");
    assert_eq!(ann.asks(set("@live", Some("20"))).await?["name"], "invalid_field");
    for (value, answer) in [(Some("admin"), "error"), (Some("member"), "ack"), (None, "error")] {
        ann.does(set("@pins", value)).await?;
        for on in [true, false] {
            let pin = json!({"type": "pin", "conversation": format!("g:{group}"), "seq": seq, "on": on});
            assert_eq!(ben.asks(pin).await?["type"], answer, "{value:?} {on}");
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn staff_name_people_by_their_addresses_and_api_keys_get_none() -> Result<()> {
    let (stage, mail) = with_mail().await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let people = [("u-1", "Zoe", "zoe"), ("u-2", "Ben", "Ben"), ("u-3", "Ann", "ann"), ("u-4", "Joann", "jo.ann")];
    let twins = [("u-5", "Pat", "parent"), ("u-6", "Max", "parent")];
    let account = |(user, name, mailbox): &(&str, &str, &str)| json!({"user": user, "name": name, "mail_address": format!("{mailbox}@bell.example")});
    let users: Vec<Value> = people.iter().chain(&twins).map(account).collect();
    backend.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;

    for (address, user) in [("ANN@Bell.example", "u-3"), ("ben@bell.example", "u-2")] {
        assert_eq!(staff(&stage, &format!("user show {address}")).await?["user"], user);
    }
    let made = staff(&stage, "group create Sales --owner ann@bell.example BEN@bell.example,u-4").await?;
    staff(&stage, "group add Sales Zoe@bell.example").await?;
    staff(&stage, "group role Sales zoe@bell.example admin").await?;
    staff(&stage, "group remove Sales jo.ann@bell.example").await?;
    staff(&stage, "user deactivate ben@bell.example").await?;
    let members = staff(&stage, "group members Sales").await?;
    let row = |member: &Value| json!([member["user"], member["role"], member["active"], member["mail_address"]]);
    let expected = [
        json!(["u-1", "admin", true, "zoe@bell.example"]),
        json!(["u-2", "member", false, "Ben@bell.example"]),
        json!(["u-3", "owner", true, "ann@bell.example"]),
    ];
    assert_eq!(members["members"].as_array().context("members")?.iter().map(row).collect::<Vec<_>>(), expected);

    let config = stage.config_file(1);
    for (address, why) in [("nn@bell.example", "no user of app main has"), ("parent@bell.example", "several users")] {
        for command in [&["user", "deactivate"][..], &["group", "add", "Sales"]] {
            refused(&[command, &[address, "--config", &config]].concat(), 2, why).await?;
        }
    }
    let admin = stage.cluster.admin(1)?;
    for (skip, names, more) in [(0, ["Ann", "Joann", "Max"], true), (3, ["Pat", "Zoe", "Ben"], false)] {
        let page: Value = admin.get(&format!("/v1/apps/main/users?order=name&limit=3&skip={skip}")).await?;
        let listed = page["users"].as_array().context("users")?.iter().map(|user| &user["name"]);
        ensure!(listed.eq(&names) && page["more"] == more, "those who can log in come first: {page}");
    }
    let listed = done(&["user", "list", "--config", &config]).await?;
    ensure!(listed.lines().any(|line| line.starts_with("u-3") && line.ends_with("ann@bell.example")), "{listed}");
    staff(&stage, "user activate ben@bell.example").await?;
    assert_eq!(backend.get("/v1/users/u-2").await?["active"], true);

    let of_group = format!("groups/{}/members", text(&made["group"])?);
    for path in ["users", "users?order=name", "users?search=ann@bell.example", "users/u-3", &of_group] {
        let answer = backend.get(&format!("/v1/{path}")).await?.to_string();
        ensure!(answer.contains("u-3") && !answer.contains("bell.example"), "{path}: {answer}");
    }

    // Other staff than the app's admins see only an address that they have typed.
    let officer = Operator::hired(&stage, "pia", "privacy", 1).await?;
    let listed = officer.does(&["user", "list"]).await?;
    ensure!(listed.contains("u-3") && !listed.contains("bell.example"), "{listed}");
    assert_eq!(officer.asks(&["user", "show", "ann@bell.example"]).await?["user"], "u-3");

    staff(&stage, "app set main --title Ringers").await?;
    staff(&stage, "user reset ann@bell.example --mail").await?;
    let (to, sent) = mail.addressed_texts().into_iter().find(|(_, sent)| sent.contains("u-3")).context("a mail")?;
    let subject = sent.lines().find(|line| line.starts_with("Subject:")).context("a subject")?;
    ensure!(to == "ann@bell.example" && subject.contains("Ringers") && !sent.contains("Campanile"), "{to}: {sent}");
    Ok(())
}

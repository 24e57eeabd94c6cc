//! The list of conversations on a real node: the archive, hidden conversations and folders on two devices and after a
//! restart, and groups that users find by name.

use std::io::Read;

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientOptions};
use chat::arrangement::{Folder, Shelf};
use chat::group::{GroupChange, JoinMode};
use chat::ids::{ConversationId, DeviceId, GroupId};
use chat::privacy::Right;
use chat::wire::Target;
use serde_json::json;
use tests::attachments::ask;
use tests::http::HttpBackend;
use tests::{DEADLINE, TestStage, until, user};
use uuid::Uuid;

const WORK: Uuid = Uuid::from_u128(7);

async fn listed(client: &Client, shelf: Option<Shelf>, folder: Option<Uuid>) -> Result<Vec<ConversationId>> {
    let page = client.recent_conversations_in(shelf, folder, None).await?;
    let mut conversations: Vec<_> = page.items.into_iter().map(|item| item.conversation).collect();
    conversations.sort();
    Ok(conversations)
}

async fn found(client: &Client, text: &str) -> Result<Vec<GroupId>> {
    Ok(client.find_groups(text).await?.iter().map(|found| found.group).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_list_is_the_same_on_two_devices_and_after_a_restart_and_groups_are_found() -> Result<()> {
    let mut stage = TestStage::start(1, 2).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let (bob, _events) = stage.connect("bob", &[1]).await?;
    let with_bob = bob.send_text(Target::User(user("alice")), "hi").await?.conversation;
    let choir = GroupId(Uuid::now_v7());
    alice.create_group(choir, "The choir", Vec::new()).await?;
    until("alice has both", async || Ok(listed(&alice, None, None).await?.len() == 2)).await?;
    arrange_on_the_phone(&stage, &alice, &with_bob, choir).await?;
    ensure!(found(&bob, "cho").await?.is_empty(), "groups are not found by default");
    alice.change_group(choir, GroupChange::Findable(true)).await?;

    stage.cluster.kill(1)?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    ensure!(listed(&alice, Some(Shelf::Main), None).await?.is_empty());
    ensure!(listed(&alice, Some(Shelf::Hidden), None).await? == [choir.into()]);
    ensure!(listed(&alice, None, Some(WORK)).await? == [with_bob.clone()], "a folder has no hidden conversations");
    ensure!(copy_of_alice(&stage, &alice).await?.contains("Bell tower"), "the copy has the folder's name");

    bob.react(with_bob.clone(), 1, "👍", true).await?;
    ensure!(listed(&alice, Some(Shelf::Archive), None).await? == [with_bob.clone()], "a reaction is no message");
    bob.send_text(Target::User(user("alice")), "still there?").await?;
    ensure!(listed(&alice, Some(Shelf::Main), None).await? == [with_bob]);
    alice.remove_folder(WORK).await?;
    ensure!(listed(&alice, None, Some(WORK)).await?.is_empty());

    find_and_join(&alice, &bob, choir).await?;
    ensure!(listed(&alice, Some(Shelf::Hidden), None).await? == [choir.into()], "it is hidden for good");
    let backend = HttpBackend::of(&stage, 1).await?;
    let path = format!("/v1/users/alice/conversations/{}/shelf", ConversationId::from(choir));
    backend.done("PUT", &path, Some(json!({ "shelf": "archive" }))).await?;
    ensure!(listed(&alice, Some(Shelf::Archive), None).await? == [choir.into()]);
    let list = backend.get("/v1/users/alice/conversations").await?;
    ensure!(list.to_string().contains(r#""shelf":"archive""#), "{list}");
    an_answer_brings_it_back_on_all_devices(&stage, &alice, &bob, choir).await
}

async fn an_answer_brings_it_back_on_all_devices(
    stage: &TestStage,
    alice: &Client,
    bob: &Client,
    choir: GroupId,
) -> Result<()> {
    let first = bob.send_text(Target::Group(choir), "Who comes?").await?.seq;
    alice.set_shelf(choir.into(), Shelf::Archive, Some(first)).await?;
    let answer = json!({
        "from": "bob", "to": Target::Group(choir), "client_msg_id": Uuid::now_v7(), "thread": first,
        "body": { "kind": "text", "text": "I do" },
    });
    HttpBackend::of(stage, 1).await?.done("POST", "/v1/messages", Some(answer)).await?;
    for threads in [false, true] {
        let mut options = ClientOptions { threads, ..stage.options("alice", &[1])? };
        options.device.id = DeviceId::new(format!("threads-{threads}"))?;
        let (device, _events) = Client::connect(options).await?;
        let page = device.recent_conversations_in(Some(Shelf::Main), None, None).await?;
        let line = page.items.iter().find(|item| item.conversation == choir.into());
        ensure!(line.is_some_and(|line| line.shelf == Shelf::Main), "with threads: {threads}");
    }
    Ok(())
}

/// Alice's laptop learns of each change.
async fn arrange_on_the_phone(
    stage: &TestStage,
    phone: &Client,
    with_bob: &ConversationId,
    choir: GroupId,
) -> Result<()> {
    let mut laptop = stage.logged_in("alice", "laptop", 1).await?;
    ask(&mut laptop, 2, json!({ "type": "resume", "have": [] })).await?;
    phone.set_folder(WORK, Folder { name: "Bell tower".to_owned(), order: 1 }).await?;
    let pushed = loop {
        let frame = laptop.frame().await?;
        if frame["type"] == "items_changed" {
            break frame;
        }
    };
    ensure!(pushed["items"][0]["folder"]["name"] == "Bell tower", "{pushed}");
    phone.put_in_folders(with_bob.clone(), vec![WORK]).await?;
    phone.put_in_folders(choir.into(), vec![WORK]).await?;
    phone.set_shelf(with_bob.clone(), Shelf::Archive, Some(1)).await?;
    phone.set_shelf(choir.into(), Shelf::Hidden, None).await?;
    let synced = ask(&mut laptop, 3, json!({ "type": "sync", "list": true })).await?;
    let archived = json!({ "shelf": "archive", "returns_after": 1, "folders": [WORK] });
    ensure!(synced["items"][1]["arrangement"] == archived, "{synced}");
    let released = ask(&mut laptop, 4, json!({ "type": "sync" })).await?;
    ensure!(released["items"] == json!([]) && released["version"] == synced["version"], "{released}");
    let strange = phone.set_shelf(GroupId(Uuid::now_v7()).into(), Shelf::Archive, None).await;
    ensure!(strange.is_err_and(|error| error.to_string().contains("not_a_member")));
    Ok(())
}

/// The content of all files in the copy of alice's data.
async fn copy_of_alice(stage: &TestStage, alice: &Client) -> Result<String> {
    let asked = alice.ask_right(Uuid::now_v7(), Right::Access, stage.credentials("alice")?).await?;
    let (_, archive) = HttpBackend::of(stage, 1).await?.fetch(&asked.archive.context("an address")?).await?;
    let mut text = String::new();
    for entry in tar::Archive::new(&archive[..]).entries()? {
        entry?.read_to_string(&mut text)?;
    }
    Ok(text)
}

/// Each search directly follows the ack of a change.
async fn find_and_join(alice: &Client, bob: &Client, choir: GroupId) -> Result<()> {
    ensure!(found(bob, "CHO").await? == [choir]);
    for (change, is_found) in [
        (GroupChange::Findable(false), false),
        (GroupChange::Findable(true), true),
        (GroupChange::Join(JoinMode::Invite), false),
        (GroupChange::Join(JoinMode::Approval), true),
        (GroupChange::Name("Ringers".to_owned()), false),
    ] {
        alice.change_group(choir, change.clone()).await?;
        ensure!(found(bob, "cho").await?.contains(&choir) == is_found, "after {change:?}");
    }
    ensure!(bob.ask_to_join(choir, "May I?").await?.seq.is_none());
    let asked = bob.find_groups("ring").await?.pop().context("the group")?;
    ensure!(asked.asked && !asked.member && asked.join == JoinMode::Approval, "{asked:?}");
    alice.change_group(choir, GroupChange::Join(JoinMode::Open)).await?;
    ensure!(bob.join(choir).await?.seq.is_some());
    let joined = bob.find_groups("ring").await?.pop().context("the group")?;
    ensure!(joined.member && joined.members == 2, "{joined:?}");
    let refused = bob.change_group(choir, GroupChange::Findable(false)).await;
    ensure!(refused.is_err_and(|error| error.to_string().contains("forbidden")));
    bob.send_text(Target::Group(choir), "hello").await?;
    Ok(())
}

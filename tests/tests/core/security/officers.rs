//! An ordinary day of those who look after security and privacy: what they open is on record, what they approve says what it does, what
//! they declare has a plan, and whom it concerns is told what they have written.

use anyhow::{Context, Result, ensure};
use campanile_client::{ClientEvent, Events};
use chat::privacy::Right;
use chat::wire::{Body, EventContent};
use node_control::privacy::OpenRequest;
use tests::cli::{Operator, campanile, done, refused};
use tests::{DEADLINE, TestStage, until};
use tokio::time::timeout;
use uuid::Uuid;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_officer_who_opens_records_of_people_is_on_record_with_a_reason() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let (ann, ben) =
        (Operator::hired(&stage, "ann", "auditor", 1).await?, Operator::hired(&stage, "ben", "security", 1).await?);
    drop(stage.connect("alice", &[1]).await?);
    ann.is_refused(&["audit", "read"], 2, "--reason").await?;
    let read = ann.does(&["audit", "read", "--reason", "ticket 77"]).await?;
    ensure!(read.contains(r#""user":"alice""#), "{read}");
    let (config, user) = (stage.config_file(1), ["--user", "alice", "--reason", "ticket 78"]);
    done(&[&["audit", "search", "--config", &config], &user[..]].concat()).await?;
    ben.does(&["incident", "declare", "--category", "AB", "--level", "IV", "--reason", "x"]).await?;
    ann.does(&["incident", "show", "1"]).await?;
    let read = ben.does(&["audit", "read", "--reason", "who looked"]).await?;
    for (verb, by, what) in [
        ("log.read", "staff ann", "reason=ticket 77"),
        ("log.search", "admin token", "reason=ticket 78"),
        ("incident.read", "staff ann", "incident=1"),
    ] {
        let found = read.lines().any(|line| [verb, by, what].iter().all(|part| line.contains(part)));
        ensure!(found, "{verb} by {by} in {read}");
    }
    ann.is_refused(&["audit", "agree", "ann", "--reason", "x"], 5, "another person has to approve").await?;
    ensure!(ben.does(&["audit", "agree", "ann", "--reason", "ticket 77"]).await?.contains("ann may read the"));
    Ok(())
}

/// The next message that the app itself sends.
async fn told(events: &mut Events) -> Result<String> {
    let found = async {
        loop {
            if let ClientEvent::Event(event) = events.next().await.context("the client ended")?
                && let EventContent::Message { body: Some(Body::Text { text }), .. } = event.content
            {
                return anyhow::Ok(text);
            }
        }
    };
    timeout(DEADLINE, found).await.context("no notice arrives")?
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leak_that_an_officer_declares_has_a_plan_and_people_are_told_what_was_written() -> Result<()> {
    let stage = TestStage::guarded(1, 1).await?;
    let ann = Operator::hired(&stage, "ann", "security", 1).await?;
    let ben = Operator::hired(&stage, "ben", "security", 1).await?;
    let (_alice, mut alices) = stage.connect("alice", &[1]).await?;
    let (_bob, mut bobs) = stage.connect("bob", &[1]).await?;
    let leak = ["--category", "DS", "--level", "III", "--subjects", "1200", "--app", "main", "--user", "alice"];
    let declare = [&["incident", "declare", "--reason", "a laptop with an export was stolen"], &leak[..]].concat();
    ann.does(&declare).await?;
    let shown = async || ann.does(&["incident", "show", "1"]).await;
    let asks = |text: &str| text.contains("tell (notify.user)") && text.contains("announce (notify.announce)");
    until("notices wait for approval", async || Ok(asks(&shown().await?))).await?;
    let text = shown().await?;
    ensure!(text.contains("acts on alice; 1 person is currently affected"), "{text}");
    ensure!(ann.does(&["incident", "drafts", "1"]).await?.contains("cac_initial.zh"));

    // As it is printed, and with the ends of lines that other systems have.
    let file = stage.cluster.dir().join("notice.txt");
    let draft = ann.does(&["incident", "drafts", "1", "pipl57.en"]).await?;
    ensure!(draft.contains("Possible harm"), "{draft}");
    std::fs::write(&file, "About your data\r\n\r\nA laptop was stolen. It held your number.\r\n")?;
    let file = file.display().to_string();
    ann.does(&["incident", "drafts", "1", "pipl57.en", "--edit", &file]).await?;
    ben.does(&["incident", "approve", "1", "tell", "--reason", "it is true"]).await?;
    ensure!(told(&mut alices).await?.contains("A laptop was stolen. It held your number."));
    for one in [&ann, &ben] {
        one.does(&["incident", "approve", "1", "announce", "--reason", "all should know"]).await?;
    }
    ensure!(told(&mut bobs).await?.contains("A laptop was stolen."));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_user_asks_about_their_data_is_answered_by_those_who_look_after_it() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let pia = Operator::hired(&stage, "pia", "privacy", 1).await?;
    ensure!(pia.does(&["privacy", "requests"]).await?.contains("no request is waiting"));
    let (alice, _) = stage.connect("alice", &[1]).await?;
    let id = Uuid::now_v7();
    let wish = Right::Correction("my name is spelt wrong".to_owned());
    alice.ask_right(id, wish, stage.credentials("alice")?).await?;
    let open = pia.does(&["privacy", "requests"]).await?;
    ensure!(open.contains("my name is spelt wrong") && open.contains("in 29 d"), "{open}");
    let found: Vec<OpenRequest> = serde_json::from_value(pia.asks(&["privacy", "requests"]).await?)?;
    assert_eq!((found.len(), found[0].item.request), (1, id));
    let (id, answer) = (id.to_string(), ["privacy", "answer", "alice"]);
    pia.is_refused(&[&answer[..], &[&id, "refused"]].concat(), 5, "has no reason").await?;
    for state in ["running", "delivered"] {
        pia.does(&[&answer[..], &[&id, state, "--reason", "it is right now"]].concat()).await?;
    }
    ensure!(pia.does(&["privacy", "requests"]).await?.contains("no request is waiting"));
    let rights = alice.rights().await?;
    ensure!(rights[0].steps.iter().any(|step| step.reason == "it is right now"), "{rights:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_auditor_gets_a_pack_and_an_apps_own_people_see_what_concerns_it() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let config = stage.config_file(1);
    done(&["app", "create", "--config", &config, "shop", "--name", "The shop"]).await?;
    for app in ["main", "shop"] {
        let declare = ["incident", "declare", "--config", &config, "--category", "AB", "--level", "IV", "--app", app];
        done(&[&declare[..], &["--reason", "x"]].concat()).await?;
    }
    let token = stage.cluster.dir().join("sue.token").display().to_string();
    let hire = ["staff", "add", "--config", &config, "sue", "--role", "app_admin", "--app", "shop", "--to", &token];
    done(&hire).await?;
    let sue = ["--config", &config, "--token-file", &token];
    let own = done(&[&["incident", "list", "--app", "shop"], &sue[..]].concat()).await?;
    ensure!(own.lines().count() == 3 && own.contains("show"), "{own}");
    done(&[&["incident", "show", "2", "--app", "shop"], &sue[..]].concat()).await?;
    refused(&[&["incident", "show", "1", "--app", "shop"], &sue[..]].concat(), 5, "there is no incident 1").await?;
    refused(&[&["incident", "list", "--app", "main"], &sue[..]].concat(), 5, "may not do this").await?;

    let ann = Operator::hired(&stage, "ann", "auditor", 1).await?;
    let reader = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";
    let to = stage.cluster.dir().join("pack");
    let to = to.display().to_string();
    let make = ann.with(&["policy", "evidence", "--for", reader, "--to", &to]);
    until("the node has signed its logs", async || Ok(campanile(&make).await?.code == Some(0))).await?;
    ensure!(std::fs::read(&to)?.starts_with(b"age-encryption.org/v1\n"), "it is encrypted for its reader");
    Ok(())
}

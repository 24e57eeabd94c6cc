//! Every way into an account, crossed with every way of losing access. The rows are those of [`node_auth::ways_in`].

mod staff;
mod thief;
mod town;

use std::fmt::Write;
use std::net::Ipv4Addr;

use anyhow::{Context, Result, ensure};
use chat::incident::Stage;
use chat::wire::DueTime;
use node_auth::ways_in::{AccessLoss, WayFate, WayIn, WayWords};
use node_base::clock::unix_ms;
use serde_json::{Value, json};
use tests::cli::Operator;
use tests::developer::repository;
use tests::logins::password;
use tests::until;
use uuid::Uuid;

use self::thief::AccountThief;
use self::town::{MailTown, PASSWORD, request, succeed};

const NEW: &str = "battery staple 7";
const OWN_DEVICE: &str = "own-phone";

/// The thief tries stolen passwords from the address of his login, and an officer approves the playbook's reset.
async fn respond(town: &MailTown, user: &str, from: Ipv4Addr) -> Result<()> {
    // Fewer than a twentieth of the logins may succeed.
    for number in 0..44 {
        // A blocked address may not even connect.
        drop(town.come(from, "a-machine", &password(&format!("name{number}"), &format!("x{number}"))).await);
    }
    let mut asking = None;
    until("an officer has to decide", async || {
        asking = town.stage.incidents(1).await?.into_iter().find(|one| one.rule == "A03.ip" && one.asking == 1);
        Ok(asking.is_some())
    })
    .await?;
    let incident = asking.context("an incident")?;
    let is_at =
        async |stage| Ok(town.stage.incidents(1).await?.iter().any(|one| one.id == incident.id && one.stage == stage));
    until("it is not contained while he knows the password", async || is_at(Stage::Declared).await).await?;
    let officer = Operator::hired(&town.stage, &format!("officer{}", from.octets()[3]), "security", 1).await?;
    officer.does(&["incident", "approve", &incident.id.to_string(), "reset", "--reason", "he was inside"]).await?;
    until("it is contained", async || is_at(Stage::Contained).await).await?;
    town.mail_with(&format!("{user}@home.example"), "Forgot").await.map(drop)
}

/// The owner still gets in by the app's token, and acts there.
async fn act_as_owner(town: &MailTown, loss: AccessLoss, user: &str, thief: &AccountThief) -> Result<()> {
    let (mut own, _) = town.come_by_token(Ipv4Addr::LOCALHOST, OWN_DEVICE, user).await?;
    let act = match loss {
        AccessLoss::Denial => {
            let mut question = Value::Null;
            until("the owner is asked", async || {
                question = succeed(&mut own, json!({"type": "login_questions"})).await?["questions"][0]["id"].clone();
                Ok(!question.is_null())
            })
            .await?;
            json!({"type": "answer_login_question", "question": question, "mine": false})
        }
        AccessLoss::NewPassword => {
            // Here the factor stands for the owner's own one.
            let renew = json!({"type": "change_factors", "change": "renew_recovery_codes", "password": PASSWORD,
                "factor": {"code": thief.recovery_code}});
            succeed(&mut own, renew).await?;
            json!({"type": "change_password", "password": PASSWORD, "new": NEW})
        }
        _ => json!({"type": "revoke_logins", "which": "all"}),
    };
    // Who logs out everywhere may be cut off before the answer.
    let answer = request(&mut own, act).await.unwrap_or_default();
    ensure!(answer["type"] != "error", "{answer}");
    Ok(())
}

async fn cause(town: &MailTown, loss: AccessLoss, user: &str, thief: &AccountThief, first: Ipv4Addr) -> Result<()> {
    match loss {
        AccessLoss::Response => Box::pin(respond(town, user, first)).await,
        AccessLoss::Denial | AccessLoss::NewPassword | AccessLoss::LogOutEverywhere => {
            Box::pin(act_as_owner(town, loss, user, thief)).await
        }
        AccessLoss::AddressUndone => town.follow_address_link(&format!("{user}@home.example")).await,
        AccessLoss::StaffReset => town.run(&["user", "reset", user]).await.map(drop),
        AccessLoss::Lock => town
            .run(&["security", "block", "--user", user, "--how", "locked", "--for", "1h", "--reason", "test"])
            .await
            .map(drop),
        AccessLoss::Deactivation => {
            town.backend.done("POST", &format!("/v1/users/{user}/deactivate"), None).await.map(drop)
        }
        AccessLoss::Erasure => town.erase(user).await,
    }
}

/// Ends a loss that lasts for a time. Returns false for another one.
async fn lift(town: &MailTown, loss: AccessLoss, user: &str) -> Result<bool> {
    match loss {
        AccessLoss::Lock => drop(town.run(&["security", "unblock", "--user", user, "--how", "locked"]).await?),
        AccessLoss::Deactivation => drop(town.backend.done("POST", &format!("/v1/users/{user}/activate"), None).await?),
        _ => return Ok(false),
    }
    Ok(true)
}

/// Returns the user of a loss, the thief in the account, and the address from which he came.
async fn robbed(town: &MailTown, loss: AccessLoss) -> Result<(String, AccountThief, Ipv4Addr)> {
    let user = format!("{loss:?}").to_lowercase();
    let addresses = [1, 2].map(|net| Ipv4Addr::new(127, 0, net, 1 + loss as u8));
    town.add(&user).await?;
    town.come(Ipv4Addr::LOCALHOST, OWN_DEVICE, &password(&user, PASSWORD)).await?;
    let thief = Box::pin(AccountThief::break_in(town, &user, addresses)).await?;
    Ok((user, thief, addresses[0]))
}

/// Returns the cells of one column that are not as the list says.
async fn wrong_cells(town: &MailTown, loss: AccessLoss) -> Result<Vec<String>> {
    let (user, mut thief, from) = robbed(town, loss).await?;
    thief.get_reset_link(town).await?;
    // No try uses a way up.
    for _ in 0..2 {
        let before = thief.ways(town).await?;
        ensure!(before == WayIn::ALL, "he has only {before:?}");
    }

    cause(town, loss, &user, &thief, from).await?;
    until("his session has ended", async || Ok(request(&mut thief.session, json!({"type": "devices"})).await.is_err()))
        .await?;
    let during = thief.ways(town).await?;
    let after = if lift(town, loss, &user).await? { thief.ways(town).await? } else { during.clone() };
    let found = |way| match (during.contains(&way), after.contains(&way)) {
        (true, _) => WayFate::Stays,
        (false, true) => WayFate::Waits,
        (false, false) => WayFate::Ends,
    };
    let wrong = WayIn::ALL.into_iter().filter(|way| found(*way) != way.after(loss));
    Ok(wrong.map(|way| format!("{way:?} after {loss:?}: {:?}", found(way))).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_owner_gets_back_in_by_a_link_to_her_own_address() -> Result<()> {
    let town = MailTown::open().await?;
    for loss in [AccessLoss::Response, AccessLoss::Denial] {
        let (user, thief, from) = robbed(&town, loss).await?;
        cause(&town, loss, &user, &thief, from).await?;
        let secret = town.forget_password(&user, &format!("{user}@home.example")).await?;
        assert_eq!(town.use_reset_link(&user, &secret, NEW).await?, "");
        let (_, hello) = town.come(Ipv4Addr::LOCALHOST, OWN_DEVICE, &password(&user, NEW)).await?;
        ensure!(hello["type"] == "hello", "{loss:?}: {hello}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_the_thief_has_ordered_does_not_happen() -> Result<()> {
    let town = MailTown::open().await?;
    town.run(&["app", "set", "main", "--cooling-off", "7"]).await?;
    town.add("ina").await?;
    for loss in [AccessLoss::Response, AccessLoss::Denial, AccessLoss::AddressUndone] {
        let (user, mut thief, from) = robbed(&town, loss).await?;
        let message = json!({"to": {"user": "ina"}, "body": {"kind": "text", "text": "send money"}});
        let when = DueTime::at(unix_ms() + 3_600_000);
        let schedule = json!({"type": "schedule", "later_id": Uuid::now_v7(), "when": when, "message": message});
        succeed(&mut thief.session, schedule).await?;
        // An owner whose account is being erased is not asked anything.
        if loss != AccessLoss::Denial {
            let auth = json!({"token": town.stage.token(&user)?});
            let erase = json!({"type": "ask_right", "request": Uuid::now_v7(), "right": "deletion", "auth": auth});
            drop(request(&mut thief.session, erase).await);
            // He has made this the account's address. The former one has the link that undoes that.
            town.mail_with(&format!("{user}@thief.example"), "has asked to delete it").await?;
            // The erasure begins after the request's answer, and before that mail.
            let path = format!("/v1/privacy/erasures/main/{user}");
            assert_eq!(town.stage.cluster.admin(1)?.get::<Value>(&path).await?["stage"], "waiting");
        }
        cause(&town, loss, &user, &thief, from).await?;
        if loss != AccessLoss::Denial {
            town.mail_with(&format!("{user}@home.example"), "was cancelled").await?;
        }
        let (mut own, _) = town.come_by_token(Ipv4Addr::LOCALHOST, OWN_DEVICE, &user).await?;
        until("his message is stopped", async || {
            Ok(succeed(&mut own, json!({"type": "later"})).await?["items"][0]["state"] == "failed")
        })
        .await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_erasure_by_staff_outlasts_the_undoing_of_an_address() -> Result<()> {
    let town = MailTown::open().await?;
    town.run(&["app", "set", "main", "--cooling-off", "7"]).await?;
    // He has just asked for a copy of the data.
    let (user, thief, from) = robbed(&town, AccessLoss::AddressUndone).await?;
    town.run(&["user", "erase", &user, "--yes"]).await?;
    cause(&town, AccessLoss::AddressUndone, &user, &thief, from).await?;
    let erasure: Value = town.stage.cluster.admin(1)?.get(&format!("/v1/privacy/erasures/main/{user}")).await?;
    assert_eq!(erasure["stage"], "waiting");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_wave_into_the_same_account_is_answered_again_and_a_colleague_is_left_alone() -> Result<()> {
    let town = MailTown::open().await?;
    town.add("vic").await?;
    town.add("ina").await?;
    let (mut laptop, _) = town.come(Ipv4Addr::LOCALHOST, "laptop", &password("ina", PASSWORD)).await?;
    until(
        "it is known",
        async || Ok(request(&mut laptop, json!({"type": "devices"})).await?["devices"][0].is_object()),
    )
    .await?;
    for (wave, known) in [(1, PASSWORD), (2, NEW)] {
        let from = Ipv4Addr::new(127, 0, 3, wave);
        drop(town.come(from, "laptop", &password("ina", PASSWORD)).await?);
        let (mut thief, hello) = town.come(from, &format!("strange{wave}"), &password("vic", known)).await?;
        ensure!(hello["type"] == "hello", "{hello}");
        Box::pin(respond(&town, "vic", from)).await?;
        ensure!(request(&mut thief, json!({"type": "devices"})).await.is_err(), "wave {wave}: he is inside");
        let (_, again) = town.come(Ipv4Addr::LOCALHOST, "another", &password("vic", known)).await?;
        assert_eq!(again["name"], "password_reset_required", "wave {wave}");
        town.backend.done("PUT", "/v1/users/vic/password", Some(json!({"password": NEW}))).await?;
    }
    succeed(&mut laptop, json!({"type": "devices"})).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_address_of_an_earlier_visit_is_taken_back_and_gets_no_link() -> Result<()> {
    let town = MailTown::open().await?;
    let auth = password("vic", PASSWORD);
    town.add("vic").await?;
    let (mut session, _) = town.come(Ipv4Addr::new(127, 0, 4, 1), "first", &auth).await?;
    for address in ["vic@first.example", "vic@thief.example"] {
        succeed(&mut session, json!({"type": "set_mail_address", "address": address, "auth": auth})).await?;
        town.follow_address_link(address).await?;
    }
    let told = town.mail_with("vic@first.example", "no longer to this address").await?;
    ensure!(!told.contains("/mail/address/"), "a stranger's address cannot undo a change: {told}");
    let desk = Operator::hired(&town.stage, "sam", "security", 1).await?;
    desk.is_refused(&["user", "reset", "vic", "--mail"], 5, "last seven days").await?;

    let from = Ipv4Addr::new(127, 0, 4, 2);
    town.come(from, "second", &auth).await?;
    Box::pin(respond(&town, "vic", from)).await?;
    ensure!(!town.has_thiefs_address("vic").await?);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_way_in_ends_waits_or_stays_as_the_list_says() -> Result<()> {
    let town = MailTown::open().await?;
    let mut wrong = Vec::new();
    for loss in AccessLoss::ALL {
        match Box::pin(wrong_cells(&town, loss)).await {
            Ok(cells) => wrong.extend(cells),
            Err(error) => wrong.push(format!("{loss:?}: {error:#}")),
        }
    }
    ensure!(wrong.is_empty(), "{wrong:#?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_an_erasure_no_log_has_her_addresses() -> Result<()> {
    const FROM: Ipv4Addr = Ipv4Addr::new(127, 0, 9, 9);
    let mut town = MailTown::open().await?;
    town.add("wren").await?;
    town.come(FROM, OWN_DEVICE, &password("wren", "a wrong password")).await?;
    town.backend = town.backend.from(FROM);
    let secret = town.forget_password("wren", "wren@home.example").await?;
    assert_eq!(town.use_reset_link("wren", &secret, NEW).await?, "");
    let auth = password("wren", NEW);
    let (mut phone, _) = town.come(FROM, OWN_DEVICE, &auth).await?;
    succeed(&mut phone, json!({"type": "set_mail_address", "address": "wren@new.example", "auth": auth})).await?;
    town.follow_address_link("wren@new.example").await?;
    drop(phone);
    town.run(&["app", "set", "main", "--require-factor", "on"]).await?;
    town.backend.with_key("").done("POST", "/v1/account/factor", Some(json!({"auth": auth, "kind": "code"}))).await?;

    let admin = town.stage.cluster.admin(1)?;
    let traces = async || {
        let records: Vec<Value> = admin.get("/v1/security/log?limit=1000&reason=tests").await?;
        let is_hers = |record: &String| record.contains("127.0.9.9") || record.contains("wren@");
        anyhow::Ok(records.iter().map(Value::to_string).filter(is_hers).collect::<String>())
    };
    until("the logs have it", async || Ok(traces().await?.contains("prepare_factor"))).await?;
    town.erase("wren").await?;
    until("the node has destroyed her key", async || Ok(traces().await?.is_empty())).await?;
    // The first answer is from the node's memory, and this one from its files.
    let stored = admin.get::<Value>("/v1/security/records?reason=tests&limit=1000").await?.to_string();
    ensure!(stored.contains("user.erase") && !stored.contains("127.0.9.9") && !stored.contains("wren@"), "{stored}");
    Ok(())
}

#[test]
fn generated_page_of_ways_in_has_what_the_code_has() -> Result<()> {
    const PAGE: &str = "docs/reference/ways-in.md";
    const HEADING: &str = "\n## The ways\n";
    let path = repository().join(PAGE);
    let written = std::fs::read_to_string(&path)?;
    let mut page = written.split_once(HEADING).context("the page lists the ways")?.0.to_owned() + HEADING;
    page += "\n| Way | Granted by | Who is told | Where the user sees it |\n|---|---|---|---|\n";
    for WayWords { title, granted_by, told, shown } in WayIn::ALL.map(WayIn::words) {
        writeln!(page, "| {title} | {granted_by} | {told} | {shown} |")?;
    }
    let numbers = (1..=AccessLoss::ALL.len()).map(|number| format!(" {number} |")).collect::<String>();
    writeln!(page, "\n## What ends them\n\n| Way |{numbers}\n|---|{}", "---|".repeat(AccessLoss::ALL.len()))?;
    for way in WayIn::ALL {
        let fates = AccessLoss::ALL.map(|loss| format!("{:?}", way.after(loss)).to_lowercase());
        writeln!(page, "| {} | {} |", way.words().title, fates.join(" | "))?;
    }
    if std::env::var_os("GOLDEN").is_some_and(|value| value == "write") {
        return Ok(std::fs::write(path, page)?);
    }
    assert_eq!(written, page, "{PAGE} is outdated (`just generate` updates it)");
    Ok(())
}

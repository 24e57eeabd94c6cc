//! People whom an import has brought claim their accounts with an invitation and a mailed code. Nobody gets another one.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::cli::{done, refused};
use tests::http::HttpBackend;
use tests::logins::{ask, login, password};
use tests::scim::{hire, scim_key};
use tests::{TestStage, until};

use super::invitations::{PASSWORD, groups_after_login, secret_in, sign_up, staff, with_mail};
use super::password_reset::body_of;
use super::second_factor::text;

fn address(user: &str) -> String {
    format!("{user}@acme.example")
}

fn person(user: &str, kind: &str) -> Value {
    json!({"type": "user", "id": user, "name": user.to_uppercase(), "email": address(user), "kind": kind})
}

async fn import(stage: &TestStage, lines: &[Value]) -> Result<()> {
    let dir = tempfile::tempdir()?;
    std::fs::write(dir.path().join("manifest.json"), json!({"format": 1, "source": "test:team"}).to_string())?;
    std::fs::write(dir.path().join("lines.jsonl"), lines.iter().map(|line| format!("{line}\n")).collect::<String>())?;
    staff(stage, &format!("import run {}", dir.path().display())).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_imported_account_is_claimed_once_and_keeps_its_id_its_history_and_its_kind() -> Result<()> {
    let (stage, mail) = with_mail().await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let visitor = backend.with_key("");
    let mut lines = ["boss", "ann", "ben"].map(|user| person(user, "person")).to_vec();
    lines.extend([person("gil", "limited"), json!({"type": "group", "id": "G", "name": "Before", "kind": "work"})]);
    lines.extend(["ann", "gil"].map(|user| json!({"type": "membership", "group": "G", "user": user})));
    lines.push(json!({"type": "message", "id": 1, "group": "G", "from": "ann", "time": 1_709_285_460, "text": "Old"}));
    import(&stage, &lines).await?;
    import(&stage, &[person("u-hana", "limited")]).await?;
    for name in ["All", "Sales"] {
        staff(&stage, &format!("group create {name} --owner boss")).await?;
    }
    staff(&stage, "app set main --welcome-group All").await?;
    let link = secret_in(text(&staff(&stage, "invitation add --uses 9 --group Sales").await?["link"])?)?;
    let as_guest = staff(&stage, "invitation add --limited --mail ben@acme.example").await;
    ensure!(as_guest.is_err(), "an invitation for a guest opens no full account");
    let mailed = staff(&stage, "invitation add --mail BEN@acme.example").await?;
    assert_eq!(mailed["claims"], "ben", "{mailed}");
    let mailed = secret_in(text(&mailed["link"])?)?;

    for (user, secret, kind, groups) in [
        ("ann", &link, "person", &["All", "Before", "Sales"][..]),
        ("gil", &link, "limited", &["Before"]),
        ("ben", &mailed, "person", &["All"]),
    ] {
        // It tries a wrong code first.
        let claimed = sign_up(&visitor, &mail, Some(secret), &address(user).to_uppercase()).await?;
        assert_eq!(claimed.body["user"], user, "{claimed:?}");
        let account = backend.get(&format!("/v1/users/{user}")).await?;
        ensure!(account["kind"] == kind && account["name"] == user.to_uppercase(), "{account}");
        let mut joined = groups_after_login(&stage, &backend, &address(user)).await?;
        joined.sort();
        assert_eq!(joined, groups, "{user}");
    }
    assert_eq!(sign_up(&visitor, &mail, Some(&link), &address("ann")).await?.name(), "account_exists");
    let list = staff(&stage, "invitation list").await?;
    assert_eq!(list["invitations"][0]["accounts"], json!(["ann", "gil"]), "{list}");
    assert_eq!(list["ended"][0]["accounts"], json!(["ben"]), "{list}");

    // A guest joins the groups that were named for her address.
    let own = staff(&stage, "invitation add --mail u-hana@acme.example --group Sales").await?;
    let list = staff(&stage, "invitation list").await?;
    let mut open = list["invitations"].as_array().context("invitations")?.iter();
    ensure!(open.any(|one| one["invitation"] == own["invitation"] && one["limited"] == true), "{list}");
    sign_up(&visitor, &mail, Some(&secret_in(text(&own["link"])?)?), &address("u-hana")).await?;
    assert_eq!(groups_after_login(&stage, &backend, &address("u-hana")).await?, ["Sales"]);

    let (mut gil, _) = login(&stage, 1, "phone", password("gil", PASSWORD)).await?;
    let mut listed = Value::Null;
    until("his list has the group", async || {
        listed = ask(&mut gil, json!({"id": 2, "type": "conversations"})).await?["items"][0]["conversation"].take();
        Ok(listed.is_string())
    })
    .await?;
    let history = ask(&mut gil, json!({"id": 3, "type": "history", "conversation": listed})).await?;
    let mut events = history["events"].as_array().context("events")?.iter();
    ensure!(events.any(|event| event["from"] == "ann" && event["body"]["text"] == "Old"), "{history}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_account_with_another_way_in_or_a_doubtful_address_is_claimed() -> Result<()> {
    let (stage, mail) = with_mail().await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let imported = ["free", "used", "password", "deactivated", "blocked", "moved", "typist", "shared"];
    let mut lines = imported.map(|user| person(user, "person")).to_vec();
    lines.extend(["bot", "staff"].map(|kind| person(kind, kind)));
    import(&stage, &lines).await?;
    stage.logged_in("used", "phone", 1).await?;
    let has_device = async || Ok(backend.get("/v1/users/used/devices").await?["devices"] != json!([]));
    until("the device is noted", has_device).await?;
    backend.done("PUT", "/v1/users/password/password", Some(json!({"password": "the old one"}))).await?;
    staff(&stage, "user deactivate deactivated").await?;
    staff(&stage, "security block --user blocked --for 1h --reason test").await?;
    backend.done("PUT", "/v1/users/moved/mail-address", Some(json!({"address": address("changed")}))).await?;
    let others = [("unvouched", "unvouched"), ("twin", "shared")];
    let others = others.map(|(user, mailbox)| json!({"user": user, "mail_address": address(mailbox)}));
    backend.done("POST", "/v1/users/import", Some(json!({"users": others}))).await?;
    hire(&backend.with_key(&scim_key(&stage, "acme", &[]).await?), "Linked").await?;

    staff(&stage, "app set main --own-mail-address on").await?;
    let auth = json!({"token": stage.token("typist")?});
    let set = json!({"id": 2, "type": "set_mail_address", "address": address("typed"), "auth": auth});
    ask(&mut stage.logged_in("typist", "phone", 1).await?, set).await?;
    let to_typist = || mail.addressed_texts().into_iter().find(|(to, _)| *to == address("typed"));
    until("the typist gets a link", async || Ok(to_typist().is_some())).await?;
    let body = body_of(&to_typist().context("a mail")?.1)?;
    let code = body.split_once("/mail/address/").and_then(|(_, rest)| rest.split_whitespace().next());
    backend.fetch_as("POST", &format!("/mail/address/{}", code.context("a link")?), &[]).await?;

    let link = secret_in(text(&staff(&stage, "invitation add --uses 20").await?["link"])?)?;
    let config = stage.config_file(1);
    for mailbox in "used password deactivated blocked bot staff changed unvouched typed shared linked".split(' ') {
        let advice =
            if mailbox == "deactivated" { "reactivate that account" } else { "add that account to the groups" };
        refused(&["invitation", "add", "--mail", &address(mailbox), "--config", &config], 5, advice).await?;
    }
    // A sign-up asks the same function, and costs a proof of work.
    let visitor = backend.with_key("");
    for (mailbox, advice) in [("unvouched", "log in with it"), ("deactivated", "is deactivated")] {
        let answer = sign_up(&visitor, &mail, Some(&link), &address(mailbox)).await?;
        ensure!(answer.name() == "account_exists" && text(&answer.body["message"])?.contains(advice), "{answer:?}");
    }
    let accounts = backend.get("/v1/users").await?;
    let with_password = accounts["users"].as_array().context("users")?.iter().filter(|it| it["has_password"] == true);
    assert_eq!(with_password.map(|account| &account["user"]).collect::<Vec<_>>(), ["password"]);
    assert_eq!(staff(&stage, "invitation add --mail free@acme.example").await?["claims"], "free");
    // In a named domain, the directory is the way in.
    done(&["identity", "domains", "acme", "acme.example", "--config", &config]).await?;
    refused(&["invitation", "add", "--mail", &address("free"), "--config", &config], 5, "add that account").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invitations_for_guests_open_only_limited_accounts() -> Result<()> {
    let (stage, mail) = with_mail().await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let people = [("member", "person"), ("helper", "bot"), ("guest", "limited"), ("promoted", "limited")];
    import(&stage, &people.map(|(user, kind)| person(user, kind))).await?;
    let invite = async |options: &str| {
        secret_in(text(&staff(&stage, &format!("invitation add --limited {options}")).await?["link"])?)
    };
    // A refusal takes none of its uses.
    let link = invite("--uses 2").await?;
    let before_promotion = invite("--mail promoted@acme.example").await?;
    done(&["user", "kind", "promoted", "person", "--config", &stage.config_file(1)]).await?;
    let before_import = invite("--mail late@acme.example").await?;
    import(&stage, &[person("late", "person")]).await?;
    let visitor = backend.with_key("");
    for (user, secret) in
        [("member", &link), ("helper", &link), ("promoted", &before_promotion), ("late", &before_import)]
    {
        let refusal = if user == "helper" { "account_exists" } else { "forbidden" };
        assert_eq!(sign_up(&visitor, &mail, Some(secret), &address(user)).await?.name(), refusal, "{user}");
        assert_eq!(login(&stage, 1, "phone", password(user, PASSWORD)).await?.1["name"], "bad_credentials");
    }
    for user in ["guest", "stranger"] {
        let made = sign_up(&visitor, &mail, Some(&link), &address(user)).await?;
        assert_eq!(backend.get(&format!("/v1/users/{}", text(&made.body["user"])?)).await?["kind"], "limited");
    }
    Ok(())
}

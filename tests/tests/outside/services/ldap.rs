//! An office connects its OpenLDAP as docs/operate/ldap.md says. People and staff log in, change and leave, and the
//! directory fails.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use chat::errors::CloseCode;
use node_auth::factor::CodeSecret;
use node_base::clock::unix_ms;
use serde_json::{Value, json};
use tests::cli::{done, refused};
use tests::figures::bound;
use tests::http::HttpBackend;
use tests::logins::{ask, login, password, stay};
use tests::manual::{manual_block, printed};
use tests::raw::{Raw, RawHeard};
use tests::slapd::{BIND_DN, BIND_PASSWORD, GROUPS, PEOPLE, Slapd};
use tests::{TestStage, secret, until};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const PASSWORD: &str = "Glöckchen im Turm";
/// Shorter than the passwords of local accounts may be.
const SHORT: &str = "abc123";

struct Office {
    stage: TestStage,
    directory: Slapd,
    backend: HttpBackend,
    config: String,
}

/// The answer to a request. Groups send events in between.
async fn answer(session: &mut Raw, request: Value) -> Result<Value> {
    let mut frame = ask(session, request.clone()).await?;
    while frame["re"] != request["id"] {
        frame = session.frame().await?;
    }
    Ok(frame)
}

async fn is_logged_out(session: &mut Raw) -> Result<bool> {
    loop {
        if let RawHeard::Closed(code) = session.hear().await? {
            return Ok(code == CloseCode::Revoked as u16);
        }
    }
}

impl Office {
    async fn follow(&self, words: &str) -> Result<String> {
        let address = format!("127.0.0.1:{}", self.directory.ldaps_port);
        let dir = self.directory.file("");
        let changes = [("ldap.bell.example", address.as_str())];
        printed(manual_block("operate/ldap.md", words, &changes, dir.as_ref(), &self.config)?).await
    }

    /// The arguments of `campanile ldap` for the app.
    fn ldap<'a>(&'a self, words: &[&'a str]) -> Vec<&'a str> {
        [&["ldap"][..], words, &["--config", &self.config, "--app", "main"][..]].concat()
    }

    /// Sets the directory with StartTLS, and with `more` options.
    async fn set(&self, more: &[&str]) -> Result<()> {
        let url = format!("ldap://127.0.0.1:{}", self.directory.port);
        let ca = self.directory.file("bell-ca.pem");
        let file = self.directory.file("bind.secret");
        let server = ["set", "bell", "--url", &url, "--ldap-ca", &ca, "--base", PEOPLE, "--group-base", GROUPS];
        let account = ["--bind-dn", BIND_DN, "--bind-password-file", &file];
        done(&self.ldap(&[&server[..], &account[..], more].concat())).await.map(drop)
    }

    async fn logged_in(&self, name: &str, secret: &str) -> Result<(Raw, Value)> {
        let (session, hello) = login(&self.stage, 1, "phone", password(name, secret)).await?;
        ensure!(hello["type"] == "hello", "{name}: {hello}");
        Ok((session, hello))
    }

    async fn refusal(&self, name: &str, secret: &str) -> Result<Value> {
        Ok(login(&self.stage, 1, "phone", password(name, secret)).await?.1["name"].clone())
    }

    async fn has_group(&self, user: &str) -> Result<bool> {
        let answer = self.backend.get(&format!("/v1/users/{user}/groups")).await?;
        Ok(!answer["groups"].as_array().context("a list of groups")?.is_empty())
    }

    fn admin(&self, token: &str) -> Result<HttpBackend> {
        HttpBackend::new(&self.stage.cluster.admin_url(1)?, self.stage.cluster.ca_pem(), token)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_office_logs_in_with_its_directory() -> Result<()> {
    let directory = Slapd::start().await?;
    let alice = directory.add_person("alice", "Alice Müller", PASSWORD)?;
    let bob = directory.add_person("bob", "Bob", SHORT)?;
    let sales = directory.add_group("Sales", &[&alice, &bob])?;
    let settings = "\n[outbound]\nprivate = [\"127.0.0.1/32\"]\n";
    let stage = TestStage::configured(1, 1, settings).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut office = Office { config: stage.config_file(1), stage, directory, backend };

    Box::pin(mistakes_are_named(&office)).await?;
    let tried = office.follow("ldap set bell --app").await?;
    ensure!(tried.contains("Alice Müller") && tried.contains("Sales"), "{tried}");
    Box::pin(people_log_in(&office)).await?;
    Box::pin(a_local_account_is_taken_over(&office)).await?;
    Box::pin(a_busy_server_is_passed_over(&office)).await?;
    Box::pin(the_directory_fails(&mut office)).await?;
    Box::pin(people_change_and_leave(&office, &alice, &bob, &sales)).await?;
    Box::pin(a_second_factor_holds(&office)).await?;
    Box::pin(a_group_is_its_entry(&office)).await?;
    Box::pin(staff_come_and_go(&office)).await?;

    let shown = done(&office.ldap(&["show", "--json"])).await?;
    let records = done(&["audit", "search", "--config", &office.config, "--log", "admin"]).await?;
    ensure!(
        records.contains("ldap.set") && records.contains("identity.link") && records.contains("user.deactivate"),
        "{records}"
    );
    let opened: Value = office.stage.cluster.admin(1)?.get("/v1/security/records?staff=root&reason=review").await?;
    ensure!(["urls=ldaps://127.0.0.1", "Helpdesk"].iter().all(|part| opened.to_string().contains(part)), "{opened}");
    let log = std::fs::read_to_string(node_control::init::ClusterLayout::new(office.stage.cluster.dir()).log(1))?;
    for text in [shown, records, log] {
        ensure!(!text.contains(BIND_PASSWORD) && !text.contains(PASSWORD), "a password is shown: {text}");
    }
    let (mut carols, hello) = office.logged_in("carol", PASSWORD).await?;
    done(&office.ldap(&["remove"])).await?;
    ensure!(
        is_logged_out(&mut carols).await?
            && login(&office.stage, 1, "phone", stay(&hello)?).await?.1["type"] == "error"
    );
    assert_eq!(office.refusal("carol", PASSWORD).await?, "bad_credentials");
    Ok(())
}

async fn mistakes_are_named(office: &Office) -> Result<()> {
    let Slapd { port, ldaps_port, .. } = &office.directory;
    let ldaps = format!("ldaps://127.0.0.1:{ldaps_port}");
    let plain = format!("ldap://127.0.0.1:{port}");
    // The node may only call 127.0.0.1.
    let forbidden = format!("ldap://127.0.0.2:{port}");
    let right = office.directory.file("bind.secret");
    let wrong = office.directory.file("wrong.secret");
    secret(wrong.as_ref(), "another secret")?;
    for (url, file, base, why) in [
        (&forbidden, &right, PEOPLE, "127.0.0.2 is not public"),
        (&ldaps, &right, PEOPLE, "TLS fails"),
        (&plain, &wrong, PEOPLE, "the bind account or its password is wrong"),
        (&plain, &right, "ou=folks,dc=bell,dc=example", "does not exist"),
        (&plain, &right, GROUPS, "sees no entry"),
    ] {
        let set = ["set", "bell", "--url", url, "--bind-dn", BIND_DN, "--bind-password-file", file, "--base", base];
        refused(&office.ldap(&set), 5, why).await?;
    }
    refused(&office.ldap(&["show"]), 5, "has no LDAP directory").await
}

async fn people_log_in(office: &Office) -> Result<()> {
    // The server would accept the empty password, and without escaping the patterns would find Alice.
    for (name, secret) in [("alice", "wrong password"), ("alice", ""), ("a*", PASSWORD), ("ali)(uid=*", PASSWORD)] {
        assert_eq!(office.refusal(name, secret).await?, "bad_credentials", "{name} with {secret:?}");
    }
    let (mut phone, hello) = office.logged_in("ALICE", PASSWORD).await?;
    assert_eq!(hello["user"], "alice");
    let profile = office.backend.get("/v1/users/alice/profile").await?;
    ensure!(profile.to_string().contains("Alice Müller") && office.has_group("alice").await?, "{profile}");
    let change = json!({"id": 2, "type": "change_password", "password": PASSWORD, "new": "battery staple"});
    assert_eq!(answer(&mut phone, change).await?["name"], "managed_by_directory");
    office.logged_in("bob", SHORT).await?;
    let failures = ["audit", "search", "--config", &office.config, "--user", "alice", "--log", "login"];
    let failures = done(&failures).await?;
    ensure!(failures.contains("wrong password"), "{failures}");
    Ok(())
}

async fn a_local_account_is_taken_over(office: &Office) -> Result<()> {
    const LOCAL: &str = "correct horse";
    let users =
        json!({"users": [{"user": "carol", "password": LOCAL}, {"user": "kiosk", "password": LOCAL}, {"user": "o.n"}]});
    office.backend.done("POST", "/v1/users/import", Some(users)).await?;
    office.directory.add_person("carol", "Carol", PASSWORD)?;
    assert_eq!(office.refusal("carol", PASSWORD).await?, "bad_credentials");
    refused(&office.ldap(&["try", "carol"]), 1, "--take-over").await?;
    office.set(&["--take-over"]).await?;
    office.logged_in("carol", LOCAL).await?;
    assert_eq!(office.logged_in("carol", PASSWORD).await?.1["user"], "carol");
    assert_eq!(office.refusal("carol", LOCAL).await?, "bad_credentials");
    office.logged_in("kiosk", LOCAL).await?;
    let link = ["identity", "link", "--config", &office.config, "o.n", "--directory", "bell", "--subject", "ola"];
    ensure!(done(&link).await.is_err(), "the directory has no such person");
    office.directory.add_person("ola", "Ola", PASSWORD)?;
    done(&link).await?;
    assert_eq!(office.logged_in("ola", PASSWORD).await?.1["user"], "o.n");
    Ok(())
}

async fn a_busy_server_is_passed_over(office: &Office) -> Result<()> {
    let port = office.directory.port;
    let first = TcpListener::bind("127.0.0.1:0").await?;
    let urls = [first.local_addr()?.port(), port].map(|port| format!("ldap://127.0.0.1:{port}"));
    // It works for the check of the settings. From then on it accepts a bind, and answers a search with "busy".
    let server = tokio::spawn(async move {
        let mut real = TcpStream::connect(("127.0.0.1", port)).await?;
        drop(tokio::io::copy_bidirectional(&mut first.accept().await?.0, &mut real).await);
        while let Ok((mut client, _)) = first.accept().await {
            for (id, response, code) in [(1, 0x61, 0), (2, 0x65, 51)] {
                ensure!(client.read(&mut [0; 1_024]).await? > 0, "a request comes");
                client.write_all(&[0x30, 12, 2, 1, id, response, 7, 10, 1, code, 4, 0, 4, 0]).await?;
            }
        }
        anyhow::Ok(())
    });
    let file = office.directory.file("bind.secret");
    let set = ["set", "bell", "--url", &urls[0], "--url", &urls[1], "--base", PEOPLE, "--bind-dn", BIND_DN];
    done(&office.ldap(&[&set[..], &["--bind-password-file", &file]].concat())).await?;
    refused(&office.ldap(&["show"]), 1, "the search below").await?;
    office.logged_in("carol", PASSWORD).await?;
    server.abort();
    office.set(&["--take-over"]).await
}

async fn the_directory_fails(office: &mut Office) -> Result<()> {
    let (mut phone, hello) = office.logged_in("alice", PASSWORD).await?;
    office.directory.stop();
    let (_, down) = login(&office.stage, 1, "laptop", password("alice", PASSWORD)).await?;
    ensure!(down["name"] == "unavailable" && down["message"].to_string().contains("directory bell"), "{down}");
    refused(&office.ldap(&["sync"]), 5, "ldap://127.0.0.1").await?;
    refused(&office.ldap(&["show"]), 1, "ldap://127.0.0.1").await?;
    assert_eq!(login(&office.stage, 1, "phone", stay(&hello)?).await?.1["type"], "hello");
    office.logged_in("kiosk", "correct horse").await?;
    office.directory.resume().await?;

    // A filter that finds a stranger and none of those who have accounts.
    office.directory.add_person("erin", "Erin", PASSWORD)?;
    office.set(&["--filter", "(uid=erin)"]).await?;
    refused(&office.ldap(&["sync"]), 1, "4 of 4 people are missing").await?;
    office.set(&[]).await?;
    let synced = office.follow("ldap show").await?;
    ensure!(synced.contains("checked: 4, disabled: 0, enabled again: 0"), "{synced}");
    assert_eq!(answer(&mut phone, json!({"id": 2, "type": "ping"})).await?["type"], "pong");
    Ok(())
}

async fn people_change_and_leave(office: &Office, alice: &str, bob: &str, sales: &str) -> Result<()> {
    let directory = &office.directory;
    directory.replace(alice, "uid", &["alice.lee"])?;
    directory.replace(alice, "displayName", &["Alice Lee"])?;
    directory.replace(sales, "member", &[bob])?;
    done(&office.ldap(&["sync"])).await?;
    until("her name and her groups follow", async || {
        let profile = office.backend.get("/v1/users/alice/profile").await?;
        Ok(profile.to_string().contains("Alice Lee") && !office.has_group("alice").await?)
    })
    .await?;
    let (mut phone, hello) = office.logged_in("alice.lee", PASSWORD).await?;
    assert_eq!(hello["user"], "alice", "she keeps her account");

    // The node notices both by itself.
    let (mut bobs, _) = office.logged_in("bob", SHORT).await?;
    directory.replace(alice, "pwdAccountLockedTime", &["000001010000Z"])?;
    directory.delete(bob)?;
    let changed = Instant::now();
    assert_eq!(tokio::try_join!(is_logged_out(&mut phone), is_logged_out(&mut bobs))?, (true, true));
    bound("until people whom LDAP has locked are out", changed.elapsed(), ..Duration::from_secs(60))?;
    ensure!(login(&office.stage, 1, "phone", stay(&hello)?).await?.1["type"] == "error");
    ensure!(office.refusal("alice.lee", PASSWORD).await?.is_string());
    done(&office.ldap(&["sync"])).await?;

    directory.replace(alice, "pwdAccountLockedTime", &[])?;
    assert_eq!(office.logged_in("alice.lee", PASSWORD).await?.1["user"], "alice");
    directory.add_person("alice", "Another Alice", SHORT)?;
    assert_eq!(office.logged_in("alice", SHORT).await?.1["user"], "alice-bell");
    assert_eq!(office.logged_in("alice", PASSWORD).await?.1["user"], "alice", "the chat page sends her id");
    directory.add_person("bob", "Another Bob", PASSWORD)?;
    assert_eq!(
        office.logged_in("bob", PASSWORD).await?.1["user"],
        "bob-bell",
        "he does not get the first Bob's account"
    );
    Ok(())
}

async fn a_second_factor_holds(office: &Office) -> Result<()> {
    let (mut phone, _) = office.logged_in("erin", PASSWORD).await?;
    assert_eq!(answer(&mut phone, json!({"id": 2, "type": "get_factors"})).await?["factors"]["available"], true);
    let setup = answer(&mut phone, json!({"id": 3, "type": "prepare_factor", "kind": "code"})).await?;
    let secret = setup["setup"]["code"]["secret"].as_str().with_context(|| setup.to_string())?;
    let code = CodeSecret::parse(secret).context("a secret")?.code_at(unix_ms());
    let change = json!({"add_code": {"secret": secret, "code": code}});
    let added =
        answer(&mut phone, json!({"id": 4, "type": "change_factors", "change": change, "password": PASSWORD})).await?;
    ensure!(added["type"] == "factors", "{added}");
    assert_eq!(office.refusal("erin", PASSWORD).await?, "factor_required");
    Ok(())
}

async fn a_group_is_its_entry(office: &Office) -> Result<()> {
    let directory = &office.directory;
    let groups_of = async |user: &str| -> Result<Value> {
        office.logged_in(user, PASSWORD).await?;
        until("the group is listed", async || office.has_group(user).await).await?;
        Ok(office.backend.get(&format!("/v1/users/{user}/groups")).await?["groups"][0].clone())
    };
    for city in ["berlin", "paris"] {
        directory.change(&format!("dn: ou={city},{GROUPS}\nobjectClass: organizationalUnit\n"))?;
        directory.add_group(&format!("Managers,ou={city}"), &[&directory.add_person(city, city, PASSWORD)?])?;
    }
    let berlin = groups_of("berlin").await?;
    assert_ne!(berlin["group"], groups_of("paris").await?["group"]);

    let url = format!("ldap://127.0.0.1:{}", directory.port);
    let ca = directory.file("bell-ca.pem");
    let file = directory.file("bind.secret");
    let staff = ["--config", &office.config, "--staff"];
    let server = ["ldap", "set", "bell", "--url", &url, "--ldap-ca", &ca, "--base", PEOPLE, "--group-base", GROUPS];
    let set = [&server[..], &staff, &["--bind-dn", BIND_DN, "--bind-password-file", &file, "--role"]].concat();
    refused(&[&set[..], &["Managers=security"]].concat(), 5, "several groups are called Managers").await?;
    done(&[&set[..], &[&format!("CN=Managers, ou=berlin,{GROUPS}=security")]].concat()).await?;
    done(&[&["ldap", "try", "berlin"][..], &staff].concat()).await?;
    refused(&[&["ldap", "try", "paris"][..], &staff].concat(), 1, "none of the groups").await?;

    directory.change(&format!(
        "dn: cn=Managers,ou=berlin,{GROUPS}\nchangetype: modrdn\nnewrdn: cn=Leads\ndeleteoldrdn: 1\n"
    ))?;
    let renamed = groups_of("berlin").await?;
    assert_eq!((&renamed["group"], &renamed["name"]), (&berlin["group"], &json!("Leads")));
    Ok(())
}

async fn staff_come_and_go(office: &Office) -> Result<()> {
    let directory = &office.directory;
    let ann = directory.add_person("ann", "Ann", PASSWORD)?;
    let ben = directory.add_person("ben", "Ben", PASSWORD)?;
    let security = directory.add_group("Security", &[&ann, &ben])?;
    office.follow("ldap set bell --staff").await?;
    let stranger = office.admin("")?;
    assert_eq!(stranger.get("/v1/login/ldap").await?["directory"], "bell");
    let log_in = async |user: &str, password: &str| {
        stranger.ask("POST", "/v1/login/ldap", Some(json!({"user": user, "password": password}))).await
    };
    for (user, password, name) in
        [("ann", "", "bad_credentials"), ("a*", PASSWORD, "bad_credentials"), ("carol", PASSWORD, "forbidden")]
    {
        assert_eq!(log_in(user, password).await?.name(), name, "{user}");
    }

    let file = directory.file("ann.password");
    secret(file.as_ref(), PASSWORD)?;
    let token = directory.file("ann.token");
    let at = ["--config", &office.config, "--token-file", &token];
    done(&[&["login", "--ldap", "ann", "--password-file", &file][..], &at[..]].concat()).await?;
    let anns = office.admin(std::fs::read_to_string(&token)?.trim())?;
    assert_eq!(anns.get("/v1/me").await?["account"]["roles"], json!(["security"]));

    // Ben has an account with a token. He gets no second one, with which he could approve for himself.
    let root = async |words: &[&str]| done(&[words, &["--config", office.config.as_str()][..]].concat()).await;
    root(&["staff", "add", "ben", "--role", "security"]).await?;
    let taken = log_in("ben", PASSWORD).await?;
    assert_eq!(taken.name(), "account_exists");
    let subject = taken.body["message"].as_str().and_then(|text| text.rsplit(' ').next()).context("a subject")?;
    let subject = subject.replace('\'', "");
    // Earlier releases gave him this name by themselves.
    root(&["staff", "assign", "ben-bell", "--provider", "bell", subject.as_str()]).await?;
    let second = office.admin(log_in("ben", PASSWORD).await?.body["token"].as_str().context("a token")?)?;
    let agreed = second.ask("POST", "/v1/disclosures/1/agree", None).await?;
    assert!(agreed.body.to_string().contains("ben-bell and ben may be one person"), "{agreed:?}");
    // He could get the other account back afterwards, or use what it has asked for.
    root(&["staff", "revoke", "ben"]).await?;
    let agreed =
        second.ask("POST", "/v1/security/log/agree", Some(json!({"reader": "ben", "reason": "a test"}))).await?;
    assert!(agreed.body.to_string().contains("ben-bell and ben may be one person"), "{agreed:?}");
    root(&["staff", "add", "ben", "--role", "security"]).await?;
    root(&["staff", "revoke", "ben-bell"]).await?;
    root(&["staff", "forget", "ben-bell"]).await?;
    root(&["staff", "assign", "ben", "--provider", "bell", subject.as_str()]).await?;
    root(&["staff", "revoke", "ben"]).await?;
    assert_eq!(log_in("ben", PASSWORD).await?.name(), "forbidden");
    assert!(root(&["staff", "closed"]).await?.contains("revoked"));
    root(&["staff", "allow", "ben"]).await?;
    let bens = office.admin(log_in("ben", PASSWORD).await?.body["token"].as_str().context("a token")?)?;
    bens.get("/v1/me").await?;

    directory.replace(&security, "member", &[&ben])?;
    directory.delete(&ben)?;
    done(&["ldap", "sync", "--config", &office.config, "--staff"]).await?;
    for staff in [anns, bens] {
        assert_eq!(staff.ask("GET", "/v1/me", None).await?.status, 401);
    }
    root(&["policy", "verify"]).await?;
    until("guesses at one name are slowed down", async || Ok(log_in("ann", "a guess").await?.status == 429)).await
}

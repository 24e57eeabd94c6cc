//! Services that hang, and then are back. These tests wait for the node's time limits, which is too long for the core.

use std::fs;
use std::future::pending;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use node_control::local::LocalCluster;
use node_control::push_credentials::PushCredentials;
use serde_json::{Value, json};
use tests::attachments::ask;
use tests::cli::{campanile, done};
use tests::http::HttpBackend;
use tests::logins::{login, password};
use tests::outside::HookReceiver;
use tests::slapd::{BIND_DN, PEOPLE, Slapd};
use tests::slow_mail::{SlowMailServer, SmtpFault, SmtpStep};
use tests::{TestStage, app, secret, until};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use uuid::Uuid;

use super::notices::page;

/// Returns a port that leads to `behind`. A connection that is open while `hangs` is true stays silent for ever.
async fn gate(behind: u16, hangs: &watch::Sender<bool>) -> Result<u16> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let port = listener.local_addr()?.port();
    let hangs = hangs.subscribe();
    tokio::spawn(async move {
        while let Ok((mut caller, _)) = listener.accept().await {
            let mut hangs = hangs.clone();
            tokio::spawn(async move {
                let mut service = TcpStream::connect(("127.0.0.1", behind)).await?;
                tokio::select! {
                    biased;
                    () = async { drop(hangs.wait_for(|hangs| *hangs).await) } => pending().await,
                    ended = copy_bidirectional(&mut caller, &mut service) => ended,
                }
            });
        }
    });
    Ok(port)
}

/// A node that calls every kind of service. One receiver stands for all HTTP services, each under its own path.
struct CallingNode {
    stage: TestStage,
    receiver: HookReceiver,
    url: String,
    hangs: watch::Sender<bool>,
    _directory: Slapd,
}

impl CallingNode {
    async fn start() -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let cluster = LocalCluster::init(&dir.path().join("cluster"), 1, 1, 0)?;
        let node = cluster.dir().join("node-1");
        let hangs = watch::Sender::new(false);
        let receiver = HookReceiver::start(&node.join("node.pem"), &node.join("node.key"), 0).await?;
        let host = format!("127.0.0.1:{}", gate(receiver.port, &hangs).await?);
        let url = format!("https://{host}");
        let provider = json!({
            "issuer": format!("{url}/provider"), "authorization_endpoint": format!("{url}/login"),
            "token_endpoint": format!("{url}/token"), "jwks_uri": format!("{url}/provider/keys"),
            "keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "1", "x": URL_SAFE_NO_PAD.encode(Ed25519KeyPair::generate()?.public_key())}],
        });
        let provider = &*provider.to_string().leak();
        receiver.answer_with(move |call| match call.head.split([' ', '/']).collect::<Vec<_>>()[..] {
            [_, _, "files", ..] => ("404 Not Found", ""),
            ["GET", _, "provider", ..] => ("200 OK", provider),
            [_, _, "twirp", ..] => ("200 OK", "{}"),
            _ => ("200 OK", ""),
        })?;
        secret(&node.join("any.secret"), "a secret with more than 32 characters")?;
        let settings = format!(
            r#"
[notify]
ca = "ca.pem"
webhook_key = "any.secret"
private = ["127.0.0.0/8"]
page.webhooks = ["{url}/page"]
[outbound]
link_previews = true
preview_sites = ["{host}"]
[acme]
name = "chat.bell.example"
directory = "{url}/acme"
[bucket]
name = "files"
endpoint = "{url}"
access_key_file = "any.secret"
secret_key_file = "any.secret"
[calls]
relays = ["turn:{host}?transport=tcp"]
relay_secret_file = "any.secret"
livekit = {{ url = "wss://{host}", api_key = "chat", api_secret_file = "any.secret" }}
"#
        );
        fs::write(node.join("campanile.toml"), fs::read_to_string(node.join("campanile.toml"))? + &settings)?;
        let stage = TestStage::of(cluster, dir).await?;
        let directory = Slapd::start().await?;
        directory.add_person("lena", "Lind", "correct horse")?;
        let ldap = format!("--url ldap://127.0.0.1:{} --no-tls --base {PEOPLE}", gate(directory.port, &hangs).await?);
        let bind = format!("--bind-dn {BIND_DN} --bind-password-file {}", directory.file("bind.secret"));
        for command in [
            format!("hooks add main orders {url}/webhook --own-messages"),
            format!("filter hook main judge {url}/filter --silent refuse"),
            format!("provider add acme --app main --issuer {url}/provider --client-id chat"),
            format!("ldap set bell --app main {ldap} {bind}"),
        ] {
            done(&command.split(' ').chain(["--config", &stage.config_file(1)]).collect::<Vec<_>>()).await?;
        }
        let secret = format!("whsec_{}", STANDARD.encode([7; 32]));
        stage
            .cluster
            .admin(1)?
            .set_push(&app(), &PushCredentials::Backend { url: format!("{url}/push"), secret })
            .await?;
        Ok(Self { stage, receiver, url, hangs, _directory: directory })
    }

    /// The purposes of the services that `doctor --outbound` finds failing.
    async fn failing(&self) -> Result<Vec<String>> {
        let ended = campanile(&["doctor", "--outbound", "--json", "--config", &self.stage.config_file(1)]).await?;
        let report: Value = serde_json::from_str(&ended.out).with_context(|| format!("{ended:?}"))?;
        let findings = report["findings"].as_array().context("findings")?.iter();
        let problems = findings.filter(|finding| finding["severity"] == "problem");
        Ok(problems.filter_map(|problem| Some(problem["found"].as_str()?.to_owned())).collect())
    }

    async fn is_called(&self, start: &str, words: &str) -> Result<()> {
        until(&format!("{start} with {words}"), async || {
            let mut calls = self.receiver.calls().into_iter();
            Ok(calls.any(|call| call.head.starts_with(start) && String::from_utf8_lossy(&call.text).contains(words)))
        })
        .await
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn services_that_hang_are_named_and_get_what_waited_when_they_are_back() -> Result<()> {
    let node = Box::pin(CallingNode::start()).await?;
    let stage = &node.stage;
    let backend = HttpBackend::of(stage, 1).await?;
    let push = json!({"type": "set_push", "push": {"carrier": "backend", "token": "phone-of-bob"}});
    ask(&mut stage.logged_in("bob", "phone", 1).await?, 2, push).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let body = json!({"kind": "text", "text": "Hello"});
    let message = json!({"from": "alice", "to": {"user": "bob"}, "client_msg_id": Uuid::now_v7(), "body": body});
    let send = async || anyhow::Ok(backend.ask("POST", "/v1/messages", Some(message.clone())).await?.name().to_owned());
    let log_in = async || anyhow::Ok(login(stage, 1, "desk", password("lena", "correct horse")).await?.1);

    node.hangs.send_replace(true);
    let people = async {
        assert_eq!(send().await?, "unavailable", "the filter cannot decide");
        let config = stage.config_file(1);
        done(&[
            "filter",
            "hook",
            "main",
            "judge",
            &format!("{}/filter", node.url),
            "--silent",
            "allow",
            "--config",
            &config,
        ])
        .await?;
        assert_eq!(send().await?, "");
        assert_eq!(log_in().await?["name"], "unavailable");
        assert_eq!(alice.link_preview(format!("{}/site/first", node.url)).await?, None);
        anyhow::Ok(())
    };
    let paging = tokio::spawn(page(stage.cluster.admin(1)?));
    let (failing, ()) = tokio::try_join!(Box::pin(node.failing()), Box::pin(people))?;
    for purpose in [
        "webhook orders",
        "filter judge",
        "push notifications",
        "provider acme",
        "LDAP directory",
        "incident notices",
        "certificate for",
        "calls in groups",
        "relay for calls",
        "files of messages",
    ] {
        ensure!(failing.iter().any(|finding| finding.contains(purpose)), "{purpose}: {failing:#?}");
    }

    node.hangs.send_replace(false);
    node.is_called("POST /webhook", "message.sent").await?;
    node.is_called("POST /push", "phone-of-bob").await?;
    node.is_called("POST /page", "page").await?;
    // On a slow machine the step has failed, and the node has sent the page later.
    drop(paging.await?);
    assert_eq!(log_in().await?["type"], "hello");
    alice.link_preview(format!("{}/site/second", node.url)).await?;
    // The receiver speaks neither TURN nor S3.
    let failing = node.failing().await?;
    ensure!(
        failing.iter().all(|purpose| ["relay for calls", "files of messages"].contains(&&**purpose)),
        "{failing:?}"
    );
    let calls = node.receiver.calls();
    for path in ["webhook", "filter", "push", "provider", "page", "acme", "twirp", "files", "site"] {
        ensure!(calls.iter().any(|call| call.head.split([' ', '/']).nth(2) == Some(path)), "no call of {path}");
    }
    let unnamed = calls.iter().filter(|call| !call.header("user-agent").contains("Campanile"));
    assert_eq!(unnamed.map(|call| call.head.as_str()).collect::<Vec<_>>(), [""; 0]);
    Ok(())
}

/// A node, and the answer to an invitation whose mail meets these faults.
async fn invite_through(faults: &[(SmtpStep, SmtpFault)]) -> Result<(SlowMailServer, TestStage, Value)> {
    let mail = SlowMailServer::start(Duration::ZERO).await?;
    mail.plan(faults);
    let stage = TestStage::configured(1, 1, &mail.settings()).await?;
    let invitation = json!({"mail_address": "carol@example.org"});
    let answer = HttpBackend::of(&stage, 1).await?.done("POST", "/v1/invitations", Some(invitation)).await?;
    Ok((mail, stage, answer))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_doctor_names_mail_that_is_stuck_until_it_arrives() -> Result<()> {
    let mut faults = [(SmtpStep::Recipient, SmtpFault::Temporary); 20];
    // The fifth attempt begins after 15 seconds, and ends after the 30 that make a job count as stuck.
    faults[4] = (SmtpStep::Greeting, SmtpFault::Silence);
    let (mail, stage, answer) = invite_through(&faults).await?;
    ensure!(answer["mail_waits"].to_string().contains("451"), "{answer}");
    let is_named = async || {
        let report = campanile(&["doctor", "--config", &stage.config_file(1)]).await?.out;
        anyhow::Ok(report.contains("mail makes no progress"))
    };
    until("the node warns", async || Ok(fs::read_to_string(stage.cluster.log(1))?.contains("job_stuck"))).await?;
    ensure!(is_named().await?, "the doctor does not name the mail");
    mail.plan(&[]);
    until("the mail arrives", async || Ok(mail.recipients() == ["carol@example.org"])).await?;
    until("the doctor is content", async || Ok(!is_named().await?)).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_that_never_confirms_gets_three_copies() -> Result<()> {
    let (mail, stage, _) = invite_through(&[(SmtpStep::EndOfData, SmtpFault::Cut); 20]).await?;
    until("the node gives up", async || Ok(fs::read_to_string(stage.cluster.log(1))?.contains("mail_given_up")))
        .await?;
    assert_eq!(mail.texts().len(), 3);
    Ok(())
}

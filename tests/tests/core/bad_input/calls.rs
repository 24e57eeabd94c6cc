//! A node connects to a server of the test.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result};
use futures_util::TryFutureExt;
use node_base::net::outbound::Stream;
use serde_json::{Value, json};
use tests::attachments::{self, ask};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::logs::assert_no_fault;
use tests::{DEADLINE, TestStage, until};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use uuid::Uuid;

use super::protocols::{self, SERVER_HELLO, response, response_framing};
use super::script::{Row, Step, expect, part, send, size};
use super::{Bystander, say, tls_of, without_third_node};

/// A call that has not arrived after this time is caused again.
const CALL_WAIT: Duration = Duration::from_secs(10);
/// Any secret file serves as the node's key at a server.
const SECRET: &str = "'keys/admin.token'";

struct FakeServer {
    stage: TestStage,
    listener: TcpListener,
    address: SocketAddr,
    tls: Option<TlsAcceptor>,
    /// Otherwise a row's later connections get the valid script, which ends the node's retries.
    repeats_fault: bool,
}

impl FakeServer {
    /// Also starts a node. Its `settings` continue the section `[notify]`, and name the server as `SERVER`.
    async fn start(settings: &str) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let settings = settings.replace("SERVER", &address.to_string());
        let settings = format!("\n[notify]\nprivate = ['127.0.0.1']\nca = 'ca.pem'\n{settings}\n");
        let stage = TestStage::configured(1, 1, &settings).await?;
        Ok(Self { stage, listener, address, tls: None, repeats_fault: false })
    }

    /// `cause` makes the node call, and returns its report. For the valid script, that must contain `understood`.
    async fn run(
        &mut self,
        script: &[Step],
        understood: &str,
        cause: impl AsyncFn(&mut TestStage) -> Result<String>,
    ) -> Result<()> {
        let mut bystander = Bystander::log_in(&self.stage).await?;
        let faulty = Row::faulty(script).into_iter().map(|row| (row, ""));
        for (row, wanted) in [(Row::valid(script), understood)].into_iter().chain(faulty) {
            let mut report = None;
            let played = until("the row reaches the node", async || {
                report = Box::pin(self.serve(script, &row, &cause)).await?;
                if self.stage.cluster.pid(1).is_some_and(|pid| pid != bystander.nodes[0].pid) {
                    bystander = Bystander { peak_bytes: bystander.peak_bytes, ..Bystander::log_in(&self.stage).await? };
                }
                bystander.check().await?;
                Ok(report.as_ref().is_some_and(|report| report.contains(wanted)))
            });
            Box::pin(played).await.with_context(|| format!("{}: {report:?}", row.name))?;
        }
        Ok(())
    }

    /// Causes a call, and answers it. Returns the node's report if the row has reached it.
    async fn serve(
        &mut self,
        script: &[Step],
        row: &Row<'_>,
        cause: &impl AsyncFn(&mut TestStage) -> Result<String>,
    ) -> Result<Option<String>> {
        let (reached, mut has_reached) = watch::channel(false);
        let serving = async {
            loop {
                let (tcp, _) = self.listener.accept().await?;
                tcp.set_nodelay(true)?;
                let stream: std::io::Result<Stream> = match &self.tls {
                    Some(tls) => tls.accept(tcp).map_ok(|stream| Box::new(stream) as Stream).await,
                    None => Ok(Box::new(tcp)),
                };
                let Ok(stream) = stream else { continue };
                if *reached.borrow() && !self.repeats_fault {
                    Row::valid(script).play(stream).await?;
                } else if row.play(stream).await? {
                    reached.send_replace(true);
                }
            }
        };
        let calling = async {
            let report = cause(&mut self.stage).await?;
            Ok(timeout(CALL_WAIT, has_reached.wait_for(|reached| *reached)).await.is_ok().then_some(report))
        };
        tokio::select! {
            failure = serving => failure,
            report = calling => report,
        }
    }
}

/// The answer of the admin API, or its refusal.
async fn post(stage: &TestStage, path: &str, body: Value) -> Result<String> {
    Ok(format!("{:?}", stage.cluster.admin(1)?.post::<Value>(path, &body).await.map(|answer| answer.to_string())))
}

async fn try_outbound(stage: &mut TestStage) -> Result<String> {
    post(stage, "/v1/outbound/test", Value::Null).await
}

/// For calls that a node repeats only after long pauses. Returns the first line of the new log that has `event`.
async fn restart(stage: &mut TestStage, event: &str) -> Result<String> {
    let log = stage.cluster.log(1);
    stage.cluster.kill(1)?;
    assert_no_fault(&log);
    std::fs::write(&log, "")?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    let line = || std::fs::read_to_string(&log).ok()?.lines().find(|line| line.contains(event)).map(str::to_owned);
    until(event, async || Ok(line().is_some() || !stage.cluster.is_running(1))).await?;
    line().context("the node has ended")
}

fn unique() -> String {
    Uuid::now_v7().simple().to_string()
}

pub(super) async fn dialled_peer() -> Result<()> {
    let stage = without_third_node().await?;
    let address = stage.cluster.config(3)?.peer.listen;
    // The verdict is protocol version 9, and no refusal.
    let script = protocols::peer(&stage.cluster.config(1)?.cluster.id, &[0, 9, 0, 0]);
    let listener = TcpListener::bind(address).await?;
    let mut server = FakeServer { stage, listener, address, tls: None, repeats_fault: false };
    server.run(&protocols::tls(SERVER_HELLO), "", async |_| Ok(String::new())).await?;
    server.tls = Some(tls_of(&server.stage, 3)?.1);
    server.run(&script, "", async |_| Ok(String::new())).await
}

pub(super) async fn webhook() -> Result<()> {
    let mut server = FakeServer::start("").await?;
    let hook = json!({"id": "hook", "url": format!("http://{}/", server.address), "events": ["member.*"]});
    server.stage.cluster.admin(1)?.post::<Value>("/v1/apps/main/webhooks", &hook).await?;
    for script in [response_framing("202 Accepted", "{}"), response("202 Accepted", "{}")] {
        server
            .run(&script, "true", async |stage| post(stage, "/v1/apps/main/webhooks/hook/test", Value::Null).await)
            .await?;
    }
    Ok(())
}

pub(super) async fn message_hook() -> Result<()> {
    let mut server = FakeServer::start("").await?;
    // In another app, so that the other user's messages do not pass it.
    done(&["app", "create", "--config", &server.stage.config_file(1), "shop", "--name", "Shop"]).await?;
    let hook =
        json!({"kind": "hook", "url": format!("http://{}/", server.address), "timeout_ms": 3_000, "action": "allow"});
    server.stage.cluster.admin(1)?.put::<Value>("/v1/apps/shop/filters/hook", &hook).await?;
    let script = response("200 OK", r#"{"action": "hold"}"#);
    server.run(&script, "hold", async |stage| post(stage, "/v1/apps/shop/filters", json!({"text": "hi"})).await).await
}

/// Any user chooses this server.
pub(super) async fn push_service() -> Result<()> {
    let mut server = FakeServer::start("[outbound]\nhosts = []\npush_services = ['SERVER']").await?;
    done(&["push", "web", "--config", &server.stage.config_file(1), "main", "--contact", "mailto:ops@example.org"])
        .await?;
    // RFC 8291, section 5.
    let key = "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";
    let keys = json!({"p256dh": key, "auth": "BTBZMqHH6r4Tts7J_aSIgg"});
    let address = server.address;
    let notify = async |stage: &mut TestStage| {
        let user = unique();
        let push = json!({"carrier": "web", "token": format!("http://{address}/{user}"), "keys": keys});
        ask(&mut stage.logged_in(&user, "browser", 1).await?, 2, json!({"type": "set_push", "push": push})).await?;
        say(&mut stage.logged_in(&unique(), "desk", 1).await?, &user).await
    };
    server.run(&response("503 Service Unavailable", "{}"), "ack", notify).await
}

pub(super) async fn previewed_page() -> Result<()> {
    let mut server = FakeServer::start("[outbound]\nlink_previews = true\npreview_sites = ['SERVER']").await?;
    let mut script = response("200 OK\r\ncontent-type: text/html", "<head>");
    script.extend([
        send("<meta"),
        part("attribute", " a='b'"),
        send("><title>"),
        part("title", "Chairs&amp;"),
        send("</title>"),
    ]);
    let address = server.address;
    let preview = async |stage: &mut TestStage| {
        let request = json!({"type": "link_preview", "url": format!("http://{address}/{}", unique())});
        Ok(ask(&mut stage.logged_in(&unique(), "desk", 1).await?, 2, request).await?.to_string())
    };
    server.run(&script, "Chairs", preview).await
}

pub(super) async fn key_set() -> Result<()> {
    let mut server = FakeServer::start("").await?;
    let mut script = response("200 OK", r#"{"keys":"#);
    script.push(send("[]}"));
    let address = server.address;
    let key = || json!({"id": "set", "key_set": format!("http://{address}/{}", unique())});
    server.run(&script, "no public key", async |stage| post(stage, "/v1/apps/main/keys", key()).await).await
}

pub(super) async fn ldap_directory() -> Result<()> {
    let mut server = FakeServer::start("").await?;
    let largest = b"\x84\xff\xff\xff\xff";
    let result = b"\x07\x0a\x01\0\x04\0\x04\0";
    let search = vec![
        expect(b"\x02\x01\x01\x60"),
        send([0x30]),
        size("message length", [12], largest),
        size("message id", b"\x02\x01\x01", [&[2][..], largest].concat()),
        part("result of the bind", [&[0x61][..], result].concat()),
        expect(b"\x02\x01\x02\x63"),
        part("entry", b"\x30\x16\x02\x01\x02\x64\x11\x04\x01a\x30\x0c\x30\x0a\x04\x03uid\x31\x03\x04\x01a"),
        part("referral", b"\x30\x11\x02\x01\x02\x73\x0c\x04\x0aldap:///dc"),
        part("result of the search", [&b"\x30\x0c\x02\x01\x02\x65"[..], result].concat()),
    ];
    let agreed = part("result of StartTLS", [&b"\x30\x0c\x02\x01\x01\x78"[..], result].concat());
    let start_tls = [vec![expect("1.3.6.1.4.1.1466.20037"), agreed], protocols::tls(SERVER_HELLO)].concat();
    // On loopback, only a directory with an authority gets StartTLS.
    let ca = String::from_utf8(server.stage.cluster.ca_pem().to_vec())?;
    for (script, ca, understood) in [(search, "", "sees no entry"), (start_tls, &ca, "TLS fails")] {
        let url = format!("ldap://{}", server.address);
        let settings = json!({"id": "bell", "urls": [url], "ca": ca, "base": "dc=bell"});
        let set = async |stage: &mut TestStage| {
            Ok(format!("{:?}", stage.cluster.admin(1)?.put::<Value>("/v1/apps/main/ldap", &settings).await))
        };
        server.run(&script, understood, set).await?;
    }
    Ok(())
}

pub(super) async fn mail_server() -> Result<()> {
    let settings = "[notify.mail]\nserver = 'SERVER'\nfrom = 'chat@bell.example'";
    let mut server =
        FakeServer::start(&format!("{settings}\ntls = false\nuser = 'chat'\npassword_file = {SECRET}")).await?;
    let mut script = vec![
        part("greeting", "220 ready"),
        send("\r\n"),
        expect("EHLO"),
        part("line of a reply", "250-hello\r\n"),
        size("blank extension", "250-SIZE 1\r\n", "250-  \r\n"),
        send("250 AUTH LOGIN\r\n"),
        expect("AUTH"),
        part("challenge", "334 VXNlcm5hbWU6\r\n"),
    ];
    // The first command is the user's name in base64.
    for (command, code) in
        [("Y2hhdA==", 235), ("MAIL", 250), ("RCPT", 250), ("DATA", 354), ("\r\n.\r\n", 250), ("QUIT", 221)]
    {
        script.extend([expect(command), part(&format!("reply to {command:?}"), format!("{code} ok")), send("\r\n")]);
    }
    let backend = HttpBackend::of(&server.stage, 1).await?;
    let invite = async |_: &mut TestStage| {
        let invitation = json!({"mail_address": format!("{}@home.example", unique())});
        Ok(backend.ask("POST", "/v1/invitations", Some(invitation)).await?.body.to_string())
    };
    server.run(&script, "", &invite).await?;
    let out_of_turn = send(format!("220 ready\r\n250-hello\r\n250 AUTH PLAIN\r\n235 ok\r\n{}", "250 ok\r\n".repeat(3)));
    let logged = async |stage: &mut TestStage| {
        invite(stage).await?;
        Ok(std::fs::read_to_string(stage.cluster.log(1))?)
    };
    server.run(&[out_of_turn], "answers DATA with 250", logged).await?;

    let mut server = FakeServer::start(&format!("{settings}\nstarttls = true")).await?;
    let offer = vec![send("220 ready\r\n"), expect("EHLO"), send("250-hello\r\n250 STARTTLS\r\n"), expect("STARTTLS")];
    let script = [offer, vec![part("reply to STARTTLS", "220 ok\r\n")], protocols::tls(SERVER_HELLO)].concat();
    server.run(&script, "", try_outbound).await
}

pub(super) async fn virus_scanner() -> Result<()> {
    let mut server = FakeServer::start("[scan]\nclamd = 'SERVER'").await?;
    let send_file = async |stage: &mut TestStage| {
        let mut sender = stage.logged_in(&unique(), "desk", 1).await?;
        let url = attachments::brought(&attachments::client(stage, 1)?, &mut sender, b"file").await?;
        Ok(ask(&mut sender, 2, attachments::message(&json!({"user": "bystander"}), &url)).await?.to_string())
    };
    let script = [expect("zINSTREAM\0"), part("verdict", "stream: Test FOUND\0")];
    server.run(&script, "has a virus", send_file).await
}

pub(super) async fn acme_authority() -> Result<()> {
    let mut server = FakeServer::start("[acme]\nname = 'chat.bell.example'\ndirectory = 'https://SERVER/'").await?;
    server.tls = Some(tls_of(&server.stage, 1)?.1);
    server.repeats_fault = true;
    let url = format!("https://{}/", server.address);
    // One document serves as the directory, the account and the order.
    let document = json!({
        "newNonce": url, "newAccount": url, "newOrder": url, "status": "invalid", "authorizations": [], "finalize": url,
    });
    let script = response(&format!("200 OK\r\nreplay-nonce: n\r\nlocation: {url}"), &document.to_string());
    server.run(&script, "could not validate", async |stage| restart(stage, "acme_failed").await).await
}

pub(super) async fn livekit_server() -> Result<()> {
    let settings = format!("[calls.livekit]\nurl = 'ws://SERVER'\napi_key = 'chat'\napi_secret_file = {SECRET}");
    FakeServer::start(&settings).await?.run(&response("200 OK", "{}"), "accepts the key", try_outbound).await
}

pub(super) async fn tried_server() -> Result<()> {
    let mut server =
        FakeServer::start(&format!("webhook_key = {SECRET}\n[notify.drill]\nwebhooks = ['https://SERVER/']")).await?;
    server.run(&protocols::tls(SERVER_HELLO), "", try_outbound).await?;
    server.tls = Some(tls_of(&server.stage, 1)?.1);
    server.run(&response("200 OK", "{}"), "is reachable", try_outbound).await
}

pub(super) async fn turn_relay() -> Result<()> {
    let settings = format!("[calls]\nrelays = ['turn:SERVER?transport=tcp']\nrelay_secret_file = {SECRET}");
    let script = [
        expect(b"\x21\x12\xa4\x42"),
        part("message type", [1, 0x13]),
        size("message length", [0, 8], [0xff; 2]),
        // The node compares it after it has read the attributes.
        part("transaction", [0; 16]),
        size("attribute", [0, 9, 0, 4, 0, 0, 4, 1], [0, 9, 0xff, 0xff, 0, 0, 4, 1]),
    ];
    FakeServer::start(&settings).await?.run(&script, "not as a TURN server", try_outbound).await
}

pub(super) async fn s3_store() -> Result<()> {
    let keys = format!("access_key_file = {SECRET}\nsecret_key_file = {SECRET}");
    let mut server =
        FakeServer::start(&format!("[bucket]\nname = 'files'\nendpoint = 'http://SERVER'\n{keys}")).await?;
    let body = "<Error><Code>AccessDenied</Code></Error>";
    for script in [response("403 Forbidden", body), response_framing("403 Forbidden", body)] {
        server.run(&script, "AccessDenied", try_outbound).await?;
    }
    Ok(())
}

/// A collector says nothing after the handshake.
pub(super) async fn syslog_collector() -> Result<()> {
    let mut server = FakeServer::start("[security.syslog]\naddress = 'SERVER'\nca = 'ca.pem'").await?;
    let reconnect = async |stage: &mut TestStage| restart(stage, "syslog_interrupted").await;
    server.repeats_fault = true;
    server.run(&[expect(b"\x16\x03"), part("TLS hello", b"\x16\x03\x03\0\x04\x02\0\xff\xff")], "", reconnect).await?;
    server.tls = Some(tls_of(&server.stage, 1)?.1);
    server.run(&[part("answer", "unexpected")], "closed the connection", reconnect).await
}

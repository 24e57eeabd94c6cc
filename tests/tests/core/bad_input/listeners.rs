//! The test connects to a node's ports.

use std::net::SocketAddr;

use anyhow::{Context, Result, ensure};
use chat::wire::{PATH, SUBPROTOCOL, SUBPROTOCOL_PACKED};
use node_base::net::outbound::Stream;
use serde_json::json;
use tests::{TestStage, until};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::protocols::{self, CLIENT_HELLO, LARGEST_LENGTH, padding};
use super::script::{Row, Step, expect, part, send, size};
use super::{Bystander, listed_under, tls_of, without_third_node};

pub(super) async fn connect(port: SocketAddr, tls: Option<&TlsConnector>) -> Result<Stream> {
    let tcp = TcpStream::connect(port).await?;
    tcp.set_nodelay(true)?;
    let Some(tls) = tls else { return Ok(Box::new(tcp)) };
    Ok(Box::new(tls.connect(port.ip().into(), tcp).await?))
}

async fn run(stage: &TestStage, port: SocketAddr, tls: Option<&TlsConnector>, script: &[Step]) -> Result<()> {
    let mut bystander = Bystander::log_in(stage).await?;
    for row in [Row::valid(script)].into_iter().chain(Row::faulty(script)).chain([Row::valid(script)]) {
        let played = until("the row reaches the node", async || {
            let has_reached = match connect(port, tls).await {
                Ok(stream) => row.play(stream).await?,
                Err(_) => false,
            };
            bystander.check().await.map(|()| has_reached)
        });
        Box::pin(played).await.context(row.name.clone())?;
    }
    Ok(())
}

pub(super) async fn client_http() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    http(&stage, stage.cluster.config(1)?.client.listen, "### On `[client]`", "/v1/account/sign-up").await
}

pub(super) async fn admin_http() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    http(&stage, stage.cluster.config(1)?.admin.listen, "### On `[admin]`", "/v1/login/ldap").await
}

/// The requests under `heading` need no login. One of them is `path`, which reads JSON.
async fn http(stage: &TestStage, port: SocketAddr, heading: &str, path: &str) -> Result<()> {
    let head = "\r\nhost: localhost\r\ncontent-type: application/json\r\n";
    let post = |path: &str| send(format!("POST {path} HTTP/1.1{head}"));
    let request_line = vec![
        part("method", "POST"),
        send(" "),
        part("path", path),
        part("query", "?a=b"),
        part("version", " HTTP/1.1"),
        send(head),
    ];
    let is_parsed = expect("missing field");
    let length = size("Content-Length", "content-length: 2", format!("content-length: {LARGEST_LENGTH}"));
    let whole = format!("GET /readyz HTTP/1.1{head}padding: {}\r\n\r\n", padding());
    let mut scripts = vec![
        [request_line, protocols::headers(), protocols::chunked("{}"), vec![is_parsed.clone()]].concat(),
        vec![post(path), length, send("\r\n\r\n"), part("body", "{}"), is_parsed],
        vec![part("pipelined request", &whole), expect("HTTP/1.1 200")],
    ];
    let open = listed_under(heading);
    ensure!(open.contains(&format!("`POST {path}`")), "{open:?}");
    for path in open.iter().filter_map(|request| request.trim_matches('`').strip_prefix("POST ")) {
        let path = path.split(',').next().unwrap_or(path).replace(['{', '}'], "");
        let body = protocols::chunk(&format!("body of {path}"));
        scripts.push(vec![
            post(&path),
            send("transfer-encoding: chunked\r\n\r\n"),
            body,
            send("0\r\n\r\n"),
            expect("HTTP/1.1 "),
        ]);
    }
    let (tls, _) = tls_of(stage, 1)?;
    for script in scripts {
        run(stage, port, Some(&tls), &script).await?;
    }
    run(stage, port, None, &[part("request without TLS", whole), expect("speaks HTTPS")]).await?;
    run(stage, port, None, &protocols::tls(CLIENT_HELLO)).await
}

/// A WebSocket frame with a mask of zeros.
fn frame(first_byte: u8, payload: impl AsRef<[u8]>) -> Vec<u8> {
    let payload = payload.as_ref();
    let length = match (payload.len() as u16).to_be_bytes() {
        [0, short @ ..126] => vec![0x80 | short],
        [high, low] => vec![0x80 | 126, high, low],
    };
    [&[first_byte][..], &length, &[0; 4], payload].concat()
}

pub(super) async fn client_websocket() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let upgrade = |subprotocol: &str| {
        send(format!(
            "GET {PATH} HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
             sec-websocket-version: 13\r\nsec-websocket-protocol: {subprotocol}\r\nsec-websocket-key: "
        ))
    };
    let key = "dGhlIHNhbXBsZSBub25jZQ==";
    let device = json!({"id": "script", "platform": "test"});
    let login =
        json!({"id": 1, "type": "login", "auth": {"token": stage.token("mallory")?}, "device": device}).to_string();
    let pong = frame(0x8a, [0; 125]);
    let json = vec![
        upgrade(SUBPROTOCOL),
        part("key", key),
        send("\r\n\r\n"),
        expect("HTTP/1.1 101"),
        size("frame length", &pong, [&[0x81, 0xff][..], &[0x7f; 12]].concat()),
        part("pong", pong),
        size("depth of JSON", frame(0x81, &login), frame(0x81, "[".repeat(60_000))),
        expect("hello"),
        part("ping", frame(0x89, [0; 125])),
        part("request", frame(0x81, json!({"id": 2, "type": "ping", "padding": padding()}).to_string())),
        part("first fragment", frame(0x01, r#"{"id": 3, "#)),
        part("empty fragment", frame(0x00, "")),
        send(frame(0x80, r#""type": "ping"}"#)),
        expect(r#""re":3"#),
        size("close reason", frame(0x88, b"\x03\xe8"), frame(0x88, [&b"\x03\xe8"[..], &[0xff; 123]].concat())),
        expect([0x88]),
    ];
    let packed = vec![
        upgrade(SUBPROTOCOL_PACKED),
        send(format!("{key}\r\n\r\n")),
        expect("HTTP/1.1 101"),
        size("length in MessagePack", frame(0x8a, ""), frame(0x82, b"\xdf\xff\xff\xff\xff")),
        size("depth of MessagePack", frame(0x82, chat::packed::pack(&login)?), frame(0x82, b"\x91".repeat(60_000))),
        expect("hello"),
    ];
    for script in [json, packed] {
        run(&stage, stage.cluster.config(1)?.client.listen, Some(&tls_of(&stage, 1)?.0), &script).await?;
    }
    Ok(())
}

pub(super) async fn client_proxy_protocol() -> Result<()> {
    let stage = TestStage::behind_a_proxy(1, 1).await?;
    let text = vec![
        part("signature of version 1", "PROXY "),
        part("addresses of version 1", "TCP4 127.0.0.2 127.0.0.1 1 2"),
        part("end of version 1", "\r\n"),
    ];
    let binary = vec![
        part("signature of version 2", b"\r\n\r\n\0\r\nQUIT\n"),
        part("command of version 2", [0x21, 0x11]),
        size("length of version 2", [0, 15], [0xff; 2]),
        part("addresses of version 2", [127, 0, 0, 2, 127, 0, 0, 1, 0, 1, 0, 2]),
        size("extension of version 2", [4, 0, 0], [4, 0xff, 0xff]),
    ];
    for mut script in [text, binary] {
        // Only TLS answers this empty hello with an alert.
        script.extend([send(b"\x16\x03\x03\0\x04\x01\0\0\0"), expect(b"\x15\x03")]);
        run(&stage, stage.cluster.config(1)?.client.listen, None, &script).await?;
    }
    Ok(())
}

pub(super) async fn connecting_peer() -> Result<()> {
    let stage = without_third_node().await?;
    let config = stage.cluster.config(1)?;
    run(&stage, config.peer.listen, None, &protocols::tls(CLIENT_HELLO)).await?;
    run(&stage, config.peer.listen, Some(&tls_of(&stage, 3)?.0), &protocols::peer(&config.cluster.id, &[])).await
}

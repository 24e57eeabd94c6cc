//! A backend of an app: asks a node's server API over HTTP.

use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use chat::app::Scope;
use chat::ids::NodeId;
use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::client::conn::http1::SendRequest;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST, HeaderMap, RETRY_AFTER};
use hyper::{Method, Request};
use hyper_util::rt::TokioIo;
use node_control::apps::AddApiKey;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::task::JoinHandle;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::{TlsConnector, rustls};

use crate::raw::trusting;
use crate::{TestStage, app};

/// What a node answered.
#[derive(Debug, Clone, PartialEq)]
pub struct HttpAnswer {
    pub status: u16,
    pub body: Value,
    /// Seconds.
    pub retry_after: Option<u64>,
    /// The `Warning` headers.
    pub warnings: Vec<String>,
}

impl HttpAnswer {
    /// The error's name, or nothing.
    pub fn name(&self) -> &str {
        self.body["name"].as_str().unwrap_or_default()
    }

    /// What is told of an error, but for what is another every time.
    pub fn told(&self) -> (u16, Value) {
        let mut body = self.body.clone();
        if let Some(fields) = body.as_object_mut() {
            fields.remove("trace_id");
        }
        (self.status, body)
    }
}

/// Asks one node with one key. A connection of its own for each request.
#[derive(Clone)]
pub struct HttpBackend {
    authority: String,
    tls: TlsConnector,
    key: String,
    /// On this machine.
    from: Ipv4Addr,
}

/// A request whose last byte never comes.
pub struct HalfSent(TlsStream<TcpStream>);

impl HalfSent {
    /// What the node says before it ends the connection; nothing if it only does that.
    pub async fn answer(mut self) -> String {
        let mut answer = Vec::new();
        // However it ends.
        let _ = self.0.read_to_end(&mut answer).await;
        String::from_utf8_lossy(&answer).into_owned()
    }

    /// Waits for the first byte of the answer, and returns the whole answer with the time until that byte.
    pub async fn timed_answer(mut self) -> Result<(String, Duration)> {
        let begun = Instant::now();
        let first = char::from(self.0.read_u8().await?);
        let waited = begun.elapsed();
        Ok((format!("{first}{}", self.answer().await), waited))
    }
}

impl HttpBackend {
    /// `url` is `wss://host:port/v1/connect`, or `https://host:port` of an admin listener.
    pub fn new(url: &str, ca_pem: &[u8], key: &str) -> Result<Self> {
        let authority = url.split_once("://").and_then(|(_, rest)| rest.split('/').next());
        let authority = authority.context("a url")?.to_owned();
        let tls = trusting(ca_pem)?;
        Ok(Self { authority, tls, key: key.to_owned(), from: Ipv4Addr::LOCALHOST })
    }

    /// A backend of the stage's app that may everything, asking this node.
    pub async fn of(stage: &TestStage, node: NodeId) -> Result<Self> {
        let wanted = AddApiKey {
            name: "backend".into(),
            scopes: Scope::ALL.to_vec(),
            lifetime_ms: None,
            reads_all: None,
            networks: Vec::new(),
        };
        let made = stage.cluster.admin(node)?.make_api_key(&app(), &wanted).await?;
        Self::new(&stage.cluster.client_url(node)?, stage.cluster.ca_pem(), &made.key)
    }

    /// The same node, with another key; an empty one is not sent.
    pub fn with_key(&self, key: &str) -> Self {
        Self { key: key.to_owned(), ..self.clone() }
    }

    /// The same from another address.
    pub fn from(&self, from: Ipv4Addr) -> Self {
        Self { from, ..self.clone() }
    }

    /// Sends all but the end of a body of so many bytes.
    pub async fn half_send(&self, path: &str, bytes: usize) -> Result<HalfSent> {
        let host = self.authority.split(':').next().context("a host")?.to_owned();
        let mut stream = self.tls.connect(ServerName::try_from(host)?, self.reach().await?).await?;
        let authority = &self.authority;
        let key = &self.key;
        let head = format!(
            "POST {path} HTTP/1.1\r\nhost: {authority}\r\nauthorization: Bearer {key}\r\ncontent-type: application/json\r\n\
             content-length: {bytes}\r\n\r\n{{"
        );
        stream.write_all(head.as_bytes()).await?;
        Ok(HalfSent(stream))
    }

    async fn reach(&self) -> Result<TcpStream> {
        let socket = TcpSocket::new_v4()?;
        socket.bind((self.from, 0).into())?;
        Ok(socket.connect(self.authority.parse()?).await?)
    }

    pub async fn ask(&self, method: &str, path: &str, body: Option<Value>) -> Result<HttpAnswer> {
        self.send(method, path, body.map(|body| body.to_string()).unwrap_or_default()).await
    }

    /// The same with any text as the body.
    pub async fn send(&self, method: &str, path: &str, body: String) -> Result<HttpAnswer> {
        let (mut sender, driven) = self.connect().await?;
        let answer = self.on(&mut sender, method, path, body).await;
        driven.abort();
        answer
    }

    /// The certificate that the node shows now, and whether the handshake used a key exchange that withstands quantum computers.
    pub async fn certificate(&self) -> Result<(Vec<u8>, bool)> {
        let tcp = TcpStream::connect(&self.authority).await?;
        let stream = self.tls.connect(ServerName::try_from("localhost")?, tcp).await?;
        let connection = stream.get_ref().1;
        let shown = connection.peer_certificates().and_then(|chain| chain.first()).context("a certificate")?;
        let group = connection.negotiated_key_exchange_group().context("a key exchange")?.name();
        Ok((shown.to_vec(), group == rustls::NamedGroup::X25519MLKEM768))
    }

    /// Asks the same on one connection, again and again, until it is refused.
    pub async fn until_refused(&self, path: &str) -> Result<HttpAnswer> {
        let (mut sender, driven) = self.connect().await?;
        loop {
            let answer = self.on(&mut sender, "GET", path, String::new()).await?;
            if answer.status != 200 {
                driven.abort();
                return Ok(answer);
            }
        }
    }

    /// The answers for all paths, on one connection.
    pub async fn get_each(&self, paths: &[String]) -> Result<Vec<HttpAnswer>> {
        let (mut sender, driven) = self.connect().await?;
        let mut answers = Vec::new();
        for path in paths {
            answers.push(self.on(&mut sender, "GET", path, String::new()).await?);
        }
        driven.abort();
        Ok(answers)
    }

    /// Opens a connection, and sends the request when `ready` has ended.
    pub async fn get_after(&self, ready: impl Future<Output = Result<()>>, path: &str) -> Result<HttpAnswer> {
        let (mut sender, driven) = self.connect().await?;
        ready.await?;
        let answer = self.on(&mut sender, "GET", path, String::new()).await;
        driven.abort();
        answer
    }

    async fn connect(&self) -> Result<(SendRequest<Full<Bytes>>, JoinHandle<hyper::Result<()>>)> {
        let host = self.authority.split(':').next().context("a host")?.to_owned();
        let tls = self.tls.connect(ServerName::try_from(host)?, self.reach().await?).await?;
        let (sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(tls)).await?;
        Ok((sender, tokio::spawn(connection)))
    }

    async fn on(
        &self,
        sender: &mut SendRequest<Full<Bytes>>,
        method: &str,
        path: &str,
        body: String,
    ) -> Result<HttpAnswer> {
        let mut request = Request::builder().method(Method::from_bytes(method.as_bytes())?).uri(path);
        request = request.header(HOST, &self.authority).header(CONTENT_TYPE, "application/json");
        if !self.key.is_empty() {
            request = request.header(AUTHORIZATION, format!("Bearer {}", self.key));
        }
        sender.ready().await?;
        let answer = sender.send_request(request.body(Full::new(Bytes::from(body)))?).await?;
        let status = answer.status().as_u16();
        let retry_after = answer.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
        let warnings = answer.headers().get_all("warning").iter().filter_map(|it| it.to_str().ok());
        let warnings = warnings.map(str::to_owned).collect();
        let kind = answer.headers().get(CONTENT_TYPE);
        let is_raw =
            kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/") || kind == "application/octet-stream");
        let bytes = answer.into_body().collect().await?.to_bytes();
        if is_raw && status == 200 {
            let body = Value::String(String::from_utf8_lossy(&bytes).into_owned());
            return Ok(HttpAnswer { status, body, retry_after, warnings });
        }
        // Some have nothing to say when it is done.
        let text = if bytes.is_empty() { b"null" } else { &bytes[..] };
        let body = serde_json::from_slice(text).with_context(|| format!("{method} {path}: {status}: {bytes:?}"))?;
        Ok(HttpAnswer { status, body, retry_after, warnings })
    }

    /// What is at a path, whatever it is.
    pub async fn fetch(&self, path: &str) -> Result<(u16, Bytes)> {
        let (status, _, body) = self.fetch_as("GET", path, &[]).await?;
        Ok((status, body))
    }

    /// The same, asked for in another way.
    pub async fn fetch_as(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
    ) -> Result<(u16, HeaderMap, Bytes)> {
        let (mut sender, driven) = self.connect().await?;
        let mut request = Request::builder().method(method).uri(path).header(HOST, &self.authority);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let answer = sender.send_request(request.body(Full::default())?).await?;
        let status = answer.status().as_u16();
        let headers = answer.headers().clone();
        let fetched = (status, headers, answer.into_body().collect().await?.to_bytes());
        driven.abort();
        Ok(fetched)
    }

    pub async fn get(&self, path: &str) -> Result<Value> {
        self.done("GET", path, None).await
    }

    /// It succeeds: what was answered.
    pub async fn done(&self, method: &str, path: &str, body: Option<Value>) -> Result<Value> {
        let answer = self.ask(method, path, body).await?;
        ensure!(answer.status == 200, "{method} {path}: {answer:?}");
        Ok(answer.body)
    }

    /// It is refused with this status and error.
    pub async fn refused(&self, method: &str, path: &str, body: Option<Value>, status: u16, name: &str) -> Result<()> {
        let answer = self.ask(method, path, body).await?;
        ensure!((answer.status, answer.name()) == (status, name), "{method} {path}: not {status} {name}: {answer:?}");
        for field in ["code", "message", "retryable", "effect", "trace_id"] {
            ensure!(answer.body.get(field).is_some(), "an error says {field}: {answer:?}");
        }
        Ok(())
    }
}

//! What nodes tell from outside: a real mail server, a receiver of webhooks, a pager and a browser.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard};

use anyhow::{Context, Result, ensure};
use hyper::HeaderMap;
use node_control::local::LocalCluster;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio_rustls::TlsAcceptor;

use crate::until;

/// aiosmtpd, keeping what it gets in a directory. Ends with this.
pub struct MailServer {
    pub port: u16,
    dir: PathBuf,
    process: Child,
}

/// A Python that has aiosmtpd: Debian's, or whichever comes first.
fn python() -> Option<&'static str> {
    ["python3", "/usr/bin/python3"].into_iter().find(|python| {
        let found = Command::new(python).args(["-c", "import aiosmtpd"]).stderr(Stdio::null()).status();
        found.is_ok_and(|status| status.success())
    })
}

/// A port that stays free until a program takes it, and while that program restarts. One that the kernel chooses would not: it
/// gives the same ports to outgoing connections.
pub fn free_port() -> Result<u16> {
    // The port that the first node of a cluster would have for its clients.
    Ok(LocalCluster::free_port(1)? + 11)
}

impl MailServer {
    /// With TLS from the first byte on.
    pub async fn start(port: u16, dir: &Path, certificate: &Path, key: &Path) -> Result<Self> {
        Self::encrypted(["--smtpscert", "--smtpskey"], port, dir, [certificate, key]).await
    }

    /// With STARTTLS, without which it takes nothing.
    pub async fn with_starttls(port: u16, dir: &Path, certificate: &Path, key: &Path) -> Result<Self> {
        Self::encrypted(["--tlscert", "--tlskey"], port, dir, [certificate, key]).await
    }

    async fn encrypted(options: [&str; 2], port: u16, dir: &Path, files: [&Path; 2]) -> Result<Self> {
        let python = python().context("no Python has aiosmtpd")?;
        let mails = dir.join("mails");
        let process = Command::new(python)
            .args(["-m", "aiosmtpd", "-n", "-c", "aiosmtpd.handlers.Mailbox", "-l", &format!("127.0.0.1:{port}")])
            .arg(options[0])
            .arg(files[0])
            .arg(options[1])
            .arg(files[1])
            .arg(&mails)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()?;
        let server = Self { port, dir: mails, process };
        until("the mail server listens", async || Ok(std::net::TcpStream::connect(("127.0.0.1", port)).is_ok()))
            .await?;
        Ok(server)
    }

    /// Every mail that it took, as it came.
    pub fn mails(&self) -> Result<Vec<String>> {
        let new = self.dir.join("new");
        if !new.exists() {
            return Ok(Vec::new());
        }
        let files: Result<Vec<PathBuf>, _> =
            std::fs::read_dir(new)?.map(|entry| entry.map(|entry| entry.path())).collect();
        let mut files = files?;
        files.sort();
        files.iter().map(|file| Ok(std::fs::read_to_string(file)?)).collect()
    }
}

impl Drop for MailServer {
    fn drop(&mut self) {
        // It is gone already, or is now.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// The server's side of TLS, from PEM files.
pub fn tls_acceptor(certificate: &Path, key: &Path) -> Result<TlsAcceptor> {
    let chain: Vec<CertificateDer<'static>> = CertificateDer::pem_file_iter(certificate)?.collect::<Result<_, _>>()?;
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let config =
        ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?.with_no_client_auth();
    let config = config.with_single_cert(chain, PrivateKeyDer::from_pem_file(key)?)?;
    Ok(TlsAcceptor::from(Arc::new(config)))
}

/// A call of a webhook, or of a push carrier.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct HookCall {
    /// The request's first line, and its headers.
    pub head: String,
    pub id: String,
    pub timestamp: String,
    pub signature: String,
    pub text: Vec<u8>,
    /// The number of the connection that it came on.
    pub connection: u64,
}

/// What a call is answered with: a status and a body.
pub type HookAnswers = Arc<dyn Fn(&HookCall) -> (&'static str, &'static str) + Send + Sync>;

impl HookCall {
    /// Empty: it has none.
    pub fn header(&self, name: &str) -> &str {
        let mut headers = self.head.lines().filter_map(|line| line.split_once(": "));
        headers.find(|(key, _)| key.eq_ignore_ascii_case(name)).map_or("", |(_, value)| value)
    }

    /// Those that sign the call, for a library that checks them.
    pub fn signed_headers(&self) -> Result<HeaderMap> {
        let mut headers = HeaderMap::new();
        for name in ["webhook-id", "webhook-timestamp", "webhook-signature"] {
            headers.insert(name, self.header(name).parse()?);
        }
        Ok(headers)
    }

    pub fn body(&self) -> Result<Value> {
        Ok(serde_json::from_slice(&self.text)?)
    }
}

/// Takes calls. The first `refusals` are answered with 503.
#[derive(Clone)]
pub struct HookReceiver {
    pub port: u16,
    taking: Arc<Mutex<Taking>>,
}

struct Taking {
    refusals: usize,
    /// So many are taken, and the others answered with 503.
    room: usize,
    turned_away: usize,
    /// What every call is answered with.
    says: Option<&'static str>,
    answers: Option<HookAnswers>,
    calls: Vec<HookCall>,
}

impl HookReceiver {
    pub async fn start(certificate: &Path, key: &Path, refusals: usize) -> Result<Self> {
        Self::listen(Some(tls_acceptor(certificate, key)?), refusals).await
    }

    /// Also returns the section `[notify]` with which the node of this directory may call it.
    pub async fn for_notices(node: &Path) -> Result<(Self, String)> {
        let receiver = Self::start(&node.join("node.pem"), &node.join("node.key"), 0).await?;
        let (ca, key) = (node.join("ca.pem"), node.join("webhook.secret"));
        crate::secret(&key, "a key with which the node signs its calls")?;
        Ok((receiver, format!("\n[notify]\nca = {ca:?}\nwebhook_key = {key:?}\nprivate = [\"127.0.0.0/8\"]\n")))
    }

    /// Without TLS: for nodes that are allowed to call it so.
    pub async fn plain(refusals: usize) -> Result<Self> {
        Self::listen(None, refusals).await
    }

    async fn listen(acceptor: Option<TlsAcceptor>, refusals: usize) -> Result<Self> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let taking =
            Taking { refusals, room: usize::MAX, turned_away: 0, says: None, answers: None, calls: Vec::new() };
        let receiver = Self { port: listener.local_addr()?.port(), taking: Arc::new(Mutex::new(taking)) };
        let this = receiver.clone();
        tokio::spawn(async move {
            let mut connection = 0;
            while let Ok((stream, _)) = listener.accept().await {
                connection += 1;
                let acceptor = acceptor.clone();
                let this = this.clone();
                tokio::spawn(async move {
                    // The caller may be gone before the end.
                    let _ = match acceptor {
                        Some(acceptor) => match acceptor.accept(stream).await {
                            Ok(stream) => this.take_all(stream, connection).await,
                            Err(_) => Ok(()),
                        },
                        None => this.take_all(stream, connection).await,
                    };
                });
            }
        });
        Ok(receiver)
    }

    /// One call after the other, for as long as the caller likes.
    async fn take_all(self, mut stream: impl AsyncRead + AsyncWrite + Unpin, connection: u64) -> Result<()> {
        while self.take(&mut stream, connection).await? {}
        Ok(())
    }

    /// One request of HTTP/1.1, whose length is said. False: there is none.
    async fn take(&self, stream: &mut (impl AsyncRead + AsyncWrite + Unpin), connection: u64) -> Result<bool> {
        let mut request = Vec::new();
        let head = loop {
            if let Some(end) = request.windows(4).position(|bytes| bytes == b"\r\n\r\n") {
                break end + 4;
            }
            if stream.read_buf(&mut request).await? == 0 {
                ensure!(request.is_empty(), "the request is cut short");
                return Ok(false);
            }
        };
        let head_text = String::from_utf8(request[..head].to_vec())?;
        let mut call = HookCall { head: head_text, connection, ..HookCall::default() };
        let length: usize = call.header("content-length").parse().unwrap_or(0);
        while request.len() < head + length {
            ensure!(stream.read_buf(&mut request).await? > 0, "the request is cut short");
        }
        call.text = request[head..].to_vec();
        [call.id, call.timestamp, call.signature] =
            ["webhook-id", "webhook-timestamp", "webhook-signature"].map(|name| call.header(name).to_owned());
        let (status, body) = self.answer(call)?;
        let answer = format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        stream.write_all(answer.as_bytes()).await?;
        stream.flush().await?;
        Ok(true)
    }

    fn answer(&self, call: HookCall) -> Result<(&'static str, &'static str)> {
        let mut taking = self.taking()?;
        if let Some(status) = taking.says {
            taking.turned_away += 1;
            return Ok((status, ""));
        }
        if taking.turned_away < taking.refusals || taking.calls.len() >= taking.room {
            taking.turned_away += 1;
            return Ok(("503 Service Unavailable", ""));
        }
        let answer = taking.answers.clone().map_or(("200 OK", ""), |answers| answers(&call));
        taking.calls.push(call);
        Ok(answer)
    }

    fn taking(&self) -> Result<MutexGuard<'_, Taking>> {
        self.taking.lock().map_err(|_| anyhow::anyhow!("a test failed"))
    }

    /// Settings with which nodes call it: as a webhook, and as a push service that browsers name.
    pub fn settings(&self) -> String {
        let port = self.port;
        format!("\n[notify]\nprivate = [\"127.0.0.0/8\"]\n\n[outbound]\npush_services = [\"127.0.0.1:{port}\"]\n")
    }

    /// What it took.
    pub fn calls(&self) -> Vec<HookCall> {
        self.taking().map(|taking| taking.calls.clone()).unwrap_or_default()
    }

    /// Takes so many calls in all, until it is told another number.
    pub fn take_at_most(&self, room: usize) -> Result<()> {
        self.taking()?.room = room;
        Ok(())
    }

    /// Every call is answered so from now on, and none taken; none: as before.
    pub fn say(&self, status: Option<&'static str>) -> Result<()> {
        self.taking()?.says = status;
        Ok(())
    }

    /// What it takes is answered so from now on.
    pub fn answer_with(
        &self,
        answers: impl Fn(&HookCall) -> (&'static str, &'static str) + Send + Sync + 'static,
    ) -> Result<()> {
        self.taking()?.answers = Some(Arc::new(answers));
        Ok(())
    }

    /// Calls that it did not take.
    pub fn turned_away(&self) -> usize {
        self.taking().map(|taking| taking.turned_away).unwrap_or_default()
    }
}

/// The answers of a pager that is being deployed: the first call with each id finds no route.
pub fn pager_in_deployment() -> impl Fn(&HookCall) -> (&'static str, &'static str) + Send + Sync {
    let seen: Mutex<HashSet<String>> = Mutex::default();
    move |call| match seen.lock().is_ok_and(|mut seen| seen.insert(call.id.clone())) {
        true => ("404 Not Found", ""),
        false => ("200 OK", ""),
    }
}

/// Safari's notifications for one site. Safari withdraws the permission from a site whose pushes show nothing.
#[derive(Debug, Default)]
pub struct Safari {
    /// The texts, by their tag.
    pub shown: BTreeMap<String, String>,
    silent_pushes: usize,
}

impl Safari {
    /// Takes a push, with the tag and the text of the notification that the site's worker shows for it.
    pub fn push(&mut self, notification: Option<(String, String)>) {
        match notification {
            Some((tag, text)) => drop(self.shown.insert(tag, text)),
            None => self.silent_pushes += 1,
        }
    }

    /// Fails after the first silent push: Apple does not say how many Safari forgives.
    pub fn check_permission(&self) -> Result<()> {
        ensure!(self.silent_pushes == 0, "Safari withdraws the permission: {} pushes were silent", self.silent_pushes);
        Ok(())
    }
}

/// The one thing that there is.
pub fn only<T: std::fmt::Debug + Clone>(found: &[T]) -> Result<T> {
    ensure!(found.len() == 1, "one is expected: {found:?}");
    found.first().cloned().context("there is one")
}

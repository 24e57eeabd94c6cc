//! A node with mail, push and playbooks, whose users may set their addresses and reset their passwords.

use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chat::app::AppChange;
use node_control::local::LocalCluster;
use node_control::push_credentials::PushCredentials;
use serde_json::{Value, json};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::raw::Raw;
use tests::slow_mail::SlowMailServer;
use tests::{TestStage, app, until};
use tokio::net::TcpSocket;

use crate::accounts::password_reset::{body_of, proved_wish};

pub(super) const PASSWORD: &str = "correct horse";
/// The page on which all clients are. A passkey needs one.
pub(super) const ORIGIN: &str = "https://chat.example.org";

pub(super) struct MailTown {
    pub(super) stage: TestStage,
    pub(super) backend: HttpBackend,
    mail: SlowMailServer,
    _push: HookReceiver,
}

impl MailTown {
    pub(super) async fn open() -> Result<Self> {
        let mail = SlowMailServer::start(Duration::ZERO).await?;
        let push = HookReceiver::plain(0).await?;
        let dir = tempfile::tempdir()?;
        let mut cluster = LocalCluster::init(&dir.path().join("cluster"), 1, 1, 0)?;
        cluster.enable_playbooks();
        let settings = format!(
            "{}\n[notify.mail]\nserver = \"127.0.0.1:{}\"\nfrom = \"chat@bell.example\"\ntls = false\n",
            push.settings(),
            mail.port
        );
        let file = cluster.dir().join("node-1/campanile.toml");
        std::fs::OpenOptions::new().append(true).open(file)?.write_all(settings.as_bytes())?;
        let stage = TestStage::of(cluster, dir).await?;
        let admin = stage.cluster.admin(1)?;
        let url = format!("http://127.0.0.1:{}/backend", push.port);
        let secret = format!("whsec_{}", STANDARD.encode([7; 32]));
        admin.set_push(&app(), &PushCredentials::Backend { url, secret }).await?;
        admin.set_app(&app(), vec![AppChange::OwnMailAddress(true)]).await?;
        let town = Self { backend: HttpBackend::of(&stage, 1).await?, stage, mail, _push: push };
        town.run(&["app", "set", "main", "--password-reset", "on", "--cooling-off", "0"]).await?;
        town.run(&["app", "client", "add", "main", ORIGIN]).await?;
        Ok(town)
    }

    pub(super) async fn run(&self, words: &[&str]) -> Result<String> {
        done(&[words, &["--config", &self.stage.config_file(1)]].concat()).await
    }

    /// Adds a user with the address `USER@home.example`.
    pub(super) async fn add(&self, user: &str) -> Result<()> {
        let new = json!({"user": user, "password": PASSWORD, "mail_address": format!("{user}@home.example")});
        self.backend.done("POST", "/v1/users/import", Some(json!({"users": [new]}))).await.map(drop)
    }

    /// A login from this address of the machine, and the answer.
    pub(super) async fn come(&self, from: Ipv4Addr, device: &str, auth: &Value) -> Result<(Raw, Value)> {
        let socket = TcpSocket::new_v4()?;
        socket.bind(SocketAddr::from((from, 0)))?;
        let cluster = &self.stage.cluster;
        let mut raw = Raw::connect_as_page(socket, ORIGIN, &cluster.client_url(1)?, cluster.ca_pem()).await?;
        let device = json!({"id": device, "platform": "test"});
        let answer = request(&mut raw, json!({"type": "login", "auth": auth, "device": device, "stay": true})).await?;
        Ok((raw, answer))
    }

    /// A token works from the second after a revocation on. Returns the session and its credentials.
    pub(super) async fn come_by_token(&self, from: Ipv4Addr, device: &str, user: &str) -> Result<(Raw, Value)> {
        let mut inside = None;
        until("a token is accepted", async || {
            let auth = json!({"token": self.stage.token(user)?});
            let (raw, answer) = self.come(from, device, &auth).await?;
            inside = (answer["type"] == "hello").then_some((raw, auth));
            Ok(inside.is_some())
        })
        .await?;
        inside.context("a session")
    }

    /// Waits for a mail to this address that has `words`, and returns the newest one.
    pub(super) async fn mail_with(&self, to: &str, words: &str) -> Result<String> {
        let mut found = None;
        until(&format!("{to} has a mail with {words}"), async || {
            found = self.mails(to)?.into_iter().rfind(|mail| mail.contains(words));
            Ok(found.is_some())
        })
        .await?;
        found.context("a mail")
    }

    pub(super) fn mails(&self, to: &str) -> Result<Vec<String>> {
        let all = self.mail.addressed_texts().into_iter();
        all.filter(|(recipient, _)| recipient == to).map(|(_, text)| body_of(&text)).collect()
    }

    /// What follows `before` in a link that is mailed to this address.
    pub(super) async fn mailed_code(&self, to: &str, before: &str) -> Result<String> {
        let mail = self.mail_with(to, before).await?;
        let code = mail.split_once(before).and_then(|(_, rest)| rest.split_whitespace().next());
        Ok(code.context("a link")?.to_owned())
    }

    /// Presses the button on the page of a link that confirms an address, or undoes its change.
    pub(super) async fn follow_address_link(&self, to: &str) -> Result<()> {
        let path = format!("/mail/address/{}", self.mailed_code(to, "/mail/address/").await?);
        let (status, ..) = self.backend.with_key("").fetch_as("POST", &path, &[]).await?;
        ensure!(status == 200, "the link to {to}: {status}");
        Ok(())
    }

    /// Returns the secret of the link that this address gets.
    pub(super) async fn forget_password(&self, user: &str, address: &str) -> Result<String> {
        let visitor = self.backend.with_key("");
        visitor.done("POST", "/v1/account/forgot-password", Some(proved_wish(&visitor, user).await?)).await?;
        self.mailed_code(address, "&reset=").await
    }

    /// Returns the name of the refusal, if there is one.
    pub(super) async fn use_reset_link(&self, user: &str, secret: &str, new: &str) -> Result<String> {
        let body = json!({"app": "main", "user": user, "reset": secret, "new": new});
        let answer = self.backend.with_key("").ask("POST", "/v1/account/reset-password", Some(body)).await?;
        Ok(answer.name().to_owned())
    }

    /// True if the user has the address `USER@thief.example`.
    pub(super) async fn has_thiefs_address(&self, user: &str) -> Result<bool> {
        let found = self.backend.get(&format!("/v1/users?search={user}%40thief.example")).await?;
        Ok(found["users"].as_array().is_some_and(|users| users.iter().any(|found| found["user"] == user)))
    }

    pub(super) async fn erase(&self, user: &str) -> Result<()> {
        self.run(&["user", "erase", user, "--yes"]).await?;
        let admin = self.stage.cluster.admin(1)?;
        let path = format!("/v1/privacy/erasures/main/{user}");
        until("it is erased", async || Ok(admin.get::<Value>(&path).await?["stage"] == "erased")).await
    }
}

/// Sends a request, and returns its answer. Other frames are passed over.
pub(super) async fn request(raw: &mut Raw, mut request: Value) -> Result<Value> {
    request["id"] = 1.into();
    raw.text(request.to_string()).await?;
    loop {
        let frame = raw.frame().await?;
        if frame["re"] == 1 {
            return Ok(frame);
        }
    }
}

/// The same for a request that must succeed.
pub(super) async fn succeed(raw: &mut Raw, wanted: Value) -> Result<Value> {
    let answer = request(raw, wanted.clone()).await?;
    ensure!(answer["type"] != "error", "{}: {answer}", wanted["type"]);
    Ok(answer)
}

//! The cluster, the services around it, and the doors of users, backends and operators.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use chat::ids::NodeId;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tempfile::TempDir;
use tests::TestStage;
use tests::attachments::{ask, brought, client};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::places::{PlaceValue, database, named};
use tests::raw::Raw;
use tests::slow_mail::SlowMailServer;
use uuid::Uuid;

use super::provider::StandInProvider;
use super::words::{MarkedWord, WordMarker};
use crate::accounts::second_factor::text;

pub(super) const SHARDS: u16 = 2;

pub(super) struct Scene {
    pub(super) stage: TestStage,
    /// The node that everybody asks.
    pub(super) node: NodeId,
    /// What each node has at the end of its configuration.
    pub(super) settings: String,
    pub(super) api_key: String,
    /// The beginning of the feed of events.
    pub(super) first_cursor: String,
    pub(super) hooks: HookReceiver,
    pub(super) mail: SlowMailServer,
    pub(super) provider: StandInProvider,
    /// What the APIs showed after the last intended change, by question.
    pub(super) shown: BTreeMap<String, Value>,
    /// The stored types that a backup has had.
    pub(super) types: BTreeSet<&'static str>,
    pub(super) words: RefCell<Vec<MarkedWord>>,
    pub(super) step: &'static str,
    pub(super) failures: RefCell<Vec<String>>,
    dir: TempDir,
}

impl Scene {
    pub(super) async fn found() -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let hooks = HookReceiver::plain(0).await?;
        let mail = SlowMailServer::start(Duration::ZERO).await?;
        let cities = dir.path().join("city.mmdb");
        let country = PlaceValue::Map(vec![("iso_code", PlaceValue::Text("GB"))]);
        let london = PlaceValue::Map(vec![("city", named("London")), ("country", country)]);
        std::fs::write(&cities, database(&[(Ipv4Addr::LOCALHOST, 32, london)]))?;
        let settings = format!(
            "\n[notify]\nprivate = [\"127.0.0.1/32\"]\n\
             [notify.mail]\nserver = \"127.0.0.1:{}\"\nfrom = \"chat@bell.example\"\ntls = false\naway_after = \"1s\"\n\
             [outbound]\nproxy = \"\"\nprivate = [\"127.0.0.1/32\"]\n\
             [security]\ngeoip_city = {cities:?}\n\
             [retention]\nsweep_every = \"1s\"\npurge_every = \"1s\"\ncollect_every = \"1s\"\n",
            mail.port
        );
        let mut cluster = LocalCluster::init(&dir.path().join("cluster"), 3, SHARDS, 0)?;
        cluster.enable_playbooks();
        for node in cluster.nodes() {
            configure(&cluster, node, &settings)?;
        }
        Ok(Self {
            stage: TestStage::of(cluster, tempfile::tempdir()?).await?,
            node: 1,
            settings,
            api_key: String::new(),
            first_cursor: String::new(),
            hooks,
            mail,
            provider: StandInProvider::start().await?,
            shown: BTreeMap::new(),
            types: BTreeSet::new(),
            words: RefCell::default(),
            step: "",
            failures: RefCell::default(),
            dir,
        })
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Keeps an error for the report.
    #[allow(clippy::print_stderr, reason = "a run that is ended early makes no report")]
    pub(super) fn note<T: Default>(&self, result: Result<T>) -> T {
        result.unwrap_or_else(|error| {
            let failure = format!("- {}: {error:#}", self.step);
            eprintln!("{failure}");
            self.failures.borrow_mut().push(failure);
            T::default()
        })
    }

    pub(super) fn check(&self, holds: bool, failure: impl Display) {
        self.note(if holds { Ok(()) } else { Err(anyhow!("{failure}")) });
    }

    pub(super) fn check_none(&self, failure: impl Display, found: impl IntoIterator<Item = impl Display>) {
        let found: Vec<String> = found.into_iter().map(|one| one.to_string()).collect();
        self.check(found.is_empty(), format_args!("{failure}: {}", found.join(", ")));
    }

    pub(super) fn mark(&self, user: &str, is_own: bool, field: &str, value: Value) -> Value {
        WordMarker { words: &mut self.words.borrow_mut(), user, is_own }.fill(value, field)
    }

    pub(super) fn words_of(&self, user: &str) -> Vec<MarkedWord> {
        self.words.borrow().iter().filter(|word| word.user == user).cloned().collect()
    }

    /// Runs `campanile`. `@name` is a file of this scene, and `@` the configuration of the node.
    pub(super) async fn command(&self, line: &str) -> Result<String> {
        let expand = |word: &str| match word.strip_prefix('@') {
            Some("") => self.stage.config_file(self.node),
            Some(name) => self.path(name).display().to_string(),
            None => word.to_owned(),
        };
        let words: Vec<String> = line.split_whitespace().map(expand).collect();
        done(&words.iter().map(String::as_str).collect::<Vec<_>>()).await
    }

    /// A command at the node that should succeed.
    pub(super) async fn run(&self, line: &str) -> String {
        self.note(self.command(&format!("{line} --config @")).await)
    }

    pub(super) async fn run_json(&self, line: &str) -> Result<Value> {
        Ok(serde_json::from_str(&self.command(&format!("{line} --config @ --json")).await?)?)
    }

    pub(super) fn backend(&self) -> Result<HttpBackend> {
        HttpBackend::new(&self.stage.cluster.client_url(self.node)?, self.stage.cluster.ca_pem(), &self.api_key)
    }

    /// The admin API, for a staff account.
    pub(super) fn console(&self, name: &str) -> Result<HttpBackend> {
        let token = std::fs::read_to_string(self.path(&format!("{name}.token")))?;
        HttpBackend::new(&self.stage.cluster.admin_url(self.node)?, self.stage.cluster.ca_pem(), token.trim())
    }

    /// A request such as `PUT /v1/…` that should succeed.
    pub(super) async fn call(&self, door: &HttpBackend, request: &str, body: Value) -> Result<Value> {
        let (method, path) = request.split_once(' ').context("a method and a path")?;
        let answer = Box::pin(door.ask(method, path, Some(body).filter(|body| !body.is_null()))).await?;
        self.check(answer.status < 300, format_args!("{request}: {}", answer.body));
        Ok(answer.body)
    }

    /// The same by the app's backend.
    pub(super) async fn api(&self, request: &str, body: Value) -> Result<Value> {
        self.call(&self.backend()?, request, body).await
    }

    pub(super) async fn user(&self, name: &str) -> Result<SceneUser<'_>> {
        self.user_on(name, json!({"id": "desk", "platform": "test"})).await
    }

    pub(super) async fn user_on(&self, name: &str, device: Value) -> Result<SceneUser<'_>> {
        let cluster = &self.stage.cluster;
        let raw = Box::pin(Raw::connect(&cluster.client_url(self.node)?, cluster.ca_pem())).await?;
        let mut user = SceneUser { scene: self, name: name.to_owned(), raw };
        user.does(json!({"type": "login", "auth": user.auth()?, "device": device, "threads": true})).await?;
        Ok(user)
    }
}

pub(super) fn configure(cluster: &LocalCluster, node: NodeId, settings: &str) -> Result<()> {
    let config = cluster.dir().join(format!("node-{node}/campanile.toml"));
    let text = std::fs::read_to_string(&config)?.replacen("\n[client]\n", "\n[client]\nproxies = []\n", 1);
    Ok(std::fs::write(&config, text + settings)?)
}

pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

pub(super) fn plain(text: &str) -> Value {
    json!({"kind": "text", "text": text})
}

/// A user who is logged in.
pub(super) struct SceneUser<'a> {
    pub(super) scene: &'a Scene,
    name: String,
    pub(super) raw: Raw,
}

impl SceneUser<'_> {
    pub(super) fn auth(&self) -> Result<Value> {
        Ok(json!({"token": self.scene.stage.token(&self.name)?}))
    }

    /// A request that may be refused.
    pub(super) async fn tries(&mut self, request: Value) -> Result<Value> {
        let kind = text(&request["type"])?.to_owned();
        let request = self.scene.mark(&self.name, true, &kind, request);
        ask(&mut self.raw, 1, request).await.with_context(|| format!("{kind} of {}", self.name))
    }

    pub(super) async fn does(&mut self, request: Value) -> Result<Value> {
        let answer = self.tries(request.clone()).await?;
        self.scene.check(answer["type"] != "error", format_args!("{}: {request}: {answer}", self.name));
        Ok(answer)
    }

    pub(super) async fn does_all(&mut self, requests: Value) -> Result<()> {
        for request in items(&requests) {
            self.does(request.clone()).await?;
        }
        Ok(())
    }

    /// Returns the message's seq.
    pub(super) async fn sends(&mut self, mut message: Value) -> Result<Value> {
        message["type"] = "send".into();
        message["client_msg_id"] = json!(Uuid::now_v7());
        Ok(self.does(message).await?["seq"].take())
    }

    /// Uploads a marked word, and returns the file's address.
    pub(super) async fn uploads(&mut self, field: &str) -> Result<String> {
        let content = self.scene.mark(&self.name, true, field, "<FileFacts>".into());
        let files = client(&self.scene.stage, self.scene.node)?;
        Box::pin(brought(&files, &mut self.raw, text(&content)?.as_bytes())).await
    }
}

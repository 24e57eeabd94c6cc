//! The container image, built as the manual says from the program under test, and run as its user on a volume of its own. Needs
//! root and `buildah`.

use std::io::{BufRead, BufReader};
use std::os::unix::fs::chown;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientEvent, ClientOptions, Events, Tls};
use chat::ids::DeviceId;
use chat::wire::{Body, EventContent, Target};
use node_auth::signer::TokenSigner;
use node_control::local::{LocalCluster, find_binary};
use serde_json::Value;
use tempfile::TempDir;
use tests::machine::ImageStorage;
use tests::raw::Raw;
use tests::{DEADLINE, app, until, user};

const IMAGE: &str = "localhost/campanile-test";
/// The image's user.
const OWNER: u32 = 10_001;
const VOLUME: &str = "/var/lib/campanile";
/// A node ends with the test, whatever becomes of that.
const ENDS: &str = "CAMPANILE_EXIT_WITH_STDIN=true";

/// Buildah with images and containers of its own, which go with it.
struct Containers {
    images: ImageStorage,
    dir: TempDir,
}

impl Containers {
    fn new() -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let volume = dir.path().join("volume");
        std::fs::create_dir(&volume)?;
        chown(volume, Some(OWNER), Some(OWNER))?;
        Ok(Self { images: ImageStorage::new()?, dir })
    }

    fn volume(&self) -> PathBuf {
        self.dir.path().join("volume")
    }

    fn command(&self, program: &Path) -> Command {
        let mut command = self.images.command(program);
        command.stdin(Stdio::null()).stderr(Stdio::piped()).stdout(Stdio::piped());
        command
    }

    /// It succeeds: what it printed.
    fn buildah(&self, arguments: &[&str]) -> Result<String> {
        said(self.command(Path::new("buildah")).args(arguments).output()?)
    }

    /// A program in the container, as the image's user, with nothing but the volume to write to.
    fn within(&self, container: &str, arguments: &[String]) -> Command {
        let mut command = self.command(Path::new("buildah"));
        let volume = format!("{}:{VOLUME}", self.volume().display());
        command
            .args(["run", "--isolation", "chroot", "--env", ENDS, "--volume", &volume, container, "--"])
            .args(arguments);
        command
    }
}

impl Drop for Containers {
    fn drop(&mut self) {
        drop(self.buildah(&["rm", "--all"]));
    }
}

fn said(output: Output) -> Result<String> {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
    ensure!(output.status.success(), "{}: {}\n{}", output.status, text(&output.stdout), text(&output.stderr));
    Ok(text(&output.stdout))
}

/// A list of words in the image's configuration.
fn words(config: &Value, path: &str) -> Result<Vec<String>> {
    let found = config.pointer(path).with_context(|| format!("no {path} in {config}"))?;
    Ok(serde_json::from_value(found.clone())?)
}

/// A node in a container ends once its standard input does, also if the test fails.
struct Serving(Child);

impl Serving {
    async fn stopped(mut self) -> Result<()> {
        drop(self.0.stdin.take());
        until("the node has stopped", async || Ok(self.0.try_wait()?.is_some())).await?;
        ensure!(self.0.wait()?.success(), "it did not stop cleanly");
        Ok(())
    }
}

async fn connect(containers: &Containers, port: u16, name: &str) -> Result<(Client, Events)> {
    let read = |file: &str| std::fs::read_to_string(containers.volume().join(file));
    let signer = TokenSigner::new(app(), &read("apps/main.key")?)?;
    let url = format!("wss://127.0.0.1:{}{}", port + 11, chat::wire::PATH);
    let tls = Tls::from_ca_pem(read("ca.pem")?.as_bytes())?;
    let mut options = ClientOptions::new(vec![url], tls, signer.credentials(&user(name))?, DeviceId::new("phone")?);
    options.connect_timeout = DEADLINE;
    Client::connect(options).await.with_context(|| format!("{name} connects"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_people_chat_over_a_node_in_a_container() -> Result<()> {
    let containers = Containers::new()?;
    let build = Path::new(env!("CARGO_MANIFEST_DIR")).join("../node/deploy/container/build.sh");
    let program = find_binary().context("cargo build -p campanile")?;
    said(containers.command(&build).arg(program).arg(IMAGE).output()?)?;
    let config: Value = serde_json::from_str(&containers.buildah(&["inspect", "--type", "image", IMAGE])?)?;
    let entrypoint = words(&config, "/Docker/config/Entrypoint")?;
    let container = containers.buildah(&["from", "--pull-never", IMAGE])?;

    let root = PathBuf::from(containers.buildah(&["mount", &container])?);
    let programs: Vec<_> =
        std::fs::read_dir(root.join("usr/bin"))?.map(|file| Ok(file?.file_name())).collect::<Result<_>>()?;
    ensure!(programs == ["campanile"] && !root.join("bin").exists(), "other programs are in the image: {programs:?}");
    let licences = std::fs::read_to_string(root.join("usr/share/doc/campanile/THIRD-PARTY-LICENCES"))?;
    ensure!(licences.contains("\n==== openraft ") && licences.contains("\n---- NOTICE"), "licences are missing");
    ensure!(!licences.contains("\n==== proptest "), "a tool of the tests is listed");

    let port = LocalCluster::free_port(1)?;
    let init = format!("cluster init --dir {VOLUME} --nodes 1 --port {port} --config {VOLUME}/campanile.toml");
    let init = entrypoint.iter().cloned().chain(init.split(' ').map(str::to_owned)).collect::<Vec<_>>();
    said(containers.within(&container, &init).output()?)?;

    let start = [entrypoint.clone(), words(&config, "/Docker/config/Cmd")?].concat();
    let mut node = containers.within(&container, &start);
    node.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    let node = Serving(node.spawn()?);
    let check = words(&config, "/Docker/config/Healthcheck/Test")?;
    until("the health check succeeds", async || {
        Ok(containers.within(&container, &check[1..]).output()?.status.success())
    })
    .await?;

    let (_bob, mut news) = connect(&containers, port, "bob").await?;
    let (alice, _events) = connect(&containers, port, "alice").await?;
    alice.send(Target::User(user("bob")), Body::Text { text: "hello".into() }).await?;
    let heard = async {
        while let Some(event) = news.next().await {
            if let ClientEvent::Event(event) = event
                && let EventContent::Message { body: Some(Body::Text { text }), .. } = &event.content
            {
                return Some(text.clone());
            }
        }
        None
    };
    assert_eq!(tokio::time::timeout(DEADLINE, heard).await?.as_deref(), Some("hello"));
    node.stopped().await?;
    develop(&containers, &container, &entrypoint[0]).await
}

/// A developer runs a node in the container, and connects from outside.
async fn develop(containers: &Containers, container: &str, program: &str) -> Result<()> {
    let dir = format!("{VOLUME}/dev");
    let arguments = [program, "dev", "--dir", &dir, "--json", "--port", "0", "--exit-with-stdin"].map(str::to_owned);
    let mut command = containers.within(container, &arguments);
    let mut dev = Serving(command.stdin(Stdio::piped()).stderr(Stdio::null()).spawn()?);
    let mut card = String::new();
    BufReader::new(dev.0.stdout.take().context("it is piped")?).read_line(&mut card)?;
    let card: Value = serde_json::from_str(&card).with_context(|| format!("one line of JSON: {card:?}"))?;
    let text = |pointer: &str| card.pointer(pointer).and_then(Value::as_str).context("a text");
    let mut alice = Raw::connect(text("/client")?, &[]).await?;
    let hello = alice.login(text("/users/alice/token")?, "phone").await?;
    ensure!(hello["type"] == "hello", "{hello}");
    dev.stopped().await
}

//! Every command with an output that cannot be written. `output.txt` has a row for each, and runs against one node.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, PipeReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, Result, bail, ensure};
use campanile_client::Client;
use chat::wire::Target;
use node_auth::factor::CodeSecret;
use node_base::clock::unix_ms;
use node_control::local::{LocalCluster, find_binary};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tests::cli::{CommandEnd, done, refused};
use tests::{DEADLINE, TestStage, breath, until, user};
use tidy::read;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, Command};
use tokio::time::timeout;

const TABLE: &str = "tests/tests/core/operators/output.txt";
const SAMPLES: &str = "node/cli/src/import/convert/core/data";
const LOST: &str = "error[C2007]: cannot write the result";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sink {
    /// As a file on a full disk.
    Full,
    /// A pipe whose reader has gone.
    Closed,
}

impl Sink {
    fn open(self) -> Result<Stdio> {
        Ok(match self {
            Self::Full => File::options().write(true).open("/dev/full")?.into(),
            Self::Closed => io::pipe()?.1.into(),
        })
    }
}

/// A pipe without room, whose reader stays and reads nothing.
fn stuck_pipe() -> Result<(PipeReader, io::PipeWriter)> {
    let (reader, mut writer) = io::pipe()?;
    rustix::io::ioctl_fionbio(&writer, true)?;
    while writer.write(&[0; 4_096]).is_ok() {}
    rustix::io::ioctl_fionbio(&writer, false)?;
    Ok((reader, writer))
}

fn program() -> Result<Command> {
    let mut command = Command::new(find_binary().context("cargo build -p campanile")?);
    command.stdin(Stdio::null()).kill_on_drop(true);
    Ok(command)
}

/// Each row's first word, and the rest of it.
fn rows(table: &str) -> impl Iterator<Item = (&str, &str)> {
    let rows = table.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    rows.map(|row| row.split_once(' ').map_or((row, ""), |(kind, rest)| (kind, rest.trim_start())))
}

/// The node that the rows ask, the directory in which they run, and the values of their `$NAME`s.
struct Scene {
    stage: TestStage,
    dir: PathBuf,
    values: BTreeMap<String, String>,
    alice: Client,
}

impl Scene {
    async fn start() -> Result<Self> {
        let stage = TestStage::configured(1, 1, "\n[outbound]\nprivate = [\"127.0.0.1/32\"]\n").await?;
        let dir = stage.cluster.dir().parent().context("the stage's directory")?.to_owned();
        for (sample, to) in [
            ("mattermost.jsonl", "mattermost/import.jsonl"),
            ("telegram.json", "telegram/result.json"),
            ("whatsapp.txt", "whatsapp/WhatsApp Chat with Choir.txt"),
            ("discord.json", "discord/general.json"),
        ] {
            write(&dir.join(to), &read(&format!("{SAMPLES}/{sample}")))?;
        }
        for (file, list) in serde_json::from_str::<BTreeMap<String, Value>>(&read(&format!("{SAMPLES}/slack.json")))? {
            write(&dir.join("slack").join(file), &list.to_string())?;
        }
        let client = stage.cluster.config(1)?.client.listen;
        let values = [("CLIENT", client.to_string()), ("PORT", LocalCluster::free_port(1)?.to_string())];
        let values = values.map(|(name, value)| (name.to_owned(), value)).into();
        let (alice, _) = stage.connect("alice", &[1]).await?;
        Ok(Self { stage, dir, values, alice })
    }

    fn fill(&self, text: &str) -> String {
        self.values.iter().fold(text.to_owned(), |text, (name, value)| text.replace(&format!("${name}"), value))
    }

    fn spawn(&self, line: &str, out: Stdio) -> Result<Child> {
        let mut command = program()?;
        command.args(self.fill(line).split_whitespace()).env("CAMPANILE_CONFIG", self.stage.config_file(1));
        Ok(command.current_dir(&self.dir).stdin(Stdio::piped()).stdout(out).stderr(Stdio::piped()).spawn()?)
    }

    /// Runs a command to its end, and acts as the authenticator app of one that asks for it.
    async fn run(&self, line: &str, out: Stdio) -> Result<CommandEnd> {
        let mut child = self.spawn(line, out)?;
        let mut input = child.stdin.take().context("its input")?;
        let mut errors = BufReader::new(child.stderr.take().context("its errors")?).lines();
        let listen = async {
            let mut err = String::new();
            while let Some(line) = errors.next_line().await? {
                if let Some(key) =
                    line.split_once("type this key into it: ").and_then(|(_, key)| CodeSecret::parse(key))
                {
                    input.write_all(format!("{}\n", key.code_at(unix_ms())).as_bytes()).await?;
                }
                err += &format!("{line}\n");
            }
            io::Result::Ok(err)
        };
        let both = async { tokio::try_join!(listen, child.wait_with_output()) };
        let (err, output) = timeout(DEADLINE, both).await.context("it does not end")??;
        Ok(CommandEnd { code: output.status.code(), out: String::from_utf8(output.stdout)?, err })
    }

    /// A command without an end finds its output full only when it has something to print.
    async fn keep_chatting(&self) -> Result<CommandEnd> {
        loop {
            self.alice.send_text(Target::User(user("bob")), "hello").await?;
            breath().await;
        }
    }

    /// Prepares later rows.
    async fn give(&mut self, row: &str) -> Result<()> {
        let (line, wanted) = row.split_once(" => ").unwrap_or((row, ""));
        let ended = self.run(line, Stdio::piped()).await?;
        ensure!(ended.code == Some(0), "{ended:?}");
        for (name, pointer) in wanted.split_whitespace().filter_map(|wanted| wanted.split_once('=')) {
            let result: Value = serde_json::from_str(&ended.out)?;
            let value = result.pointer(pointer).with_context(|| format!("{pointer} in {result}"))?;
            self.values.insert(name.to_owned(), value.as_str().map_or_else(|| value.to_string(), str::to_owned));
        }
        Ok(())
    }

    async fn play(&mut self, kind: &str, row: &str, sink: Sink) -> Result<()> {
        let ended = match kind {
            "untried" | "serves" => return Ok(()),
            "given" => return self.give(row).await,
            "file" => {
                let (name, text) = row.split_once(' ').context("a name and a text")?;
                return write(&self.dir.join(name), &self.fill(text).replace("\\n", "\n"));
            }
            "stop" => return Ok(self.stage.cluster.stop(1, DEADLINE).await.map(drop)?),
            "follows" if sink == Sink::Full => tokio::select! {
                ended = self.run(row, sink.open()?) => ended?,
                failed = self.keep_chatting() => failed?,
            },
            "discards" => self.run(row, Stdio::null()).await?,
            _ => self.run(row, sink.open()?).await?,
        };
        let is_lost = ended.err.contains(LOST);
        let is_done = is_lost && ended.err.contains("was carried out") && ended.err.contains("\nnext: ");
        let is_right = match (kind, sink) {
            ("reads" | "follows", Sink::Closed) => ended.code == Some(0) && !is_lost,
            ("reads" | "follows", Sink::Full) => ended.code == Some(1) && is_lost && !is_done,
            ("finds", _) => {
                let has_verdict = ended.err.lines().any(|line| line.starts_with("error[") && !line.starts_with(LOST));
                ended.code.is_some_and(|code| code != 0) && has_verdict && is_lost == (sink == Sink::Full)
            }
            ("changes", _) => ended.code == Some(1) && is_done && ended.err.contains("only its output is lost"),
            ("once", _) => ended.code == Some(1) && is_done && ended.err.contains("cannot be shown again"),
            ("discards", _) => ended.code == Some(0) && ended.err.contains("cannot be shown again"),
            _ => bail!("there is no such kind of row"),
        };
        ensure!(is_right, "{ended:?}");
        Ok(())
    }
}

fn write(path: &Path, text: &str) -> Result<()> {
    fs::create_dir_all(path.parent().context("a directory")?)?;
    fs::write(path, text)?;
    Ok(fs::set_permissions(path, Permissions::from_mode(0o600))?)
}

async fn play_table(sink: Sink) -> Result<()> {
    let mut scene = Scene::start().await?;
    let mut findings = Vec::new();
    for (kind, row) in rows(&read(TABLE)) {
        if let Err(error) = Box::pin(scene.play(kind, row, sink)).await {
            findings.push(format!("{kind} {row}: {error:#}"));
        }
    }
    ensure!(findings.is_empty(), "{}", findings.join("\n"));
    Ok(())
}

#[tokio::test]
async fn each_command_fails_if_its_output_is_full() -> Result<()> {
    Box::pin(play_table(Sink::Full)).await
}

#[tokio::test]
async fn a_closed_pipe_fails_only_commands_that_change_something() -> Result<()> {
    Box::pin(play_table(Sink::Closed)).await
}

/// The program writes a manual page for each command of clap's tree.
#[tokio::test]
async fn each_command_has_a_row() -> Result<()> {
    let dir = tempfile::tempdir()?;
    done(&["manual", &dir.path().display().to_string()]).await?;
    let table = read(TABLE);
    let rows = rows(&table).filter(|(kind, _)| !["given", "file"].contains(kind));
    let rows: Vec<String> = rows.map(|(_, row)| format!("campanile {row} ")).collect();
    let mut commands = 0;
    for page in fs::read_dir(dir.path())? {
        let page = page?.path();
        if fs::read_to_string(&page)?.contains(".SH SUBCOMMANDS") {
            continue;
        }
        commands += 1;
        let name = page.file_stem().context("a name")?.to_string_lossy();
        let is_its_row = |row: &String| row.match_indices(' ').any(|(end, _)| row[..end].replace(' ', "-") == name);
        ensure!(rows.iter().any(is_its_row), "{name} needs a row in {TABLE}");
    }
    ensure!(commands > 200, "the pages are written in another way than this test reads");
    Ok(())
}

#[tokio::test]
async fn tail_ends_with_its_reader_before_the_next_message() -> Result<()> {
    let scene = Scene::start().await?;
    let _bob = scene.stage.connect("bob", &[1]).await?;
    let line =
        "tail --url wss://$CLIENT --ca cluster/ca.pem --user bob --app-key cluster/apps/main.key --last 1 --json";
    scene.alice.send_text(Target::User(user("bob")), "the word").await?;
    let mut tail = scene.spawn(line, Stdio::piped())?;
    let first = BufReader::new(tail.stdout.take().context("its output")?).lines().next_line().await?;
    ensure!(first.is_some_and(|first| first.contains("the word")));
    ensure!(timeout(DEADLINE, tail.wait()).await??.success());
    Ok(())
}

#[tokio::test]
async fn tail_shows_more_last_events_than_a_page_has() -> Result<()> {
    let scene = Scene::start().await?;
    let _bob = scene.stage.connect("bob", &[1]).await?;
    for number in 0..220 {
        scene.alice.send_text(Target::User(user("bob")), format!("word {number}.")).await?;
    }
    let line =
        "tail --url wss://$CLIENT --ca cluster/ca.pem --user bob --app-key cluster/apps/main.key --last 210 --json";
    let mut tail = scene.spawn(line, Stdio::piped())?;
    let mut lines = BufReader::new(tail.stdout.take().context("its output")?).lines();
    for number in 10..220 {
        let shown = timeout(DEADLINE, lines.next_line()).await??.context("a line")?;
        ensure!(shown.contains(&format!("word {number}.")), "{number}: {shown}");
    }
    Ok(())
}

#[tokio::test]
async fn exit_codes_do_not_depend_on_standard_error() -> Result<()> {
    for sink in [Sink::Full, Sink::Closed] {
        for (line, code) in [("start", 2), ("config check missing.toml", 3), ("config default", 1)] {
            let mut command = program()?;
            let ended = command.args(line.split(' ')).stdout(Sink::Full.open()?).stderr(sink.open()?).status().await?;
            ensure!(ended.code() == Some(code), "{line}, {sink:?}: {ended}");
        }
    }
    Ok(())
}

/// A command that begins its work misses the configuration, and exits with 3.
#[tokio::test]
async fn a_command_with_a_secret_does_not_begin_without_a_standard_output() -> Result<()> {
    let binary = find_binary().context("cargo build -p campanile")?;
    for (line, code) in
        [("reset carol >&-", 1), ("reset carol >/dev/null", 3), ("reset carol 1<>/dev/null", 3), ("list >&-", 3)]
    {
        let script = format!("exec \"$0\" user {line} --config missing.toml");
        let ended = Command::new("sh").args(["-c", &script]).arg(&binary).output().await?;
        let is_refused = String::from_utf8_lossy(&ended.stderr).contains("standard output is closed");
        ensure!(ended.status.code() == Some(code) && is_refused == (code == 1), "{line}: {ended:?}");
    }
    Ok(())
}

/// Starts the command once with each broken output, and waits for `is_serving` before it stops it.
async fn serves_and_stops(arguments: &[&str], is_serving: impl AsyncFn() -> Result<bool>) -> Result<()> {
    let (_reader, stuck) = stuck_pipe()?;
    for (name, out, warning) in [
        ("full", Sink::Full.open()?, "No space left"),
        ("closed", Sink::Closed.open()?, ""),
        ("stuck", stuck.into(), "timed out waiting for the reader"),
    ] {
        let errors = tempfile::NamedTempFile::new()?;
        let mut server = program()?.args(arguments).stdout(out).stderr(errors.reopen()?).spawn()?;
        until(name, async || {
            let has_warned = fs::read_to_string(errors.path())?.contains(warning);
            Ok(server.try_wait()?.is_some() || has_warned && is_serving().await?)
        })
        .await?;
        let pid = server.id().and_then(|id| Pid::from_raw(id.try_into().ok()?));
        kill_process(pid.with_context(|| format!("it has ended with its output {name}"))?, Signal::TERM)?;
        let ended = timeout(DEADLINE, server.wait()).await.context(name)??;
        ensure!(ended.success(), "{name}: {ended}");
    }
    Ok(())
}

/// Whether the first node of a cluster that may not exist yet stores a message.
async fn stores_a_message(dir: &Path) -> Result<bool> {
    let Ok(cluster) = LocalCluster::open(dir) else {
        return Ok(false);
    };
    let mut send = program()?;
    send.args(["send", "--url", &cluster.client_url(1)?, "--user", "alice", "--to", "bob", "hello"]);
    send.arg("--ca").arg(dir.join("ca.pem")).arg("--app-key").arg(dir.join("apps/main.key"));
    let is_ready = cluster.admin(1)?.ready().await.is_ok_and(|readiness| readiness.ready);
    Ok(is_ready && send.output().await?.status.success())
}

#[tokio::test]
async fn dev_serves_without_its_output() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let port = (LocalCluster::free_port(1)? + 11).to_string();
    let dev = ["dev", "--dir", &dir.path().display().to_string(), "--port", &port];
    serves_and_stops(&dev, async || stores_a_message(&dir.path().join("cluster")).await).await
}

#[tokio::test]
async fn the_demo_serves_without_its_output_and_refuses_a_second_one() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let home = dir.path().join("demo");
    // The demo takes the cluster that it finds, and one node is enough here.
    LocalCluster::init(&home, 1, 1, 0)?;
    let demo = ["demo", "--dir", &home.display().to_string()];
    let is_serving = async || {
        if !stores_a_message(&home).await? {
            return Ok(false);
        }
        refused(&demo, 1, "campanile demo is already running").await.map(|()| true)
    };
    serves_and_stops(&demo, is_serving).await
}

#[tokio::test]
async fn a_second_start_of_a_node_is_not_taken_for_the_first() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let mut second = LocalCluster::open(stage.cluster.dir())?;
    second.start(1)?;
    let error = second.wait_ready(1, DEADLINE).await.err().context("the first one has answered for it")?;
    ensure!(error.to_string().contains("node 1 is already running"), "{error}");
    Ok(())
}

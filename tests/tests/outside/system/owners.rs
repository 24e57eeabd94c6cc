//! Commands that root runs on the files of a node that belongs to another user. Needs root.

use std::collections::BTreeSet;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};

use anyhow::{Context, Result, ensure};
use node_control::local::{LocalCluster, find_binary};
use tests::machine::output;
use tests::until;

const OWNER: u32 = 12_345;

/// Each command that reads a node's configuration and cannot use `--admin` instead, with its other arguments. `{}` is a
/// directory of root.
const STOPPED: [(&str, &str); 13] = [
    ("node compact", ""),
    ("node repair", ""),
    ("node listen", "--on 127.0.0.1"),
    ("node renew", ""),
    ("cluster authority", "--to {}/authority"),
    ("cluster metrics-token", ""),
    ("audit search", "--user alice"),
    ("audit export", "--to {}/audit"),
    ("backup rescue", "--key {}/backup.key --to {}/rescued"),
    ("privacy recipients", ""),
    ("support bundle", "--to {}/bundle.tar.gz --yes"),
    ("doctor", ""),
    ("node reset", "--yes"),
];
const RUNNING: [(&str, &str); 7] = [
    ("node health", ""),
    ("backup create", "--key {}/backup.key --to {}/backups/1"),
    ("backup files", "--to {}/files"),
    ("backup prune", "--to {}/backups"),
    ("keys copy", "--key {}/backup.key {}/keys"),
    ("node trust", "--authority {}/authority/ca.next.pem --key {}/authority/ca.next.key"),
    ("cluster root-token", "--to {}/root.token"),
];
/// `node start` has its own step. The others create a node, or need the package of an incident.
const OTHERS: [&str; 4] = ["node start", "node join", "cluster init", "evidence open"];

struct Site {
    dir: tempfile::TempDir,
}

impl Site {
    fn new() -> Result<Self> {
        let site = Self { dir: tempfile::tempdir_in("/tmp")? };
        let path = |name: &str| site.dir.path().join(name);
        std::fs::copy(find_binary().context("cargo build -p campanile")?, path("campanile"))?;
        output(Command::new("chmod").arg("755").arg(path("")))?;
        output(
            Command::new("install").args(["-d", "-o", &OWNER.to_string(), "-g", &OWNER.to_string()]).arg(path("owned")),
        )?;
        output(Command::new("mkdir").args(["-m", "700"]).args(["rescued", "backups", "files"].map(path)))?;
        let port = LocalCluster::free_port(1)?;
        output(&mut site.command(&format!("cluster init --nodes 1 --shards 2 --port {port} --dir {{}}/owned/chat")))?;
        output(&mut site.command("backup key new {}/backup.key"))?;
        Ok(site)
    }

    fn command(&self, words: &str) -> Command {
        let mut command = Command::new(self.dir.path().join("campanile"));
        command.args(words.split_whitespace().map(|word| word.replace("{}", &self.dir.path().display().to_string())));
        command
    }

    fn on_node(&self, name: &str, more: &str) -> Command {
        self.command(&format!("{name} {more} --config {{}}/owned/chat/node-1/campanile.toml"))
    }

    fn run_as_root(&self, name: &str, more: &str) -> Result<()> {
        let Output { status, stderr, .. } = self.on_node(name, more).stdin(Stdio::null()).output()?;
        // The doctor finds that the node is stopped.
        ensure!(status.success() || name == "doctor", "{name}: {}", String::from_utf8_lossy(&stderr));
        self.has_no_file_of_root().with_context(|| name.to_owned())
    }

    fn has_no_file_of_root(&self) -> Result<()> {
        let found = output(Command::new("find").arg(self.dir.path().join("owned")).args(["-uid", "0"]))?;
        ensure!(found.is_empty(), "these belong to root:\n{found}");
        Ok(())
    }

    async fn start(&self, user: u32) -> Result<Child> {
        let mut start = self.on_node("node start", "--exit-with-stdin");
        let mut node = start.uid(user).gid(user).stdin(Stdio::piped()).stderr(Stdio::null()).spawn()?;
        let is_ready = async || {
            ensure!(node.try_wait()?.is_none(), "the node has ended");
            Ok(self.on_node("node health", "").output()?.status.success())
        };
        until("the node is ready", is_ready).await?;
        Ok(node)
    }
}

fn stop(mut node: Child) -> Result<()> {
    ensure!(node.wait()?.success());
    Ok(())
}

/// Walks through the help, which clap generates from its tree.
fn local_commands(program: &Path, words: &[&str], found: &mut BTreeSet<String>) -> Result<()> {
    let help = output(Command::new(program).args(words).arg("-h"))?;
    if help.contains("--config <") && !help.contains("--admin <") {
        found.insert(words.join(" "));
    }
    let listed = help.split("\nOptions:").next().unwrap_or_default().lines().filter(|_| help.contains("<COMMAND>"));
    let names = listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    names
        .filter(|name| !["", "help"].contains(name))
        .try_for_each(|name| local_commands(program, &[words, &[name]].concat(), found))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_starts_as_its_owner_after_each_command_of_root() -> Result<()> {
    let site = Site::new()?;
    let mut commands = BTreeSet::new();
    local_commands(&site.dir.path().join("campanile"), &[], &mut commands)?;
    let tried = STOPPED.iter().chain(&RUNNING).map(|(name, _)| *name).chain(OTHERS);
    assert_eq!(commands, tried.map(str::to_owned).collect());

    stop(site.start(0).await?)?;
    site.has_no_file_of_root().context("node start")?;
    let (last, others) = STOPPED.split_last().context("commands")?;
    others.iter().try_for_each(|(name, more)| site.run_as_root(name, more))?;
    let node = site.start(OWNER).await?;
    RUNNING.iter().try_for_each(|(name, more)| site.run_as_root(name, more))?;
    stop(node)?;
    // A single node has no peer to restore its data from after a reset, so it is not started again.
    site.run_as_root(last.0, last.1)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commands_name_a_file_of_root_and_the_command_that_corrects_it() -> Result<()> {
    let site = Site::new()?;
    stop(site.start(OWNER).await?)?;
    for part in ["data/db", "data/audit", "keys/vault", "keys/node.secret", "keys"] {
        let dir = site.dir.path().join("owned/chat/node-1").join(part);
        output(Command::new("chown").args(["-R", "0:0"]).arg(&dir))?;
        let doctor = site.on_node("doctor", "").output()?;
        let start = site.on_node("node start", "").uid(OWNER).gid(OWNER).output()?;
        let [found, said] = [&doctor.stdout, &start.stderr].map(|text| String::from_utf8_lossy(text));
        let cause = format!("{} belongs to root", dir.display());
        ensure!(found.contains(&cause) && said.contains(&cause) && start.status.code() == Some(3), "{found}\n{said}");
        for name in ["node compact", "node repair"].into_iter().filter(|_| part == "data/db") {
            let refused = site.on_node(name, "").uid(OWNER).gid(OWNER).output()?;
            let said = String::from_utf8_lossy(&refused.stderr);
            ensure!(said.contains(&cause) && said.contains("next: sudo chown"), "{name}: {said}");
        }
        let (_, remedy) = said.rsplit_once("next: sudo ").context("a command")?;
        output(Command::new("sh").args(["-c", remedy]))?;
        stop(site.start(OWNER).await?)?;
    }
    Ok(())
}

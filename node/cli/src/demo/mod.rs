//! `campanile demo`: three real node processes, sample users, and a key that kills a node and counts lost messages.
//!
//! - `people`, `team`: users and their conversations. `gateway`: links that open the chat at once.
//! - `probe`, `ledger`: writers that measure pauses. `intruder`: a client that guesses passwords.
//! - `stage`: the actions of the keys. `report`: their results as text. `keys`: the terminal.

pub(crate) mod args;
mod gateway;
mod intruder;
mod keys;
mod ledger;
mod people;
mod probe;
mod report;
mod stage;
mod team;

use std::fs::{DirBuilder, File, TryLockError};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use chat::limits;
use tempfile::TempDir;

use crate::demo::args::DemoArgs;
use crate::shared::output::print;
use crate::shared::stop_signals;
use crate::{Code, CommandFailure, Exit};
use gateway::Gateways;
use keys::{DemoKey, KEYS, TerminalKeys};
use node_base::quoting::shell_quoted;
use node_control::local::{LocalCluster, LocalError};
use people::{AnyError, DemoUser};
use probe::ShardProbe;
use stage::RunningDemo;

const NODES: u16 = 3;
const READY: Duration = Duration::from_secs(30);
const STOP: Duration = Duration::from_secs(10);

pub(crate) async fn run(args: DemoArgs) -> Result<(), CommandFailure> {
    let start = Instant::now();
    let stop = stop_signals::listen().map_err(|error| failure(&error))?;
    let home = DemoHome::of(args.dir.as_deref())?;
    let _lock = home.claim()?;
    let mut cluster = open(&home.path, args.port).map_err(|error| failure(&error))?;
    let serve = async { run_keys(&mut prepare(&mut cluster, &args, &home, start).await?, &args).await };
    let outcome = tokio::select! {
        outcome = Box::pin(serve) => outcome,
        () = stop => Ok(()),
    };
    print("ending");
    cluster.stop_all(STOP).await;
    if let Some(dir) = &args.dir {
        print(format_args!(
            "the data is in {}\nnext: campanile demo --dir {}",
            home.path.display(),
            shell_quoted(dir.display())
        ));
    }
    outcome.map_err(|error| failure(error.as_ref()))
}

/// Directory of the demo's data. A temporary one is removed when this is dropped.
struct DemoHome {
    path: PathBuf,
    temporary: Option<TempDir>,
}

impl DemoHome {
    fn of(dir: Option<&Path>) -> Result<Self, CommandFailure> {
        if let Some(dir) = dir {
            return Ok(Self { path: dir.to_owned(), temporary: None });
        }
        let temporary = tempfile::Builder::new().prefix("campanile-demo-").tempdir().map_err(|error| {
            CommandFailure::new(Code::Demo, Exit::Failed, "cannot make a temporary directory")
                .because(&error)
                .next("campanile demo --dir DIR")
        })?;
        Ok(Self { path: temporary.path().join("cluster"), temporary: Some(temporary) })
    }

    /// Creates the directory if necessary, and locks it until the returned file is dropped. The lock is on the directory
    /// itself, because a cluster is only created in an empty one.
    fn claim(&self) -> Result<File, CommandFailure> {
        let dir = self.path.display();
        let made = DirBuilder::new().recursive(true).mode(0o700).create(&self.path);
        let unusable = |error: std::io::Error| {
            CommandFailure::new(Code::Demo, Exit::Failed, format!("cannot store data in {dir}")).because(&error)
        };
        let lock = made.and_then(|()| File::open(&self.path)).map_err(unusable)?;
        match lock.try_lock() {
            Ok(()) => Ok(lock),
            Err(TryLockError::Error(error)) => Err(unusable(error)),
            Err(TryLockError::WouldBlock) => {
                let message = format!("campanile demo is already running with the data in {dir}");
                Err(CommandFailure::new(Code::Demo, Exit::Failed, message)
                    .next("stop that one first, or run another one with its own data: campanile demo"))
            }
        }
    }
}

/// Opens the cluster in `dir`, or creates it.
fn open(dir: &Path, port: u16) -> Result<LocalCluster, LocalError> {
    match LocalCluster::open(dir) {
        Err(LocalError::NotACluster { .. }) => LocalCluster::init(dir, NODES, limits::SHARDS_DEFAULT, port),
        opened => opened,
    }
}

/// Starts the cluster, and adds users, messages and the probe.
async fn prepare<'a>(
    cluster: &'a mut LocalCluster,
    args: &DemoArgs,
    home: &DemoHome,
    start: Instant,
) -> Result<RunningDemo<'a>, AnyError> {
    cluster.allow_direct_calls();
    cluster.enable_playbooks();
    cluster.start_all()?;
    cluster.upgrade_if_closed(READY).await?;
    let shown = usize::from(args.users);
    let samples = people::samples(shown.max(people::TEAM));
    let is_new = people::add_samples(cluster, &samples).await?;
    let group = if is_new { Some(team::write_conversations(cluster, &samples).await?) } else { None };
    let probe = ShardProbe::start(cluster).await?;
    let gateways = Gateways::start(cluster, group).await?;
    print(introduction(cluster, &gateways, &samples[..shown], home, start)?);
    Ok(RunningDemo::new(cluster, probe))
}

/// Its lines fit 80 columns, and all of it 24 rows.
fn introduction(
    cluster: &LocalCluster,
    gateways: &Gateways,
    samples: &[DemoUser],
    home: &DemoHome,
    start: Instant,
) -> Result<String, LocalError> {
    let nodes = cluster.nodes();
    let mut links = String::new();
    let mut logins = String::new();
    for (DemoUser { user, password, .. }, (index, node)) in samples.iter().zip(nodes.iter().enumerate().cycle()) {
        links += &format!("  node {node}   {}\n", gateways.link(index, user));
        logins += &format!(
            "  https://{}/#{user}   password {password}   (node {node})\n",
            cluster.config(*node)?.client.listen
        );
    }
    let count = nodes.len();
    let seconds = start.elapsed().as_secs_f64();
    let console = cluster.admin_url(nodes[0])?;
    let dir = shell_quoted(cluster.dir().display());
    let token = cluster.dir().join("admin.token");
    let token = token.display();
    let kept = if home.temporary.is_some() { "removed at the end" } else { "kept" };
    Ok(format!(
        "{count} nodes are running, each in its own process; ready in {seconds:.1} s\n\n\
         Open two of these links, and chat:\n{links}\n\
         Or log in over TLS. The browser warns once for each node's certificate:\n{logins}\n\
         console for operators: {console}/\n  its token is in {token}\n\
         data and logs: {dir} ({kept})\n\
         status: campanile cluster status --dir {dir}\n"
    ))
}

/// Handles keys until one ends the demo.
async fn run_keys(demo: &mut RunningDemo<'_>, args: &DemoArgs) -> Result<(), AnyError> {
    for key in args.keys.bytes() {
        if !handle_key(demo, DemoKey::of(&[key])).await? {
            return Ok(());
        }
    }
    let keys = if args.no_input { None } else { TerminalKeys::open() };
    let Some(mut keys) = keys else {
        if args.keys.is_empty() {
            print("runs until SIGINT or SIGTERM");
            std::future::pending::<()>().await;
        }
        return Ok(());
    };
    while handle_key(demo, keys.next().await).await? {}
    Ok(())
}

/// Returns whether the demo continues.
async fn handle_key(demo: &mut RunningDemo<'_>, key: DemoKey) -> Result<bool, AnyError> {
    match key {
        DemoKey::Quit => return Ok(false),
        DemoKey::Other => print(KEYS),
        DemoKey::Attack => {
            print("a: a client guesses the passwords of the sample users");
            print(demo.attack().await?);
        }
        DemoKey::Kill => {
            print("k: killing a node, once each node leads its share of the shards");
            print(demo.kill().await?);
        }
        DemoKey::Revive => {
            print("r: restarting the node");
            print(demo.revive().await?);
        }
    }
    Ok(true)
}

fn failure(error: &(dyn std::error::Error + 'static)) -> CommandFailure {
    CommandFailure::new(Code::Demo, Exit::Failed, "the demo failed").because(error)
}

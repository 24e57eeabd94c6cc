//! `campanile dev`: a single node for app developers, which keeps its data, users and keys between starts.
//!
//! - `home`: the node's directory and configuration. `network`: the listener for other machines.
//! - `access`: users, tokens, the API key. `card`: the output. `refusals`: what the node refuses, and why.
//! - `faults`: the second address, which disturbs clients.

mod access;
mod card;
mod faults;
mod home;
mod network;
mod refusals;

use std::io::Read;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::{Duration, Instant};

use chat::ids::{GroupId, NodeId, UserId};
use clap::Args;
use tokio::sync::oneshot;
use zeroize::Zeroizing;

use super::{Code, CommandFailure, Exit};
use crate::shared::files::load_config_with_warnings;
use crate::shared::output::{eprint, print, print_json_line};
use crate::shared::stop_signals;
use access::DevAccess;
use card::DevCard;
use faults::FaultRelay;
use home::{DevHome, DevNode};
use network::DevAddresses;
use node_base::config::NodeConfig;
use node_control::local::{LocalCluster, LocalError};
use refusals::Refusals;

const PORT: u16 = 7400;
/// Where clients reach the node on its default port.
pub(super) const DEFAULT_URL: &str = "http://127.0.0.1:7400";
/// The node also uses the next two ports.
const LAST_PORT: i64 = 65_533;
const NODE: NodeId = 1;
const READY: Duration = Duration::from_secs(60);
const STOP: Duration = Duration::from_secs(10);
/// Interval of the check that the node is running.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug, Args)]
#[command(after_help = "\
Prints what an app needs: addresses, an API key, and tokens and passwords of alice and bob.
The next start has the same data and the same key. Tokens are valid for a day.
Then it prints each refused login and request, with its reason and a remedy.

With --host, any machine on that network can connect, and log in as alice and bob.

Examples:
  campanile dev
  campanile dev --dir .campanile --port 7500     separate data for this project, next to another node
  campanile dev --token carol                    a token of any user, also while the node runs
  campanile dev --host 0.0.0.0                   for a phone on the same network, or in a container
  campanile dev --faults                         test how your own client retries and resumes
  campanile dev --json --port 0 --dir test-data --exit-with-stdin   for test runners")]
pub(crate) struct DevArgs {
    /// Directory for the data [default: campanile/dev in $XDG_DATA_HOME, or in ~/.local/share]
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Port for clients. The node also uses the next two ports. 0: free ports [default: 7400]
    #[arg(long, value_parser = clap::value_parser!(u16).range(..=LAST_PORT))]
    port: Option<u16>,
    /// Address for clients. 0.0.0.0: all addresses of this machine. Any machine on that network can connect [default: 127.0.0.1]
    #[arg(long, value_name = "ADDRESS")]
    host: Option<IpAddr>,
    /// Serve clients over TLS. Browsers and libraries must be told to trust the certificate
    #[arg(long)]
    tls: bool,
    /// Open a second address that injects faults into clients' connections and reports their mistakes. Exit code 1 if
    /// there were any. The same seed gives the same order of faults [default: random]
    #[arg(long, value_name = "SEED", num_args = 0..=1, conflicts_with_all = ["tls", "token", "guest_token"])]
    #[expect(clippy::option_option, reason = "the option's value is optional")]
    faults: Option<Option<u32>>,
    /// Print one line of JSON when the node is ready
    #[arg(long)]
    json: bool,
    /// Stop when standard input ends, together with the program that started this one
    #[arg(long)]
    exit_with_stdin: bool,
    /// Print a new token for this user, and exit
    #[arg(long, value_name = "USER", conflicts_with_all = ["json", "exit_with_stdin"])]
    token: Option<UserId>,
    /// Print a new token for guests of this live room, and exit
    #[arg(long, value_name = "GROUP", conflicts_with_all = ["json", "exit_with_stdin", "token"])]
    guest_token: Option<uuid::Uuid>,
}

pub(crate) async fn run(args: DevArgs) -> Result<(), CommandFailure> {
    let started = Instant::now();
    let home = DevHome::of(args.dir.as_deref())?;
    if let Some(user) = &args.token {
        print(access::token(&home.token_key()?, user)?);
        return Ok(());
    }
    if let Some(room) = args.guest_token {
        print(access::sign(&home.token_key()?, |signer| signer.guest_credentials(&[GroupId(room)]))?);
        return Ok(());
    }
    let _lock = home.claim()?;
    let host = args.host.unwrap_or(Ipv4Addr::LOCALHOST.into());
    let node = home.open(host, args.port.unwrap_or(PORT), args.tls).await?;
    let DevNode { mut cluster, addresses, has_moved } = node;
    // The node writes them only to its log, which a developer does not see.
    let (_, warnings) = load_config_with_warnings(&home.layout().config(NODE))?;
    warnings.iter().for_each(|warning| eprint(format_args!("warning: {warning}")));
    let stop = stop_signals::listen()
        .map_err(|error| CommandFailure::new(Code::Dev, Exit::Failed, "cannot handle signals").because(&error))?;
    let relay = match args.faults {
        Some(seed) => Some(FaultRelay::start(seed, host, &addresses).await?),
        None => None,
    };
    let ended = tokio::select! {
        ended = Box::pin(serve(&mut cluster, addresses, relay.as_ref(), has_moved, &home, &args, started)) => ended,
        () = stop => Ok(()),
    };
    let verdict = relay.map_or(Ok(()), |relay| relay.finish(args.json));
    cluster.stop_all(STOP).await;
    if ended.is_ok() && !args.json {
        print(format_args!("\nstopped; the data is kept in {}", home.dir().display()));
    }
    ended.and(verdict)
}

/// Starts the node, prints how to reach it, and watches it.
async fn serve(
    cluster: &mut LocalCluster,
    DevAddresses { clients, node: node_addresses, network }: DevAddresses,
    relay: Option<&FaultRelay>,
    has_moved: bool,
    home: &DevHome,
    args: &DevArgs,
    started: Instant,
) -> Result<(), CommandFailure> {
    let mut refusals = Refusals::new(cluster.follow_refusals(NODE).map_err(|error| failure(&error))?, home);
    cluster.allow_direct_calls();
    cluster.start(NODE).map_err(|error| failure(&error))?;
    cluster.upgrade_if_closed(READY).await.map_err(|error| failure(&error))?;
    let admin = cluster.admin(NODE).map_err(|error| failure(&error))?;
    access::raise_feature_level(&admin).await?;
    access::enable_web_push(&admin).await?;
    let access = DevAccess::prepare(&admin, cluster.app_key_pem(), &home.api_key()).await?;
    let is_open = network.is_some();
    if let Some(network) = network {
        tokio::spawn(network::forward(network, node_addresses.client));
    }
    let card = DevCard { client: clients, is_open, tls: args.tls, home, access: &access };
    if args.json {
        let mut summary = card.summary();
        if let Some(relay) = relay {
            summary["faults"] = serde_json::json!({ "client": relay.url(), "seed": relay.seed });
        }
        print_json_line(&summary);
    } else {
        print(card.text(started.elapsed()));
        relay.map(FaultRelay::invitation).into_iter().for_each(print);
        if has_moved && args.host.is_none() && args.port.is_none() {
            print(format_args!("\nClients connect to {clients} now. --host and --port apply to one start."));
        }
    }
    wait_for_end(cluster, args.exit_with_stdin, &mut refusals).await
}

/// How to reach a development node.
pub(super) struct DevConnection {
    pub(super) url: String,
    pub(super) api_key: Zeroizing<String>,
    /// The certificate authority, if clients use TLS.
    pub(super) ca: Option<PathBuf>,
}

/// Finds the development node of a directory, for commands without options for its address and key.
pub(super) fn connection(dir: Option<&Path>) -> Result<DevConnection, CommandFailure> {
    let home = DevHome::of(dir)?;
    if !home.api_key().exists() {
        let message = format!("{} has no development node yet", home.dir().display());
        let failure = CommandFailure::new(Code::Dev, Exit::Failed, message);
        let failure =
            if dir.is_none() { failure.detail("for a node with its own directory, add --dir DIR") } else { failure };
        return Err(failure.next(home.command("")));
    }
    let config = NodeConfig::load(&home.layout().config(NODE)).map_err(|error| {
        CommandFailure::new(Code::Dev, Exit::Failed, "cannot read the node's configuration").because(&error)
    })?;
    let scheme = if config.client.tls { "https" } else { "http" };
    // With --host 0.0.0.0 the node's own port is a random one, which containers do not publish.
    let published = config.members().first().and_then(|own| own.client.as_deref()?.parse::<SocketAddr>().ok());
    let port = published.map_or(config.client.listen.port(), |clients| clients.port());
    Ok(DevConnection {
        url: format!("{scheme}://{}", SocketAddr::new(config.client.listen.ip(), port)),
        api_key: crate::shared::files::read_secret(&home.api_key())?,
        ca: config.client.tls.then(|| home.layout().ca()),
    })
}

/// Prints refusals until the end of input stops the command. Fails if the node stopped by itself.
async fn wait_for_end(
    cluster: &mut LocalCluster,
    with_stdin: bool,
    refusals: &mut Refusals,
) -> Result<(), CommandFailure> {
    let mut input = pin!(end_of_input(with_stdin));
    loop {
        tokio::select! {
            () = &mut input => return Ok(()),
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
        refusals.print_new();
        if !cluster.is_running(NODE) {
            return cluster.wait_ready(NODE, Duration::ZERO).await.map_err(|error| failure(&error));
        }
    }
}

/// Returns when standard input ends, if it is watched. Otherwise never returns.
async fn end_of_input(watches_stdin: bool) {
    if !watches_stdin {
        std::future::pending::<()>().await;
    }
    let (open, ended) = oneshot::channel::<()>();
    // This needs its own thread, because the runtime would wait for a read that may never return.
    std::thread::spawn(move || {
        let mut input = std::io::stdin().lock();
        let mut buffer = [0; 256];
        while input.read(&mut buffer).is_ok_and(|bytes| bytes > 0) {}
        drop(open);
    });
    // Nothing is sent. The channel closes when the thread ends.
    let _ = ended.await;
}

fn failure(error: &LocalError) -> CommandFailure {
    match error {
        LocalError::Ended { status, log, tail, .. } => {
            CommandFailure::new(Code::Dev, Exit::Failed, format!("the node stopped: {status}"))
                .detail(format_args!("the end of {}:\n{}", log.display(), tail.trim_end()))
                .next("run the same command again: the data is kept")
        }
        _ => CommandFailure::new(Code::Dev, Exit::Failed, "the development node failed").because(error),
    }
}

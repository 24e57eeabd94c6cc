//! Finds out whether a node can be used, and why not. Clients would try again until their time is over.

use std::sync::LazyLock;
use std::time::Duration;

use campanile_client::{Client, ClientEvent, ConnectError, Events};
use chat::ids::UserId;
use futures_util::future::select_ok;
use node_control::client::{AdminClient, AdminError};

use crate::interrupt;
use crate::ledger::new_run;
use crate::progress::Progress;
use crate::target::{ClusterAccess, TargetError};

/// A client tells the reason for its failures only when its time is over. So the first attempt is short, and only a
/// node that is slow gets the longer ones.
const ATTEMPTS: [Duration; 3] = [Duration::from_millis(500), Duration::from_secs(10), Duration::from_secs(20)];

/// Names the users who try the nodes, so that repeated tries leave no further accounts.
static RUN: LazyLock<u32> = LazyLock::new(new_run);

#[derive(Debug, thiserror::Error)]
pub enum ReachError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Url(ConnectError),
    #[error("{0}")]
    Credentials(String),
    #[error("{0}")]
    Node(String),
}

/// Logs in at one node, as a user who takes no part in the load.
pub async fn log_in(target: &ClusterAccess, node: usize, progress: Progress) -> Result<(Client, Events), ReachError> {
    let url = &target.urls[node];
    let user = UserId::new(format!("b{:08x}-try{node}", *RUN)).map_err(TargetError::from)?;
    let mut options = target.client_of_node(&user, "bench", node)?;
    let mut last_failure = String::new();
    for (attempt, within) in ATTEMPTS.into_iter().enumerate() {
        if attempt > 0 {
            progress.print_line(&format!("waiting for {url}: {last_failure}"));
        }
        options.connect_timeout = within;
        last_failure = match Box::pin(Client::connect(options.clone())).await {
            Ok(connected) => return Ok(connected),
            Err(ConnectError::Unreachable { last }) => last,
            Err(ConnectError::Refused(refusal)) => {
                return Err(ReachError::Credentials(format!(
                    "{url} refuses tokens of the app {} ({}): check --app and --app-key",
                    target.app, refusal.message
                )));
            }
            Err(error @ ConnectError::Url { .. }) => return Err(ReachError::Url(error)),
            Err(error) => return Err(ReachError::Node(format!("{url}: {error}"))),
        };
        if let Some(advice) = advice(url, &last_failure) {
            return Err(ReachError::Node(format!("{last_failure}. {advice}")));
        }
    }
    Err(ReachError::Node(format!("{url}: {last_failure}")))
}

/// `None` for a failure that waiting may mend. The client has only text for its failures.
fn advice(url: &str, failure: &str) -> Option<&'static str> {
    let has = |words: &str| failure.contains(words);
    if has("cannot connect to") || has("did not respond within") {
        Some("Is a node running at this address?")
    } else if has("invalid peer certificate") {
        Some("Is --ca the CA of this cluster, and is the host in the node's certificate?")
    } else if has("ProtocolVersion") {
        Some("The server or its proxy does not offer TLS 1.3. In nginx, set ssl_protocols TLSv1.3")
    } else if has("TLS handshake failed") {
        Some("Is this the port for clients? A node without TLS needs ws://")
    } else if has("WebSocket handshake failed") && url.starts_with("ws:") {
        Some("Is this the port for clients? A node with TLS needs wss:// and --ca")
    } else {
        has("WebSocket handshake failed").then_some("Is this the port for clients?")
    }
}

/// Asks a node's admin listener for its status.
pub async fn ask_admin(admin: &AdminClient) -> Result<(), ReachError> {
    match admin.status().await {
        // The token may have another role, which is enough for this run.
        Ok(_) | Err(AdminError::Refused { .. }) => Ok(()),
        Err(error @ AdminError::Unauthorized { .. }) => {
            Err(ReachError::Credentials(format!("{error}: check --admin-token")))
        }
        Err(error) => Err(ReachError::Node(format!("{:#}. Check --admin and --ca", anyhow::Error::from(error)))),
    }
}

/// Succeeds if any node lets a user in.
pub(crate) async fn any_node(target: &ClusterAccess) -> Result<(), ReachError> {
    let logins = (0..target.urls.len()).map(|node| Box::pin(log_in(target, node, Progress::Silent)));
    select_ok(logins).await.map(drop)
}

/// Runs a check that needs this node. Ends it with the reason as soon as the node is lost, or at Ctrl-C.
pub(crate) async fn while_there<T>(
    target: &ClusterAccess,
    node: usize,
    check: impl Future<Output = Result<T, String>>,
) -> Result<T, String> {
    let watched = async {
        tokio::select! {
            done = Box::pin(check) => done,
            error = lost(target, node) => Err(error.to_string()),
        }
    };
    interrupt::unless(interrupt::is_urgent, watched).await?
}

/// Returns once the node cannot be used.
pub(crate) async fn lost(target: &ClusterAccess, node: usize) -> ReachError {
    loop {
        let (_client, mut events) = match log_in(target, node, Progress::Silent).await {
            Ok(connected) => connected,
            Err(error) => return error,
        };
        while events.next().await.is_some_and(|event| !matches!(event, ClientEvent::Disconnected { .. })) {}
    }
}

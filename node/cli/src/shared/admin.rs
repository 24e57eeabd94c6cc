//! Connects to the admin listeners of nodes, and explains their errors.

use std::path::{Path, PathBuf};

use chat::ids::AppId;
use clap::Args;
use node_control::client::{AdminClient, AdminError};
use node_control::local::LocalCluster;
use node_control::status::NodeStatus;
use security::addresses::local_address;
use security::data::nearest::did_you_mean;

use super::files::{load_config, read_file, read_secret};
use super::output::eprint;
use crate::{Code, CommandFailure, Exit};

/// The running nodes that a command asks.
#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("target").required(true).args(["dir", "config", "admin"])))]
pub(crate) struct NodesArgs {
    /// Cluster directory, made by `cluster init`. The command asks all its nodes
    #[arg(long)]
    pub(crate) dir: Option<PathBuf>,
    /// Configuration of the node to ask
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// URL of a node's admin listener
    #[arg(long, value_name = "URL", requires = "ca", requires = "token_file")]
    pub(crate) admin: Option<String>,
    /// Certificate authority of the cluster (PEM)
    #[arg(long, value_name = "FILE", requires = "admin")]
    pub(crate) ca: Option<PathBuf>,
    /// File with your token, made by `campanile staff add` [default: the root account's, from the configuration]
    #[arg(long, value_name = "FILE", conflicts_with = "dir")]
    pub(crate) token_file: Option<PathBuf>,
}

/// A node that refuses the token runs, so its answer says more than that another one is down.
pub(crate) fn more_telling(earlier: Option<AdminError>, later: Option<AdminError>) -> Option<AdminError> {
    if matches!(earlier, Some(AdminError::Unauthorized { .. })) { earlier } else { later.or(earlier) }
}

pub(crate) fn targets(args: &NodesArgs) -> Result<Vec<(String, AdminClient)>, CommandFailure> {
    if let Some(dir) = &args.dir {
        let cluster = LocalCluster::open(dir).map_err(|error| CommandFailure::of_file(&error))?;
        let of = |node| Ok((cluster.admin_url(node)?, cluster.admin(node)?));
        let targets: Result<_, node_control::local::LocalError> = cluster.nodes().into_iter().map(of).collect();
        return targets.map_err(|error| CommandFailure::of_file(&error));
    }
    if let Some(path) = &args.config {
        return Ok(vec![client_from_config(path, args.token_file.as_deref())?]);
    }
    let (Some(url), Some(ca), Some(token)) = (&args.admin, &args.ca, &args.token_file) else {
        return Err(CommandFailure::new(Code::Argument, Exit::Usage, "--admin needs --ca and --token-file"));
    };
    Ok(vec![(url.clone(), admin_client(url, &read_file(ca)?, &read_secret(token)?)?)])
}

/// Returns the first node that answers, and its status.
pub(crate) async fn reachable_node(args: &NodesArgs) -> Result<(AdminClient, NodeStatus), CommandFailure> {
    let mut last_error: Option<AdminError> = None;
    for (_, admin) in targets(args)? {
        match admin.status().await {
            Ok(status) => return Ok((admin, status)),
            Err(error) => last_error = more_telling(last_error, Some(error)),
        }
    }
    Err(last_error.map_or_else(
        || CommandFailure::new(Code::Argument, Exit::Usage, "no node to ask"),
        |error| admin_failure(&error),
    ))
}

/// Connects to the node that a configuration describes. Without a token file, the root account is used.
pub(crate) fn client_from_config(
    path: &Path,
    token_file: Option<&Path>,
) -> Result<(String, AdminClient), CommandFailure> {
    let config = load_config(path)?;
    let url = format!("https://{}", local_address(config.admin.listen));
    let token = read_secret(token_file.unwrap_or(&config.admin.token_file))?;
    Ok((url.clone(), admin_client(&url, &read_file(&config.peer.ca)?, &token)?))
}

pub(crate) fn admin_client(url: &str, ca: &[u8], token: &str) -> Result<AdminClient, CommandFailure> {
    AdminClient::new(url, ca, token)
        .map_err(|error| CommandFailure::new(Code::Argument, Exit::Configuration, error.to_string()).because(&error))
}

/// Warns of a name that is not among the known ones, where a command succeeds with it.
pub(crate) fn warn_unknown<'a>(kind: &str, name: &str, known: impl Iterator<Item = &'a str>) {
    let known: Vec<&str> = known.collect();
    if !known.contains(&name) {
        eprint(format_args!("warning: there is no {kind} {name}{}", did_you_mean(name, &known)));
    }
}

/// For commands that find nothing in an app that does not exist.
pub(crate) async fn warn_unknown_app(admin: &AdminClient, app: &str) {
    // The admin of an app may not list the others, and the attempt would be recorded.
    if let Ok(id) = app.parse::<AppId>()
        && admin.app(&id).await.is_ok()
    {
        return;
    }
    if let Ok(apps) = admin.list_apps().await {
        warn_unknown("app", app, apps.iter().map(|info| info.app.as_str()));
    }
}

impl From<AdminError> for CommandFailure {
    fn from(error: AdminError) -> Self {
        admin_failure(&error)
    }
}

pub(crate) const TOKEN_ADVICE: &str = "use this cluster's admin.token, or a staff token that is neither revoked nor expired; \
    if the root token was replaced on another node: campanile cluster root-token --from FILE";

/// Explains an error of the admin listener to the operator.
pub(crate) fn admin_failure(error: &AdminError) -> CommandFailure {
    let message = error.to_string();
    match error {
        AdminError::Refused { problem } => CommandFailure {
            number: problem.code,
            exit: Exit::Refused,
            message: format!("{}: {}", problem.name, problem.message),
            details: Vec::new(),
            next: None,
        },
        AdminError::Unauthorized { .. } => {
            CommandFailure::new(Code::AdminToken, Exit::Refused, message).next(TOKEN_ADVICE)
        }
        AdminError::Timeout { .. } => CommandFailure::new(Code::AdminUnreachable, Exit::Unreachable, message)
            .next("is the node running, and does it reach a majority of the nodes? campanile cluster status"),
        AdminError::Form { .. } => CommandFailure::new(Code::AdminForm, Exit::Failed, message)
            .next("use the `campanile` of the version that the node runs"),
        AdminError::Url { .. } | AdminError::Ca => CommandFailure::new(Code::Argument, Exit::Configuration, message),
        _ => CommandFailure::new(Code::AdminUnreachable, Exit::Unreachable, message)
            .because(error)
            .next("is the node running? campanile node start --config FILE"),
    }
}

//! `campanile node join`.

use std::io::Read;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, ToSocketAddrs, UdpSocket};
use std::path::PathBuf;

use chat::errors::ErrorCode;
use node_base::quoting::shell_quoted;
use node_control::client::AdminError;
use node_control::init::join::{JoinOptions, JoinedNode, NodeJoinError, join as join_cluster};
use node_control::join_token::NodeJoinToken;
use security::text_files::{decode_text, read_text};
use serde_json::json;

use super::args::NodeJoinArgs;
use crate::shared::admin::{admin_failure, client_from_config};
use crate::shared::cluster_nodes::ClusterNodes;
use crate::shared::output::{eprint, print, print_json};
use crate::shared::set_aside::EarlierNode;
use crate::shared::{copies, installed};
use crate::{Code, CommandFailure, Exit};

pub(crate) async fn join(args: NodeJoinArgs) -> Result<(), CommandFailure> {
    let text = token_text(&args)?;
    let token = NodeJoinToken::decode(&text).map_err(|error| {
        CommandFailure::new(Code::Argument, Exit::Usage, error.to_string())
            .next("campanile cluster join-token creates one, on a machine that has the cluster's admin token")
    })?;
    let host = args.host.or_else(|| own_address(&token)).unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST));
    let NodeJoinArgs { bind, name, port, zone, .. } = args;
    let is_packaged = args.dir.is_none();
    let (dir, config) = joining_paths(args.dir, args.config)?;
    // With --dir, the operator says where everything goes, and nothing is put aside.
    let earlier = match config.as_ref().filter(|_| is_packaged) {
        Some(config) => EarlierNode::set_aside(config, args.replace).await?,
        None => None,
    };
    let options = JoinOptions { dir, host, bind, name, port, zone, token, config };
    let joined = match join_cluster(&options).await {
        Ok(joined) => joined,
        Err(error) => {
            earlier.iter().for_each(EarlierNode::bring_back);
            return Err(join_failure(&error));
        }
    };
    let restart = options.config.as_deref().and_then(installed::restart_command);
    let config = shell_quoted(joined.config.display()).to_string();
    let wait_command = format!("campanile cluster status --config {config} --wait");
    for lack in &joined.lacks {
        eprint(format_args!("warning: copy these settings of the cluster from another node: {lack}"));
    }
    if args.json {
        print_json(&json!({
            "node": joined.node,
            "cluster": joined.cluster,
            "config": joined.config,
            "client": joined.addresses.client,
            "peer": joined.addresses.peer,
            "admin": joined.addresses.admin,
        }));
    } else {
        print(format_args!("node {} of cluster {} is in {}", joined.node, joined.cluster, options.dir.display()));
        earlier.iter().for_each(|earlier| print(earlier.report()));
        print(format_args!(
            "others reach it at {} (nodes) and {} (clients)",
            joined.addresses.peer, joined.addresses.client
        ));
        print(format_args!("next: {}", restart.unwrap_or_else(|| format!("campanile node start --config {config}"))));
        if !args.wait {
            print(format_args!("then: {wait_command} returns once every shard and file has its copies"));
        }
    }
    if args.wait {
        copies::wait(&mut joined_cluster(&joined, &options.token)?, &format!("{wait_command} continues to wait"))
            .await?;
        if !args.json {
            print(format_args!("node {} is active, and every shard and file has its copies", joined.node));
        }
    }
    Ok(())
}

/// The node's directory, and its configuration if that is elsewhere.
fn joining_paths(dir: Option<PathBuf>, config: Option<PathBuf>) -> Result<(PathBuf, Option<PathBuf>), CommandFailure> {
    if let Some(dir) = dir {
        return Ok((dir, config));
    }
    let (installed_config, dir) = installed::joining_paths().ok_or_else(|| {
        let message = "no package of Campanile is installed on this machine, so the node needs a directory";
        CommandFailure::new(Code::Argument, Exit::Usage, message).next("--dir DIR names one to create")
    })?;
    Ok((dir, Some(config.unwrap_or(installed_config))))
}

/// The address from which this machine reaches the cluster: the cluster reaches it there, too.
fn own_address(token: &NodeJoinToken) -> Option<IpAddr> {
    let nodes = token.admin.iter().filter_map(|admin| admin.to_socket_addrs().ok()).flatten();
    let route = |node: std::net::SocketAddr| {
        let any = if node.is_ipv4() { IpAddr::V4(Ipv4Addr::UNSPECIFIED) } else { Ipv6Addr::UNSPECIFIED.into() };
        // This sends nothing: the system looks up the route.
        let socket = UdpSocket::bind((any, 0)).ok()?;
        socket.connect(node).ok()?;
        Some(socket.local_addr().ok()?.ip())
    };
    nodes.into_iter().find_map(route)
}

/// Whether only programs on the cluster's own machine can use the token.
pub(crate) fn is_local(token: &NodeJoinToken) -> bool {
    token.admin.iter().all(|admin| admin.parse().is_ok_and(|admin: std::net::SocketAddr| admin.ip().is_loopback()))
}

/// The new node and those that accepted it, because the new one may not run yet.
fn joined_cluster(joined: &JoinedNode, token: &NodeJoinToken) -> Result<ClusterNodes, CommandFailure> {
    let (url, admin) = client_from_config(&joined.config, None)?;
    let mut nodes: Vec<_> = Vec::new();
    for other in &token.admin {
        let other = format!("https://{other}");
        nodes.push((other.clone(), admin.for_node(&other)?));
    }
    nodes.push((url, admin));
    Ok(ClusterNodes::new(nodes))
}

fn token_text(args: &NodeJoinArgs) -> Result<String, CommandFailure> {
    let Some(path) = &args.token_file else { return Ok(args.token.clone().unwrap_or_default()) };
    let read = if path.as_os_str() == "-" {
        let mut text = Vec::new();
        std::io::stdin().read_to_end(&mut text).and_then(|_| decode_text(&text))
    } else {
        read_text(path)
    };
    read.map_err(|error| CommandFailure::unreadable(path, &error))
}

fn join_failure(error: &NodeJoinError) -> CommandFailure {
    match error {
        NodeJoinError::Refused(AdminError::Refused { problem }) if problem.code == ErrorCode::Forbidden.number() => {
            CommandFailure {
                number: problem.code,
                ..CommandFailure::new(Code::Init, Exit::Refused, problem.message.clone())
            }
            .next("campanile --version shows which release this is")
        }
        NodeJoinError::Refused(error @ AdminError::Refused { problem })
            if problem.code == ErrorCode::LimitReached.number() =>
        {
            admin_failure(error).next("campanile node remove makes room for another node")
        }
        NodeJoinError::Refused(error) => admin_failure(error).next("campanile cluster join-token creates a new token"),
        NodeJoinError::Unreachable(_) => {
            CommandFailure::new(Code::AdminUnreachable, Exit::Unreachable, error.to_string()).because(error).next(
                "the token names the admin listeners: are they reachable from this machine? If the cluster is on a \
                 loopback address, first run campanile node listen",
            )
        }
        NodeJoinError::Answer(_) => CommandFailure::new(Code::AdminForm, Exit::Failed, error.to_string())
            .next("use the `campanile` of the version that the cluster runs"),
        NodeJoinError::Init(error) => CommandFailure::new(Code::Init, Exit::Failed, error.to_string())
            .because(error)
            .next("campanile node join --help"),
    }
}

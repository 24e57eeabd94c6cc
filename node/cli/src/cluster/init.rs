//! `campanile cluster init`.

use std::path::Path;

use chat::limits::SHARDS_DEFAULT;
use serde_json::json;

use super::args::InitArgs;
use crate::shared::output::{print_result, table};
use crate::{Code, CommandFailure, Exit};
use node_base::quoting::shell_quoted;
use node_control::init::{Created, InitError, InitOptions, MAIN_APP, create};

/// A node leads whole shards, so fewer would load the nodes unevenly.
const SHARDS_PER_NODE: u16 = 4;

pub(crate) fn run(args: InitArgs) -> Result<(), CommandFailure> {
    let options = InitOptions {
        dir: args.dir,
        nodes: args.nodes,
        shards: args.shards.unwrap_or(SHARDS_DEFAULT.max(args.nodes.saturating_mul(SHARDS_PER_NODE))),
        port: args.port,
        hosts: args.host,
        client_tls: true,
        level: args.level,
        copies: args.copies,
        config: args.config,
    };
    let created = create(&options).map_err(|error| failure(&error, &options.dir))?;
    print_result(args.json, &summary(&created), || report(&created, options.shards))
}

fn failure(error: &InitError, dir: &Path) -> CommandFailure {
    let message = error.to_string();
    match error {
        InitError::Exists { .. } => CommandFailure::new(Code::DirectoryExists, Exit::Failed, message)
            .detail("nothing was changed: a cluster's keys and data are never overwritten")
            .next(
                "name another --dir, or start the existing cluster: campanile node start --config DIR/node-1/campanile.toml",
            ),
        InitError::Nodes { .. }
        | InitError::Shards { .. }
        | InitError::Hosts { .. }
        | InitError::Port { .. }
        | InitError::Unreachable { .. }
        | InitError::ConfigWithManyNodes
        | InitError::Plaintext => {
            CommandFailure::new(Code::Argument, Exit::Usage, message).next("campanile cluster init --help")
        }
        _ => CommandFailure::new(Code::Init, Exit::Failed, format!("cannot create a cluster in {}", dir.display()))
            .because(error)
            .detail("nothing is left behind"),
    }
}

fn summary(created: &Created) -> serde_json::Value {
    let nodes: Vec<_> = (1..)
        .zip(&created.addresses)
        .map(|(node, addresses)| {
            json!({
                "node": node,
                "config": created.layout.config(node),
                "client": format!("wss://{}", addresses.client),
                "peer": addresses.peer,
                "admin": format!("https://{}", addresses.admin),
            })
        })
        .collect();
    json!({
        "cluster": created.cluster,
        "ca": created.layout.ca(),
        "admin_token_file": created.layout.admin_token(),
        "app_key_file": created.layout.app_key(MAIN_APP),
        "nodes": nodes,
    })
}

fn report(created: &Created, shards: u16) -> String {
    let layout = &created.layout;
    let head = ["node", "clients", "peers", "admin"].map(str::to_owned).to_vec();
    let rows = (1..).zip(&created.addresses).map(|(node, addresses): (u64, _)| {
        vec![node.to_string(), addresses.client.to_string(), addresses.peer.to_string(), addresses.admin.to_string()]
    });
    let rows: Vec<_> = std::iter::once(head).chain(rows).collect();
    let starts: Vec<_> = (1..)
        .zip(&created.addresses)
        .map(|(node, _)| format!("  campanile node start --config {}", shell_quoted(layout.config(node).display())))
        .collect();
    format!(
        "cluster {} with {} node(s) and {shards} shards is in {}\n\n{}\n\n\
         {}  certificate that clients and operators trust\n\
         {}  signs user tokens of app {MAIN_APP}; store it on the app's servers\n\
         {}  gives access to operators; keep it secret\n\
         {}  can create new nodes of this cluster; keep it offline\n\n\
         next, each in its own terminal or on its own machine:\n{}\nthen:\n  campanile cluster status --dir {}",
        created.cluster,
        created.addresses.len(),
        layout.dir().display(),
        table(&rows),
        layout.ca().display(),
        layout.app_key(MAIN_APP).display(),
        layout.admin_token().display(),
        layout.ca_key().display(),
        starts.join("\n"),
        shell_quoted(layout.dir().display()),
    )
}

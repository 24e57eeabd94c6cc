//! `campanile node listen`.

use std::path::Path;

use serde_json::json;

use super::args::NodeListenArgs;
use crate::shared::installed;
use crate::shared::output::print_result;
use crate::{Code, CommandFailure, Exit};
use node_control::init::RenewError;
use node_control::init::listen::{ListenError, ListenOptions, Listening, listen};

pub(crate) fn run(args: &NodeListenArgs) -> Result<(), CommandFailure> {
    let options = ListenOptions { host: args.on, bind: args.bind };
    let listening = listen(&args.config, options).map_err(|error| failure(&error))?;
    let Listening { addresses, changed, .. } = &listening;
    let result = json!({
        "changed": changed, "client": addresses.client, "peer": addresses.peer, "admin": addresses.admin,
    });
    print_result(args.json, &result, || report(&args.config, &listening))
}

fn report(config: &Path, listening: &Listening) -> String {
    let Listening { addresses, clients_before, .. } = listening;
    let peer = addresses.peer;
    if !listening.changed {
        return format!(
            "the node is already configured to listen on {}\nif it was not restarted since: {}",
            peer.ip(),
            restart(config)
        );
    }
    let mut text = format!(
        "once it is started again, the node serves clients at {}, other nodes at {peer} and operators at {}",
        addresses.client, addresses.admin
    );
    if listening.clients_stay {
        text += "\nclients are served without TLS, so their listener stays on this machine's loopback address";
    } else if addresses.client != *clients_before {
        text += &format!("\na proxy or a program that uses {clients_before} needs the new address");
    }
    if listening.separate_client_certificate {
        text += "\nclients get a certificate of its own, which was not changed";
    }
    let ports = [addresses.client, peer, addresses.admin].map(|address| address.port().to_string()).join(", ");
    format!(
        "{text}\nnext: {}\nthen: let the other nodes through this machine's firewall (TCP ports {ports}), and invite them: \
         campanile cluster join-token",
        restart(config)
    )
}

/// How the node gets its new configuration.
fn restart(config: &Path) -> String {
    installed::restart_command(config).unwrap_or_else(|| "stop the node, and start it again".to_owned())
}

fn failure(error: &ListenError) -> CommandFailure {
    let message = error.to_string();
    match error {
        ListenError::Address(_) => CommandFailure::new(Code::Argument, Exit::Usage, message),
        ListenError::NotHere { .. } => CommandFailure::new(Code::Argument, Exit::Usage, message)
            .because(error)
            .next("ip address lists this machine's addresses; in a container with published ports, add --bind 0.0.0.0"),
        ListenError::Unusable { problems, .. } => problems
            .iter()
            .fold(CommandFailure::new(Code::Configuration, Exit::Configuration, message), CommandFailure::detail)
            .detail("nothing was changed"),
        ListenError::Unchanged { .. } => CommandFailure::new(Code::Configuration, Exit::Configuration, message)
            .detail("nothing was changed")
            .next("unset variables such as CAMPANILE_CLIENT__LISTEN, which override the configuration"),
        ListenError::Renew(RenewError::NoAuthority(_)) => CommandFailure::of_file(error)
            .detail("nothing was changed")
            .next("give the node the authority's key again: see [keys] ca_key"),
        _ => CommandFailure::of_file(error).detail("nothing was changed"),
    }
}

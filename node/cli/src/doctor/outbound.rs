//! `campanile doctor --outbound`: tries the services that a node calls. The running node tries them itself: its network,
//! proxy and user may differ from those of this command. Without it, only the services in the configuration are known.

use std::path::Path;

use node_base::config::NodeConfig;
use node_base::quoting::shell_quoted;
use node_control::status::{ONLY_OWN_DOMAIN, TriedService};

use super::finding::Finding;
use crate::shared::admin::client_from_config;
use crate::shared::files::load_config;
use crate::{Code, CommandFailure, Exit, Server};

const OUTBOUND: &str = "outbound";

pub(super) async fn examine(path: &Path, server: Server) -> Result<Vec<Finding>, CommandFailure> {
    let config = load_config(path)?;
    let shown = shell_quoted(path.display());
    let (services, is_running) = match ask_node(path).await {
        Ok(services) => (services, true),
        Err(failure) if failure.exit == Exit::Unreachable => (try_from_here(&config, server).await?, false),
        Err(failure) => return Err(failure),
    };
    let mut findings: Vec<Finding> = services.iter().map(|service| judge(service, &shown)).collect();
    if !is_running {
        let found = "the node is not running: tried from this command, without the services that apps use";
        findings.push(Finding::warning(OUTBOUND, found, format!("campanile node start --config {shown}")));
    }
    if services.is_empty() {
        findings.push(Finding::ok(OUTBOUND, "the node calls no service"));
    }
    findings.sort_by_key(|finding| finding.severity);
    Ok(findings)
}

async fn ask_node(path: &Path) -> Result<Vec<TriedService>, CommandFailure> {
    let (_, admin) = client_from_config(path, None)?;
    Ok(admin.patient().try_outbound().await?)
}

async fn try_from_here(config: &NodeConfig, server: Server) -> Result<Vec<TriedService>, CommandFailure> {
    (server.try_settings)(config).await.map_err(|why| CommandFailure::new(Code::Argument, Exit::Configuration, why))
}

fn judge(service: &TriedService, config: &str) -> Finding {
    let TriedService { purpose, service, works, answer, settings } = service;
    let finding = match works {
        // No problem, because all users may have addresses in that domain.
        true if answer.contains(ONLY_OWN_DOMAIN) => {
            let next = format!("to reach other domains, check `user` and `password_file` in {settings}");
            Finding::warning(OUTBOUND, purpose.clone(), next)
        }
        true => Finding::ok(OUTBOUND, purpose.clone()),
        false => {
            let next = match settings.split_once(' ') {
                // A command of one app.
                Some(("campanile", _)) => format!("{settings} --config {config}"),
                Some(("[calls]", _)) => "see \"Check the relay\" in docs/operate/calls.md".to_owned(),
                _ => format!("compare {settings} in the configuration with that service, then restart the node"),
            };
            Finding::problem(OUTBOUND, purpose.clone(), next)
        }
    };
    // The answer often begins with the name of the service.
    let about = if answer.contains(service.as_str()) { answer.clone() } else { format!("{service} {answer}") };
    finding.about(about)
}

#[cfg(test)]
mod tests {
    use super::super::finding::listing;
    use super::*;

    #[test]
    fn what_answers_and_what_does_not_is_said_in_a_line_each() {
        let tried = |purpose: &str, service: &str, works, answer: &str, settings: &str| {
            let [purpose, service, answer, settings] = [purpose, service, answer, settings].map(str::to_owned);
            judge(&TriedService { purpose, service, works, answer, settings }, "node.toml")
        };
        let refused = "the mail server a.example:465 speaks STARTTLS: set `starttls = true` in [notify.mail]";
        let findings = [
            tried("mail", "a.example:465", false, refused, "[notify.mail]"),
            tried("webhook x of main", "b.example", false, "answers 502 Bad Gateway", "campanile hooks test main x"),
            tried("mail", "d.example:25", true, "accepts the sender, but only mail for d.example", "[notify.mail]"),
            tried("incident notices", "c.example", true, "is reachable: answers 405", "[notify]"),
        ];
        let expected = "\
problem  outbound  mail: the mail server a.example:465 speaks STARTTLS: set `starttls = true` in [notify.mail]
                   next: compare [notify.mail] in the configuration with that service, then restart the node
problem  outbound  webhook x of main: b.example answers 502 Bad Gateway
                   next: campanile hooks test main x --config node.toml
warning  outbound  mail: d.example:25 accepts the sender, but only mail for d.example
                   next: to reach other domains, check `user` and `password_file` in [notify.mail]
ok       outbound  incident notices: c.example is reachable: answers 405";
        assert_eq!(listing(&findings), expected);
    }
}

//! Checks that the node knows its clients' addresses, and that the limits for them fit a public service.

use std::net::IpAddr;

use node_base::config::NodeConfig;
use security::addresses::SharedAddress;

use super::finding::Finding;
use super::network::host_of;

const CLIENTS: &str = "clients";
const RATES: &str = "rate limits";
/// More logins a second than all users behind one address need.
const LOGINS_MAX: u32 = 200;

/// `shared` is the address that stands for most clients, if the running node has found one.
pub(super) fn judge(config: &NodeConfig, shared: Option<&SharedAddress>) -> Option<Finding> {
    let SharedAddress { address, users, of_users, names_clients } = shared?;
    let finding = if *names_clients {
        let mut proxies: Vec<String> = config.client.proxies.iter().map(|net| net.trunc().to_string()).collect();
        proxies.push(address.to_string());
        let found = "clients come through a proxy that is not configured: limits and rules treat them as one client";
        let next = format!("if it is yours, set [client] proxies = {proxies:?}, and restart the node");
        Finding::warning(CLIENTS, found, next)
    } else {
        let found = format!(
            "{users} of {of_users} users come from one private address: a gateway hides their own, and limits treat them as one client"
        );
        let next = "make the gateway preserve client addresses (containers: --network host), or put a proxy in \
                    front: docs/operate/proxy.md";
        Finding::warning(CLIENTS, found, next)
    };
    Some(finding.about(address.to_string()))
}

/// The defaults only stop a client that is out of control. On the Internet they allow too many password attempts.
pub(super) fn judge_rates(config: &NodeConfig) -> Option<Finding> {
    let logins = config.rates.logins_per_ip;
    let is_wide = logins == 0 || logins > LOGINS_MAX;
    let found = match logins {
        0 => "one address may try any number of logins".to_owned(),
        logins => format!("one address may try {logins} logins a second"),
    };
    let next = "for a service on the Internet, set [rates] logins_per_ip = 20 and requests_per_user = 50, and restart the node";
    (is_wide && is_public(config)).then(|| Finding::warning(RATES, found, next))
}

/// True if clients on the Internet can probably reach the service.
fn is_public(config: &NodeConfig) -> bool {
    let is_public_ip = |ip: IpAddr| match ip.to_canonical() {
        IpAddr::V4(ip) => !(ip.is_private() || ip.is_loopback() || ip.is_link_local() || ip.is_unspecified()),
        IpAddr::V6(ip) => {
            !(ip.is_unique_local() || ip.is_loopback() || ip.is_unicast_link_local() || ip.is_unspecified())
        }
    };
    let is_public_host = |host: &str| match host.parse() {
        Ok(ip) => is_public_ip(ip),
        Err(_) => host.contains('.') && !LOCAL_NAMES.iter().any(|name| host.ends_with(name)),
    };
    is_public_ip(config.client.listen.ip()) || config.client.url.as_deref().map(host_of).is_some_and(is_public_host)
}

/// Names that the Internet does not have.
const LOCAL_NAMES: [&str; 6] = [".local", ".internal", ".lan", ".localhost", ".home.arpa", ".intranet"];

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::Path;

    use super::*;

    fn config(text: &str) -> NodeConfig {
        NodeConfig::parse(text, &BTreeMap::new(), Path::new("")).unwrap()
    }

    #[test]
    fn a_proxy_is_to_be_named_and_a_gateway_is_not() {
        let config = config("");
        let found = |names_clients| {
            let address = [172, 17, 0, 1].into();
            judge(&config, Some(&SharedAddress { address, users: 20, of_users: 20, names_clients })).unwrap()
        };
        let proxy = found(true);
        assert_eq!(proxy.about.as_deref(), Some("172.17.0.1"));
        let setting = r#"[client] proxies = ["127.0.0.1/32", "::1/128", "172.17.0.1"]"#;
        assert!(proxy.next.as_ref().is_some_and(|next| next.contains(setting)), "{proxy:?}");
        let gateway = found(false);
        assert!(gateway.found.starts_with("20 of 20 users") && !gateway.next.unwrap().contains("proxies ="));
        assert_eq!(judge(&config, None), None);
    }

    #[test]
    fn the_default_rates_are_for_a_local_network() {
        let warns = |client: &str, rates: &str| {
            judge_rates(&config(&format!("[client]\n{client}\n[rates]\n{rates}"))).is_some()
        };
        assert!(warns("url = \"wss://chat.example.org\"", "") && warns("listen = \"203.0.113.5:443\"", ""));
        assert!(!warns("url = \"wss://chat.example.org\"", "logins_per_ip = 20"));
        for local in ["", "listen = \"10.0.0.5:7411\"", "url = \"wss://chat.internal\"", "url = \"wss://10.0.0.5\""] {
            assert!(!warns(local, ""), "{local}");
        }
    }
}

//! Connections through a proxy on this machine, to names and addresses that only the proxy knows.

use std::sync::Mutex;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::super::guard::CallPurpose;
use super::*;
use crate::config::NodeConfig;

/// Says that it connects to whatever it is asked for, and is silent then.
struct Proxy {
    port: u16,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Proxy {
    /// `refused`: it answers so if it is asked for this address.
    async fn start(refused: &'static str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let requests = Arc::<Mutex<Vec<String>>>::default();
        let taken = requests.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let mut stream = BufReader::new(stream);
                let mut head = String::new();
                while !head.ends_with("\r\n\r\n") {
                    assert!(stream.read_line(&mut head).await.unwrap() > 0);
                }
                let to = head.split(' ').nth(1).unwrap().to_owned();
                let answer = if to == refused { "403 Forbidden" } else { "200 OK" };
                stream.write_all(format!("HTTP/1.1 {answer}\r\n\r\n").as_bytes()).await.unwrap();
                let user =
                    head.lines().find_map(|line| line.to_lowercase().starts_with("proxy-authorization").then_some("+"));
                taken.lock().unwrap().push(format!("{to}{}", user.unwrap_or_default()));
                // Until the caller goes.
                let _ = stream.read_to_end(&mut Vec::new()).await;
            }
        });
        Self { port, requests }
    }

    /// The addresses that it was asked for.
    fn requests(&self) -> Vec<String> {
        std::mem::take(&mut self.requests.lock().unwrap())
    }
}

/// Knows one name. 192.0.2.0/24 is never in use, so a call that went there directly would reach no host.
fn connector(proxy: &Proxy, no_proxy: &str) -> Connector {
    let mut config = NodeConfig::default();
    config.notify.private = vec!["192.0.2.0/24".parse().unwrap()];
    config.outbound.hosts = vec!["*.push.example".parse().unwrap()];
    let environment = |name: &str| match name {
        "HTTPS_PROXY" => Some(format!("http://ann:secret@127.0.0.1:{}", proxy.port)),
        "NO_PROXY" => Some(no_proxy.to_owned()),
        _ => None,
    };
    let lookup = |host: String, port| -> BoxFuture<'static, _> {
        let addresses = match host.as_str() {
            "hooks.example" => vec!["[2606:2800::1]:0", "192.0.2.1:0", "192.0.2.2:0"],
            "inside.example" => vec!["192.0.2.1:0", "10.0.0.1:0"],
            _ => return Box::pin(ready(Err(io::ErrorKind::NotFound.into()))),
        };
        let with_port = |address: &str| SocketAddr::new(address.parse::<SocketAddr>().unwrap().ip(), port);
        Box::pin(ready(Ok(addresses.into_iter().map(with_port).collect())))
    };
    let proxy = OutboundProxy::new(&config.outbound, environment).unwrap();
    Connector::with_lookup(Guard::new(&config, CallPurpose::Apps), proxy, PathBuf::new(), Arc::new(lookup))
}

async fn open(connector: &Connector, url: &str) -> Result<(), ConnectError> {
    let uri: Uri = url.parse().unwrap();
    let target = target(&uri);
    let proxy = connector.0.proxy.server_for(&target.host);
    connector.open(&uri, &target, proxy).await.map(drop)
}

#[tokio::test]
async fn a_proxy_is_asked_for_the_addresses_that_were_checked() {
    let proxy = Proxy::start("192.0.2.1:8443").await;
    let connector = connector(&proxy, "");
    open(&connector, "https://hooks.example:8443/x").await.unwrap();
    assert_eq!(proxy.requests(), ["192.0.2.1:8443+", "192.0.2.2:8443+"], "IPv4 first, and another one after a refusal");
    let refused = open(&connector, "https://inside.example/").await;
    assert!(matches!(refused, Err(ConnectError::NotPublic(_))), "{refused:?}");
    assert!(proxy.requests().is_empty(), "one of its addresses is private");
}

#[tokio::test]
async fn a_proxy_looks_up_the_hosts_that_are_named_and_no_others() {
    let proxy = Proxy::start("no.push.example:443").await;
    let connector = connector(&proxy, "");
    open(&connector, "https://eu.push.example/x").await.unwrap();
    assert_eq!(proxy.requests(), ["eu.push.example:443+"]);
    let refused = open(&connector, "https://unknown.example/").await;
    assert!(matches!(refused, Err(ConnectError::NotListed)) && proxy.requests().is_empty(), "{refused:?}");
    let refused = open(&connector, "https://no.push.example/").await.unwrap_err();
    assert!(refused.to_string().ends_with("refuses the connection: 403 Forbidden"), "{refused}");
}

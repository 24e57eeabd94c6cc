//! Lets a browser reach the nodes without a certificate warning: a small reverse proxy on loopback, in front of each node.
//!
//! A gateway passes requests on to its node over TLS, or to another one while that is down, as a load balancer does. It
//! answers two kinds itself: the secret links, which log a sample user in, and the list of nodes.
//!
//! **Invariant:** only requests for a loopback name are served. The owner of a public name can let it lead to this
//! machine, and the sample passwords are public.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{GroupId, UserId};
use chat::wire::Credentials;
use node_auth::signer::TokenSigner;
use node_control::local::LocalCluster;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::people::{AnyError, main_app};
use crate::shared::http_head::{HEADERS, closing_head, read_head};

/// A gateway prefers the port after its node's three.
const PORT_OFFSET: u16 = 3;
/// Pause after a connection could not be accepted, for example because too many files are open.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The gateways of all nodes. They serve until the program ends.
pub(super) struct Gateways {
    addresses: Vec<SocketAddr>,
    secret: String,
}

struct Gateway {
    /// The client listeners, that of the gateway's own node first.
    nodes: Vec<SocketAddr>,
    tls: TlsConnector,
    signer: TokenSigner,
    secret: String,
    group: Option<GroupId>,
}

#[derive(Debug, PartialEq, Eq)]
enum Route {
    ForeignHost,
    LogIn(UserId),
    /// It has the form of a link, but another secret.
    OldLink,
    NodeList,
    /// The head of the request, as the node gets it.
    Node(Vec<u8>),
}

impl Gateways {
    /// Links open the `group`, or else the list of conversations.
    pub(super) async fn start(cluster: &LocalCluster, group: Option<GroupId>) -> Result<Self, AnyError> {
        let mut random = [0; 12];
        getrandom::fill(&mut random)?;
        let secret = storage::hex(&random);
        let tls = connector(cluster.ca_pem())?;
        let signer = TokenSigner::new(main_app(), cluster.app_key_pem())?.for_many_devices();
        let listeners = cluster.nodes().into_iter().map(|node| cluster.config(node).map(|config| config.client.listen));
        let mut nodes = listeners.collect::<Result<Vec<_>, _>>()?;
        let mut addresses = Vec::new();
        for _ in 0..nodes.len() {
            let listener =
                match TcpListener::bind((Ipv4Addr::LOCALHOST, nodes[0].port().saturating_add(PORT_OFFSET))).await {
                    Ok(listener) => listener,
                    Err(_) => TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?,
                };
            addresses.push(listener.local_addr()?);
            let gateway = Gateway {
                nodes: nodes.clone(),
                tls: tls.clone(),
                signer: signer.clone(),
                secret: secret.clone(),
                group,
            };
            tokio::spawn(Arc::new(gateway).accept(listener));
            nodes.rotate_left(1);
        }
        Ok(Self { addresses, secret })
    }

    /// The link that logs the user in, at the node with this index. It is short, because a token would not fit in a line.
    pub(super) fn link(&self, node_index: usize, user: &UserId) -> String {
        format!("http://{}/{}/{user}", self.addresses[node_index], self.secret)
    }
}

fn connector(ca_pem: &[u8]) -> Result<TlsConnector, AnyError> {
    let mut roots = rustls::RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(ca_pem) {
        roots.add(certificate?)?;
    }
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = rustls::ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(Arc::new(builder.with_root_certificates(roots).with_no_client_auth()).into())
}

impl Gateway {
    async fn accept(self: Arc<Self>, listener: TcpListener) {
        loop {
            match listener.accept().await {
                Ok((browser, _)) => {
                    let gateway = self.clone();
                    // After an error the connection is closed, and the page tries again.
                    tokio::spawn(async move { drop(gateway.serve(browser).await) });
                }
                Err(_) => tokio::time::sleep(ACCEPT_PAUSE).await,
            }
        }
    }

    /// Serves one request.
    async fn serve(&self, mut browser: TcpStream) -> Result<(), AnyError> {
        browser.set_nodelay(true)?;
        let (route, body_start) = read_head(&mut browser, |received| route(received, &self.secret)).await?;
        let response = match route {
            Route::ForeignHost => {
                response("403 Forbidden", "content-type: text/plain", "Open this page at 127.0.0.1.\n")
            }
            Route::LogIn(user) => response("303 See Other", &format!("location: {}", self.page_of(&user)?), ""),
            Route::OldLink => {
                let text = "This link is from another run of the demo. Use one that the terminal shows now.\n";
                response("404 Not Found", "content-type: text/plain", text)
            }
            // The nodes' own addresses have certificates that the browser does not trust.
            Route::NodeList => response("200 OK", "content-type: application/json", r#"{"nodes":[]}"#),
            Route::Node(head) => {
                let mut node = self.connect().await?;
                node.write_all(&[head, body_start].concat()).await?;
                node.flush().await?;
                tokio::io::copy_bidirectional(&mut browser, &mut node).await?;
                return Ok(());
            }
        };
        Ok(browser.write_all(response.as_bytes()).await?)
    }

    fn page_of(&self, user: &UserId) -> Result<String, AnyError> {
        let Credentials::Token(token) = self.signer.credentials(user)? else {
            return Err("no token was signed".into());
        };
        let chat = self.group.map(|group| format!("&chat=g:{}", group.0)).unwrap_or_default();
        Ok(format!("/#user={}&token={token}{chat}", node_control::client::url_encode(user.as_str())))
    }

    async fn connect(&self) -> io::Result<TlsStream<TcpStream>> {
        for node in &self.nodes {
            if let Ok(stream) = TcpStream::connect(node).await {
                stream.set_nodelay(true)?;
                return self.tls.connect(node.ip().into(), stream).await;
            }
        }
        Err(io::ErrorKind::ConnectionRefused.into())
    }
}

/// Decides on a request, and returns the length of its head. `None` while the head is incomplete.
fn route(received: &[u8], secret: &str) -> Result<Option<(Route, usize)>, httparse::Error> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS];
    let mut request = httparse::Request::new(&mut headers);
    let httparse::Status::Complete(length) = request.parse(received)? else { return Ok(None) };
    let header = |name: &str| request.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name));
    let host = header("host").and_then(|host| str::from_utf8(host.value).ok()).unwrap_or_default();
    let path = request.path.unwrap_or_default();
    let linked_user = || path.strip_prefix(&format!("/{secret}/"))?.parse().ok();
    let is_like_secret = |part: &str| part.len() == secret.len() && part.bytes().all(|byte| byte.is_ascii_hexdigit());
    let route = if !matches!(host.split(':').next(), Some("127.0.0.1" | "localhost")) {
        Route::ForeignHost
    } else if let Some(user) = linked_user() {
        Route::LogIn(user)
    } else if path.split('/').nth(1).is_some_and(is_like_secret) {
        Route::OldLink
    } else if path == "/v1/nodes" {
        Route::NodeList
    } else if header("upgrade").is_some() {
        Route::Node(received[..length].to_vec())
    } else {
        Route::Node(closing_head(&request))
    };
    Ok(Some((route, length)))
}

fn response(status: &str, header: &str, body: &str) -> String {
    let length = body.len();
    format!(
        "HTTP/1.1 {status}\r\n{header}\r\ncache-control: no-store\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n{body}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn routed(path: &str, headers: &str) -> Route {
        route(format!("GET {path} HTTP/1.1\r\n{headers}\r\n\r\n").as_bytes(), "5ec2e7").unwrap().unwrap().0
    }

    #[test]
    fn only_the_secret_link_at_a_loopback_name_logs_in() {
        let alice = Route::LogIn(UserId::new("alice").unwrap());
        assert_eq!(routed("/5ec2e7/alice", "Host: 127.0.0.1:7414"), alice);
        assert_eq!(routed("/5ec2e7/alice", "host: localhost:8080"), alice);
        for path in ["/5ec2e8/alice", "/5ec2e7/"] {
            assert_eq!(routed(path, "Host: localhost"), Route::OldLink, "{path}");
        }
        for path in ["/alice", "//alice"] {
            assert!(matches!(routed(path, "Host: localhost"), Route::Node(_)), "{path}");
        }
        for host in ["Host: chat.example:7414", "Host: 127.0.0.1.example", "Accept: */*"] {
            assert_eq!(routed("/5ec2e7/alice", host), Route::ForeignHost, "{host}");
            assert_eq!(routed("/v1/connect", host), Route::ForeignHost, "{host}");
        }
    }

    #[test]
    fn a_connection_carries_one_request_or_a_websocket() {
        let passed = |text: &str| Route::Node(text.as_bytes().to_vec());
        assert_eq!(
            routed("/", "Connection: keep-alive\r\nHost: localhost"),
            passed("GET / HTTP/1.1\r\nHost: localhost\r\nconnection: close\r\n\r\n")
        );
        let upgrade = "Host: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket";
        assert_eq!(routed("/v1/connect", upgrade), passed(&format!("GET /v1/connect HTTP/1.1\r\n{upgrade}\r\n\r\n")));
        assert_eq!(route(b"GET / HTTP/1.1\r\nHo", "5ec2e7"), Ok(None));
    }

    #[test]
    fn a_mangled_request_logs_in_only_with_the_secret() {
        let requests = ["/5ec2e7/alice", "/"].map(|path| format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n"));
        crate::mangled::each(&requests.map(String::into_bytes), |input| {
            let Ok(Some((found, length))) = route(input, "5ec2e7") else { return false };
            if let Route::LogIn(user) = found {
                let head = String::from_utf8_lossy(&input[..length]);
                assert!(head.contains(&format!(" /5ec2e7/{user} ")) && head.contains("localhost"));
            }
            true
        });
    }
}

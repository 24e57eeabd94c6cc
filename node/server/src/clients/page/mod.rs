//! The chat page that every node serves beside its WebSocket endpoint, and the list of nodes that clients can use.
//!
//! The page is made of the custom elements of `client/chat`, which other sites load as `/kit.js`. `built` has both as
//! a bundle. The page loads nothing from other hosts, and the Content-Security-Policy enforces this. It includes
//! pictures of users, because the host of a picture would learn who looks at whom, and when. So the page shows pictures
//! of its own host, and initials instead of all others. Files of messages come from the cluster's nodes.

mod assets;
mod branding;
mod built;
mod manifest;

use std::net::IpAddr;
use std::sync::Arc;

use actix_web::http::header::ACCESS_CONTROL_ALLOW_ORIGIN;
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder, web};
use chat::ids::NodeId;
use cluster::Cluster;
use node_base::config::NodeConfig;
use node_base::net::http::get_or_head;
use serde::Serialize;

use crate::assets::{content_type, secure_response};
use crate::clients::node_addresses;

/// Browsers show the chat page without asking, which on a slow network takes seconds. The page then asks by itself
/// whether there is a newer one.
const PAGE_CACHE_CONTROL: &str = "private, max-age=604800";
/// Sites get a newer version at the first visit that follows one after five minutes.
const KIT_CACHE_CONTROL: &str = "public, max-age=300, stale-while-revalidate=604800";

/// An address where clients can connect: `GET /v1/nodes`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct NodeHint {
    pub node: NodeId,
    /// `wss://host:port/v1/connect`, or `ws://` where clients are served without TLS.
    pub url: String,
}

#[derive(Serialize)]
struct NodeHints<'a> {
    nodes: Vec<&'a NodeHint>,
}

/// State of the page's routes. It is created once per node, and its workers share it.
#[derive(Clone)]
pub struct ChatPage {
    config: Arc<NodeConfig>,
    /// Without it, the page knows only the nodes of the configuration.
    cluster: Option<Cluster>,
    /// Pages from any address of this machine may connect.
    allow_local_pages: bool,
}

impl ChatPage {
    pub fn new(config: &NodeConfig) -> Self {
        Self { config: Arc::new(config.clone()), cluster: None, allow_local_pages: config.client.local_pages }
    }

    /// Follows the nodes that join, move and leave.
    pub(crate) fn following(self, cluster: Cluster) -> Self {
        Self { cluster: Some(cluster), ..self }
    }

    fn nodes(&self) -> Vec<NodeHint> {
        let members = match &self.cluster {
            Some(cluster) => node_addresses::current(&self.config, cluster.peers()),
            None => self.config.members(),
        };
        let mut nodes: Vec<NodeHint> = Vec::new();
        for member in members {
            let Some(address) = self.config.client_url(&member) else { continue };
            let hint = NodeHint { node: member.id, url: format!("{address}{}", chat::wire::PATH) };
            // Several nodes behind one proxy have one address.
            if nodes.iter().all(|known| known.url != hint.url) {
                nodes.push(hint);
            }
        }
        nodes
    }

    /// Adds the page's routes to the client listener: `app.configure(page.routes())`.
    pub fn routes(&self) -> impl FnOnce(&mut web::ServiceConfig) + use<> {
        let page = web::Data::new(self.clone());
        move |config| {
            config
                .app_data(page)
                .route("/kit.js", get_or_head().to(kit))
                .route("/page/{file:.+}", get_or_head().to(file))
                .route("/worker.js", get_or_head().to(worker))
                .route("/push-worker.js", get_or_head().to(push_worker))
                .route("/manifest.json", get_or_head().to(manifest::manifest))
                .route("/app.json", get_or_head().to(branding::describe))
                .route("/logo", get_or_head().to(branding::logo))
                .route("/icons/{file}", get_or_head().to(manifest::icon))
                .route("/v1/nodes", get_or_head().to(nodes));
        }
    }

    /// The chat page. The page at the origin `framed_by` may show it in a frame.
    pub(crate) fn chat(&self, request: &HttpRequest, framed_by: Option<&str>) -> HttpResponse {
        // A site that is registered or removed must not have to wait for a cache.
        let cache_control = if request.query_string().contains("from=") { "no-cache" } else { PAGE_CACHE_CONTROL };
        assets::respond(self.html(framed_by), request, "index.html", cache_control)
    }

    /// The page for users' requests about their own data. The page at the origin `framed_by` may show it in a frame.
    pub(crate) fn my_data(&self, request: &HttpRequest, framed_by: Option<&str>) -> HttpResponse {
        assets::respond(self.html(framed_by), request, "my-data.html", "no-cache")
    }

    fn html(&self, framed_by: Option<&str>) -> HttpResponseBuilder {
        let unframed = policy(&self.nodes());
        let policy = match framed_by {
            Some(origin) => unframed.replace("frame-ancestors 'none'", &format!("frame-ancestors {origin}")),
            None => unframed,
        };
        secure_response(&policy, "text/html; charset=utf-8")
    }

    /// Any site may load scripts and styles: they are the same for all. Whether it may connect is decided at the login.
    fn public_file(&self, request: &HttpRequest, path: &str, cache_control: &'static str) -> HttpResponse {
        let mut response = secure_response(&policy(&self.nodes()), content_type(path));
        response.insert_header((ACCESS_CONTROL_ALLOW_ORIGIN, "*"));
        assets::respond(response, request, path, cache_control)
    }

    /// Returns true if a browser's `Origin` is the chat page of any node of this cluster, or a developer's own page.
    pub fn is_allowed_origin(&self, origin: &str) -> bool {
        // https goes with wss, http with ws.
        let is_node_origin =
            |hint: &NodeHint| origin_of(hint).is_some_and(|own| own.strip_prefix("ws") == origin.strip_prefix("http"));
        origin.starts_with("http")
            && (self.nodes().iter().any(is_node_origin) || self.allow_local_pages && is_local(origin))
    }

    /// Returns true if a page from `host`, the request's `Host`, is this node's own. On a developer's node no public name
    /// counts: its owner can let it lead to this machine, and the passwords of the example users are public.
    pub(crate) fn is_own_host(&self, host: &str) -> bool {
        let name = host_name(host);
        let is_address = name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        !self.allow_local_pages || is_address || name == "localhost" || name.ends_with(".localhost")
    }

    /// Returns true if a developer's page comes from the IP address at which its browser reaches this node, as
    /// `campanile dev --host` allows it. `host` is the request's `Host`. A name is not enough: its owner can let it lead
    /// anywhere.
    pub(crate) fn is_page_of_host(&self, origin: &str, host: Option<&str>) -> bool {
        let ip = |address| host_name(address).trim_matches(['[', ']']).parse::<IpAddr>().ok();
        self.allow_local_pages && ip(origin).is_some_and(|page| host.and_then(ip) == Some(page))
    }
}

/// `wss://host:port`, without a path.
fn origin_of(hint: &NodeHint) -> Option<&str> {
    let (path_start, _) = hint.url.match_indices('/').nth(2)?;
    Some(&hint.url[..path_start])
}

/// Removes the scheme and the port.
fn host_name(address: &str) -> &str {
    let host = address.split_once("://").map_or(address, |(_, host)| host);
    let port = host.rsplit_once(':').filter(|(_, port)| port.bytes().all(|c| c.is_ascii_digit()));
    port.map_or(host, |(name, _)| name)
}

/// Returns true if only this machine can reach `host`, which may have a scheme and a port.
fn is_local(host: &str) -> bool {
    let name = host_name(host);
    let ip = name.trim_matches(['[', ']']).parse::<IpAddr>();
    name == "localhost" || ip.is_ok_and(|ip| ip.is_loopback() || ip.is_unspecified())
}

/// Allows scripts and styles from this node only, and connections and files from the cluster's nodes only. A `blob:` is
/// a file that the user has chosen and not sent yet.
fn policy(nodes: &[NodeHint]) -> String {
    let sockets: String = nodes.iter().filter_map(origin_of).map(|origin| format!(" {origin}")).collect();
    let files = sockets.replace(" ws", " http");
    format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data: blob:{files}; \
         media-src 'self' blob:{files}; connect-src 'self'{sockets}{files}; base-uri 'none'; form-action 'none'; \
         manifest-src 'self'; frame-ancestors 'none'"
    )
}

async fn kit(page: web::Data<ChatPage>, request: HttpRequest) -> HttpResponse {
    page.public_file(&request, "kit.js", KIT_CACHE_CONTROL)
}

/// It lies beside the page, because a service worker controls only what is below its own folder.
async fn worker(page: web::Data<ChatPage>, request: HttpRequest) -> HttpResponse {
    page.public_file(&request, "worker.js", "no-cache")
}

async fn push_worker(page: web::Data<ChatPage>, request: HttpRequest) -> HttpResponse {
    page.public_file(&request, "push-worker.js", "no-cache")
}

async fn file(page: web::Data<ChatPage>, request: HttpRequest, name: web::Path<String>) -> HttpResponse {
    page.public_file(&request, &format!("page/{name}"), assets::FOREVER)
}

/// Returns the nodes that the client can reach: a loopback address of this machine means another machine to a remote
/// client.
async fn nodes(page: web::Data<ChatPage>, request: HttpRequest) -> HttpResponse {
    let local = is_local(request.connection_info().host());
    let is_reachable = |hint: &&NodeHint| local || origin_of(hint).is_none_or(|origin| !is_local(origin));
    let all = page.nodes();
    let nodes: Vec<&NodeHint> = all.iter().filter(is_reachable).collect();
    let body = serde_json::to_string(&NodeHints { nodes }).expect("ids and texts serialize");
    secure_response(&policy(&all), "application/json").body(body)
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use actix_web::http::header::{ACCEPT_ENCODING, ETAG, IF_NONE_MATCH};
    use actix_web::{App, test};

    use super::*;
    use node_base::config::MemberSection;

    fn three_nodes() -> ChatPage {
        let mut config = NodeConfig::default();
        config.cluster.members = (1..=3)
            .map(|id| MemberSection {
                id,
                peer: format!("127.0.0.1:{}", 7402 + 10 * id),
                client: (id < 3).then(|| format!("127.0.0.1:{}", 7401 + 10 * id)),
            })
            .collect();
        ChatPage::new(&config)
    }

    fn header(response: &HttpResponse, name: &str) -> String {
        response.headers().get(name).map(|value| value.to_str().unwrap().to_owned()).unwrap_or_default()
    }

    #[actix_web::test]
    async fn the_page_may_load_nothing_from_elsewhere_and_only_a_named_site_may_frame_it() {
        let page = three_nodes();
        let response = page.chat(&test::TestRequest::get().uri("/").to_http_request(), None);
        assert!(header(&response, "content-type").starts_with("text/html"));
        assert_eq!(header(&response, "cache-control"), PAGE_CACHE_CONTROL);
        let files = "https://127.0.0.1:7411 https://127.0.0.1:7421";
        for part in [
            "default-src 'none'; script-src 'self';".to_owned(),
            format!("connect-src 'self' wss://127.0.0.1:7411 wss://127.0.0.1:7421 {files};"),
            format!("img-src 'self' data: blob: {files};"),
            format!("media-src 'self' blob: {files};"),
            "frame-ancestors 'none'".to_owned(),
        ] {
            assert!(header(&response, "content-security-policy").contains(&part), "{part}");
        }
        let request = test::TestRequest::get().uri("/?from=https://shop.example").to_http_request();
        let framed = page.chat(&request, Some("https://shop.example"));
        assert!(header(&framed, "content-security-policy").ends_with("frame-ancestors https://shop.example"));
        assert_eq!(header(&framed, "cache-control"), "no-cache");
    }

    #[actix_web::test]
    async fn any_site_gets_the_kit_and_all_that_it_imports() {
        let app = test::init_service(App::new().configure(three_nodes().routes())).await;
        let kit = test::call_and_read_body(&app, test::TestRequest::get().uri("/kit.js").to_request()).await;
        let imports: Vec<&str> = std::str::from_utf8(&kit).unwrap().split('"').skip(1).step_by(2).collect();
        assert!(imports.len() > 1);
        for import in imports {
            let request = test::TestRequest::get().uri(import.trim_start_matches('.')).to_request();
            let response = test::call_service(&app, request).await;
            assert_eq!(response.status(), 200, "{import}");
            assert!(header(response.response(), "content-type").starts_with("text/javascript"));
            assert_eq!(header(response.response(), "x-content-type-options"), "nosniff");
            assert_eq!(header(response.response(), "access-control-allow-origin"), "*");
            assert_eq!(header(response.response(), "cache-control"), assets::FOREVER);
        }
    }

    #[actix_web::test]
    async fn clients_learn_the_nodes_that_tell_where_they_are() {
        let app = test::init_service(App::new().configure(three_nodes().routes())).await;
        let request = test::TestRequest::get().uri("/v1/nodes").to_request();
        let body: serde_json::Value = test::call_and_read_body_json(&app, request).await;
        let expected = serde_json::json!({ "nodes": [
            { "node": 1, "url": "wss://127.0.0.1:7411/v1/connect" },
            { "node": 2, "url": "wss://127.0.0.1:7421/v1/connect" },
        ]});
        assert_eq!(body, expected);
    }

    #[actix_web::test]
    async fn no_client_is_sent_to_what_only_the_node_itself_reaches() {
        let mut config = NodeConfig::default();
        let nodes_for = async |config: &NodeConfig, host: &'static str| {
            let app = test::init_service(App::new().configure(ChatPage::new(config).routes())).await;
            let request = test::TestRequest::get().uri("/v1/nodes").insert_header(("host", host)).to_request();
            let body: serde_json::Value = test::call_and_read_body_json(&app, request).await;
            body["nodes"].as_array().unwrap().iter().map(|node| node["url"].to_string()).collect::<Vec<_>>()
        };
        assert_eq!(nodes_for(&config, "127.0.0.1:7411").await, ["\"wss://127.0.0.1:7411/v1/connect\""]);
        assert!(nodes_for(&config, "chat.example.org").await.is_empty());
        config.client.url = Some("wss://chat.example.org".to_owned());
        assert_eq!(nodes_for(&config, "chat.example.org").await, ["\"wss://chat.example.org/v1/connect\""]);
        assert!(ChatPage::new(&config).is_allowed_origin("https://chat.example.org"));
        config.client.url = Some("wss://example.org/chat".to_owned());
        assert_eq!(nodes_for(&config, "example.org").await, ["\"wss://example.org/chat/v1/connect\""]);
        assert!(ChatPage::new(&config).is_allowed_origin("https://example.org"));
    }

    #[::core::prelude::v1::test]
    fn the_page_of_any_node_may_connect_to_this_one_and_no_other_page_may() {
        let page = three_nodes();
        assert!(page.is_allowed_origin("https://127.0.0.1:7411") && page.is_allowed_origin("https://127.0.0.1:7421"));
        for other in
            ["https://127.0.0.1:7431", "http://127.0.0.1:7411", "https://evil.example", "wss://127.0.0.1:7411", ""]
        {
            assert!(!page.is_allowed_origin(other), "{other}");
        }
    }

    #[::core::prelude::v1::test]
    fn a_developers_page_may_connect_from_any_local_address() {
        let mut config = NodeConfig::default();
        config.client.local_pages = true;
        let page = ChatPage::new(&config);
        for local in ["http://localhost:5173", "http://127.0.0.1:3000", "http://[::1]:8080", "https://localhost"] {
            assert!(page.is_allowed_origin(local) && !three_nodes().is_allowed_origin(local), "{local}");
        }
        for other in ["http://localhost.evil.example:5173", "https://evil.example", "http://192.0.2.1:3000", "null"] {
            assert!(!page.is_allowed_origin(other), "{other}");
        }
        let is_own = |origin, host| page.is_page_of_host(origin, Some(host));
        assert!(is_own("http://192.0.2.1:3000", "192.0.2.1:7400"));
        assert!(is_own("http://[2001:db8::1]:3000", "[2001:db8::1]:7400"));
        assert!(!is_own("http://192.0.2.2:3000", "192.0.2.1:7400") && !is_own("http://a.example:1", "a.example:2"));
        assert!(!three_nodes().is_page_of_host("http://192.0.2.1:3000", Some("192.0.2.1:7400")));
    }

    #[::core::prelude::v1::test]
    fn without_tls_the_page_comes_over_http() {
        let mut config = NodeConfig::default();
        config.client.tls = false;
        let page = ChatPage::new(&config);
        assert_eq!(page.nodes()[0].url, "ws://127.0.0.1:7411/v1/connect");
        assert!(page.is_allowed_origin("http://127.0.0.1:7411") && !page.is_allowed_origin("https://127.0.0.1:7411"));
    }

    #[actix_web::test]
    async fn files_are_compressed_for_those_who_accept_it_and_not_sent_to_those_who_have_them() {
        let app = test::init_service(App::new().configure(three_nodes().routes())).await;
        let get = async |path: &str, encodings: &str, known: &str| {
            let request = test::TestRequest::get().uri(path).insert_header((ACCEPT_ENCODING, encodings));
            test::call_service(&app, request.insert_header((IF_NONE_MATCH, known)).to_request()).await
        };
        let plain = get("/kit.js", "br, gzip;q=0", "\"another\"").await;
        assert_eq!(header(plain.response(), "content-encoding"), "");
        let etag = header(plain.response(), ETAG.as_str());
        let compressed = get("/kit.js", "gzip, deflate, br", "\"another\"").await;
        assert_eq!(header(compressed.response(), "content-encoding"), "gzip");
        let compressed = test::read_body(compressed).await;
        let mut text = Vec::new();
        flate2::read::GzDecoder::new(&compressed[..]).read_to_end(&mut text).unwrap();
        assert_eq!(text, test::read_body(plain).await);
        assert_eq!(get("/kit.js", "gzip", &etag).await.status(), 304);
        // No cache may keep this: during an upgrade the next node has the file.
        let missing = get("/page/none.js", "gzip", &etag).await;
        assert_eq!(missing.status(), 404);
        assert_eq!(header(missing.response(), "cache-control"), "");
    }
}

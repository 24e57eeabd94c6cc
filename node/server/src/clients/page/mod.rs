//! The chat page that every node serves beside its WebSocket endpoint, and the list of nodes that clients can use.
//!
//! The page has plain modules and style sheets without a build step, and `app.js` starts it. It uses the web client of
//! `client/js`, which is served under `/page/sdk/`. The page loads nothing from other hosts, and the
//! Content-Security-Policy enforces this. It includes pictures of users, because the host of a picture would learn who
//! looks at whom, and when. So the page shows pictures of its own host, and initials instead of all others. Files of
//! messages come from the cluster's nodes.

use std::net::IpAddr;
use std::sync::LazyLock;

use actix_web::http::header::LINK;
use actix_web::{HttpRequest, HttpResponse, web};
use chat::ids::NodeId;
use serde::Serialize;

use crate::config::NodeConfig;
use crate::net::http::assets::{Assets, COMMON, content_type, secure_response, texts, unless_cached, version};
use crate::net::http::get_or_head;

const HTML: &str = include_str!("index.html");
const MY_DATA: &str = include_str!("my-data/index.html");

/// Served under `/page/`.
const PAGE: Assets = texts![
    "",
    "account.js",
    "alerts.js",
    "app.js",
    "asks.js",
    "chinese.js",
    "compose.js",
    "connection.js",
    "consent.js",
    "conversation.css",
    "conversation.js",
    "details.js",
    "dialogs.js",
    "dom.js",
    "early.js",
    "entry.js",
    "files/about.js",
    "files/attachments.js",
    "files/files.css",
    "files/intake.js",
    "files/pictures.js",
    "files/player.js",
    "files/recorder.js",
    "files/save.js",
    "files/tray.js",
    "files/viewer.js",
    "find-people.js",
    "forms.js",
    "forward.js",
    "head.js",
    "language.js",
    "list.js",
    "login.js",
    "menu.js",
    "message.js",
    "my-data/chinese.js",
    "my-data/copies.js",
    "my-data/deletion.js",
    "my-data/devices.js",
    "my-data/my-data.css",
    "my-data/my-data.js",
    "my-data/privacy.js",
    "my-data/profile.js",
    "my-data/questions.js",
    "my-data/requests.js",
    "my-data/visit.js",
    "people.js",
    "scrolling.js",
    "style.css",
    "suggestions.js",
    "text.js",
    "time.js",
    "unusual.js",
    "words.js",
];

/// The web client, served under `/page/sdk/`.
const SDK: Assets = texts![
    "../../../../../client/js/src/",
    "changes.js",
    "client.js",
    "connector.js",
    "credentials.js",
    "device.js",
    "engine.js",
    "files.js",
    "index.js",
    "kept.js",
    "line.js",
    "link-previews.js",
    "options.js",
    "preview.js",
    "proof.js",
    "push.js",
    "storage.js",
    "uuid.js",
    "core/delivery.js",
    "core/drafts.js",
    "core/ids.js",
    "core/link-error.js",
    "core/link-live.js",
    "core/link-requests.js",
    "core/link-sha256.js",
    "core/link.js",
    "core/list.js",
    "core/message.js",
    "core/outbox.js",
    "core/people.js",
    "core/quotes.js",
    "core/requests.js",
    "core/store.js",
    "core/timeline.js",
    "core/uploads.js",
    "upload/boxes.js",
    "upload/clean.js",
    "upload/exif.js",
    "upload/film.js",
    "upload/heif.js",
    "upload/joined.js",
    "upload/jpeg.js",
    "upload/name.js",
    "upload/picture.js",
    "upload/player.js",
    "upload/png.js",
    "upload/prepare.js",
    "upload/preview.js",
    "upload/reader.js",
    "upload/request.js",
    "upload/tus.js",
    "upload/upload.js",
    "upload/webp.js",
];

/// Changes with any file. Browsers use it to check their copies.
static VERSION: LazyLock<String> = LazyLock::new(|| version((HTML, MY_DATA, PAGE, SDK, COMMON)));

/// Scripts that are no modules of the page's start.
const LAZY_MODULES: &[&str] = &[
    "/page/chinese.js",
    "/page/early.js",
    "/page/my-data/",
    "/page/sdk/device.js",
    "/page/sdk/files.js",
    "/page/sdk/link-previews.js",
    "/page/sdk/push.js",
    "/page/sdk/upload/",
];

/// All modules that the page needs at its start, so that a browser loads them at once, not one after the other.
static PRELOAD: LazyLock<String> = LazyLock::new(|| {
    let page = PAGE.iter().map(|(name, _)| format!("/page/{name}"));
    let sdk = SDK.iter().map(|(name, _)| format!("/page/sdk/{name}"));
    let is_preloaded =
        |path: &String| path.ends_with(".js") && !LAZY_MODULES.iter().any(|later| path.starts_with(later));
    let modules = page.chain(sdk).filter(is_preloaded);
    modules.map(|path| format!("<{path}>; rel=modulepreload")).collect::<Vec<_>>().join(", ")
});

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
#[derive(Debug, Clone)]
pub struct ChatPage {
    nodes: Vec<NodeHint>,
    policy: String,
    /// Pages from any address of this machine may connect.
    allow_local_pages: bool,
}

impl ChatPage {
    pub fn new(config: &NodeConfig) -> Self {
        let mut nodes: Vec<NodeHint> = Vec::new();
        for member in config.members() {
            let Some(address) = config.client_url(&member) else { continue };
            let hint = NodeHint { node: member.id, url: format!("{address}{}", chat::wire::PATH) };
            // Several nodes behind one proxy have one address.
            if nodes.iter().all(|known| known.url != hint.url) {
                nodes.push(hint);
            }
        }
        let policy = policy(&nodes);
        Self { nodes, policy, allow_local_pages: config.client.local_pages }
    }

    /// Adds the page's routes to the client listener: `app.configure(page.routes())`.
    pub fn routes(&self) -> impl FnOnce(&mut web::ServiceConfig) + use<> {
        let page = web::Data::new(self.clone());
        move |config| {
            config
                .app_data(page)
                .route("/", get_or_head().to(html))
                .route("/page/{file:.+}", get_or_head().to(file))
                .route("/v1/nodes", get_or_head().to(nodes));
        }
    }

    /// The page for users' requests about their own data. The page at the origin `framed_by` may show it in a frame.
    pub(crate) fn my_data(&self, request: &HttpRequest, framed_by: Option<&str>) -> HttpResponse {
        let policy = match framed_by {
            Some(origin) => self.policy.replace("frame-ancestors 'none'", &format!("frame-ancestors {origin}")),
            None => self.policy.clone(),
        };
        unless_cached(secure_response(&policy, "text/html; charset=utf-8"), request, &VERSION, MY_DATA)
    }

    /// Returns true if a browser's `Origin` is the chat page of any node of this cluster, or a developer's own page.
    pub fn is_allowed_origin(&self, origin: &str) -> bool {
        // https goes with wss, http with ws.
        let is_node_origin =
            |hint: &NodeHint| origin_of(hint).is_some_and(|own| own.strip_prefix("ws") == origin.strip_prefix("http"));
        origin.starts_with("http")
            && (self.nodes.iter().any(is_node_origin) || self.allow_local_pages && is_local(origin))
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

/// `wss://host:port`.
fn origin_of(hint: &NodeHint) -> Option<&str> {
    hint.url.strip_suffix(chat::wire::PATH)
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
         frame-ancestors 'none'"
    )
}

async fn html(page: web::Data<ChatPage>, request: HttpRequest) -> HttpResponse {
    asset(&page, &request, "text/html; charset=utf-8", HTML)
}

async fn file(page: web::Data<ChatPage>, request: HttpRequest, name: web::Path<String>) -> HttpResponse {
    let (files, name) = name.strip_prefix("sdk/").map_or((PAGE, name.as_str()), |name| (SDK, name));
    let Some((_, body)) = files.iter().chain(COMMON).find(|(known, _)| *known == name) else {
        return HttpResponse::NotFound().finish();
    };
    asset(&page, &request, content_type(name), body)
}

fn asset(page: &ChatPage, request: &HttpRequest, content_type: &str, body: &'static str) -> HttpResponse {
    let mut response = secure_response(&page.policy, content_type);
    if body == HTML {
        response.insert_header((LINK, PRELOAD.as_str()));
    }
    unless_cached(response, request, &VERSION, body)
}

/// Returns the nodes that the client can reach: a loopback address of this machine means another machine to a remote
/// client.
async fn nodes(page: web::Data<ChatPage>, request: HttpRequest) -> HttpResponse {
    let local = is_local(request.connection_info().host());
    let is_reachable = |hint: &&NodeHint| local || origin_of(hint).is_none_or(|origin| !is_local(origin));
    let nodes: Vec<&NodeHint> = page.nodes.iter().filter(is_reachable).collect();
    let body = serde_json::to_string(&NodeHints { nodes }).expect("ids and texts serialize");
    secure_response(&page.policy, "application/json").body(body)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::Path;

    use actix_web::http::header::IF_NONE_MATCH;
    use actix_web::{App, test};

    use super::*;
    use crate::config::MemberSection;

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

    #[actix_web::test]
    async fn the_page_is_whole_and_may_load_nothing_from_elsewhere() {
        let app = test::init_service(App::new().configure(three_nodes().routes())).await;
        for (path, content_type) in [
            ("/", "text/html"),
            ("/page/style.css", "text/css"),
            ("/page/app.js", "text/javascript"),
            ("/page/sdk/index.js", "text/javascript"),
        ] {
            let response = test::call_service(&app, test::TestRequest::get().uri(path).to_request()).await;
            assert_eq!(response.status(), 200, "{path}");
            let header = |name: &str| response.headers().get(name).unwrap().to_str().unwrap().to_owned();
            assert!(header("content-type").starts_with(content_type), "{path}");
            assert_eq!(header("x-content-type-options"), "nosniff");
            assert!(header("content-security-policy").contains("default-src 'none'; script-src 'self';"));
            let files = "https://127.0.0.1:7411 https://127.0.0.1:7421";
            for part in [
                format!("connect-src 'self' wss://127.0.0.1:7411 wss://127.0.0.1:7421 {files};"),
                format!("img-src 'self' data: blob: {files};"),
                format!("media-src 'self' blob: {files};"),
            ] {
                assert!(header("content-security-policy").contains(&part), "{part}");
            }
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
        assert_eq!(page.nodes[0].url, "ws://127.0.0.1:7411/v1/connect");
        assert!(page.is_allowed_origin("http://127.0.0.1:7411") && !page.is_allowed_origin("https://127.0.0.1:7411"));
    }

    #[actix_web::test]
    async fn a_browser_keeps_the_page_until_another_version_serves_it() {
        let app = test::init_service(App::new().configure(three_nodes().routes())).await;
        let get = async |path: &str, known: &str| {
            let request = test::TestRequest::get().uri(path).insert_header((IF_NONE_MATCH, known));
            test::call_service(&app, request.to_request()).await.status().as_u16()
        };
        assert_eq!(get("/page/app.js", &VERSION).await, 304);
        assert_eq!(get("/page/app.js", "\"another\"").await, 200);
        assert_eq!(get("/page/none.js", &VERSION).await, 404);
    }

    /// By their paths: `/page/app.js`.
    fn scripts() -> BTreeMap<String, &'static str> {
        let page = PAGE.iter().map(|(name, text)| (format!("/page/{name}"), *text));
        let sdk = SDK.iter().map(|(name, text)| (format!("/page/sdk/{name}"), *text));
        page.chain(sdk).filter(|(path, _)| path.ends_with(".js")).collect()
    }

    #[::core::prelude::v1::test]
    fn every_module_that_another_one_imports_is_served() {
        let scripts = scripts();
        let mut imports = 0;
        for (path, text) in &scripts {
            // `from "./dom.js"`, `import("./dom.js")`, `new URL("./dom.js", import.meta.url)`; not in comments.
            let code = text.lines().filter(|line| !line.trim_start().starts_with(['/', '*']));
            for name in code.flat_map(|line| line.split('"').skip(1).step_by(2)).filter(|name| name.starts_with('.')) {
                let Some(name) = name.strip_suffix(".js") else { continue };
                let mut directory = Path::new(path).parent().unwrap().to_owned();
                for part in name.split('/') {
                    match part {
                        "." => {}
                        ".." => assert!(directory.pop()),
                        part => directory.push(part),
                    }
                }
                let module = format!("{}.js", directory.display());
                assert!(scripts.contains_key(&module), "{path} imports {module}");
                imports += 1;
            }
        }
        assert!(imports > 20, "this test does not find the imports any more");
    }

    #[::core::prelude::v1::test]
    fn no_asset_comes_from_elsewhere_and_no_text_becomes_markup() {
        for asset in [HTML].into_iter().chain(PAGE.iter().map(|(_, text)| *text)) {
            assert!(!asset.contains("http://") && !asset.contains("https://"));
        }
        for (path, text) in scripts() {
            for markup in ["innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval("] {
                assert!(!text.contains(markup), "{path}: {markup}");
            }
        }
        assert!(!HTML.contains("onclick=") && !HTML.contains("style="), "the policy forbids both");
    }
}

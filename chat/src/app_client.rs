//! Clients that an app allows.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::limits;

/// A client of an app, as text:
///
/// - `com.example.chat`: an installed app, by its package name or bundle id,
/// - `com.example.chat/ab12cd`: the same app, signed with the certificate of this digest,
/// - `https://chat.example.org`: web pages of this origin,
/// - `null`: web pages without an origin, such as sandboxed frames of any site,
/// - `capacitor://localhost`, `file://`: installed apps whose web view has this origin.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct AppClient(String);

/// The identity that a client claims. A browser reports the origin reliably; installed apps may lie.
#[derive(Debug, Clone, Copy, Default)]
pub struct ClientClaims<'a> {
    pub origin: Option<&'a str>,
    pub package: Option<&'a str>,
    pub signature: Option<&'a str>,
}

/// An app has a separate list for each kind of client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppClientKind {
    Page,
    /// An installed app or a browser's extension, by the origin of its web view.
    WebView,
    /// An installed app, by the name that it reports.
    Package,
}

/// True for an origin with a scheme of its own. Only installed software has one: no web site can cause it.
pub fn is_web_view_origin(origin: &str) -> bool {
    let is_of_web = |scheme: &str| ["http", "https", "ws", "wss"].iter().any(|web| web.eq_ignore_ascii_case(scheme));
    origin.split_once("://").is_some_and(|(scheme, _)| !is_of_web(scheme))
}

impl AppClient {
    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub fn kind(&self) -> AppClientKind {
        match self.as_str() {
            text if is_web_view_origin(text) => AppClientKind::WebView,
            text if text == "null" || text.contains("://") => AppClientKind::Page,
            _ => AppClientKind::Package,
        }
    }

    fn matches(&self, claims: ClientClaims<'_>) -> bool {
        if self.kind() != AppClientKind::Package {
            return claims.origin == Some(self.as_str());
        }
        match self.0.split_once('/') {
            Some((package, signature)) => claims.package == Some(package) && claims.signature == Some(signature),
            None => claims.package == Some(self.as_str()),
        }
    }
}

/// Returns true if an app with these registered clients allows a client with these claims. If no client of a kind is
/// registered, all clients of that kind are allowed. A web view is an installed app: both lists can name it.
pub fn is_client_allowed(clients: &[AppClient], claims: ClientClaims<'_>) -> bool {
    let kinds: &[AppClientKind] = match claims.origin {
        None => &[AppClientKind::Package],
        Some(origin) if is_web_view_origin(origin) => &[AppClientKind::WebView, AppClientKind::Package],
        Some(_) => &[AppClientKind::Page],
    };
    let mut listed = clients.iter().filter(|client| kinds.contains(&client.kind())).peekable();
    listed.peek().is_none() || listed.any(|client| client.matches(claims))
}

/// The text is neither the id of an installed app nor a web origin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("write com.example.chat, com.example.chat/SIGNATURE, https://chat.example.org or capacitor://localhost")]
pub struct InvalidClient;

impl FromStr for AppClient {
    type Err = InvalidClient;

    fn from_str(text: &str) -> Result<Self, InvalidClient> {
        let is_word = |text: &str, punctuation: &str| {
            !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || punctuation.contains(c))
        };
        let is_lower_case = |text: &str| !text.chars().any(|c| c.is_ascii_uppercase());
        let is_client = match (text.split_once("://"), text.split_once('/')) {
            // Browsers write origins in lower case and without a trailing slash.
            (Some(("https" | "http", host)), _) => is_word(host, ".-:[]") && is_lower_case(host),
            (Some(("file", host)), _) => host.is_empty(),
            (Some((scheme, host)), _) => {
                is_web_view_origin(text) && is_word(scheme, "+.-") && is_lower_case(scheme) && is_word(host, "._-:")
            }
            (None, Some((package, signature))) => is_word(package, "._-") && is_word(signature, ":"),
            (None, None) => is_word(text, "._-"),
        };
        (is_client && text.len() <= limits::APP_CLIENT_BYTES).then(|| Self(text.to_owned())).ok_or(InvalidClient)
    }
}

impl TryFrom<String> for AppClient {
    type Error = InvalidClient;

    fn try_from(text: String) -> Result<Self, InvalidClient> {
        text.parse()
    }
}

impl From<AppClient> for String {
    fn from(client: AppClient) -> Self {
        client.0
    }
}

impl fmt::Display for AppClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clients(names: &[&str]) -> Vec<AppClient> {
        names.iter().map(|name| name.parse().unwrap()).collect()
    }

    #[test]
    fn an_app_lets_in_what_it_is_made_for_and_everybody_if_it_says_nothing() {
        let app = |package| ClientClaims { package: Some(package), ..ClientClaims::default() };
        let page = |origin| ClientClaims { origin: Some(origin), ..app("com.example.chat") };
        assert!(
            is_client_allowed(&[], ClientClaims::default()) && is_client_allowed(&[], page("https://evil.example"))
        );
        let made_for = clients(&["com.example.chat", "com.example.desk/ab:12", "https://chat.example.org"]);
        let signed = |signature| ClientClaims { signature: Some(signature), ..app("com.example.desk") };
        for said in [app("com.example.chat"), signed("ab:12"), page("https://chat.example.org")] {
            assert!(is_client_allowed(&made_for, said), "{said:?}");
        }
        // The origin decides for a web page, whatever else it claims.
        let others =
            [ClientClaims::default(), app("com.example.desk"), signed("ab:13"), app("https://chat.example.org")];
        for said in others.into_iter().chain([page("https://evil.example"), page("null")]) {
            assert!(!is_client_allowed(&made_for, said), "{said:?}");
        }
    }

    #[test]
    fn a_page_that_is_let_in_shuts_no_bot_out_and_an_installed_app_no_page() {
        let page = ClientClaims { origin: Some("https://chat.example.org"), ..ClientClaims::default() };
        let app = ClientClaims { package: Some("com.example.chat"), ..ClientClaims::default() };
        let pages = clients(&["https://chat.example.org"]);
        assert!(
            is_client_allowed(&pages, page)
                && is_client_allowed(&pages, app)
                && is_client_allowed(&pages, ClientClaims::default())
        );
        assert!(!is_client_allowed(&pages, ClientClaims { origin: Some("https://evil.example"), ..app }));
        let apps = clients(&["com.example.chat"]);
        assert!(
            is_client_allowed(&apps, page)
                && is_client_allowed(&apps, app)
                && !is_client_allowed(&apps, ClientClaims::default())
        );
    }

    #[test]
    fn a_web_view_is_an_installed_app_that_its_origin_or_its_package_can_name() {
        let from = |origin| ClientClaims { origin: Some(origin), ..ClientClaims::default() };
        let site = clients(&["https://shop.example.org"]);
        let package = clients(&["com.example.chat"]);
        for origin in ["capacitor://localhost", "ionic://localhost", "app://.", "chrome-extension://abc", "file://"] {
            assert!(is_client_allowed(&[], from(origin)) && is_client_allowed(&site, from(origin)), "{origin}");
            assert!(!is_client_allowed(&package, from(origin)), "{origin}");
            assert!(is_client_allowed(&package, ClientClaims { package: Some("com.example.chat"), ..from(origin) }));
            assert!(is_client_allowed(&clients(&["com.example.chat", origin]), from(origin)), "{origin}");
            let own = clients(&[origin]);
            assert!(!is_client_allowed(&own, from("tauri://localhost")), "{origin}");
            assert!(is_client_allowed(&own, from("https://a.example")) && is_client_allowed(&own, Default::default()));
        }
        // Every site can have the origin `null`, so it is a page.
        let opaque = clients(&["null"]);
        assert!(!is_client_allowed(&site, from("null")) && is_client_allowed(&opaque, from("null")));
        assert!(is_client_allowed(&opaque, ClientClaims::default()));
    }

    #[test]
    fn what_is_no_client_is_refused() {
        clients(&["http://localhost:3000", "https://[::1]:8443", "org.example.App-2_x"]);
        let bad = ["", "a b", "https://", "https://a.example/", "https://A.example", "a/", "/b", "a/b/c", "wss://a"];
        let bad =
            [&bad[..], &["app://", "app://a/", "App://a", "HTTPS://a", "://a", "file:///a", "app://a;b"]].concat();
        assert!(bad.iter().all(|text| text.parse::<AppClient>() == Err(InvalidClient)));
        assert!("a".repeat(limits::APP_CLIENT_BYTES + 1).parse::<AppClient>().is_err());
    }
}

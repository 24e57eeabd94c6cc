//! Addresses and credentials for a developer to copy, as text and as JSON. Pure.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use chat::wire::PATH;
use serde_json::{Map, Value, json};

use super::NODE;
use super::access::{DevAccess, DevUser};
use super::home::DevHome;
use super::network::is_in_container;
use crate::shared::output::table;
use node_base::quoting::shell_quoted;
use node_control::init::MAIN_APP;

/// Creates a UUID in a shell, with tools that are always installed.
const UUID: &str = if cfg!(target_os = "linux") { "cat /proc/sys/kernel/random/uuid" } else { "uuidgen" };

pub(super) struct DevCard<'a> {
    /// The address that clients use.
    pub(super) client: SocketAddr,
    /// Other machines can connect.
    pub(super) is_open: bool,
    pub(super) tls: bool,
    pub(super) home: &'a DevHome,
    pub(super) access: &'a DevAccess,
}

impl DevCard<'_> {
    fn url(&self, protocol: &str, path: &str) -> String {
        let secure = if self.tls { "s" } else { "" };
        format!("{protocol}{secure}://{}{path}", self.client)
    }

    /// The text for people. Everything that is meant to be copied ends its line, or is a whole line.
    pub(super) fn text(&self, took: Duration) -> String {
        let layout = self.home.layout();
        let access = self.access;
        let row = |name: &str, value: String| vec![name.to_owned(), value];
        let file = |path: PathBuf| path.display().to_string();
        let mut rows = vec![
            row("clients", self.url("ws", PATH)),
            row("server API", self.url("http", "/v1")),
            row("API key", access.api_key.to_string()),
            row("API key file", file(self.home.api_key())),
            row("token key", file(layout.app_key(MAIN_APP))),
            row("configuration", file(layout.config(NODE))),
            row("log", file(layout.log(NODE))),
        ];
        if self.tls {
            rows.insert(1, row("authority", file(layout.ca())));
        }
        let page =
            |user: &DevUser| vec![self.url("http", &format!("/#{}", user.user)), format!("password {}", user.password)];
        let pages: Vec<Vec<String>> = access.users.iter().map(page).collect();
        let tokens: Vec<String> = access.users.iter().map(|user| format!("{}:\n{}", user.user, user.token)).collect();
        format!(
            "ready in {:.1} s\n{}\n{}\n\nchat page:\n{}\n\ntokens, valid for a day; for another user run {}\n{}\n\n\
             alice writes to bob:\n{}\n\nread next: docs/build/develop.md\n\
             Refused logins and requests appear below.\n\
             Ctrl-C stops the node; the same command continues with the same data",
            took.as_secs_f64(),
            self.warning(),
            table(&rows),
            table(&pages),
            self.home.command(" --token carol"),
            tokens.join("\n"),
            self.curl(),
        )
    }

    /// Says who can connect, if that is not this machine alone.
    fn warning(&self) -> String {
        match (self.is_open, is_in_container()) {
            (true, false) => "\nEverybody on this network can connect, and log in as alice and bob.\n".to_owned(),
            (true, true) => format!(
                "\nPublish the container's port: docker run -p 127.0.0.1:{port}:{port} for your machine alone,\n\
                 -p {port}:{port} for everybody on your network, who can then log in as alice and bob.\n",
                port = self.client.port(),
            ),
            (false, true) => "\nOnly this container can connect. With docker run -p, add --host 0.0.0.0\n".to_owned(),
            (false, false) => String::new(),
        }
    }

    /// An example request. The shell creates its message id, so that it sends a new message each time.
    fn curl(&self) -> String {
        let trust = if self.tls {
            format!("--cacert {} ", shell_quoted(self.home.layout().ca().display()))
        } else {
            String::new()
        };
        let key = &*self.access.api_key;
        let messages = self.url("http", "/v1/messages");
        format!(
            "curl {trust}-H 'Authorization: Bearer {key}' -H 'Content-Type: application/json' {messages} -d \
             '{{\"from\": \"alice\", \"to\": {{\"user\": \"bob\"}}, \"client_msg_id\": \"'$({UUID})'\", \
             \"body\": {{\"kind\": \"text\", \"text\": \"hello\"}}}}'"
        )
    }

    /// The JSON for programs.
    pub(super) fn summary(&self) -> Value {
        let layout = self.home.layout();
        let user = |user: &DevUser| (user.user.to_string(), json!({ "password": user.password, "token": user.token }));
        json!({
            "client": self.url("ws", PATH),
            "page": self.url("http", "/"),
            "api": self.url("http", "/v1"),
            "api_key": *self.access.api_key,
            "api_key_file": self.home.api_key(),
            "app": MAIN_APP,
            "users": self.access.users.iter().map(user).collect::<Map<String, Value>>(),
            "token_key_file": layout.app_key(MAIN_APP),
            "ca": self.tls.then(|| layout.ca()),
            "config": layout.config(NODE),
            "log": layout.log(NODE),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use chat::ids::UserId;

    use super::*;

    fn shown(tls: bool) -> (String, Value) {
        shown_at("127.0.0.1:7400", tls)
    }

    fn shown_at(client: &str, tls: bool) -> (String, Value) {
        let home = DevHome::of(Some(Path::new("/my data"))).unwrap();
        let user = UserId::new("alice").unwrap();
        let users = vec![DevUser { user, password: "alice-rings", token: "e.y.J".to_owned() }];
        let access = DevAccess { users, api_key: "cak_1_2".to_owned().into() };
        let client: SocketAddr = client.parse().unwrap();
        let card = DevCard { client, is_open: !client.ip().is_loopback(), tls, home: &home, access: &access };
        (card.text(Duration::from_millis(1_240)), card.summary())
    }

    #[test]
    fn what_is_printed_can_be_copied() {
        let (text, summary) = shown(false);
        for line in [
            "ready in 1.2 s",
            "clients        ws://127.0.0.1:7400/v1/connect",
            "http://127.0.0.1:7400/#alice  password alice-rings",
            "API key        cak_1_2",
            "API key file   /my data/api.key",
            "e.y.J",
        ] {
            assert!(text.lines().any(|printed| printed == line), "{line}:\n{text}");
        }
        assert!(text.contains("curl -H 'Authorization: Bearer cak_1_2'") && text.contains("--dir '/my data' --token"));
        assert_eq!(summary["users"]["alice"]["token"], "e.y.J");
        assert_eq!((&summary["api"], &summary["ca"]), (&json!("http://127.0.0.1:7400/v1"), &Value::Null));
    }

    #[test]
    fn a_phone_can_type_the_addresses_and_the_network_is_named() {
        let (text, summary) = shown_at("192.0.2.5:7400", false);
        assert!(text.contains("\nhttp://192.0.2.5:7400/#alice  password alice-rings\n"), "{text}");
        let says_who = |text: &str| text.to_lowercase().contains("everybody on");
        assert!(says_who(&text) && !says_who(&shown(false).0), "{text}");
        assert_eq!(summary["client"], "ws://192.0.2.5:7400/v1/connect");
    }

    #[test]
    fn with_tls_it_says_whom_to_trust() {
        let (text, summary) = shown(true);
        assert!(
            text.contains("wss://127.0.0.1:7400/v1/connect") && text.contains("--cacert '/my data/cluster/ca.pem'")
        );
        assert_eq!(
            (&summary["page"], &summary["ca"]),
            (&json!("https://127.0.0.1:7400/"), &json!("/my data/cluster/ca.pem"))
        );
    }
}

//! Generates `docs/reference/access.md` from the code: the rights for each request, its cost before authentication, and
//! its audit records. `just generate` updates the page.

mod admin_pages;
mod calls_and_files;
mod sources;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use chat::limits;
use chat::parse::parse_frame;
use node_control::endpoints::{Access, ENDPOINTS};
use security::usage;
use serde::Serialize;
use serde_json::Value;

use crate::clients::server_api;
use crate::golden::is_page;

const ASKS_PROVIDER: &str = "a read of the metadata shard; a call to the provider each second";

/// Requests without a login, a key or a token: the request, the response, its cost, and its records. Every route of the
/// listeners that does not authenticate the caller needs a row.
const OPEN: &[(&str, &str, [&str; 3])] = &[
    ("clients", "GET /", ["the chat page", "memory only", "nothing"]),
    ("clients", "GET /kit.js", ["the chat as custom elements, for any site", "memory only", "nothing"]),
    ("clients", "GET /page/{file}", ["scripts and styles of both", "memory only", "nothing"]),
    ("clients", "GET /worker.js", ["the chat page's service worker", "memory only", "nothing"]),
    ("clients", "GET /push-worker.js", ["notifications, for a site's service worker", "memory only", "nothing"]),
    (
        "clients",
        "GET /manifest.json",
        ["what browsers need to install the page", "a read of the node's own data", "nothing"],
    ),
    (
        "clients",
        "GET /app.json",
        ["the title that an app has chosen, and whether it has sign-up", "a read of the node's own data", "nothing"],
    ),
    ("clients", "GET /logo", ["its logo", "a read of the node's own data", "nothing"]),
    ("clients", "GET /icons/{file}", ["the icons of the installed page", "memory only", "nothing"]),
    ("clients", "GET /v1/nodes", ["addresses for clients", "memory only", "nothing"]),
    ("clients", "GET /readyz", ["whether a load balancer should send clients to the node", "memory only", "nothing"]),
    ("clients", "GET /my-data", ["the page for a user's own account and data", "memory only", "nothing"]),
    (
        "clients",
        "GET /mail/address/{code}",
        ["a page that confirms a mail address, or undoes its change", "memory only", "nothing"],
    ),
    (
        "clients",
        "POST /mail/address/{code}",
        ["does so, with the link in a mail", "as a login", "`change_mail_address`, `restore_mail_address`"],
    ),
    ("clients", "GET /mail/{code}", ["a page that confirms unsubscribing from mail", "memory only", "nothing"]),
    (
        "clients",
        "POST /mail/{code}",
        [
            "unsubscribes from mail about missed messages, with the link in such a mail",
            "a write to the user's data",
            "nothing",
        ],
    ),
    (
        "clients",
        "GET /my-data/app",
        [
            "the address of an app's privacy policy, how long an erasure can be cancelled, and whether it resets passwords",
            "a read of the node's own data",
            "nothing",
        ],
    ),
    (
        "clients",
        "GET /v1/connect",
        [
            "a WebSocket, on which `login` comes first",
            "5 s, one of the node's connections",
            "connections that end without a login, for detection",
        ],
    ),
    ("clients", "POST /polling/v1/open", ["the same by long polling", "as a WebSocket", "as a WebSocket"]),
    (
        "clients",
        "POST /polling/v1/{send,receive,close}",
        ["frames, for the connection's secret", "one message to another node", "nothing"],
    ),
    ("clients", "GET /v1/openapi.json", ["the description of the server API", "memory only", "nothing"]),
    ("clients", "GET /v1/privacy/key", ["the public key for receipts", "memory only", "nothing"]),
    ("clients", "POST /v1/account/keep", ["cancels the erasure of an account", "as a login", "as a login"]),
    (
        "clients",
        "POST /v1/account/forgot-password",
        ["mails a link, after a proof of work", "as a login; 5 mails a day for one account", "`ask_reset_link`"],
    ),
    (
        "clients",
        "POST /v1/account/reset-password",
        ["sets a password, with such a link", "as a login", "`reset_password`, or a refused login"],
    ),
    ("clients", "POST /v1/account/invitation", ["what the form for an invitation asks", "as a login", "nothing"]),
    (
        "clients",
        "POST /v1/account/sign-up-code",
        ["mails a code, after a proof of work", "as a login; 5 mails an hour for one address", "nothing"],
    ),
    (
        "clients",
        "POST /v1/account/sign-up",
        ["makes an account, with an invitation or such a code", "as a login", "`sign_up`"],
    ),
    (
        "clients",
        "POST /v1/account/factor",
        [
            "sets up a required second factor, with the password",
            "as a login",
            "`prepare_factor`, `add_factor`, or a refused login",
        ],
    ),
    (
        "clients",
        "GET /v1/archives/{link}",
        [
            "a copy of a user's data, for any caller with its address",
            "a read; the copy is created once, and one at a time for each user",
            "in the user's request",
        ],
    ),
    ("clients", "GET /v1/erasures/{commitment}", ["a certificate of erasure, without names", "a read", "nothing"]),
    (
        "clients",
        "POST /v1/files",
        ["an upload, with an API key or a user's token", "as a login", "as the request that it replaces"],
    ),
    (
        "clients",
        "GET, PATCH /v1/files/{address}",
        ["a download or an upload, for any caller with its address", "a read of the message", "nothing"],
    ),
    (
        "clients",
        "GET /v1/providers",
        ["the ids and names of an app's providers", "a read of the node's own data", "nothing"],
    ),
    ("clients", "POST /v1/providers/begin", ["the provider's page for a login", ASKS_PROVIDER, "nothing"]),
    ("clients", "POST /v1/providers/logout", ["the provider's page for a logout", ASKS_PROVIDER, "nothing"]),
    (
        "clients",
        "GET /v1/providers/callback/{provider}",
        [
            "a ticket for a login, with a code of the provider",
            "as a login, and calls to the provider",
            "a refused login",
        ],
    ),
    (
        "clients",
        "POST /v1/providers/backchannel/{provider}",
        ["ends logins, with a token that the provider has signed", ASKS_PROVIDER, "the end of the sessions"],
    ),
    ("clients", "any other request", ["404", "memory only", "nothing"]),
    ("operators", "GET /", ["the console's page", "memory only", "nothing"]),
    ("operators", "GET /console/{file}", ["its scripts and styles", "memory only", "nothing"]),
    (
        "operators",
        "POST /v1/session",
        [
            "a session of the console, with a staff token and its second factor",
            "a read of the metadata shard",
            "`console.sign_in`, or a refused login",
        ],
    ),
    ("operators", "DELETE /v1/session", ["ends the caller's session of the console", "memory only", "nothing"]),
    (
        "operators",
        "GET /v1/login/providers",
        ["the ids and names of the staff's providers", "a read of the node's own data", "nothing"],
    ),
    ("operators", "POST /v1/login/begin", ["the provider's page for a login", ASKS_PROVIDER, "nothing"]),
    (
        "operators",
        "GET /v1/login/callback/{provider}",
        ["a ticket for a login, with a code of the provider", "calls to the provider", "a refused login"],
    ),
    (
        "operators",
        "POST /v1/login/finish",
        ["a staff token, with a ticket", "a write to the metadata shard", "`provider.login`, or a refused login"],
    ),
    (
        "operators",
        "POST /v1/login/end",
        ["ends the caller's token from such a login", "a read of the metadata shard", "`provider.logout`"],
    ),
    (
        "operators",
        "GET /v1/login/ldap",
        ["the id of the staff's LDAP directory", "a read of the node's own data", "nothing"],
    ),
    (
        "operators",
        "POST /v1/login/ldap",
        [
            "a staff token, with a name and a password",
            "as a login, and calls to the directory; 5 a minute for one name",
            "`provider.login`, or a refused login",
        ],
    ),
    ("operators", "any other request", ["404, or 401 below `/v1`", "memory only", "a wrong token as a refused login"]),
    ("operators", "GET /healthz", ["whether the process answers", "memory only", "nothing"]),
    (
        "operators",
        "GET /readyz",
        ["whether the node should get traffic, and the reason if not", "memory only", "nothing"],
    ),
    (
        "operators",
        "POST /v1/join",
        [
            "adds a node, with the secret of a join token",
            "a read of the metadata shard",
            "`node.join`, if the secret is valid",
        ],
    ),
];

/// This file adds the rows of [`ENDPOINTS`], which say whether they need a token.
const ADMIN_ROUTES: &str = "operators/admin/routes.rs";

/// Every other file that adds handlers to a listener: the number of those in [`OPEN`], and of those behind a key or a token.
const HANDLERS: &[(&str, usize, usize)] = &[
    ("clients/listener.rs", 1, 0),
    ("clients/listener/health.rs", 1, 0),
    ("clients/listener/mail_address.rs", 2, 0),
    ("clients/listener/my_data.rs", 3, 0),
    ("clients/listener/polling.rs", 2, 0),
    ("clients/listener/providers.rs", 5, 0),
    ("clients/listener/unsubscribe.rs", 2, 0),
    ("clients/page/mod.rs", 9, 0),
    ("clients/server_api/mod.rs", 12, 2),
    ("clients/server_api/scim/mod.rs", 0, 1),
    ("clients/transfers/mod.rs", 2, 0),
    ("operators/admin/console/mod.rs", 2, 0),
    ("operators/admin/server.rs", 3, 0),
];

fn named(value: impl Serialize) -> String {
    serde_json::to_value(value).unwrap().as_str().unwrap_or_default().to_owned()
}

fn table(text: &mut String, head: &[&str], rows: impl IntoIterator<Item = Vec<String>>) {
    writeln!(text, "| {} |\n|{}", head.join(" | "), "---|".repeat(head.len())).unwrap();
    rows.into_iter().for_each(|row| writeln!(text, "| {} |", row.join(" | ")).unwrap());
    text.push('\n');
}

/// Returns every request of the client protocol, with its counters and records in the usage log.
fn frames() -> BTreeMap<String, (String, BTreeSet<String>)> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../chat/golden/frames");
    let mut frames: BTreeMap<String, (String, BTreeSet<String>)> = BTreeMap::new();
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if !path.file_name().unwrap().to_string_lossy().starts_with("client_") {
            continue;
        }
        let text = fs::read_to_string(&path).unwrap();
        let request = parse_frame(&text).unwrap().request;
        let (group, operation) = usage::classify(&request);
        let name = named(&serde_json::from_str::<Value>(&text).unwrap()["type"]);
        frames.entry(name).or_insert((named(group), BTreeSet::new())).1.extend(operation.map(named));
    }
    frames
}

fn ports(text: &mut String) {
    let guests = |most: usize| format!("at most {most} unauthenticated connections from one address");
    let body = limits::BODY_TIMEOUT_MS / 1_000;
    let rows = [
        (
            "`[client]`",
            "all clients",
            guests(limits::GUESTS_PER_ADDRESS),
            format!("headers in 5 s, a body in {body} s"),
        ),
        (
            "`[peer]`",
            "nodes, by a certificate of the cluster's authority",
            "128, and 64 from one address: the oldest is closed".to_owned(),
            "5 s".to_owned(),
        ),
        (
            "`[admin]`",
            "staff, by token",
            guests(limits::ADMIN_GUESTS_PER_ADDRESS),
            format!("headers in 5 s, a body in {body} s"),
        ),
    ];
    let row =
        |(port, who, places, time): (&str, &str, String, String)| vec![port.to_owned(), who.to_owned(), places, time];
    table(text, &["listener", "for", "before authentication", "time"], rows.map(row));
}

fn open_requests(text: &mut String) {
    let head = ["request", "returns or does", "costs at most", "recorded"];
    for (listener, section) in [("clients", "[client]"), ("operators", "[admin]")] {
        let mut free = Vec::new();
        let mut others = Vec::new();
        for &(_, request, [answer, cost, record]) in OPEN.iter().filter(|row| row.0 == listener) {
            if cost == "memory only" && record == "nothing" {
                free.push(vec![format!("`{request}`"), answer.to_owned()]);
            } else {
                others.push(vec![format!("`{request}`"), answer.to_owned(), cost.to_owned(), record.to_owned()]);
            }
        }
        writeln!(text, "### On `{section}`\n\nThese requests are answered from memory, and are not recorded:\n")
            .unwrap();
        table(text, &head[..2], free);
        text.push_str("The others cost more, or are recorded:\n\n");
        table(text, &head, others);
    }
}

/// Writes a table with one row for all requests that have the same value in `column`.
fn grouped(text: &mut String, column: &str, requests: BTreeMap<String, Vec<String>>) {
    table(text, &[column, "requests"], requests.into_iter().map(|(value, names)| vec![value, names.join(", ")]));
}

fn client_requests(text: &mut String) {
    let mut by_counter: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let mut by_record: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (name, (counter, records)) in frames() {
        by_counter.entry(counter).or_default().push(format!("`{name}`"));
        for record in records {
            by_record.entry(record).or_default().push(format!("`{name}`"));
        }
    }
    grouped(text, "counted as", by_counter);
    grouped(text, "own record", by_record);
}

fn scopes(text: &mut String) {
    let endpoints = server_api::described_endpoints();
    let mut paths: BTreeMap<(String, String), Vec<String>> = BTreeMap::new();
    for (request, endpoint) in endpoints.named() {
        let scope = endpoint.scope.map_or("any key".to_owned(), |scope| format!("`{}`", scope.name()));
        let (method, path) = request.split_once(' ').unwrap();
        paths.entry((scope, path.to_owned())).or_default().push(method.to_owned());
    }
    let mut by_scope: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for ((scope, path), mut methods) in paths {
        methods.sort();
        by_scope.entry(scope).or_default().push(format!("`{} {path}`", methods.join(", ")));
    }
    grouped(text, "scope", by_scope);
}

fn document() -> String {
    let mut text = "# Access\n\nThe rights that each request needs, its cost before authentication, and its audit records. Generated from the code.\n\n## Listeners\n\n".to_owned();
    ports(&mut text);
    text.push_str("## Without a login\n\n");
    open_requests(&mut text);
    let tries = limits::REFUSALS_PER_MINUTE;
    let all = limits::REFUSALS_PER_DAY;
    writeln!(text, "Refused logins have records of their own, up to {tries} a minute for one address and {all} a day. The others are counted for each minute.\n").unwrap();
    text.push_str("## Client protocol\n\nAll requests except `login` need a login. They are counted by kind, for each session every five minutes. Some have records of their own.\n\n");
    client_requests(&mut text);
    text.push_str("## Server API\n\nWith an API key that has the scope. The records of a key count its requests and the rows that it read. Its first use, and each user whom it is shown, are recorded within about a second, and again after five minutes. Changes of accounts are recorded before they are made.\n\n");
    scopes(&mut text);
    text.push_str("## SCIM\n\nEverything below `/scim/v2` needs an API key that was made with `--directory`, and has the limits and the record of such keys. Changes are recorded before they are made, as `scim.user.*` and `scim.group.*`.\n\n");
    text.push_str("## Incoming webhooks\n\n`POST /hooks/KEY` needs an API key that was made for it, with the same limits and record.\n\n");
    text.push_str("## Admin listener\n\nThe pages of the admin API have the roles and the audit record of each request: [nodes and shards](admin-api.md), [apps and users](admin-api-apps.md), [incidents, audit logs and staff](admin-api-security.md), and [personal data](admin-api-privacy.md).\n\n");
    calls_and_files::describe(&mut text);
    text.trim_end().to_owned() + "\n"
}

#[test]
fn generated_table_of_access_is_what_the_code_does() {
    is_page("access.md", &document());
}

#[test]
fn every_route_without_a_login_has_its_row() {
    let attributes = ["#[get(", "#[post(", "#[put(", "#[patch(", "#[delete(", "#[head(", "#[route(", "#[routes]"];
    let code = sources::code();
    let mut found = BTreeMap::new();
    for (file, code) in code.iter().filter(|(file, code)| code.contains("actix_web") && *file != ADMIN_ROUTES) {
        // The server API has its own test: each of its endpoints has a description with a scope.
        let by_attribute = if file.starts_with("clients/server_api/") { 0 } else { sources::count(code, &attributes) };
        let handlers = by_attribute + sources::count(code, &[".to(", "web::to("]);
        if handlers > 0 {
            found.insert(file.as_str(), handlers);
        }
    }
    let listed: BTreeMap<&str, usize> = HANDLERS.iter().map(|(file, open, others)| (*file, open + others)).collect();
    assert_eq!(found, listed, "a route without a login needs a row in OPEN, and its number in HANDLERS");
    let open_rows = ENDPOINTS.iter().filter(|endpoint| endpoint.access == Access::Open);
    assert_eq!(HANDLERS.iter().map(|(_, open, _)| open).sum::<usize>() + open_rows.count(), OPEN.len());
}

//! The calls that a node makes and the files that it reads. Each needs a row that says who decides on it, what limits it,
//! and what is recorded.

use std::collections::BTreeMap;

use chat::limits;

use super::{sources, table};

/// Code that calls another program.
const CALLS: &[&str] = &[
    "outbound.head(",
    "outbound.exchange(",
    "outbound.open_stream(",
    "TcpStream::connect(",
    "TcpSocket::",
    "UdpSocket::",
    "UnixStream::connect(",
    "UnixDatagram::",
    "Client::builder(",
    "Client::new(",
    "connect_tokio1(",
    "AmazonS3Builder::",
    "instant_acme::",
    "sd_notify::notify(",
];

/// Code that reads a file.
const READS: &[&str] = &[
    "fs::read(",
    "fs::read_to_string(",
    "File::open(",
    ".read(true)",
    "pem_file",
    "open_readfile(",
    "text_files::",
    "read_secret_text(",
    "read_ca(",
];

/// A kind of call: the files that make it with the number of places, and its row.
struct OutgoingCall {
    made_in: &'static [(&'static str, usize)],
    /// The receiver, who chooses it, the limits, and the records.
    row: [String; 4],
}

fn provider_limits() -> String {
    format!("{} s, {} KiB of the answer", limits::PROVIDER_DEADLINE_MS / 1_000, limits::PROVIDER_ANSWER_BYTES >> 10)
}

/// Long because it has every call.
fn outgoing_calls() -> Vec<OutgoingCall> {
    let call = |made_in: &'static [(&'static str, usize)], row: [&str; 4]| OutgoingCall {
        made_in,
        row: row.map(str::to_owned),
    };
    let seconds = |ms: u64| format!("{} s", ms / 1_000);
    let http =
        format!("{}, {} KiB of the answer", seconds(limits::WEBHOOK_DEADLINE_MS), limits::WEBHOOK_ANSWER_BYTES >> 10);
    let webhooks = format!("{http}; {} webhooks for each app", limits::WEBHOOKS);
    let mail = format!(
        "{} for the recipient, {} for the mail",
        seconds(limits::MAIL_RECIPIENT_MS),
        seconds(limits::MAIL_ANSWER_MS)
    );
    let syslog =
        format!("{}, {} bytes for each message", seconds(limits::SYSLOG_DEADLINE_MS), limits::SYSLOG_MESSAGE_BYTES);
    let hook = seconds(limits::FILTER_HOOK_MS);
    let peer = format!("{} for a request", seconds(limits::PEER_TIMEOUT_MS));
    let previews = format!(
        "off without `[outbound] link_previews`; {}, {} KiB of a page, {} KiB of a picture; {} a minute for each user",
        seconds(limits::PREVIEW_DEADLINE_MS),
        limits::PREVIEW_PAGE_BYTES >> 10,
        limits::PREVIEW_IMAGE_BYTES >> 10,
        limits::PREVIEWS_PER_MINUTE
    );
    let ldap = format!("{}, {} KiB of an answer", seconds(limits::LDAP_ANSWER_MS), limits::LDAP_ANSWER_BYTES >> 10);
    let livekit = format!("{}, 8 MiB of the answer", seconds(limits::WEBHOOK_DEADLINE_MS));
    let staff = "staff, by the admin listener";
    vec![
        call(
            &[("backends/webhooks/receiver.rs", 1), ("backends/webhooks/service.rs", 1)],
            ["webhooks of apps", staff, &webhooks, "`webhook.add`, and the list of deliveries"],
        ),
        call(
            &[("clamd.rs", 2)],
            ["the virus scanner", "an operator, in `[scan]`", "120 s, 512 bytes of the answer", "`file.virus`"],
        ),
        call(&[("messaging/filters/hook.rs", 1)], ["message hooks", staff, &hook, "`filter.set`"]),
        call(
            &[("backends/push/carriers.rs", 2)],
            [
                "push services",
                "staff; for browsers, the user's device",
                &http,
                "`push.set`; failures in the node's log",
            ],
        ),
        call(
            &[("clients/link_previews/fetch.rs", 1)],
            ["web pages, for previews of links", "users", &previews, "counted as reads, without the address"],
        ),
        call(
            &[("providers/calls.rs", 1)],
            [
                "OpenID Connect providers, and key sets",
                staff,
                &provider_limits(),
                "`provider.set`, `app.key.add`; failures in the node's log",
            ],
        ),
        call(
            &[("ldap/wire/connection.rs", 1)],
            ["LDAP directories", staff, &ldap, "`ldap.set`; failures in the node's log"],
        ),
        call(&[("people/notify/webhook.rs", 1)], ["webhooks for notices", "`[notify]`", &http, "in the incident"]),
        call(
            &[("people/notify/mail.rs", 1)],
            ["the mail server", "`[notify.mail]`", &mail, "notices in the incident; failures in the node's log"],
        ),
        call(
            &[("run/acme/order.rs", 2), ("run/acme/advice.rs", 2)],
            ["a certificate authority", "`[acme]`", &http, "new certificates and failures in the node's log"],
        ),
        call(
            &[("calls/livekit.rs", 1)],
            ["the LiveKit server", "`[calls.livekit]`", &livekit, "failures in the node's log"],
        ),
        call(&[("operators/outbound.rs", 1)], ["a test of these servers", "an operator", &http, "`node.try_outbound`"]),
        call(
            &[("net/outbound/mod.rs", 1), ("net/outbound/connector.rs", 1)],
            ["the proxy of these HTTP calls", "`[outbound]`, or the environment", "those of the call", "as the call"],
        ),
        call(
            &[("calls/relay_check.rs", 2)],
            ["a test of the relay for calls", "`[calls]`", "10 s, 2 KiB of an answer", "`node.try_outbound`"],
        ),
        call(
            &[("messaging/files/bucket.rs", 1)],
            ["the S3 store", "`[bucket]`", "30 s without data, 10 minutes for a request", "failures in the node's log"],
        ),
        call(
            &[("security/syslog/mod.rs", 1)],
            ["the syslog collector", "`[security.syslog]`", &syslog, "the position in `syslog.cursor`"],
        ),
        call(
            &[("cluster/peer/link.rs", 2)],
            ["other nodes", "`[cluster] members`, and join tokens", &peer, "changes of the members"],
        ),
        call(
            &[("control/client.rs", 1)],
            ["an admin listener", "an operator, or a join token", "128 MiB of the answer", "by that listener"],
        ),
        call(
            &[("people/privacy/claims/sockets.rs", 1)],
            [
                "the node's own listeners, to check their TLS",
                "the node",
                "2 s, 512 bytes",
                "broken promises of the privacy policy",
            ],
        ),
        call(&[("run/start/supervisor.rs", 1)], ["systemd", "`NOTIFY_SOCKET`", "no answer is read", "nothing"]),
    ]
}

/// Files that are read: the source files or directories that read them; and what they are, who writes them, their limit,
/// and the records.
const FILES: &[(&[&str], [&str; 4])] = &[
    (
        &[
            "config/",
            "security/text_files.rs",
            "control/init/",
            "control/private_files.rs",
            "control/saved_settings.rs",
            "run/start/founding.rs",
        ],
        ["the configuration, and the keys that it names", "an operator", "read whole", "errors prevent the start"],
    ),
    (
        &["net/outbound/", "people/notify/mail.rs", "people/notify/webhook.rs", "security/syslog/mod.rs"],
        ["secrets and certificates for outgoing calls", "an operator", "read whole", "errors in the node's log"],
    ),
    (
        &["tls/", "control/acme_files.rs", "certificates.rs"],
        [
            "certificates of the listeners",
            "an operator, or their renewal",
            "read whole",
            "each new one in the node's log",
        ],
    ),
    (
        &["security/response/tables.rs"],
        ["rules and playbooks", "an operator", "read whole", "errors prevent the start"],
    ),
    (
        &["control/losses.rs"],
        ["notes of lost data", "the node, and `node repair`", "read whole", "accepted losses in the admin log"],
    ),
    (&["security/network.rs"], ["GeoIP databases", "an operator", "read whole", "errors prevent the start"]),
    (
        &[
            "storage/disk/",
            "storage/wal/",
            "storage/history/",
            "storage/engine/",
            "storage/spool/",
            "storage/place.rs",
            "storage/damage.rs",
        ],
        ["the database, its logs and its segments", "the node", "record by record", "damage in the node's log"],
    ),
    (
        &["storage/vault/", "storage/secret.rs"],
        ["keys of the node, the cluster and users", "the node", "read whole", "`keys.rotate`, `keys.destroy`"],
    ),
    (
        &["storage/files/", "messaging/files/bucket.rs"],
        ["files of messages", "users and backends, by uploads", "part by part", "nothing"],
    ),
    (
        &["storage/derived.rs"],
        ["signatures for searches", "the node", "one file at a time", "errors in the node's log"],
    ),
    (&["messaging/usage/"], ["daily usage", "the node", "400 days of an app", "errors in the node's log"]),
    (&["operators/admin/weakening.rs"], ["hashes of the watched users", "the node", "at a start", "an incident"]),
    (
        &["people/notify/files.rs", "people/notify/copying.rs", "people/notify/unsent.rs"],
        ["notices that wait", "the node", "one file at a time", "errors in the node's log"],
    ),
    (&["storage/audit/"], ["audit logs", "the node", "record by record", "`log.read`, `log.search`"]),
    (
        &["security/evidence/package/"],
        ["evidence, and the node's program for its hash", "the node", "one file at a time", "`incident.export`"],
    ),
    (&["storage/backup/"], ["backups", "an operator", "chunk by chunk", "`backup.copy`, when they are made"]),
    (
        &["cluster/clock/mod.rs", "operators/backup_times.rs"],
        ["the last confirmed time, and the times of backups", "the node", "a few lines", "nothing"],
    ),
    (
        &["people/privacy/claims/probe.rs"],
        [
            "the node's log files, to find personal data in plain text",
            "the node",
            "the last 8 MiB",
            "broken promises of the privacy policy",
        ],
    ),
    (
        &["interchange/reader.rs"],
        ["folders with history to import", "an operator", "line by line, only for the command line", "nothing"],
    ),
    (&["control/local/"], ["logs and settings of local nodes", "these nodes", "only for the command line", "nothing"]),
    (
        &[
            "memory_limit.rs",
            "operators/admin/metrics/process.rs",
            "people/privacy/claims/sockets.rs",
            "security/addresses/gateways.rs",
        ],
        ["`/proc` and `/sys`", "the kernel", "read whole", "nothing"],
    ),
];

pub(super) fn describe(text: &mut String) {
    text.push_str("## Outgoing calls\n\n");
    let calls = outgoing_calls().into_iter().map(|call| call.row.to_vec());
    table(text, &["to", "chosen by", "limits", "recorded"], calls);
    text.push_str("## Files that are read\n\n");
    let files = FILES.iter().map(|(_, row)| row.map(str::to_owned).to_vec());
    table(text, &["files", "written by", "limits", "recorded"], files);
}

#[test]
fn every_outgoing_call_has_its_row() {
    let code = sources::code();
    // In the cluster, `post` uses a peer link.
    let posts = |file: &str, code: &str| {
        if file.starts_with("cluster/") { 0 } else { sources::count(code, &[".post("]) }
    };
    let found = code.iter().map(|(file, code)| (file.as_str(), sources::count(code, CALLS) + posts(file, code)));
    let found: BTreeMap<&str, usize> = found.filter(|(_, times)| *times > 0).collect();
    let calls = outgoing_calls();
    let listed: BTreeMap<&str, usize> = calls.iter().flat_map(|call| call.made_in).copied().collect();
    assert_eq!(found, listed, "a call needs a row in `outgoing_calls`, with its limit, its role and its record");
    assert!(calls.iter().flat_map(|call| &call.row).all(|cell| !cell.is_empty()));
}

#[test]
fn every_file_that_is_read_has_its_row() {
    let code = sources::code();
    let found: Vec<&String> = code.keys().filter(|file| sources::count(&code[*file], READS) > 0).collect();
    let listed: Vec<&str> = FILES.iter().flat_map(|(readers, _)| *readers).copied().collect();
    let missing: Vec<_> = found.iter().filter(|file| !listed.iter().any(|reader| file.starts_with(reader))).collect();
    assert!(missing.is_empty(), "these read files, and need a row in FILES with limit, role and record: {missing:?}");
    let stale: Vec<_> = listed.iter().filter(|reader| !found.iter().any(|file| file.starts_with(**reader))).collect();
    assert!(stale.is_empty(), "these read no files any more: {stale:?}");
    assert!(FILES.iter().flat_map(|(_, row)| row).all(|cell| !cell.is_empty()));
}

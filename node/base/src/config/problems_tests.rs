//! The texts and positions of all problems: `golden/config-problems.txt`. `just generate` updates it.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use super::NodeConfig;

const WRONG_VALUES: &str = r#"
[node]
id = 0
zone = "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
data_dir = ""
[cluster]
id = "cluster-1"
shards = 70000
heartbeat = "soon"
level = 99
members = [{ id = 1 }, { id = 2, peer = "0.0.0.0:1", client = "ftp://x" }, { id = 3, peer = "10.0.0.3:1" }]
[client]
listen = "everywhere"
url = "chat.example.org"
proxies = ["everybody"]
[storage]
cache = "12 KiB"
scrub_every = "100"
scrub_rate = "1 KiB"
copy_rate = "1 lot"
compact = "often"
compact_dead_percent = 10
compact_min_size = "1 MiB"
compact_pause = "1ms"
stop_below = "3 MiB"
warn_below = "4 MiB"
[bucket]
name = "files"
[retention]
log_keep_entries = 0
purge_every = "0s"
sweep_every = "0s"
collect_every = "0s"
keep_copies = "1s"
[rates]
logins_per_ip = -1
[keys]
node_key = ""
[security]
login_days = 0
signers = { ann = 5 }
evidence_recipients = ["ann@example.org"]
[security.syslog]
address = "nowhere"
[notify]
language = "fr"
private = ["10.0.0.0/99"]
mail = { server = "smtp", from = "x", tls = false, user = "x" }
page = { webhooks = ["http://a.example"], mail = ["ann"] }
[[notify.apps]]
webhooks = ["https://a.example"]
[[notify.apps]]
id = "main"
[[notify.apps]]
id = "main"
[log]
level = "a=b=c"
format = "xml"
[[apps]]
id = "Main shop"
token_public_key = "a.pem"
[[apps]]
id = "main"
"#;

const WRONG_TYPES: &str = r#"
peer = 5
[node]
id = "1"
name = 1
core_dumps = "yes"
data_dir = 5
[cluster]
shards = true
heartbeat = 100
members = 7
[client]
listen = 7411
proxies = "127.0.0.1"
[storage]
compact = 5
cache = [1]
[retention]
log_keep_entries = 1.5
[security]
syslog = 5
signers = 5
geoip_asn = true
[notify]
mail = 5
page = 5
apps = 5
private = [5]
[log]
format = { a = 1 }
level = 2020-01-01
[apps]
id = 5
"#;

const UNKNOWN_KEYS: &str = r#"
[nodes]
[node]
idd = 1
[cluster]
members = [{ id = 1, peer = "10.0.0.1:1", clinet = "x" }]
[client]
port = 5
[security.syslog]
address = "a:1"
ca = "b"
x = 1
[notify.mail]
server = "a:1"
from = "a@example.org"
pass = "b"
[notify.page]
webhook = []
[[apps]]
id = "main"
token_public_key = "a"
key = "b"
[log]
levels = "info"
"#;

const RULES: &str = r#"
[node]
id = 4
[cluster]
heartbeat = "1s"
election_max = "100ms"
members = [{ id = 1, peer = "10.0.0.1:1" }, { id = 1, peer = "10.0.0.1:1" }]
[client]
listen = "0.0.0.0:7412"
tls = false
local_pages = true
[peer]
listen = "0.0.0.0:7412"
[storage]
warn_below = "1 GiB"
stop_below = "2 GiB"
[bucket]
name = "files"
access_key_file = "a"
[notify]
mail = { server = "mail.example.org:25", from = "a@example.org", tls = false, user = "x" }
page = { webhooks = ["https://a.example"] }
[[apps]]
id = "main"
token_public_key = "a"
[[apps]]
id = "main"
token_public_key = "a"
"#;

const ENVIRONMENT: [(&str, &str); 12] = [
    ("CAMPANILE_BIN", "not a key"),
    ("CAMPANILE_CLIENT__LISTEN", "7411"),
    ("CAMPANILE_CLIENT__PROXIES", "127.0.0.1"),
    ("CAMPANILE_CLIENT__TLS", "maybe"),
    ("CAMPANILE_CLUSTER__HEARTBEAT", "soon"),
    ("CAMPANILE_CLUSTER__SHARDS", "many"),
    ("CAMPANILE_LOG__FORMAT", "xml"),
    ("CAMPANILE_LOG__LEVLE", "debug"),
    ("CAMPANILE_NODE__DATA_DIR", ""),
    ("CAMPANILE_NODE__NAME", "5"),
    ("CAMPANILE_NOTIFY__MAIL", "x"),
    ("CAMPANILE_NOWHERE__ID", "1"),
];

#[test]
fn generated_list_of_problems_has_their_texts_and_positions() {
    let environment = ENVIRONMENT.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let nothing = BTreeMap::new();
    let mut found = String::new();
    for (name, text, environment) in [
        ("wrong values", WRONG_VALUES, &nothing),
        ("wrong types", WRONG_TYPES, &nothing),
        ("unknown keys", UNKNOWN_KEYS, &nothing),
        ("rules between keys", RULES, &nothing),
        ("environment", "", &environment),
        ("no TOML", "[node\nid = 1\n[log]\nlevel = \n", &nothing),
    ] {
        writeln!(found, "--- {name}").unwrap();
        for problem in NodeConfig::parse(text, environment, Path::new("")).unwrap_err() {
            writeln!(found, "{problem}").unwrap();
        }
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("golden/config-problems.txt");
    if std::env::var_os("GOLDEN").is_some_and(|value| value == "write") {
        std::fs::write(&path, &found).unwrap();
    }
    assert_eq!(found, std::fs::read_to_string(&path).unwrap_or_default(), "`just generate` updates the list");
}

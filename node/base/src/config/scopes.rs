//! Says of each setting whom it belongs to. That decides what a join and a restore carry over, and what all nodes should
//! have in common (ADR 184).

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use storage::ClusterKey;
use storage::audit::BlindIndex;

use super::{DEFAULT, NodeConfig};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SettingScope {
    /// The node's identity, addresses and keys. Each new node gets its own.
    Node,
    /// It depends on the machine and its place. A restore carries it over, and a join does not.
    Machine,
    /// All nodes should have the same value. A restore and a join carry it over.
    Cluster,
}

/// In these lists, a section stands for all of its keys.
const OF_NODE: [&str; 13] = [
    "node",
    "cluster.id",
    "cluster.shards",
    "cluster.members",
    "cluster.level",
    "cluster.copies",
    "cluster.joined",
    "client.listen",
    "peer",
    "admin.listen",
    "admin.token_file",
    "keys",
    "apps",
];
const OF_MACHINE: [&str; 11] = [
    "client.tls",
    "client.certificate",
    "client.private_key",
    "client.url",
    "client.local_pages",
    "client.max_connections",
    "acme",
    "storage",
    "security.geoip_city",
    "security.geoip_asn",
    "log",
];

/// A key, and its value as a text to compare.
type ClusterSetting = (&'static str, fn(&NodeConfig) -> String);

macro_rules! of_cluster {
    ($($section:ident: $($key:ident)+;)*) => {
        &[
            ("bucket", |config| format!("{:?}", config.bucket)),
            $($((concat!(stringify!($section), ".", stringify!($key)), |config| format!("{:?}", config.$section.$key)),)+)*
        ]
    };
}

const OF_CLUSTER: &[ClusterSetting] = of_cluster! {
    cluster: heartbeat election_min election_max replace_after;
    client: tls12 proxies proxy_protocol max_login_age hsts;
    scan: clamd max_size;
    retention: sweep_every purge_every collect_every log_keep_entries keep_copies;
    rates: connections_per_ip logins_per_ip requests_per_user requests_per_device messages_per_conversation messages_per_app
        requests_per_api_key;
    security: login_days usage_days admin_days rules levels deadlines playbooks signers automatic_playbooks
        critical_infrastructure state_organ european_users chinese_users evidence_recipients syslog;
    outbound: proxy user password_file no_proxy hosts private push_services link_previews preview_sites apps;
    calls: enabled relay_only relays relay_secret_file livekit;
    notify: service operator contact place language ca webhook_key private mail page drill privacy reviews apps;
};

impl SettingScope {
    /// The keys and sections of this scope.
    pub fn keys(self) -> Vec<&'static str> {
        match self {
            Self::Node => OF_NODE.to_vec(),
            Self::Machine => OF_MACHINE.to_vec(),
            Self::Cluster => OF_CLUSTER.iter().map(|(key, _)| *key).collect(),
        }
    }

    /// The scope of a key such as `notify.mail.server`. `None` if there is no such setting.
    pub fn of(key: &str) -> Option<Self> {
        let covers = |name: &&str| key.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
        [Self::Node, Self::Machine, Self::Cluster].into_iter().find(|scope| scope.keys().iter().any(covers))
    }
}

/// Each key of the printed default with its line, also those that it shows in a comment.
pub fn all_settings() -> Vec<(String, &'static str)> {
    let is_name = |name: &&str| name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'.'));
    let mut section = "";
    let mut all = Vec::new();
    for line in DEFAULT.lines().map(|line| line.trim_start_matches("# ")) {
        if let Some(name) = Some(line.trim_matches(['[', ']'])).filter(|name| line.starts_with('[') && is_name(name)) {
            section = name;
        } else if let Some(key) = line.split_once(" = ").map(|(key, _)| key).filter(is_name) {
            all.push((format!("{section}.{key}"), line));
        }
    }
    all
}

impl NodeConfig {
    /// Returns a digest of each setting of the cluster that does not have its default. Files count with their content, so
    /// the digests are keyed. Reads the files.
    pub fn cluster_settings(&self, key: &ClusterKey) -> BTreeMap<String, String> {
        let index = BlindIndex::new(key);
        let own = self.clone().with_contents();
        let default = Self::default();
        let changed = OF_CLUSTER.iter().filter(|(_, value)| value(&own) != value(&default));
        changed.map(|(key, value)| ((*key).to_owned(), format!("{:016x}", index.of("", key, &value(&own))))).collect()
    }

    /// Replaces the path of each file of the cluster by what is in it.
    fn with_contents(mut self) -> Self {
        let has_own_ca = self.notify.own_ca().is_some();
        let Self { bucket, security, notify, outbound, calls, .. } = &mut self;
        let optional = [
            &mut security.rules,
            &mut security.levels,
            &mut security.deadlines,
            &mut security.playbooks,
            &mut notify.webhook_key,
            &mut outbound.password_file,
            &mut calls.relay_secret_file,
        ];
        let mut paths: Vec<&mut PathBuf> = optional.into_iter().flatten().collect();
        paths.extend(has_own_ca.then_some(&mut notify.ca));
        paths.extend(notify.mail.iter_mut().flat_map(|mail| &mut mail.password_file));
        paths.extend(bucket.iter_mut().flat_map(|bucket| [&mut bucket.access_key_file, &mut bucket.secret_key_file]));
        paths.extend(calls.livekit.iter_mut().map(|livekit| &mut livekit.api_secret_file));
        if let Some(syslog) = &mut security.syslog {
            // Each machine may have a certificate of its own.
            syslog.certificate.iter_mut().chain(&mut syslog.private_key).for_each(|path| *path = PathBuf::new());
            paths.push(&mut syslog.ca);
        }
        paths.into_iter().for_each(|path| *path = content(path).into());
        self
    }
}

/// The words of a file, or of the files in a directory. So line endings make no difference.
fn content(path: &Path) -> String {
    let Ok(entries) = fs::read_dir(path) else {
        let text = ::security::text_files::read_text(path).unwrap_or_default();
        return text.split_whitespace().collect::<Vec<_>>().join(" ");
    };
    let files = entries.flatten().filter(|entry| entry.path().is_file());
    format!("{:?}", files.map(|entry| (entry.file_name(), content(&entry.path()))).collect::<BTreeMap<_, _>>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_setting_has_a_scope_and_every_scope_names_settings() {
        let all = all_settings();
        let undeclared: Vec<_> = all.iter().filter(|(key, _)| SettingScope::of(key).is_none()).collect();
        assert!(all.len() > 100 && undeclared.is_empty(), "{undeclared:?}");
        for scope in [SettingScope::Node, SettingScope::Machine, SettingScope::Cluster] {
            for name in scope.keys() {
                assert!(all.iter().any(|(key, _)| key.starts_with(name)), "{name}");
                assert_eq!(SettingScope::of(name), Some(scope));
            }
        }
    }

    #[test]
    fn another_spelling_of_a_value_is_no_difference() {
        let digests = |text: &str| {
            let config = NodeConfig::parse(text, &BTreeMap::new(), Path::new("")).unwrap();
            config.cluster_settings(&ClusterKey::from_bytes([1; 32]))
        };
        let every = |value: &str| digests(&format!("[retention]\nsweep_every = \"{value}\"\n"));
        assert!(every("60s").is_empty() && digests("[storage]\ncache = \"1 GiB\"\n").is_empty());
        assert!(every("2m") == every("120s") && every("2m") != every("3m"));
    }
}

//! The settings of a node in a backup, and for a node that joins: its configuration, with the files that it names. Their
//! [`SettingScope`] decides which of them a new node takes over.

use std::fs;
use std::io;
use std::net::SocketAddr;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Component, Path, PathBuf};

use ::security::text_files::read_text;
use node_base::config::edit::ConfigText;
use node_base::config::{ConfigError, NodeConfig, RETIRED_SETTINGS, SettingScope, without_overridden};
use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use zeroize::Zeroizing;

use crate::private_files::private_file;

/// Sections that reach people and systems outside the cluster.
const OUTSIDE: [&str; 5] = ["acme", "bucket", "calls.livekit", "notify", "security.syslog"];
/// Keys that name files, besides those of [`SettingScope::Node`].
const FILES: [&str; 19] = [
    "client.certificate",
    "client.private_key",
    "bucket.access_key_file",
    "bucket.secret_key_file",
    "calls.relay_secret_file",
    "calls.livekit.api_secret_file",
    "notify.webhook_key",
    "notify.ca",
    "notify.mail.password_file",
    "outbound.password_file",
    "security.geoip_city",
    "security.geoip_asn",
    "security.rules",
    "security.levels",
    "security.deadlines",
    "security.playbooks",
    "security.syslog.ca",
    "security.syslog.certificate",
    "security.syslog.private_key",
];
/// Keys of [`SettingScope::Node`] that name files and directories.
const OWN_FILES: [&str; 9] = [
    "node.data_dir",
    "peer.certificate",
    "peer.private_key",
    "peer.ca",
    "admin.token_file",
    "keys.node_key",
    "keys.cluster_key",
    "keys.vault",
    "keys.ca_key",
];
/// Larger files are not saved: databases of addresses, which anybody can get anew.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Keys that name certificate authorities.
const AUTHORITIES: [&str; 2] = ["notify.ca", "security.syslog.ca"];
/// The places of the system's own authorities. Every machine has them, and keeps them up to date.
const SYSTEM_BUNDLES: [&str; 5] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/ssl/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
    "/etc/pki/tls/certs/ca-bundle.crt",
];
/// A node does not start with a certificate and a key that do not belong together.
const CLIENT_PAIR: [&str; 2] = ["client.certificate", "client.private_key"];
/// The directory of the saved files, beside the configuration that names them.
pub(crate) const DIR: &str = "settings";

/// The settings of a node, with secrets.
#[derive(Serialize, Deserialize)]
pub struct SavedSettings {
    /// The configuration as the operator wrote it.
    config: String,
    files: Vec<SavedFile>,
    /// Keys whose files could not be saved, with the paths.
    missing: Vec<(String, PathBuf)>,
    /// The node needed `[keys] unlock`. That secret is in no backup.
    #[serde(default)]
    had_unlock: bool,
    /// For a joining node: the variables with which the answering node sets settings of the cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    variables: Vec<String>,
}

#[derive(Clone, Serialize, Deserialize)]
struct SavedFile {
    key: String,
    /// The path below [`DIR`]. The first part is the value of the key.
    path: PathBuf,
    text: String,
}

/// The settings of a new node.
pub struct CarriedSettings {
    /// The complete configuration.
    pub config: String,
    /// Sections that reach others, if they are not in `config`.
    pub outside: Option<String>,
    /// Files beside the configuration. Only the owner may read them.
    pub files: Vec<(PathBuf, String)>,
    /// Keys that are not set, because their files were not saved.
    pub missing: Vec<(String, PathBuf)>,
    /// Settings that the node could not use, each with the reason.
    pub left_out: Vec<(String, String)>,
}

impl CarriedSettings {
    /// Writes the files into the directory of the configuration. Only the owner may read them.
    pub fn write_files(&self, dir: &Path) -> io::Result<()> {
        let outside = self.outside.iter().map(|text| (Path::new(SavedSettings::OUTSIDE), text));
        for (path, text) in self.files.iter().map(|(path, text)| (path.as_path(), text)).chain(outside) {
            let path = dir.join(path);
            fs::DirBuilder::new().recursive(true).mode(0o700).create(path.parent().unwrap_or(dir))?;
            private_file(&path, text).map_err(io::Error::other)?;
        }
        Ok(())
    }
}

impl SavedSettings {
    /// Beside the new configuration: sections that reach people and systems outside the cluster.
    pub const OUTSIDE: &str = "settings/outside.toml";
    /// Beside the new configuration: the old one as the operator wrote it.
    pub const OLD_CONFIG: &str = "settings/campanile.toml.old";

    /// Reads a configuration and the files that it names. Values from the environment are not in it.
    pub fn read(path: &Path) -> Result<Self, ConfigError> {
        let unreadable = |source| ConfigError::Read { path: path.to_owned(), source };
        let text = without_overridden(&read_text(path).map_err(unreadable)?);
        let base = path.parent().unwrap_or(Path::new(""));
        let document: Table = text.parse().map_err(|error: toml::de::Error| unreadable(io::Error::other(error)))?;
        let named = |key: &str| {
            let path = value(&document, key).and_then(Value::as_str).filter(|path| !path.is_empty());
            path.map(|path| base.join(path))
        };
        // If clients get the certificate of the cluster, the new cluster has its own one for them.
        let is_shared = named("client.certificate") == named("peer.certificate");
        // The environment counts here: it names the secret in containers.
        let had_unlock = NodeConfig::read(&text, path).is_ok_and(|config| config.keys.unlock.is_some());
        let mut saved =
            Self { config: text, files: Vec::new(), missing: Vec::new(), had_unlock, variables: Vec::new() };
        for key in FILES {
            let Some(file) = named(key) else { continue };
            let is_own = CLIENT_PAIR.contains(&key) && is_shared || names_system_bundle(&document, key);
            if !is_own && saved.add(key, &file).is_err() {
                saved.files.retain(|saved| saved.key != key);
                saved.missing.push((key.to_owned(), file));
            }
        }
        Ok(saved)
    }

    /// Adds a file, or all files of a directory.
    fn add(&mut self, key: &str, file: &Path) -> io::Result<()> {
        let name = file.file_name().map(PathBuf::from).unwrap_or_default();
        let is_taken = self.files.iter().any(|saved| saved.path.starts_with(&name));
        let name = if is_taken { PathBuf::from(key) } else { name };
        if !file.is_dir() {
            self.files.push(SavedFile { key: key.to_owned(), path: name, text: small_text(file)? });
            return Ok(());
        }
        for entry in fs::read_dir(file)? {
            let entry = entry?;
            let path = name.join(entry.file_name());
            self.files.push(SavedFile { key: key.to_owned(), path, text: small_text(&entry.path())? });
        }
        Ok(())
    }

    /// The address at which the node served clients.
    pub fn client_address(&self) -> Option<SocketAddr> {
        let document: Table = self.config.parse().ok()?;
        value(&document, "client.listen")?.as_str()?.parse().ok()
    }

    /// True if the node needed a secret besides its disk to read the user keys.
    pub fn had_unlock(&self) -> bool {
        self.had_unlock
    }

    pub fn to_bytes(&self) -> Zeroizing<Vec<u8>> {
        Zeroizing::new(serde_json::to_vec(self).expect("settings are text"))
    }

    pub fn from_bytes(bytes: &[u8]) -> io::Result<Self> {
        serde_json::from_slice(bytes).map_err(io::Error::other)
    }

    /// Leaves only the settings of the cluster, and only files that stay in their directory.
    pub fn of_cluster(&self) -> Self {
        let mut old: Table = self.config.parse().unwrap_or_default();
        let mut config = Table::new();
        for key in SettingScope::Cluster.keys() {
            if let Some(value) = remove(&mut old, key) {
                insert(&mut config, key, value);
            }
        }
        let is_wanted = |key: &str| SettingScope::of(key) == Some(SettingScope::Cluster);
        let is_inside = |file: &SavedFile| file.path.components().all(|part| matches!(part, Component::Normal(_)));
        Self {
            config: config.to_string(),
            files: self.files.iter().filter(|file| is_wanted(&file.key) && is_inside(file)).cloned().collect(),
            missing: self.missing.iter().filter(|(key, _)| is_wanted(key)).cloned().collect(),
            had_unlock: false,
            variables: Vec::new(),
        }
    }

    /// Notes those of an environment's variables that set settings of the cluster.
    #[must_use]
    pub fn with_variables(self, names: impl Iterator<Item = String>) -> Self {
        let key = |name: &str| Some(name.strip_prefix("CAMPANILE_")?.replace("__", ".").to_ascii_lowercase());
        let is_wanted = |name: &String| key(name).and_then(|key| SettingScope::of(&key)) == Some(SettingScope::Cluster);
        Self { variables: names.filter(is_wanted).collect(), ..self }
    }

    pub fn variables(&self) -> &[String] {
        &self.variables
    }

    /// Completes `new`, the configuration of a joining node at `path`, with the settings of the cluster.
    pub fn carry_to_joining(&self, new: &str, path: &Path) -> Result<CarriedSettings, ConfigError> {
        let saved = self.of_cluster();
        saved.carry(saved.config.parse().map_err(unusable(path))?, new, path, SettingsTarget::Joining)
    }

    /// Completes `new`, the configuration of a restored node at `path`. Sections that reach others only take effect with
    /// `reaches_others`.
    pub fn carry_over(&self, new: &str, path: &Path, reaches_others: bool) -> Result<CarriedSettings, ConfigError> {
        let fresh = NodeConfig::read(new, path)?;
        let mut old: Table = self.config.parse().map_err(unusable(path))?;
        // The old cluster sent no such header, and browsers would apply it to all ports of the host.
        if !fresh.client.hsts.is_zero() && value(&old, "client.hsts").is_none() {
            insert(&mut old, "client.hsts", Value::from("0s"));
        }
        for key in SettingScope::Node.keys().into_iter().chain(RETIRED_SETTINGS) {
            remove(&mut old, key);
        }
        if !fresh.client.listen.ip().is_loopback() {
            remove(&mut old, "client.tls");
            remove(&mut old, "client.local_pages");
        }
        let mut carried = self.carry(old, new, path, SettingsTarget::Restored { reaches_others })?;
        carried.files.push((PathBuf::from(Self::OLD_CONFIG), self.config.clone()));
        Ok(carried)
    }

    /// Adds `old` to `new`. Sections that the node could not use are left out.
    fn carry(
        &self,
        mut old: Table,
        new: &str,
        path: &Path,
        target: SettingsTarget,
    ) -> Result<CarriedSettings, ConfigError> {
        let mut left_out = Vec::from_iter(self.name_saved_files(&mut old));
        let mut taken = Table::new();
        for (name, section) in sections(old) {
            let mut tried = taken.clone();
            insert(&mut tried, &name, section);
            let (config, outside) = compose(new, tried.clone(), target).map_err(unusable(path))?;
            // The operator may append the rest later.
            match NodeConfig::read(&(config + "\n" + outside.as_deref().unwrap_or_default()), path) {
                Ok(_) => taken = tried,
                Err(ConfigError::Invalid { problems, .. }) => {
                    let reasons: Vec<_> = problems.into_iter().map(|problem| problem.message).collect();
                    left_out.push((format!("[{name}]"), reasons.join("; ")));
                }
                Err(error) => return Err(error),
            }
        }
        let (config, outside) = compose(new, taken, target).map_err(unusable(path))?;
        let files = self.files.iter().map(|file| (Path::new(DIR).join(&file.path), file.text.clone()));
        Ok(CarriedSettings { config, outside, files: files.collect(), missing: self.missing.clone(), left_out })
    }

    /// Lets keys name the saved copies of their files, and removes keys without one. Returns what else it removed, and why.
    fn name_saved_files(&self, old: &mut Table) -> Option<(String, String)> {
        let name_of =
            |key: &str| self.files.iter().find(|file| file.key == key).and_then(|file| file.path.iter().next());
        for key in FILES {
            match name_of(key) {
                Some(name) => replace(old, key, Path::new(DIR).join(name).display().to_string()),
                None if names_system_bundle(old, key) => {}
                None => drop(remove(old, key)),
            }
        }
        if CLIENT_PAIR.iter().filter(|key| name_of(key).is_some()).count() != 1 {
            return None;
        }
        for key in CLIENT_PAIR {
            remove(old, key);
        }
        let reason = "only one of the two files is in the backup, so clients get the new cluster's certificate";
        Some((CLIENT_PAIR.join(" and "), reason.to_owned()))
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum SettingsTarget {
    Joining,
    Restored { reaches_others: bool },
}

fn unusable(path: &Path) -> impl Fn(toml::de::Error) -> ConfigError {
    move |error| ConfigError::Read { path: path.to_owned(), source: io::Error::other(error) }
}

fn names_system_bundle(document: &Table, key: &str) -> bool {
    let path = value(document, key).and_then(Value::as_str);
    AUTHORITIES.contains(&key) && path.is_some_and(|path| SYSTEM_BUNDLES.contains(&path))
}

/// Splits a configuration into sections with their names. One such as `[notify.mail]` is its own, after `[notify]`.
fn sections(config: Table) -> Vec<(String, Value)> {
    let is_section =
        |value: &Value| value.is_table() || value.as_array().is_some_and(|list| list.iter().any(Value::is_table));
    let mut sections = Vec::new();
    for (name, value) in config {
        let Value::Table(table) = value else {
            sections.push((name, value));
            continue;
        };
        let (inner, keys): (Table, Table) = table.into_iter().partition(|(_, value)| is_section(value));
        if !keys.is_empty() {
            sections.push((name.clone(), keys.into()));
        }
        sections.extend(inner.into_iter().map(|(key, section)| (format!("{name}.{key}"), section)));
    }
    sections
}

/// Returns the complete configuration, and the sections that reach others unless they are in it.
fn compose(new: &str, mut old: Table, target: SettingsTarget) -> Result<(String, Option<String>), toml::de::Error> {
    let mut outside = Table::new();
    for key in OUTSIDE.iter().filter(|_| target == SettingsTarget::Restored { reaches_others: false }) {
        if let Some(section) = remove(&mut old, key) {
            insert(&mut outside, key, section);
        }
    }
    let origin = if target == SettingsTarget::Joining { "cluster" } else { "backup" };
    Ok((merge(new, old, origin)?, (!outside.is_empty()).then(|| outside.to_string())))
}

/// Makes a configuration independent of its place. Relative paths in it start at `base`.
pub fn with_absolute_paths(config: &str, base: &Path) -> Result<String, toml::de::Error> {
    let document: Table = config.parse()?;
    let apps = document.get("apps").and_then(Value::as_array).map_or(0, Vec::len);
    let apps = (0..apps).map(|app| format!("apps.{app}.token_public_key"));
    let mut text = ConfigText::new(config.to_owned());
    for key in OWN_FILES.iter().chain(&FILES).map(|key| (*key).to_owned()).chain(apps) {
        if let Some(path) = value(&document, &key).and_then(Value::as_str).filter(|path| !path.is_empty()) {
            let parts: Vec<&str> = key.split('.').collect();
            text.replace(&parts, base.join(path).display().to_string())?;
        }
    }
    Ok(text.into_text())
}

/// Adds the old keys to the sections that the new configuration has, and the other sections at its end.
fn merge(new: &str, old: Table, origin: &str) -> Result<String, toml::de::Error> {
    let fresh: Table = new.parse()?;
    let mut text = ConfigText::new(new.to_owned());
    let mut rest = Table::new();
    for (section, value) in old {
        match value {
            Value::Table(keys) if fresh.contains_key(&section) => {
                for (key, value) in keys {
                    text.set(&section, &key, value)?;
                }
            }
            Value::Table(keys) if keys.is_empty() => {}
            value => drop(rest.insert(section, value)),
        }
    }
    let text = text.into_text();
    Ok(if rest.is_empty() { text } else { format!("{text}\n# These settings are from the {origin}.\n{rest}") })
}

fn small_text(file: &Path) -> io::Result<String> {
    if fs::metadata(file)?.len() > FILE_BYTES_MAX {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    fs::read_to_string(file)
}

/// The value at a path such as `notify.mail.server` or `apps.0.id`.
fn value<'t>(table: &'t Table, path: &str) -> Option<&'t Value> {
    let (name, rest) = path.split_once('.').map_or((path, None), |(name, rest)| (name, Some(rest)));
    let mut found = table.get(name)?;
    let Some(mut rest) = rest else { return Some(found) };
    if let Value::Array(list) = found {
        let (index, key) = rest.split_once('.')?;
        (found, rest) = (list.get(index.parse::<usize>().ok()?)?, key);
    }
    value(found.as_table()?, rest)
}

fn remove(table: &mut Table, path: &str) -> Option<Value> {
    match path.split_once('.') {
        Some((name, rest)) => remove(table.get_mut(name)?.as_table_mut()?, rest),
        None => table.remove(path),
    }
}

/// Changes a value that is there.
fn replace(table: &mut Table, path: &str, text: String) {
    if remove(table, path).is_some() {
        insert(table, path, text.into());
    }
}

fn insert(table: &mut Table, path: &str, value: Value) {
    match path.split_once('.') {
        Some((name, rest)) => {
            let inner = table.entry(name).or_insert_with(|| Table::new().into());
            if let Value::Table(inner) = inner {
                insert(inner, rest, value);
            }
        }
        None => drop(table.insert(path.to_owned(), value)),
    }
}

#[cfg(test)]
#[path = "saved_settings_tests.rs"]
mod tests;

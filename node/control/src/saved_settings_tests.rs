use std::collections::BTreeSet;

use super::*;
use crate::init::{ClusterLayout, InitOptions, create};
use node_base::config::{DEFAULT, all_settings};

fn cluster(dir: &Path, port: u16) -> ClusterLayout {
    create(&InitOptions::local(dir, 1, 1, port)).unwrap().layout
}

#[test]
fn a_new_node_has_the_old_settings_and_its_own_addresses_and_keys() {
    let dir = tempfile::tempdir().unwrap();
    let old = cluster(&dir.path().join("old"), 7400).config(1);
    fs::write(old.with_file_name("smtp.secret"), "one").unwrap();
    fs::write(old.with_file_name("public.pem"), "certificate").unwrap();
    fs::write(old.with_file_name("public.key"), "key").unwrap();
    let more = r#"
[rates]
logins_per_ip = 7 # an office
[security]
geoip_city = "gone.mmdb"
[notify]
operator = "Example"
[notify.mail]
server = "smtp.example.org:465"
from = "Chat <chat@example.org>"
user = "chat"
password_file = "smtp.secret"
[notify.page]
mail = ["oncall@example.org"]
"#;
    let mut text = ConfigText::new(fs::read_to_string(&old).unwrap() + more);
    text.set("client", "url", "wss://chat.example.org").unwrap();
    text.set("client", "certificate", "public.pem").unwrap();
    text.set("client", "private_key", "public.key").unwrap();
    text.set("cluster", "heartbeat", "150ms").unwrap();
    fs::write(&old, text.into_text()).unwrap();
    let saved = SavedSettings::from_bytes(&SavedSettings::read(&old).unwrap().to_bytes()).unwrap();

    let path = cluster(&dir.path().join("new"), 7500).config(1);
    let new = fs::read_to_string(&path).unwrap();
    let mut fresh = NodeConfig::load(&path).unwrap();
    let carried = saved.carry_over(&new, &path, false).unwrap();
    assert_eq!(carried.missing, [("security.geoip_city".to_owned(), old.with_file_name("gone.mmdb"))]);
    let secret = (PathBuf::from("settings/smtp.secret"), "one".to_owned());
    assert!(carried.files.contains(&secret) && carried.files.len() == 4, "with the old text");
    let config = NodeConfig::read(&carried.config, &path).unwrap();
    let settings = path.with_file_name("settings");
    fresh.rates.logins_per_ip = 7;
    fresh.client.url = Some("wss://chat.example.org".to_owned());
    fresh.client.certificate = settings.join("public.pem");
    fresh.client.private_key = settings.join("public.key");
    fresh.cluster.heartbeat = std::time::Duration::from_millis(150);
    assert_eq!(config, fresh, "a copy sends no notices");

    let appended = format!("{}\n{}", carried.config, carried.outside.unwrap());
    let whole = saved.carry_over(&new, &path, true).unwrap();
    assert!(whole.outside.is_none());
    let config = NodeConfig::read(&whole.config, &path).unwrap();
    assert_eq!(NodeConfig::read(&appended, &path).unwrap(), config);
    assert_eq!(config.notify.page.mail, ["oncall@example.org"]);
    assert_eq!(config.notify.mail.as_ref().unwrap().password_file, Some(settings.join("smtp.secret")));
    let moved = with_absolute_paths(&whole.config, path.parent().unwrap()).unwrap();
    assert_eq!(NodeConfig::read(&moved, Path::new("/etc/campanile/campanile.toml")).unwrap(), config);
}

/// Saves a configuration, which may name the file `there`, and carries it over to a new node.
fn carried_over(old: &str) -> (SavedSettings, CarriedSettings, NodeConfig) {
    let dir = tempfile::tempdir().unwrap();
    let old_path = dir.path().join("campanile.toml");
    fs::write(&old_path, old).unwrap();
    fs::write(dir.path().join("there"), "text").unwrap();
    let saved = SavedSettings::from_bytes(&SavedSettings::read(&old_path).unwrap().to_bytes()).unwrap();
    let path = Path::new("/new/campanile.toml");
    let carried = saved.carry_over("[client]\ncertificate = \"new.pem\"\nprivate_key = \"new.key\"\n", path, true);
    let carried = carried.unwrap();
    let config = NodeConfig::read(&carried.config, path).unwrap();
    (saved, carried, config)
}

#[test]
fn a_restore_and_a_join_leave_out_the_keys_of_guards() {
    let path = Path::new("/new/campanile.toml");
    for value in [true, false] {
        let guards = RETIRED_SETTINGS.map(|key| format!("{key} = {value}\n")).concat();
        let (saved, restored, _) = carried_over(&format!("{guards}client.tls12 = true\n"));
        for carried in [restored, saved.carry_to_joining("", path).unwrap()] {
            assert!(carried.left_out.is_empty() && carried.config.contains("tls12 = true"), "{}", carried.config);
            assert!(!carried.config.contains("guard_") && !carried.config.contains("refuse_"), "{}", carried.config);
        }
    }
}

#[test]
fn a_restore_keeps_the_old_choice_of_hsts() {
    let new = "[client]\nhsts = \"365d\"\n";
    let path = Path::new("/new/campanile.toml");
    for (old, is_sent) in [("", false), (new, true)] {
        let carried = carried_over(old).0.carry_over(new, path, true).unwrap();
        assert_eq!(NodeConfig::read(&carried.config, path).unwrap().client.hsts.is_zero(), !is_sent);
    }
}

#[test]
fn only_the_systems_authorities_are_left_to_the_new_machine() {
    let (_, carried, config) = carried_over(
        r#"
[client]
certificate = "/etc/ssl/no-such-chat.pem"
private_key = "there"
[notify]
ca = "/etc/pki/tls/certs/ca-bundle.crt"
[security.syslog]
address = "logs.example.org:6514"
ca = "/etc/ssl/certs/ca-certificates.crt"
"#,
    );
    assert_eq!(config.notify.ca, Path::new("/etc/pki/tls/certs/ca-bundle.crt"));
    assert_eq!(config.security.syslog.unwrap().ca, Path::new("/etc/ssl/certs/ca-certificates.crt"));
    assert_eq!(carried.missing, [("client.certificate".to_owned(), PathBuf::from("/etc/ssl/no-such-chat.pem"))]);
    assert_eq!(config.client.certificate, Path::new("/new/new.pem"));
    assert_eq!(config.client.private_key, Path::new("/new/new.key"), "half of a pair is not used");
    let left_out: Vec<_> = carried.left_out.iter().map(|(what, _)| what.as_str()).collect();
    assert_eq!(left_out, ["client.certificate and client.private_key"]);
}

#[test]
fn a_secret_that_was_not_saved_costs_only_its_section() {
    let (saved, carried, config) = carried_over(
        r#"
[rates]
logins_per_ip = 7
[notify]
operator = "Example"
webhook_key = "there"
[notify.mail]
server = "smtp.example.org:465"
from = "Chat <chat@example.org>"
user = "chat"
password_file = "gone"
[[notify.apps]]
id = "main"
webhooks = ["https://backend.example.org/campanile"]
"#,
    );
    assert!(config.rates.logins_per_ip == 7 && config.notify.operator == "Example");
    assert!(config.notify.mail.is_none() && config.notify.apps.len() == 1);
    let reason = "notify.mail.user: `user` and `password_file` must be set together";
    assert_eq!(carried.left_out, [("[notify.mail]".to_owned(), reason.to_owned())]);
    let files: Vec<_> = carried.files.iter().map(|(path, _)| path.to_str().unwrap()).collect();
    assert_eq!(files, ["settings/there", SavedSettings::OLD_CONFIG]);
    assert!(!saved.had_unlock());
}

#[test]
fn the_secret_that_unlocks_the_keys_is_remembered_but_not_saved() {
    let (saved, carried, config) = carried_over("[keys]\nunlock = \"there\"\n");
    assert!(saved.had_unlock() && config.keys.unlock.is_none());
    assert_eq!(carried.files.len(), 1, "only the old text");
}

#[test]
fn every_key_that_names_a_file_is_known_here() {
    let last = |key: &'static str| key.rsplit('.').next().unwrap();
    let known: BTreeSet<&str> = FILES.into_iter().map(last).collect();
    let mut section = "";
    for line in DEFAULT.lines().map(|line| line.trim_start_matches("# ")) {
        if let Some(name) = line.strip_prefix('[') {
            section = name.trim_start_matches('[').split(['.', ']']).next().unwrap();
        }
        let Some((key, value)) = line.split_once(" = \"") else { continue };
        let names_file = [".secret\"", ".pem\"", ".mmdb\"", ".toml\"", ".crt\""].iter().any(|end| value.ends_with(end));
        assert!(
            !names_file || SettingScope::Node.keys().contains(&section) || section == "admin" || known.contains(key),
            "{section}.{key}"
        );
    }
}

/// A value that is not the default for each setting that a new node does not get for itself.
const EVERY_SETTING: &str = include_str!("../golden/every-setting.toml");

/// Returns the configuration of a node with all these settings, each of whose files has its own content.
fn node_with_every_setting(dir: &Path) -> PathBuf {
    let path = cluster(dir, 7400).config(1);
    let every: Table = EVERY_SETTING.parse().unwrap();
    for key in FILES {
        let name = value(&every, key).and_then(Value::as_str).unwrap();
        fs::write(path.with_file_name(name), format!("the content of {key}")).unwrap();
    }
    fs::write(&path, merge(&fs::read_to_string(&path).unwrap(), every, "test").unwrap()).unwrap();
    path
}

/// The value of a key, also in the first entry of a list. That of a file is its content.
fn effective(config: &str, dir: &Path, key: &str) -> Option<String> {
    let document: Table = config.parse().unwrap();
    let found = value(&document, key).or_else(|| value(&document, &key.replace("apps.", "apps.0.")))?;
    let file = found.as_str().filter(|_| FILES.contains(&key));
    Some(file.map_or(found.to_string(), |name| fs::read_to_string(dir.join(name)).unwrap()))
}

#[test]
fn every_setting_goes_through_a_join_and_a_restore_as_its_scope_says() {
    let dir = tempfile::tempdir().unwrap();
    let old_path = node_with_every_setting(&dir.path().join("old"));
    let old = fs::read_to_string(&old_path).unwrap();
    let saved = SavedSettings::read(&old_path).unwrap();
    let key = storage::ClusterKey::from_bytes([1; 32]);
    let digests = NodeConfig::load(&old_path).unwrap().cluster_settings(&key);
    let compared: Vec<_> = SettingScope::Cluster.keys().into_iter().filter(|key| !digests.contains_key(*key)).collect();
    assert_eq!(compared, [""; 0], "these are not compared between nodes, or have their defaults in the fixture");

    for (target, carried_scopes) in
        [("joined", &[SettingScope::Cluster][..]), ("restored", &[SettingScope::Cluster, SettingScope::Machine])]
    {
        let path = cluster(&dir.path().join(target), 7500).config(1);
        let new = fs::read_to_string(&path).unwrap();
        let carried =
            if target == "joined" { saved.carry_to_joining(&new, &path) } else { saved.carry_over(&new, &path, true) };
        let carried = carried.unwrap();
        assert_eq!((carried.left_out.len(), carried.missing.len()), (0, 0), "{:?}", carried.left_out);
        let [old_dir, new_dir] = [&old_path, &path].map(|path| path.parent().unwrap());
        carried.write_files(new_dir).unwrap();
        for (key, _) in all_settings() {
            let scope = SettingScope::of(&key).unwrap();
            let before = effective(&old, old_dir, &key);
            assert!(scope == SettingScope::Node || before.is_some(), "add {key} to every-setting.toml");
            let expected = if carried_scopes.contains(&scope) { before } else { effective(&new, new_dir, &key) };
            assert_eq!(effective(&carried.config, new_dir, &key), expected, "{key} of the {target} node");
        }
        let marked = node_base::config::mark_carried(&carried.config, &new);
        assert_eq!(NodeConfig::read(&marked, &path).unwrap().cluster_settings(&key), digests, "{target}");
    }
}

#[test]
fn a_join_gets_no_secret_of_the_machine_and_writes_nowhere_else() {
    let dir = tempfile::tempdir().unwrap();
    let mut saved = SavedSettings::read(&node_with_every_setting(&dir.path().join("old"))).unwrap();
    saved.files.push(SavedFile { key: "security.rules".to_owned(), path: "../../outside".into(), text: String::new() });
    let sent = String::from_utf8(saved.of_cluster().to_bytes().to_vec()).unwrap();
    assert!(
        sent.contains("of bucket.secret_key_file") && !sent.contains("client.private_key") && !sent.contains("outside")
    );
}

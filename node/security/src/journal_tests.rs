use std::path::Path;
use std::sync::LazyLock;

use chat::ids::{AppId, UserId};
use storage::audit::verify::{AuditTrust, verify};
use storage::vault::{SealedFiles, VaultContents};

use super::super::message::{LoginOutcome, Visitor};
use super::super::record::{Counters, EndReason, Method};
use super::*;
use crate::identity::Identity;

/// Users' keys, which outlive a restart.
static KEYS: LazyLock<VaultContents> = LazyLock::new(VaultContents::generate);

fn vault(contents: &VaultContents) -> Vault {
    let dir = tempfile::tempdir().unwrap();
    let key = NodeKey::from_bytes([7; 32]);
    Vault::create(dir.path(), Box::new(SealedFiles::new(dir.path(), &key)), contents.clone()).unwrap()
}

fn options(dir: &Path) -> SecurityOptions {
    SecurityOptions {
        dir: dir.join("audit"),
        cluster: "c".to_owned(),
        node: 1,
        node_key: NodeKey::from_bytes([7; 32]),
        cluster_key: ClusterKey::from_bytes([8; 32]),
        vault: vault(&KEYS),
        retention: RecordRetention { login_days: 180, usage_days: 180, admin_days: 1_825 },
        networks: Arc::default(),
        hook: Box::new(|_| Vec::new()),
        consents: None,
        peers: None,
    }
}

fn visitor() -> Visitor {
    let ip = [127, 0, 0, 1].into();
    let user_agent = String::new();
    Visitor { ip, port: 1, user_agent, tls: None, page: None, device: None, new_device: None, tag: None }
}

fn identity(name: &str) -> Identity {
    Identity { app: AppId::new("main").unwrap(), user: UserId::new(name).unwrap() }
}

async fn login(log: &SecurityLog, name: &str) {
    let identity = identity(name);
    let accepted = LoginOutcome::Accepted { identity: &identity, session: name, consented: None };
    log.login(&visitor(), Method::Token, accepted).await.unwrap();
}

fn users(entries: &[LoggedRecord]) -> Vec<String> {
    let user = |entry: &LoggedRecord| match &entry.record.event {
        SecurityEvent::Login { visit, .. } => visit.user.as_ref().map(ToString::to_string),
        _ => None,
    };
    entries.iter().filter_map(user).collect()
}

#[actix::test]
async fn records_are_there_after_a_restart_and_the_logs_hold() {
    let dir = tempfile::tempdir().unwrap();
    let log = open(options(dir.path())).unwrap();
    login(&log, "alice").await;
    login(&log, "bob").await;
    log.close().await.unwrap();

    let log = open(options(dir.path())).unwrap();
    login(&log, "carol").await;
    log.flush().await.unwrap();
    let entries = log.tail(limits::SECURITY_TAIL).await.unwrap();
    assert_eq!(users(&entries), ["alice", "bob", "carol"]);
    let starts = entries.iter().filter(|entry| matches!(entry.record.event, SecurityEvent::Opened { .. })).count();
    assert_eq!(starts, 2);
    log.close().await.unwrap();

    for name in LogName::ALL {
        let directory = LogDirectory::of_node(&dir.path().join("audit"), name.as_str()).unwrap();
        let trust = AuditTrust { complete: true, ..AuditTrust::default() };
        let report = verify(&directory, Some(&audit::origin("c", 1, name)), &trust).unwrap();
        assert!(report.stopped && report.crashes == 0, "{report:?}");
    }
}

#[actix::test]
async fn what_was_told_before_a_kill_is_there() {
    let dir = tempfile::tempdir().unwrap();
    let log = open(options(dir.path())).unwrap();
    login(&log, "alice").await;
    // The log is not closed, as after a kill.
    let copy = tempfile::tempdir().unwrap();
    copy_all(&dir.path().join("audit"), &copy.path().join("audit"));
    let log = open(options(copy.path())).unwrap();
    assert_eq!(users(&log.tail(10).await.unwrap()), ["alice"]);
}

fn copy_all(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let path = entry.as_ref().unwrap().path();
        let to = to.join(entry.unwrap().file_name());
        if path.is_dir() {
            copy_all(&path, &to);
        } else {
            std::fs::copy(path, to).unwrap();
        }
    }
}

#[actix::test]
async fn a_changed_byte_keeps_the_node_from_starting() {
    let dir = tempfile::tempdir().unwrap();
    let log = open(options(dir.path())).unwrap();
    for name in ["alice", "bob", "carol"] {
        login(&log, name).await;
    }
    log.session_ended(&visitor(), &identity("alice"), "alice", EndReason::ClientClosed, 1, Counters::default());
    log.close().await.unwrap();

    let login = dir.path().join("audit/login");
    let name = audit::newest_segment(&LogDirectory::new(&login)).unwrap().unwrap();
    let mut bytes = std::fs::read(login.join(&name)).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(login.join(name), bytes).unwrap();
    let error = open(options(dir.path())).map(|_| ()).unwrap_err();
    assert!(matches!(error, SecurityOpenError::Logs { .. }), "{error}");
}

#[actix::test]
async fn another_key_opens_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let log = open(options(dir.path())).unwrap();
    login(&log, "alice").await;
    log.close().await.unwrap();
    let other = SecurityOptions { node_key: NodeKey::from_bytes([8; 32]), ..options(dir.path()) };
    assert!(open(other).is_err());
    let other = SecurityOptions { vault: vault(&VaultContents::generate()), ..options(dir.path()) };
    assert!(users(&open(other).unwrap().tail(10).await.unwrap()).is_empty());
}

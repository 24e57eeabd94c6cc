//! Checks the promises of the privacy policy on a running node.

mod newest_records;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::datamap::{self, Grade};
use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::limits;
use cluster::Cluster;
use cluster::jobs::QuietShards;
use node_auth::Identity;
use node_base::clock::sure_ms;
use node_control::claims::ClaimProbe;
use parking_lot::Mutex;
use security::{LoginOutcome, Method, RecordRetention, SecurityLog, Visitor, playbook};
use serde_json::Value;
use storage::audit::{self, Day, LogDirectory, LogName};
use storage::vault::Vault;
use storage::{StorageError, Texts};
use uuid::Uuid;

use self::newest_records::NewestRecords;
use super::sockets;
use crate::people::privacy::records::{RecordCursor, RecordsService};

/// The recipient of a check's result. Only a person needs evidence that takes long to collect.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CheckReader {
    Person,
    /// The check of each minute, which only looks for broken promises.
    Monitor,
}

/// The result of a check, with an explanation.
pub(super) struct Evidence {
    /// `None` if there is nothing to see yet.
    pub(super) holds: Option<bool>,
    pub(super) words: String,
}

pub(super) fn evidence(holds: bool, words: impl Into<String>) -> Evidence {
    Evidence { holds: Some(holds), words: words.into() }
}

/// What the promise is about has not happened yet, so nothing shows whether it is kept.
pub(super) fn nothing_yet(words: impl Into<String>) -> Evidence {
    Evidence { holds: None, words: words.into() }
}

/// A promise that cannot be checked counts as broken.
fn evidence_of(looked: Result<Evidence, StorageError>) -> Evidence {
    looked.unwrap_or_else(|error| evidence(false, format!("cannot be checked: {error}")))
}

/// A test login, and its record.
pub(super) struct TestLogin {
    /// Its user agent, which no other data contains.
    canary: String,
    found: Result<(Value, Duration), String>,
}

/// The parts of the node that the checks use.
pub struct ProbeParts {
    pub cluster: Cluster,
    pub security: SecurityLog,
    pub records: Arc<RecordsService>,
    pub audit_dir: PathBuf,
    pub keep: RecordRetention,
    pub vault: Vault,
    pub texts: Texts,
    /// The position in the logs at which the search for the next test login begins.
    pub(crate) next: Mutex<RecordCursor>,
    /// Listeners that have refused a request without TLS. Each is tried once, because it logs the attempt as a stranger's.
    pub(crate) encrypted_listeners: Mutex<BTreeSet<SocketAddr>>,
}

/// The identity of test logins. It belongs to no app.
fn test_user() -> Identity {
    let app = AppId::new("campanile").expect("it is a valid id");
    Identity { app, user: UserId::new("probe").expect("it is a valid id") }
}

impl ProbeParts {
    /// Records a test login and searches for it in the log's files.
    pub(super) async fn record_test_login(&self) -> TestLogin {
        let canary = Uuid::new_v4().simple().to_string();
        let visitor = Visitor {
            ip: std::net::Ipv4Addr::LOCALHOST.into(),
            port: 0,
            user_agent: format!("probe/{canary}"),
            tls: None,
            page: None,
            device: None,
            new_device: None,
            tag: None,
        };
        let identity = test_user();
        let reason = "test of the audit log, no real login".to_owned();
        let outcome = LoginOutcome::Refused { claimed: Some(&identity), code: ErrorCode::BadCredentials, reason };
        let began = Instant::now();
        if let Err(error) = self.security.login(&visitor, Method::None, outcome).await {
            return TestLogin { canary, found: Err(error.to_string()) };
        }
        let found = self.find_record(&identity, &canary).await.map(|record| (record, began.elapsed()));
        TestLogin { canary, found }
    }

    async fn find_record(&self, identity: &Identity, canary: &str) -> Result<Value, String> {
        let mut cursor = *self.next.lock();
        loop {
            let page = self.records.page(self.cluster.node(), identity, cursor).await;
            let page = page.map_err(|code| format!("the log cannot be read: {}", code.name()))?;
            for (_, line) in &page.lines {
                let record: Value = serde_json::from_str(line).unwrap_or(Value::Null);
                if line.contains(canary) {
                    *self.next.lock() = RecordCursor::after(record["sequence"].as_u64().unwrap_or(0));
                    return Ok(record);
                }
            }
            cursor = page.next.ok_or("it was not found in the log")?;
        }
    }

    /// Reads the newest records once for all checks.
    pub(super) async fn newest_records(&self) -> Option<NewestRecords> {
        let entries = self.security.tail(limits::SECURITY_TAIL).await.ok()?;
        Some(NewestRecords(entries.into_iter().map(|entry| entry.record.event).collect()))
    }

    pub(super) async fn run(
        &self,
        probe: ClaimProbe,
        test_login: &TestLogin,
        newest: Option<&NewestRecords>,
        quiet: &mut QuietShards,
        reader: CheckReader,
    ) -> Evidence {
        let in_newest = |check: fn(&NewestRecords) -> Evidence| {
            newest.map_or_else(|| evidence(false, "the newest records cannot be read"), check)
        };
        match probe {
            ClaimProbe::Listeners => listeners(&self.encrypted_listeners).await,
            ClaimProbe::Recorded => recorded(test_login),
            ClaimProbe::Administered => in_newest(NewestRecords::administered),
            ClaimProbe::Sealed => {
                let dir = self.audit_dir.clone();
                let canary = test_login.canary.clone();
                let looked = tokio::task::spawn_blocking(move || search_plain_text(&dir, &canary)).await;
                looked.unwrap_or_else(|_| evidence(false, "cannot search the log files"))
            }
            ClaimProbe::Dictionary => in_newest(NewestRecords::dictionary),
            ClaimProbe::Consent => in_newest(NewestRecords::consent),
            ClaimProbe::Retention => self.retention(),
            ClaimProbe::Requests => evidence_of(self.requests(quiet, reader)),
            ClaimProbe::DataMap => data_map(),
            ClaimProbe::Playbooks => playbooks(),
            ClaimProbe::Isolated => self.isolated(),
            ClaimProbe::Withdrawal => evidence_of(self.withdrawal(quiet)),
            ClaimProbe::Erasure => evidence_of(Box::pin(self.erasure()).await),
            ClaimProbe::AuthorisedApps => evidence_of(self.authorised_apps()),
            ClaimProbe::Disclosure => evidence_of(self.disclosure()),
            ClaimProbe::Told => evidence_of(self.notices()),
        }
    }

    /// A day is removed within an hour after its end, so one more day means that it is late. While the clock is
    /// unreliable, nothing is removed.
    fn retention(&self) -> Evidence {
        let Some(sure_ms) = sure_ms() else {
            return nothing_yet("the clock is unreliable: nothing is removed until it is right");
        };
        let today = Day::of(sure_ms);
        let mut words = Vec::new();
        for log in LogName::ALL {
            let path = self.audit_dir.join(log.as_str());
            let oldest = audit::segments(&LogDirectory::new(&path)).map(|days| days.first().map(|(day, _)| *day));
            let Ok(oldest) = oldest else {
                return evidence(false, format!("the {} log cannot be listed", log.as_str()));
            };
            let Some(oldest) = oldest else { continue };
            let age = today.0.saturating_sub(oldest.0);
            let allowed = self.keep.days(log);
            let age_text = format!("{}: {age} days of at most {allowed}", log.as_str());
            if age > allowed + 1 {
                return match self.cluster.has_legal_holds() {
                    None => nothing_yet("nothing is removed until this node knows the legal holds"),
                    Some(false) if !self.has_hold_just_ended() => evidence(false, age_text),
                    Some(_) => evidence(true, format!("{age_text}, kept for a legal hold")),
                };
            }
            words.push(age_text);
        }
        evidence(true, words.join(", "))
    }
}

async fn listeners(encrypted: &Mutex<BTreeSet<SocketAddr>>) -> Evidence {
    let listening = match sockets::listening_addresses() {
        Ok(listening) if !listening.is_empty() => listening,
        Ok(_) => return evidence(false, "no listener was found"),
        Err(error) => return evidence(false, format!("cannot list the listeners: {error}")),
    };
    let outside: Vec<_> = listening.iter().filter(|address| !address.ip().is_loopback()).collect();
    for address in &outside {
        if encrypted.lock().contains(*address) {
            continue;
        }
        match sockets::answers_without_tls(**address).await {
            Some(true) => return evidence(false, format!("{address} answers without TLS")),
            Some(false) => {
                encrypted.lock().insert(**address);
            }
            // The next check tries it again.
            None => {}
        }
    }
    let all = listening.len();
    let outside = outside.len();
    evidence(true, format!("{all} listeners, {outside} of them off loopback, and none of those answers without TLS"))
}

fn recorded(test_login: &TestLogin) -> Evidence {
    const REQUIRED: [&str; 5] = ["app", "user", "ip", "port", "user_agent"];
    let (record, took) = match &test_login.found {
        Ok(found) => found,
        Err(why) => return evidence(false, format!("a test login was not recorded: {why}")),
    };
    let login = &record["event"]["login"];
    let missing: Vec<_> = REQUIRED.into_iter().filter(|field| login["visit"][*field].is_null()).collect();
    if !missing.is_empty() || record["time_ms"].is_null() || login["result"].is_null() {
        return evidence(false, format!("a login is recorded without {}", missing.join(", ")));
    }
    let took = took.as_millis();
    evidence(took <= 2_000, format!("a test login was in the log after {took} ms, with all fields"))
}

/// Searches the newest files of the logs, which the test login has passed through.
fn search_plain_text(dir: &std::path::Path, canary: &str) -> Evidence {
    let mut files = vec![dir.join("journal")];
    let log = dir.join(LogName::Login.as_str());
    if let Ok(Some(name)) = audit::newest_segment(&LogDirectory::new(&log)) {
        files.push(log.join(name));
    }
    let mut bytes = 0;
    for file in files {
        match file_contains(&file, canary.as_bytes()) {
            Ok((true, _)) => {
                return evidence(false, format!("{} contains personal data in plain text", file.display()));
            }
            Ok((false, read)) => bytes += read,
            Err(error) => return evidence(false, format!("{} cannot be read: {error}", file.display())),
        }
    }
    evidence(true, format!("{bytes} bytes of the newest log files contain no data of the test login in plain text"))
}

/// Searches the end of a file for these bytes. Also returns the number of bytes that were searched.
fn file_contains(file: &std::path::Path, pattern: &[u8]) -> std::io::Result<(bool, u64)> {
    use std::io::{Read, Seek, SeekFrom};
    const LOOKED_AT: u64 = 8 * 1024 * 1024;
    let mut file = std::fs::File::open(file)?;
    let skipped = file.metadata()?.len().saturating_sub(LOOKED_AT);
    file.seek(SeekFrom::Start(skipped))?;
    let mut bytes = Vec::new();
    file.take(LOOKED_AT).read_to_end(&mut bytes)?;
    Ok((bytes.windows(pattern.len()).any(|window| window == pattern), bytes.len() as u64))
}

fn data_map() -> Evidence {
    let mut types = 0;
    let mut fields = 0;
    for stored in datamap::state() {
        types += 1;
        fields += stored.fields.iter().filter(|field| field.grade > Grade::G1).count();
    }
    evidence(types > 0, format!("{types} stored types, {fields} personal fields: campanile privacy datamap"))
}

fn playbooks() -> Evidence {
    const TYPES: usize = 12;
    let plans = playbook::file::shipped().len();
    evidence(plans >= TYPES, format!("{plans} playbooks for {TYPES} types of incidents"))
}

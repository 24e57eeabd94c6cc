//! Has the operator's scanner look at a file before a message gets it. The nodes' disks have only encrypted parts.

use std::collections::VecDeque;
use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use chat::body::FileKey;
use futures_util::TryFutureExt;
use node_auth::Identity;
use node_base::clamd::{self, ScanVerdict};
use node_base::config::ScanSection;
use parking_lot::Mutex;
use security::SecurityLog;
use security::detect::{Kind, Signal, SignalFacts};
use security::record::{Administration, AdministrationResult};
use security::watch::{Detector, signals};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};
use uuid::Uuid;

use super::{FileFailure, FileService};

const SCANS_AT_ONCE: usize = 4;
/// For a scan and the wait for its turn.
const SCAN_TIMEOUT: Duration = Duration::from_secs(120);
/// A scan may outlast its request. The sender's repetition then finds the verdict among so many.
const REMEMBERED: usize = 1_024;
/// After this time, a forwarded file meets newer signatures.
const REMEMBERED_FOR: Duration = Duration::from_secs(120);
/// How long the scanner is trusted to keep its settings.
const TRUSTED_FOR: Duration = Duration::from_secs(600);

pub(crate) struct VirusScan {
    settings: ScanSection,
    security: SecurityLog,
    detector: Detector,
    turns: Semaphore,
    verdicts: Mutex<VecDeque<(Uuid, Instant, ScanVerdict)>>,
    settings_checked: Mutex<Option<Instant>>,
}

impl VirusScan {
    /// `None` unless the operator has named a scanner.
    pub(crate) fn of(settings: &ScanSection, security: &SecurityLog, detector: &Detector) -> Option<Self> {
        (!settings.clamd.is_empty()).then(|| Self {
            settings: settings.clone(),
            security: security.clone(),
            detector: detector.clone(),
            turns: Semaphore::new(SCANS_AT_ONCE),
            verdicts: Mutex::default(),
            settings_checked: Mutex::default(),
        })
    }

    fn remembered(&self, file: Uuid) -> Option<ScanVerdict> {
        let verdicts = self.verdicts.lock();
        let found = verdicts.iter().find(|(known, at, _)| *known == file && at.elapsed() < REMEMBERED_FOR);
        found.map(|(.., verdict)| verdict.clone())
    }

    async fn check_settings(&self) -> io::Result<()> {
        if self.settings_checked.lock().is_some_and(|checked| checked.elapsed() < TRUSTED_FOR) {
            return Ok(());
        }
        if !clamd::admits_its_limits(&self.settings.clamd).await? {
            return Err(io::Error::other(clamd::NEEDED_SETTINGS));
        }
        *self.settings_checked.lock() = Some(Instant::now());
        Ok(())
    }

    async fn ask(&self, files: &FileService, key: &FileKey, sender: &Identity) -> Result<ScanVerdict, FileFailure> {
        let _turn = self.turns.acquire().await;
        if let Some(verdict) = self.remembered(key.id) {
            return Ok(verdict);
        }
        let content = files.reader(key.clone()).await?.bytes(0, key.size);
        let verdict =
            self.check_settings().and_then(|()| clamd::scan(&self.settings.clamd, content)).await.map_err(|error| {
                *self.settings_checked.lock() = None;
                tracing::warn!(event = "scan_failed", %error, "cannot scan a file, so its message is delayed");
                FileFailure::Unavailable
            })?;
        if let ScanVerdict::Infected(name) = &verdict {
            self.report(key.id, name, sender).await?;
        }
        let mut verdicts = self.verdicts.lock();
        verdicts.truncate(REMEMBERED - 1);
        verdicts.push_front((key.id, Instant::now(), verdict.clone()));
        Ok(verdict)
    }

    async fn report(&self, file: Uuid, name: &str, sender: &Identity) -> Result<(), FileFailure> {
        let signal = signals::of_user(Kind::VirusFound, sender, Ipv4Addr::UNSPECIFIED.into());
        self.detector.observe(Signal { facts: SignalFacts { ip: None, ..signal.facts }, ..signal });
        let finding = Administration {
            act: Uuid::now_v7(),
            by: "virus scan".to_owned(),
            ip: Ipv4Addr::LOCALHOST.into(),
            port: 0,
            user_agent: String::new(),
            verb: "file.virus".to_owned(),
            subject: format!("app={} user={} file={file} signature={name:?}", sender.app, sender.user),
            result: AdministrationResult::Done,
        };
        self.security
            .data_read(finding, &[(sender.app.clone(), sender.user.clone())])
            .await
            .map_err(|_| FileFailure::Unavailable)
    }
}

impl FileService {
    pub(super) fn is_too_large_to_scan(&self, size: u64) -> bool {
        self.0.scan.as_ref().is_some_and(|scan| size > scan.settings.max_size)
    }

    /// Returns the words for the sender if the file must not be sent.
    pub(crate) async fn scan_refusal(&self, key: &FileKey, sender: &Identity) -> Result<Option<String>, FileFailure> {
        let Some(scan) = &self.0.scan else { return Ok(None) };
        if key.size > scan.settings.max_size {
            let mib = scan.settings.max_size as f64 / f64::from(1 << 20);
            return Ok(Some(format!("The file is too large for the virus check, which takes {mib:.0} MiB.")));
        }
        let verdict = match scan.remembered(key.id) {
            Some(verdict) => verdict,
            None => timeout(SCAN_TIMEOUT, scan.ask(self, key, sender)).await.or(Err(FileFailure::Unavailable))??,
        };
        Ok(match verdict {
            ScanVerdict::Clean => None,
            ScanVerdict::Infected(_) => Some("The file has a virus, and was not sent.".to_owned()),
            ScanVerdict::Incomplete => {
                Some("The file cannot be checked for viruses: it is encrypted, or unpacks to too much.".to_owned())
            }
        })
    }
}

//! Counts the message texts that webhooks and hooks of filters receive, for the audit log.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr};
use std::time::{Duration, Instant};

use chat::ids::{AppId, KeyId};
use chat::limits;
use parking_lot::Mutex;
use security::SecurityLog;
use security::record::{Administration, AdministrationResult};
use uuid::Uuid;

const WINDOW: Duration = Duration::from_millis(limits::USAGE_WINDOW_MS);

pub(crate) struct SentTexts {
    /// The kind of the receivers, as audit records name it.
    kind: &'static str,
    /// The start of the count and the number of texts, for each receiver since its last audit record.
    counts: Mutex<HashMap<(AppId, KeyId), (Instant, u64)>>,
}

impl SentTexts {
    pub(crate) fn new(kind: &'static str) -> Self {
        Self { kind, counts: Mutex::default() }
    }

    pub(crate) fn count(&self, app: &AppId, receiver: &KeyId) {
        let mut all = self.counts.lock();
        let (_, texts) = all.entry((app.clone(), receiver.clone())).or_insert((Instant::now(), 0));
        *texts += 1;
    }

    /// Writes the audit records that are due.
    pub(crate) fn record(&self, security: &SecurityLog) {
        self.take_due(Instant::now()).into_iter().for_each(|record| security.administered(record));
    }

    pub(super) fn take_due(&self, now: Instant) -> Vec<Administration> {
        let is_due = |_: &_, (since, _): &mut (Instant, u64)| now.duration_since(*since) >= WINDOW;
        let mut counts = self.counts.lock();
        counts
            .extract_if(is_due)
            .map(|((app, receiver), (_, texts))| Administration {
                act: Uuid::now_v7(),
                by: format!("{} {receiver} of app {app}", self.kind),
                ip: IpAddr::V4(Ipv4Addr::UNSPECIFIED),
                port: 0,
                user_agent: String::new(),
                verb: format!("{}.texts", self.kind),
                subject: format!("texts={texts}"),
                result: AdministrationResult::Done,
            })
            .collect()
    }
}

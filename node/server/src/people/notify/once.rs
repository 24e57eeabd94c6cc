//! Each notice leaves the cluster once, also if the coordinating node fails: a mark in the metadata shard is written
//! before the notice is sent, and another one afterwards (ADR 60).

use std::path::PathBuf;
use std::time::Duration;

use chat::command::{ClusterCommand, Command, Outcome};
use chat::ids::ShardId;
use chat::notice::NoticeCommand;
use chat::state::notice;
use cluster::{Cluster, ShardView};
use serde::{Deserialize, Serialize};
use storage::audit::BlindIndex;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use security::playbook::EffectKey;

use super::SendOutcome;
use super::files::NoticeKey;
use super::unsent::UnsentAttempts;

/// Interval of the check for a notice that another node may be sending.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// One attempt to send one notice over one channel to one recipient.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct NoticeMark {
    incident: u64,
    pub(super) key: [u8; 16],
    /// After a restart it is another attempt, because the earlier one may have sent the notice.
    #[serde(skip, default = "Uuid::now_v7")]
    by: Uuid,
}

/// Incidents are counted from 1.
const NO_INCIDENT: u64 = 0;

impl NoticeMark {
    /// The mark of a notice that is about no incident. It is not recorded, so the notice may be sent twice.
    pub(super) fn untracked() -> Self {
        let by = Uuid::now_v7();
        Self { incident: NO_INCIDENT, key: *by.as_bytes(), by }
    }

    pub(super) fn file_name(&self) -> String {
        format!("{}.{}.{}", self.incident, NoticeKey(self.key).file_name(), self.by)
    }

    pub(super) fn from_file_name(name: &str) -> Option<Self> {
        let [incident, key, by] = name.split('.').collect::<Vec<_>>().try_into().ok()?;
        Some(Self { incident: incident.parse().ok()?, key: NoticeKey::of_file(key.as_ref())?.0, by: by.parse().ok()? })
    }
}

/// The answer to the question whether a notice may be sent now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NoticeTurn {
    Now,
    /// The notice was sent before.
    SentBefore,
    /// Another attempt has started, and its result is unknown.
    Reserved,
}

impl NoticeTurn {
    /// The result of an attempt that must not send.
    pub(super) fn outcome(self) -> Option<SendOutcome> {
        match self {
            Self::Now => None,
            Self::SentBefore => Some(SendOutcome::SentBefore),
            Self::Reserved => Some(SendOutcome::Reserved),
        }
    }
}

pub(super) struct NoticeLedger {
    cluster: Cluster,
    index: BlindIndex,
    unsent: UnsentAttempts,
    /// Set once the unsent attempts of the previous run have no marks.
    recovered: OnceCell<()>,
}

impl NoticeLedger {
    pub(super) fn new(cluster: Cluster, index: BlindIndex, unsent_dir: PathBuf) -> Self {
        Self { cluster, index, unsent: UnsentAttempts { dir: unsent_dir }, recovered: OnceCell::new() }
    }

    /// The same step, channel and recipient have the same key, on every node and for every attempt. The key does not
    /// reveal the recipient.
    pub(super) fn mark(&self, step: &EffectKey, channel: &str, recipient: &str) -> NoticeMark {
        let (incident, playbook, number, undo) = step.once();
        let identity = format!("{incident}/{playbook}/{number}/{undo}/{channel}/{recipient}");
        let half = |name| self.index.of("", name, &identity).to_be_bytes();
        let mut key = [0; 16];
        key[..8].copy_from_slice(&half("notice"));
        key[8..].copy_from_slice(&half("notice again"));
        NoticeMark { incident, key, by: Uuid::now_v7() }
    }

    /// Predicts the answer of [`Self::begin`] from this node's replica. That may lag, so this does not permit sending.
    pub(super) async fn peek(&self, mark: &NoticeMark, max_wait: Duration) -> NoticeTurn {
        let read = |meta: &ShardView| notice::find(meta, mark.incident, &mark.key);
        let ask = || async {
            Ok(match self.cluster.reading(ShardId::META, read).await {
                Some(Ok(Some(notice))) if notice.left_ms.is_some() => NoticeTurn::SentBefore,
                Some(Ok(Some(notice))) if notice.by != mark.by => NoticeTurn::Reserved,
                _ => NoticeTurn::Now,
            })
        };
        wait_for_turn(mark, max_wait, ask).await.unwrap_or(NoticeTurn::Now)
    }

    /// Withdraws the marks of the previous run's attempts that sent nothing.
    pub(super) async fn recover(&self) {
        let withdraw_all = || async {
            for mark in self.unsent.list().await {
                self.withdraw(&mark).await;
            }
        };
        self.recovered.get_or_init(withdraw_all).await;
    }

    /// Like [`Self::begin`], for a notice that is not repeated after an unknown result. A failed proposal may still commit,
    /// so [`Self::withdraw`] must follow an error.
    pub(super) async fn reserve(&self, mark: &NoticeMark, max_wait: Duration) -> Result<NoticeTurn, String> {
        if mark.incident == NO_INCIDENT {
            return Ok(NoticeTurn::Now);
        }
        self.recover().await;
        self.unsent.add(mark).await;
        let turn = self.begin(mark, max_wait).await?;
        self.unsent.remove(mark).await;
        Ok(turn)
    }

    /// Asks for permission to send the notice. If another node may be sending it, this waits up to `max_wait` for the
    /// result.
    pub(super) async fn begin(&self, mark: &NoticeMark, max_wait: Duration) -> Result<NoticeTurn, String> {
        let ask = || async {
            match self.propose(mark, NoticeCommand::Begin { key: mark.key, by: mark.by }).await? {
                Outcome::Applied { duplicate: false, .. } => Ok(NoticeTurn::Now),
                Outcome::Applied { seq: 1, .. } => Ok(NoticeTurn::SentBefore),
                Outcome::Applied { .. } => Ok(NoticeTurn::Reserved),
                Outcome::Rejected(code) => Err(format!("cannot record the notice: {}", code.name())),
            }
        };
        wait_for_turn(mark, max_wait, ask).await
    }

    /// Records that the notice was sent.
    pub(super) async fn confirm(&self, mark: &NoticeMark) {
        if mark.incident != NO_INCIDENT {
            self.end(mark, true).await;
        }
    }

    /// Records that this attempt has sent nothing.
    pub(super) async fn withdraw(&self, mark: &NoticeMark) {
        if mark.incident != NO_INCIDENT {
            self.unsent.add(mark).await;
            self.end(mark, false).await;
            self.unsent.remove(mark).await;
        }
    }

    /// Never gives up, because only this attempt knows its result. A rejection means that the incident is gone.
    async fn end(&self, mark: &NoticeMark, sent: bool) {
        let propose = || self.propose(mark, NoticeCommand::End { key: mark.key, by: mark.by, left: sent });
        let Err(why) = propose().await else { return };
        tracing::warn!(
            event = "notice_not_marked",
            incident = mark.incident,
            left = sent,
            why,
            "cannot record whether a notice was sent, will retry"
        );
        while propose().await.is_err() {
            sleep(CHECK_INTERVAL).await;
        }
    }

    async fn propose(&self, mark: &NoticeMark, command: NoticeCommand) -> Result<Outcome, String> {
        let command = ClusterCommand::Notice { incident: mark.incident, command: Box::new(command) };
        let proposed = self.cluster.submit(ShardId::META, Command::Cluster(command)).await;
        proposed.map(|proposed| proposed.outcome).map_err(|error| error.to_string())
    }
}

/// Asks again while another attempt has reserved the notice.
async fn wait_for_turn<F>(mark: &NoticeMark, max_wait: Duration, ask: impl Fn() -> F) -> Result<NoticeTurn, String>
where
    F: Future<Output = Result<NoticeTurn, String>>,
{
    if mark.incident == NO_INCIDENT {
        return Ok(NoticeTurn::Now);
    }
    let deadline = Instant::now() + max_wait;
    loop {
        let turn = ask().await?;
        if turn != NoticeTurn::Reserved || Instant::now() + CHECK_INTERVAL > deadline {
            return Ok(turn);
        }
        sleep(CHECK_INTERVAL).await;
    }
}

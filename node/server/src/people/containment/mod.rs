//! Enforces containment on this node: refused logins, muted users, blocked addresses. The list is in the metadata shard
//! ([`chat::containment`]). Each node enforces a measure as soon as it has applied it, and lifts it when it expires.
//!
//! Sessions compare a version number: as long as it is the same, no measure has changed.

mod calls;
mod core;
mod links;
mod restraint;
pub(crate) mod words;

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use chat::command::{Command, Revoked};
use chat::containment::{Contained, Containment, LoginScope, SecurityCommand};
use chat::errors::ErrorCode;
use chat::ids::{AppId, DeviceId, KeyId, ShardId};
use chat::restore::RestoreLock;
use chat::state::containment;
use chat::wire::Device;
use cluster::jobs::Job;
use cluster::outcome::propose;
use cluster::{Cluster, ShardView};
use node_auth::{Identity, Login, SignedToken};
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use node_base::log_level;
use node_control::restore::RestoreLocks;
use parking_lot::{Mutex, RwLock};
use security::SecurityLog;
use tokio::sync::Notify;

use self::calls::Silenced;
use self::core::ContainedSet;
pub(crate) use self::core::ContainmentSpan;
pub(crate) use self::links::BlockedHosts;
pub(crate) use self::restraint::Restraint;
use crate::messaging::directory::SessionRegistry;
use crate::messaging::drain::DrainControl;
use crate::messaging::rates::RateLimits;

/// Interval of the check for expired measures.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Checks between two commands that delete expired measures from the state. Only the leader of the metadata shard sends
/// them.
const CHECKS_PER_SWEEP: u32 = 60;

struct ContainmentShared {
    contained: RwLock<ContainedSet>,
    /// Grows with every change.
    version: AtomicU64,
    /// The node installed a snapshot of the metadata shard: all measures must be read again.
    reload_needed: AtomicBool,
    sessions: SessionRegistry,
    rates: Arc<RateLimits>,
    /// Knows the names of sessions in audit logs.
    log: SecurityLog,
    /// Notified when a measure may concern this node itself.
    node_changed: Notify,
    silenced: Mutex<Vec<Silenced>>,
}

/// Checks that the cluster can do without the node: it is isolated only if a majority of all nodes remains connected.
/// The state knows the members, this node knows which of them respond.
pub(crate) fn check_quorum(cluster: &Cluster, measure: &Contained) -> Result<(), String> {
    let Contained::NodeIsolated { node } = measure else { return Ok(()) };
    let nodes = cluster.reached();
    let reachable_others = nodes.iter().filter(|(other, reached)| other != node && *reached).count();
    if reachable_others > nodes.len() / 2 {
        return Ok(());
    }
    Err(format!(
        "node {node} is not isolated: of {} nodes only {reachable_others} others are connected, which is no majority",
        nodes.len()
    ))
}

/// Clones share the measures.
#[derive(Clone)]
pub struct Containments(Arc<ContainmentShared>);

impl Containments {
    pub fn new(sessions: SessionRegistry, rates: Arc<RateLimits>, log: SecurityLog) -> Self {
        let contained = RwLock::default();
        let version = AtomicU64::new(0);
        let reload_needed = AtomicBool::new(false);
        Self(Arc::new(ContainmentShared {
            contained,
            version,
            reload_needed,
            sessions,
            rates,
            log,
            node_changed: Notify::new(),
            silenced: Mutex::default(),
        }))
    }

    /// Changes with every measure that this node applies.
    pub(crate) fn version(&self) -> u64 {
        self.0.version.load(Ordering::Acquire)
    }

    /// Called in the order of the log.
    pub(crate) fn on_contained(&self, measure: &Contained, span: ContainmentSpan) {
        self.0.contained.write().insert(measure.clone(), span);
        self.bump_version();
        // All current sessions began before the measure, even if this node's clock shows something else.
        self.enforce(measure, u64::MAX, span.by_playbook);
    }

    pub(crate) fn on_released(&self, measure: &Contained) {
        self.0.contained.write().remove(measure);
        self.bump_version();
        self.lift(measure);
    }

    /// After a snapshot there are no events for single measures: they are read within a second.
    pub(crate) fn on_snapshot(&self) {
        self.0.reload_needed.store(true, Ordering::Release);
    }

    fn bump_version(&self) {
        self.0.version.fetch_add(1, Ordering::AcqRel);
    }

    /// Ends the sessions that a measure forbids. A login that is in progress checks the measures after it is
    /// registered. `until_ms`: measures against earlier sessions end those that began by then.
    fn enforce(&self, measure: &Contained, until_ms: u64, by_step: bool) {
        let sessions = &self.0.sessions;
        if by_step && matches!(measure, Contained::AccountLocked { .. }) {
            return;
        }
        // A call can begin after logins were ended, so such a measure counts only at the moment when it is taken.
        if until_ms == u64::MAX || !matches!(measure, Contained::LoginsEnded { .. }) {
            self.0.silenced.lock().extend(Silenced::by(measure));
        }
        match measure {
            Contained::AccountLocked { app, user } => {
                sessions.end_revoked(&Identity { app: app.clone(), user: user.clone() }, &Revoked::All);
            }
            Contained::AppFrozen { app } => sessions.end_app(app),
            Contained::NetBlocked { net } => sessions.end_blocked(net, &self.0.rates.proxies, by_step),
            Contained::LoginsEnded { app, whose: LoginScope::Session(name) } => {
                let this = self.clone();
                let app = app.clone();
                let name = name.clone();
                // This computes a hash for each session of the app.
                tokio::task::spawn_blocking(move || this.end_session(&app, &name));
            }
            Contained::LoginsEnded { app, whose } => sessions.end_logins(app, whose, until_ms),
            Contained::ClientDenied { .. } => sessions.wake_all(),
            Contained::AccountThrottled { .. } | Contained::NetThrottled { .. } | Contained::GroupSlowed { .. } => {
                self.0.rates.throttles.add(measure, by_step);
            }
            Contained::LogRaised { .. } => log_level::raise(&self.0.contained.read().raised_log_parts()),
            Contained::NodeIsolated { .. } | Contained::NodeResting { .. } => self.0.node_changed.notify_one(),
            // Logins and requests check these by themselves.
            Contained::AccountMuted { .. }
            | Contained::AccountReadOnly { .. }
            | Contained::PasswordReset { .. }
            | Contained::GroupQuarantined { .. }
            | Contained::AccountChallenged { .. }
            | Contained::NetChallenged { .. }
            | Contained::ApiKeyDisabled { .. }
            | Contained::AppReadOnly { .. }
            | Contained::AppClosed { .. }
            | Contained::UserKept { .. }
            | Contained::ConversationKept { .. }
            | Contained::LinkBlocked { .. }
            | Contained::ExportsPaused { .. }
            | Contained::StaffSuspended { .. } => {}
        }
    }

    /// Lifts a measure that has expired or was released.
    fn lift(&self, measure: &Contained) {
        self.0.rates.throttles.remove(measure);
        match measure {
            Contained::LogRaised { .. } => log_level::raise(&self.0.contained.read().raised_log_parts()),
            Contained::NodeIsolated { .. } | Contained::NodeResting { .. } => self.0.node_changed.notify_one(),
            _ => {}
        }
    }

    /// Applies the measures against this node itself, until it stops.
    pub async fn apply_to_node(self, drain_control: DrainControl) {
        let node = drain_control.cluster.node();
        loop {
            let (isolated, resting) = {
                let contained = self.0.contained.read();
                (
                    contained.contains(&Contained::NodeIsolated { node }),
                    contained.contains(&Contained::NodeResting { node }),
                )
            };
            drain_control.restrict(isolated, resting).await;
            self.0.node_changed.notified().await;
        }
    }

    /// Returns true if the session exists.
    fn end_session(&self, app: &AppId, name: &str) -> bool {
        let session = self
            .0
            .sessions
            .sessions_of_app(app)
            .into_iter()
            .find(|session| self.0.log.session_name(app, *session) == name);
        session.is_some_and(|session| self.0.sessions.end_session(session))
    }

    /// Number of sessions on this node that a measure ends and that are still open.
    pub(crate) fn remaining_sessions(&self, app: &AppId, whose: &LoginScope) -> usize {
        match whose {
            LoginScope::Session(name) => usize::from(self.end_session(app, name)),
            whose => self.0.sessions.count_ending(app, whose),
        }
    }

    /// Number of connected users that a measure against a network or a client would affect.
    pub(crate) fn affected_users(&self, measure: &Contained) -> usize {
        self.0.sessions.count_affected_users(measure)
    }

    /// True if clients from this address are refused. `known`: the user has used the device before, or the app vouches
    /// for the user.
    pub(crate) fn blocks(&self, ip: IpAddr, known: bool) -> bool {
        self.0.rates.proxies.unless_proxy(ip).is_some_and(|ip| self.0.contained.read().blocks(ip, known))
    }

    /// Remaining time of the refusal, in milliseconds, if it is known.
    pub(crate) fn refused_for_ms(&self, code: ErrorCode, ip: IpAddr, identity: Option<&Identity>) -> Option<u64> {
        let until_ms =
            self.0.contained.read().refused_until_ms(code, self.0.rates.proxies.unless_proxy(ip), identity)?;
        Some(until_ms.saturating_sub(unix_ms()).max(1))
    }

    /// True if a login needs a proof of work.
    pub(crate) fn challenges(&self, ip: IpAddr, claimed: Option<&Identity>, known: bool) -> bool {
        self.0.contained.read().challenges(self.0.rates.proxies.unless_proxy(ip), claimed, known)
    }

    /// True if such clients may enter no app.
    pub(crate) fn denies(&self, device: &Device) -> bool {
        self.0.contained.read().denies(device)
    }

    /// True if this key of the app's backend is disabled.
    pub(crate) fn disables(&self, app: &AppId, key: &KeyId) -> bool {
        self.0.contained.read().contains(&Contained::ApiKeyDisabled { app: app.clone(), key: key.clone() })
    }

    pub(crate) fn freezes(&self, app: &AppId) -> bool {
        self.0.contained.read().freezes(app)
    }

    /// As [`Self::freezes`], without the lock of a restore.
    pub(crate) fn is_frozen_by_block(&self, app: &AppId) -> bool {
        self.0.contained.read().contains(&Contained::AppFrozen { app: app.clone() })
    }

    /// Reads only memory, because the status is needed while the disk hangs.
    pub(crate) fn restore_locks(&self) -> RestoreLocks {
        let since_ms = |lock: RestoreLock| self.0.contained.read().span(&lock.record()).map(|span| span.since_ms);
        RestoreLocks {
            closed_since_ms: since_ms(RestoreLock::Access),
            deletion_paused_since_ms: since_ms(RestoreLock::Deletion),
        }
    }

    pub(crate) fn refusal(&self, login: &Login, device: &DeviceId) -> Option<ErrorCode> {
        self.0.contained.read().refusal(login, device)
    }

    pub(crate) fn guest_refusal(&self, app: &AppId, token: &SignedToken) -> Option<ErrorCode> {
        self.0.contained.read().guest_refusal(app, token)
    }

    /// The last time up to which logins of the user's device were ended, in Unix milliseconds. 0 if there is none.
    pub(crate) fn logins_ended_ms(&self, identity: &Identity, device: &DeviceId) -> u64 {
        self.0.contained.read().logins_ended_ms(identity, device)
    }

    /// True if the app's tokens from `issued_ms` were revoked: those of all keys, or of a key that `is_signer` accepts.
    pub(crate) fn revokes_tokens(&self, app: &AppId, issued_ms: u64, is_signer: impl Fn(&KeyId) -> bool) -> bool {
        self.0.contained.read().revokes_tokens(app, issued_ms, is_signer)
    }

    /// True if even the user's existing sessions have no access.
    pub(crate) fn keeps_out(&self, identity: &Identity) -> bool {
        self.0.contained.read().keeps_out(identity)
    }

    /// True if the user's password opens no further device.
    pub(crate) fn locks_new_devices(&self, identity: &Identity) -> bool {
        self.0.contained.read().lock(identity).is_some_and(|span| span.by_playbook)
    }

    /// True if no copies of the user's data are handed out now.
    pub(crate) fn pauses_exports(&self, identity: &Identity) -> bool {
        self.0.contained.read().pauses_exports(identity)
    }

    /// `behind_ms`: how far the caller's clock is behind the real time.
    pub(crate) fn restraint(&self, identity: &Identity, behind_ms: u64) -> Restraint {
        self.0.contained.read().restraint(identity).shift_clock(behind_ms)
    }

    /// Reads all measures from the state: before clients are served, and after a snapshot.
    pub fn load(&self, cluster: &Cluster) -> Result<(), storage::StorageError> {
        let Some(meta) = cluster.view(ShardId::META) else { return Ok(()) };
        let now_ms = unix_ms();
        let (new, expired) = {
            // Holding the lock delays changes that are applied meanwhile. Otherwise they would be lost.
            let mut contained = self.0.contained.write();
            let all = containment::all(&meta)?.into_iter();
            let all = all.map(|(what, held)| {
                let by_playbook = held.spares_known(&what);
                (what, ContainmentSpan { since_ms: held.since_ms, until_ms: held.until_ms, by_playbook })
            });
            contained.replace(all.filter(|(_, span)| span.until_ms > now_ms).collect())
        };
        self.bump_version();
        for what in &new {
            let span = self.0.contained.read().span(what);
            self.enforce(what, span.map_or(0, |span| span.since_ms), span.is_some_and(|span| span.by_playbook));
        }
        expired.iter().for_each(|what| self.lift(what));
        Ok(())
    }

    /// All logins of the user have ended.
    pub(crate) fn on_logged_out(&self, user: Identity) {
        self.0.silenced.lock().push(Silenced::IfDeactivated(user));
    }

    /// Runs until the node stops.
    pub async fn run(self, cluster: Cluster) {
        let mut timer = cluster.jobs().every(Job::Containment, CHECK_INTERVAL);
        let mut checks = 0u32;
        loop {
            let mut round = timer.next().await;
            if self.0.reload_needed.swap(false, Ordering::AcqRel)
                && let Err(error) = self.load(&cluster)
            {
                round.fail(&error);
                tracing::warn!(%error, "cannot read the containment measures, will retry");
                self.on_snapshot();
            }
            let expired = self.0.contained.write().expire(unix_ms());
            if !expired.is_empty() {
                self.bump_version();
                expired.iter().for_each(|what| self.lift(what));
            }
            let silenced = std::mem::take(&mut *self.0.silenced.lock());
            if !silenced.is_empty() {
                tokio::spawn(calls::end_calls(cluster.clone(), silenced));
            }
            checks = checks.wrapping_add(1);
            if checks.is_multiple_of(CHECKS_PER_SWEEP) && cluster.leader(ShardId::META) == Some(cluster.node()) {
                self.sweep(&cluster).await;
            }
        }
    }

    /// Deletes expired measures from the state, if there are any. Only on the leader.
    async fn sweep(&self, cluster: &Cluster) {
        let Some(meta) = cluster.view(ShardId::META) else { return };
        let read_all = move || containment::all(&meta);
        let now_ms = unix_ms();
        let Ok(Ok(all)) = tokio::task::spawn_blocking(read_all).await else { return };
        if all.iter().any(|(_, record)| record.until_ms <= now_ms) {
            // The next check tries again.
            let _ = propose(cluster, ShardId::META, Command::Security(SecurityCommand::SweepContainments)).await;
        }
    }

    /// True if an incident has made the user's password void. Then it does not even prove who may replace it.
    pub(crate) fn is_password_void(&self, Identity { app, user }: &Identity) -> bool {
        let what = Contained::PasswordReset { app: app.clone(), user: user.clone() };
        self.0.contained.read().span(&what).is_some_and(|span| span.by_playbook)
    }

    /// After a user has set a new password, the old one, which may be known to others, is useless: lifts the demand to
    /// reset it, and the lock against new devices.
    pub(crate) async fn lift_password_reset(&self, cluster: &Cluster, identity: &Identity) -> Result<(), ErrorCode> {
        let Identity { app, user } = identity.clone();
        let lock = Contained::AccountLocked { app: app.clone(), user: user.clone() };
        let reset = Some(Contained::PasswordReset { app, user }).filter(|what| self.0.contained.read().contains(what));
        for what in reset.into_iter().chain(self.locks_new_devices(identity).then_some(lock)) {
            let by = "the password was set".to_owned();
            propose(cluster, ShardId::META, Command::Security(SecurityCommand::Release { what, by })).await?;
        }
        Ok(())
    }
}

/// The measure, if it is in force.
pub(crate) fn in_force(meta: &ShardView, what: &Contained) -> Result<Option<Containment>, storage::StorageError> {
    Ok(containment::get(meta, what)?.filter(|held| held.until_ms > unix_ms()))
}

/// True if the measure is in force against all devices of its account. For all but locks and throttles, it always is.
pub(crate) fn hits_owner(meta: &ShardView, what: &Contained) -> Result<bool, storage::StorageError> {
    Ok(in_force(meta, what)?.is_some_and(|held| !has_mild_form(what) || !held.spares_known(what)))
}

fn has_mild_form(what: &Contained) -> bool {
    matches!(what, Contained::AccountLocked { .. } | Contained::AccountThrottled { .. })
}

/// Ends the form of this measure that hits only new devices. The state keeps the longer of two, not the stricter.
pub(crate) async fn end_mild_form(cluster: &Cluster, what: &Contained, by: &str) -> Result<(), ErrorCode> {
    let is_mild = |meta: &ShardView| Ok(in_force(meta, what)?.is_some_and(|held| held.spares_known(what)));
    if has_mild_form(what) && read_fresh(cluster, ShardId::META, is_mild).await? {
        let release = SecurityCommand::Release { what: what.clone(), by: by.to_owned() };
        propose(cluster, ShardId::META, Command::Security(release)).await?;
    }
    Ok(())
}

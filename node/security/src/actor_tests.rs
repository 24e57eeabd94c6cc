//! Tests of the actor with a journal in memory, which they can block and break.

use std::net::Ipv4Addr;

use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, UserId};
use parking_lot::{Condvar, Mutex};
use storage::ClusterKey;
use storage::audit::{self, CheckpointProposal, PublicKey, SignedCheckpoint, SignedNote};

use super::envelope::{Personal, RecordSkeleton, StoredEvent, join};
use super::journal::Cosignature;
use super::message::MissedGap;
use super::record::{LoginResult, Visit};
use super::*;
use crate::backend_reads::{BackendReader, BackendReaderKind};
use crate::identity::{AuthError, Identity, Refusal};

#[derive(Default)]
struct Disk {
    state: Mutex<DiskState>,
    changed: Condvar,
}

#[derive(Default)]
struct DiskState {
    buffered: Vec<SecurityEvent>,
    durable: Vec<SecurityEvent>,
    syncs: u64,
    /// While this is set, `sync` waits and sets `stuck`.
    hold: bool,
    stuck: bool,
    broken: bool,
}

struct Memory(Arc<Disk>);

impl Memory {
    fn take(&self, event: SecurityEvent) -> Result<u64, String> {
        let mut state = self.0.state.lock();
        state.buffered.push(event);
        Ok((state.durable.len() + state.buffered.len()) as u64)
    }
}

impl LogJournal for Memory {
    fn append(&mut self, time_ms: u64, record: StoredEvent) -> Result<u64, String> {
        let facts = RecordSkeleton::decode(&record.facts).unwrap();
        let personal = record.personal.map(|personal| Personal::decode(&personal.bytes).unwrap());
        self.take(join(&facts, personal, time_ms).unwrap().event)
    }

    fn gap(&mut self, _log: LogName, gap: MissedGap) -> Result<u64, String> {
        self.take(SecurityEvent::Gap { first_ms: gap.first_ms, last_ms: gap.last_ms, count: gap.count })
    }

    fn sync(&mut self) -> Result<(), String> {
        let mut state = self.0.state.lock();
        while state.hold {
            state.stuck = true;
            self.0.changed.notify_all();
            self.0.changed.wait(&mut state);
        }
        if state.broken {
            return Err("no space left on device".to_owned());
        }
        state.stuck = false;
        state.syncs += 1;
        let records: Vec<_> = state.buffered.drain(..).collect();
        state.durable.extend(records);
        Ok(())
    }

    fn checkpoint(&mut self, _now_ms: u64) -> Result<Vec<SignedCheckpoint>, String> {
        self.sync().map(|()| Vec::new())
    }

    fn expire(&mut self, _now_ms: u64, _sure_ms: u64) -> Result<u64, String> {
        Ok(0)
    }

    fn close(&mut self, _now_ms: u64) -> Result<Vec<SignedCheckpoint>, String> {
        self.sync().map(|()| Vec::new())
    }

    fn epoch(&self, _log: LogName) -> u64 {
        0
    }

    fn proposal(
        &self,
        _from: u64,
        _epoch: Option<u64>,
        _signed: &SignedCheckpoint,
    ) -> Result<CheckpointProposal, String> {
        Err("nothing is signed in memory".to_owned())
    }

    fn cosign(
        &mut self,
        _node: NodeId,
        _log: LogName,
        _proposal: &CheckpointProposal,
        _now_ms: u64,
    ) -> Result<Cosignature, audit::CosignRefusal> {
        Err(audit::CosignRefusal::Form)
    }

    fn verify_cosignature(
        &self,
        _node: NodeId,
        _log: LogName,
        _note: &SignedNote,
        _line: &str,
        _key: PublicKey,
    ) -> bool {
        false
    }

    fn store_cosigned(&mut self, _log: LogName, _note: &SignedNote) -> Result<(), String> {
        Ok(())
    }

    fn is_erased(&self, _event: &SecurityEvent) -> bool {
        false
    }

    fn sizes(&self) -> [u64; LogName::ALL.len()] {
        [0; LogName::ALL.len()]
    }
}

impl Disk {
    fn hold(&self) {
        self.state.lock().hold = true;
    }

    fn wait_until_stuck(&self) {
        let mut state = self.state.lock();
        let deadline = Instant::now() + Duration::from_secs(30);
        while !state.stuck {
            assert!(!self.changed.wait_until(&mut state, deadline).timed_out(), "there is no sync");
        }
    }

    fn release(&self) {
        self.state.lock().hold = false;
        self.changed.notify_all();
    }

    fn durable(&self) -> Vec<SecurityEvent> {
        self.state.lock().durable.clone()
    }
}

fn log(mailbox: usize) -> (SecurityLog, Arc<Disk>) {
    let disk = Arc::new(Disk::default());
    let index = BlindIndex::new(&ClusterKey::from_bytes([1; 32]));
    let parts = SecurityParts {
        node: 1,
        index,
        networks: Arc::default(),
        hook: Box::new(|_| Vec::new()),
        consents: None,
        peers: None,
    };
    (start(parts, LogCore::default(), Box::new(Memory(disk.clone())), mailbox), disk)
}

fn visitor() -> Visitor {
    Visitor {
        ip: Ipv4Addr::LOCALHOST.into(),
        port: 4_000,
        user_agent: "agent\n".to_owned(),
        tls: None,
        page: None,
        device: None,
        new_device: None,
        tag: None,
    }
}

fn alice() -> Identity {
    Identity { app: AppId::new("main").unwrap(), user: UserId::new("alice").unwrap() }
}

async fn login(log: &SecurityLog) -> Result<(), NotRecorded> {
    let identity = alice();
    let outcome = LoginOutcome::Accepted { identity: &identity, session: "session", consented: None };
    log.login(&visitor(), Method::Password, outcome).await
}

#[actix::test]
async fn a_login_is_durable_before_it_is_answered() {
    let (log, disk) = log(64);
    login(&log).await.unwrap();
    let [SecurityEvent::Login { visit, method: Method::Password, result: LoginResult::Accepted, .. }] =
        &disk.durable()[..]
    else {
        panic!("{:?}", disk.durable());
    };
    let Visit { user, session, user_agent, .. } = visit;
    assert_eq!(user.as_ref(), Some(&alice().user));
    assert!(session.is_some());
    assert_eq!(user_agent, "agent\\u{a}");
}

#[actix::test]
async fn a_refused_login_tells_the_reason_to_the_log_alone() {
    let (log, disk) = log(64);
    let identity = alice();
    let error = AuthError::Refused(Refusal::UnknownUser);
    log.login(&visitor(), Method::Password, LoginOutcome::refused(Some(&identity), error)).await.unwrap();
    let [SecurityEvent::Login { result: LoginResult::Refused { code, reason }, visit, .. }] = &disk.durable()[..]
    else {
        panic!("{:?}", disk.durable());
    };
    assert_eq!(*code, ErrorCode::BadCredentials.number());
    assert!(reason.contains("no such user"), "{reason}");
    assert_eq!((visit.user.as_ref(), &visit.session), (Some(&identity.user), &None));
}

#[actix::test]
async fn many_logins_share_a_sync() {
    let (log, disk) = log(1_024);
    disk.hold();
    let first = login(&log);
    let many = futures_util::future::join_all((0..200).map(|_| login(&log)));
    let release = async {
        let waiting = disk.clone();
        tokio::task::spawn_blocking(move || waiting.wait_until_stuck()).await.unwrap();
        disk.release();
    };
    let (first, many, ()) = tokio::join!(first, many, release);
    assert!(first.is_ok() && many.iter().all(Result::is_ok));
    let syncs = disk.state.lock().syncs;
    assert!(syncs < 50, "{syncs} syncs for 201 logins");
    assert_eq!(log.observe().await.unwrap().records, 201);
}

#[actix::test]
async fn a_full_mailbox_refuses_logins_and_counts_session_ends() {
    const MAILBOX: usize = 4;
    let (log, disk) = log(MAILBOX);
    disk.hold();
    let stuck = log.clone();
    let first = actix::spawn(async move { login(&stuck).await });
    let waiting = disk.clone();
    tokio::task::spawn_blocking(move || waiting.wait_until_stuck()).await.unwrap();

    // The actor waits for its disk: the mailbox fills, and the rest is counted.
    let ends: u64 = 20;
    let clones: Vec<_> = (0..ends).map(|_| log.clone()).collect();
    for log in &clones {
        log.session_ended(&visitor(), &alice(), "session", EndReason::ClientClosed, 5, Counters::default());
    }
    assert_eq!(login(&log).await, Err(NotRecorded::Overloaded));

    disk.release();
    first.await.unwrap().unwrap();
    log.flush().await.unwrap();
    let events = disk.durable();
    let ended = events.iter().filter(|event| matches!(event, SecurityEvent::SessionEnded { .. })).count() as u64;
    let missed: u64 =
        events.iter().map(|event| if let SecurityEvent::Gap { count, .. } = event { *count } else { 0 }).sum();
    assert_eq!(ended + missed, ends, "{events:?}");
    assert!(ended <= MAILBOX as u64 + 1 && missed > 0, "{ended} {missed}");
    assert_eq!(log.observe().await.unwrap().missed, missed);
    // The mailbox accepts logins again.
    login(&log).await.unwrap();
}

#[actix::test]
async fn a_stop_writes_all_that_was_gathered() {
    let (log, disk) = log(4);
    disk.hold();
    log.logout(&visitor(), &alice(), "session");
    let waiting = disk.clone();
    tokio::task::spawn_blocking(move || waiting.wait_until_stuck()).await.unwrap();

    log.begin_stop();
    for _ in 0..20 {
        log.session_ended(&visitor(), &alice(), "session", EndReason::ClientClosed, 5, Counters::default());
    }
    let reader = BackendReader { kind: BackendReaderKind::Webhook, app: alice().app, id: KeyId::new("bot").unwrap() };
    log.backend_reads().count_text(reader, &alice().user).await;
    disk.release();
    log.close().await.unwrap();

    let events = disk.durable();
    assert_eq!(events.iter().filter(|event| matches!(event, SecurityEvent::SessionEnded { .. })).count(), 20);
    assert!(
        events.iter().any(|event| matches!(event, SecurityEvent::Administration(read) if read.subject == "texts=1"))
    );
}

#[actix::test]
async fn a_broken_disk_lets_no_user_in_again() {
    let (log, disk) = log(64);
    login(&log).await.unwrap();
    disk.state.lock().broken = true;
    assert_eq!(login(&log).await, Err(NotRecorded::Failed));
    // The disk recovers, but its content is unknown, so nothing more is written.
    disk.state.lock().broken = false;
    assert_eq!(login(&log).await, Err(NotRecorded::Failed));
    assert_eq!(log.flush().await, Err(NotRecorded::Failed));
    assert_eq!(disk.durable().len(), 1);
    let failed = log.observe().await.unwrap().failed.unwrap();
    assert!(failed.contains("no space"), "{failed}");
}

#[actix::test]
async fn the_newest_records_are_shown_in_order() {
    let (log, _disk) = log(64);
    login(&log).await.unwrap();
    log.logout(&visitor(), &alice(), "session");
    log.flush().await.unwrap();
    let shown = log.tail(10).await.unwrap();
    assert!(matches!(shown[0].record.event, SecurityEvent::Login { .. }));
    assert!(matches!(shown[1].record.event, SecurityEvent::Logout { .. }));
    assert!(shown[0].sequence < shown[1].sequence);
    assert_eq!(log.tail(1).await.unwrap()[0], shown[1]);
}

//! Counts the connections of this node, by address and by user. A slot is freed when its guard is dropped.

mod awake;
mod guests;

use std::cell::Cell;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use chat::app::LoginPolicy;
use chat::command::Revoked;
use chat::containment::{Contained, LoginScope};
use chat::errors::CloseCode;
use chat::ids::{AppId, DeviceId, UserId};
use cluster::Listening;
use ipnet::IpNet;
use node_auth::{Identity, SignedToken};
use node_base::apps::clients::is_denied;
use node_base::clock::now_ms;
use node_base::net::http::AddressSlot;
use parking_lot::Mutex;
use security::addresses::Proxies;
use uuid::Uuid;

use self::awake::AwakeCheck;
use self::guests::GuestSessions;
pub(crate) use self::guests::GuestSlot;
use crate::keys_gone::{KeyDependent, KeysGone};

#[derive(Default)]
struct ConnectionCounts {
    max_connections: usize,
    connections: AtomicUsize,
    /// Connections without a login, by the client's address.
    unauthenticated_by_ip: Mutex<HashMap<IpAddr, usize>>,
    users: Mutex<HashMap<Identity, Vec<SessionEntry>>>,
    guests: GuestSessions,
    last_number: AtomicU64,
    /// No connection is accepted.
    is_closed: AtomicBool,
}

/// A session that logs in.
pub(crate) struct SessionInfo {
    /// The number of its [`ConnectionSlot`].
    pub(crate) number: u64,
    pub(crate) session: Uuid,
    pub(crate) device: DeviceId,
    pub(crate) platform: String,
    pub(crate) ip: IpAddr,
    /// Unix milliseconds.
    pub(crate) since_ms: u64,
    /// The token of the login. `None` for a password.
    pub(crate) token: Option<SignedToken>,
    /// The user has used the device before, or the app vouches for the user.
    pub(crate) is_known: bool,
    /// The installed app that the client claims to be, as `package/signature`.
    pub(crate) client: Option<Box<str>>,
    pub(crate) wake: WakeSession,
}

/// A session that is logged in, or about to be.
struct SessionEntry {
    info: SessionInfo,
    /// The session is older than any session that begins from now on. Before that, a session that begins on another
    /// node is older: this node receives the beginnings in the order of the log.
    has_begun: bool,
    end_code: Arc<AtomicU16>,
    awake: Arc<AwakeCheck>,
}

impl SessionEntry {
    /// Asks the session to end. Only the first reason counts.
    fn request_end(&self, code: CloseCode) {
        let _ = self.end_code.compare_exchange(NO_END, code as u16, Ordering::AcqRel, Ordering::Acquire);
        (self.info.wake)();
    }

    fn matches(&self, whose: &LoginScope, until_ms: u64) -> bool {
        let began_in_time = self.info.since_ms <= until_ms;
        match whose {
            LoginScope::Everybody | LoginScope::User(_) => began_in_time,
            LoginScope::Device(_, device) => began_in_time && self.info.device == *device,
            // This registry does not know the names of sessions.
            LoginScope::Session(_) => false,
            LoginScope::Tokens { key, before_ms } => {
                let issued_in_time = |token: &SignedToken| token.issued_ms <= before_ms.unwrap_or(until_ms);
                let has_key = |token: &SignedToken| key.as_ref().is_none_or(|key| *key == token.key);
                self.info.token.as_ref().is_some_and(|token| issued_in_time(token) && has_key(token))
            }
        }
    }
}

/// Stands for no close code.
const NO_END: u16 = 0;

fn requested_end(end_code: &AtomicU16) -> Option<CloseCode> {
    match end_code.load(Ordering::Acquire) {
        NO_END => None,
        code if code == CloseCode::Replaced as u16 => Some(CloseCode::Replaced),
        code if code == CloseCode::Reconnected as u16 => Some(CloseCode::Reconnected),
        code if code == CloseCode::GoingAway as u16 => Some(CloseCode::GoingAway),
        _ => Some(CloseCode::Revoked),
    }
}

/// Makes a session check its [`UserSlot`]. Called from any thread; must not block.
pub(crate) type WakeSession = Box<dyn Fn() + Send + Sync>;

/// Counts the node's connections. Clones share the counts.
#[derive(Clone)]
pub struct SessionRegistry(Arc<ConnectionCounts>);

/// One of the node's connections.
pub(crate) struct ConnectionSlot {
    counts: Arc<ConnectionCounts>,
    ip: IpAddr,
    /// Number of connections without a login from this address when this one was opened, including this one.
    pub(crate) unauthenticated_from_ip: usize,
    /// The connection is in `unauthenticated_by_ip`.
    is_counted: Cell<bool>,
    /// The slot in the limit of its address, until a user has logged in.
    pub(crate) address_slot: Option<Arc<AddressSlot>>,
    /// Never used twice while the process lives.
    pub(crate) number: u64,
}

/// One of a user's connections to this node.
pub(crate) struct UserSlot {
    counts: Arc<ConnectionCounts>,
    user: Identity,
    number: u64,
    end_code: Arc<AtomicU16>,
    pub(crate) awake: Arc<AwakeCheck>,
    /// Brings events about the user to this node, wherever the user's home shard is.
    listening: Option<Listening>,
}

impl UserSlot {
    /// The reason why the session must end, if there is one.
    pub(crate) fn end_code(&self) -> Option<CloseCode> {
        requested_end(&self.end_code)
    }

    /// Number of the user's connections to this node.
    pub(crate) fn user_connections(&self) -> usize {
        self.counts.users.lock().get(&self.user).map_or(0, Vec::len)
    }

    /// Keeps this node subscribed to the user for as long as the session exists.
    pub(crate) fn set_listening(&mut self, listening: Listening) {
        self.listening = Some(listening);
    }

    /// The session begins now, without a log entry.
    pub(crate) fn mark_begun(&self) {
        self.change(|entry| entry.has_begun = true);
    }

    /// Replaces the token that the session depends on.
    pub(crate) fn set_token(&self, token: SignedToken) {
        self.change(|entry| entry.info.token = Some(token));
    }

    fn change(&self, change: impl FnOnce(&mut SessionEntry)) {
        let mut users = self.counts.users.lock();
        let mut entries = users.get_mut(&self.user).into_iter().flatten();
        if let Some(entry) = entries.find(|entry| entry.info.number == self.number) {
            change(entry);
        }
    }
}

impl SessionRegistry {
    pub(crate) fn new(max_connections: usize) -> Self {
        Self(Arc::new(ConnectionCounts { max_connections, ..ConnectionCounts::default() }))
    }

    pub(crate) fn max_connections(&self) -> usize {
        self.0.max_connections
    }

    /// From now on, no connection is accepted.
    pub(crate) fn close(&self) {
        self.0.is_closed.store(true, Ordering::Relaxed);
    }

    pub(crate) fn open(&self) {
        self.0.is_closed.store(false, Ordering::Relaxed);
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.0.is_closed.load(Ordering::Relaxed)
    }

    /// A slot for one more connection, if the node has one.
    pub(crate) fn acquire_connection(&self, ip: IpAddr) -> Option<ConnectionSlot> {
        let counts = self.0.clone();
        let before = counts.connections.fetch_add(1, Ordering::Relaxed);
        let number = counts.last_number.fetch_add(1, Ordering::Relaxed) + 1;
        let unauthenticated_from_ip = {
            let mut addresses = counts.unauthenticated_by_ip.lock();
            let count = addresses.entry(ip).or_default();
            *count += 1;
            *count
        };
        let slot = ConnectionSlot {
            counts,
            ip,
            unauthenticated_from_ip,
            is_counted: Cell::new(true),
            address_slot: None,
            number,
        };
        (before < slot.counts.max_connections).then_some(slot)
    }

    /// A slot for one more session of `user`, unless the user has `max_sessions` already.
    pub(crate) fn acquire_session(&self, user: &Identity, info: SessionInfo, max_sessions: usize) -> Option<UserSlot> {
        let mut users = self.0.users.lock();
        // Most users have one session on a node, and an empty list would grow to four.
        let entries = users.entry(user.clone()).or_insert_with(|| Vec::with_capacity(1));
        if entries.len() >= max_sessions {
            return None;
        }
        let number = info.number;
        let end_code = Arc::new(AtomicU16::new(NO_END));
        let awake = Arc::<AwakeCheck>::default();
        entries.push(SessionEntry { info, has_begun: false, end_code: end_code.clone(), awake: awake.clone() });
        Some(UserSlot { counts: self.0.clone(), user: user.clone(), number, end_code, awake, listening: None })
    }

    /// The devices with which these users are connected to this node. A device that is asleep is missing from the
    /// answers that follow some seconds after this one.
    pub(crate) fn devices_of(&self, app: &AppId, users: &[UserId]) -> Vec<(UserId, DeviceId)> {
        let all = self.0.users.lock();
        let of_user = |user: &UserId| {
            let entries = all.get(&Identity { app: app.clone(), user: user.clone() });
            let awake = entries.into_iter().flatten().filter(|entry| entry.awake.ask(now_ms()));
            awake.map(|entry| (user.clone(), entry.info.device.clone())).collect::<Vec<_>>()
        };
        users.iter().flat_map(of_user).collect()
    }

    /// Ends those of the user's sessions on this node that `which` selects.
    pub(crate) fn end_revoked(&self, user: &Identity, which: &Revoked) {
        let users = self.0.users.lock();
        for entry in users.get(user).into_iter().flatten().filter(|entry| which.ends(&entry.info.device)) {
            entry.request_end(CloseCode::Revoked);
        }
    }

    /// Ends the sessions of all users and guests of the app on this node.
    pub(crate) fn end_app(&self, app: &AppId) {
        self.end_logins(app, &LoginScope::Everybody, u64::MAX);
    }

    /// Ends the selected logins of the app on this node, if they began by `until_ms`.
    pub(crate) fn end_logins(&self, app: &AppId, whose: &LoginScope, until_ms: u64) {
        self.for_each_match(app, whose, until_ms, |entry| entry.request_end(CloseCode::Revoked));
    }

    /// Number of selected sessions that were asked to end and still exist.
    pub(crate) fn count_ending(&self, app: &AppId, whose: &LoginScope) -> usize {
        let mut ending = 0;
        self.for_each_match(app, whose, u64::MAX, |entry| {
            ending += usize::from(entry.end_code.load(Ordering::Acquire) != NO_END)
        });
        ending
    }

    fn for_each_match(&self, app: &AppId, whose: &LoginScope, until_ms: u64, mut then: impl FnMut(&SessionEntry)) {
        if let LoginScope::User(user) | LoginScope::Device(user, _) = whose {
            let users = self.0.users.lock();
            let entries = users.get(&Identity { app: app.clone(), user: user.clone() }).into_iter().flatten();
            return entries.filter(|entry| entry.matches(whose, until_ms)).for_each(then);
        }
        self.for_each(|its_app, entry| {
            if its_app == app && entry.matches(whose, until_ms) {
                then(entry);
            }
        });
    }

    /// Visits the sessions of users and of guests.
    fn for_each(&self, mut visit: impl FnMut(&AppId, &SessionEntry)) {
        for (user, entries) in &*self.0.users.lock() {
            entries.iter().for_each(|entry| visit(&user.app, entry));
        }
        self.0.guests.for_each(visit);
    }

    /// Makes every session check the containments.
    pub(crate) fn wake_all(&self) {
        self.for_each(|_, entry| (entry.info.wake)());
    }

    /// Ends all sessions on this node; their clients connect elsewhere.
    pub(crate) fn end_all(&self) {
        self.for_each(|_, entry| entry.request_end(CloseCode::GoingAway));
    }

    /// The sessions of the app on this node.
    pub(crate) fn sessions_of_app(&self, app: &AppId) -> Vec<Uuid> {
        let mut sessions = Vec::new();
        self.for_each_match(app, &LoginScope::Everybody, u64::MAX, |entry| sessions.push(entry.info.session));
        sessions
    }

    /// Ends one session. Returns true if it exists.
    pub(crate) fn end_session(&self, session: Uuid) -> bool {
        let mut exists = false;
        self.for_each(|_, entry| {
            if entry.info.session == session {
                exists = true;
                entry.request_end(CloseCode::Revoked);
            }
        });
        exists
    }

    /// Ends the sessions on this node that come from `net`. If a playbook has blocked the network, sessions of known
    /// users stay.
    pub(crate) fn end_blocked(&self, net: &IpNet, proxies: &Proxies, by_step: bool) {
        let is_blocked = |ip: IpAddr| net.contains(&ip) && !proxies.contains(ip);
        let is_exempt = |info: &SessionInfo| by_step && info.is_known;
        self.for_each(|_, entry| {
            if is_blocked(entry.info.ip) && !is_exempt(&entry.info) {
                entry.request_end(CloseCode::Revoked);
            }
        });
    }

    /// Number of connected users whom the containment of a network or of a client affects.
    pub(crate) fn count_affected_users(&self, contained: &Contained) -> usize {
        let is_affected = |info: &SessionInfo| match contained {
            Contained::NetBlocked { net } | Contained::NetChallenged { net } | Contained::NetThrottled { net } => {
                net.contains(&info.ip)
            }
            Contained::ClientDenied { package, signature } => {
                info.client.as_ref().is_some_and(|client| is_denied(client, package, signature.as_deref()))
            }
            _ => false,
        };
        let users = self.0.users.lock();
        users.values().filter(|entries| entries.iter().any(|entry| is_affected(&entry.info))).count()
    }

    /// A session of the user began on some node. The policy ends those that began before it. Called in the order of the
    /// log.
    pub(crate) fn on_session_began(
        &self,
        user: &Identity,
        device: Option<&DeviceId>,
        (session, platform): (Uuid, &str),
        policy: LoginPolicy,
    ) {
        let mut users = self.0.users.lock();
        for entry in users.get_mut(user).into_iter().flatten() {
            if entry.info.session == session {
                entry.has_begun = true;
            } else if entry.has_begun && policy.ends(platform, &entry.info.platform) {
                // A device that connects again has lost its older connection, or is about to close it.
                let is_same_device = device == Some(&entry.info.device);
                entry.request_end(if is_same_device { CloseCode::Reconnected } else { CloseCode::Replaced });
            }
        }
    }

    pub(crate) fn connected_users(&self) -> Vec<Identity> {
        self.0.users.lock().keys().cloned().collect()
    }

    /// Open connections.
    pub fn connections(&self) -> usize {
        self.0.connections.load(Ordering::Relaxed)
    }

    /// Returns once there is no open connection.
    pub(crate) async fn wait_until_empty(&self) {
        while self.connections() > 0 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Users with a connection that is logged in.
    pub fn users(&self) -> usize {
        self.0.users.lock().len()
    }
}

impl KeyDependent for SessionRegistry {
    fn on_keys_gone(&self, gone: &KeysGone<'_>) {
        // The ids are copied, so that logins do not wait while each one is hashed.
        let connected = self.connected_users();
        for Identity { app, user } in connected.into_iter().filter(|who| gone.covers(&who.app, &who.user)) {
            self.end_logins(&app, &LoginScope::User(user), u64::MAX);
        }
    }
}

impl ConnectionSlot {
    /// A user has logged in on this connection.
    pub(crate) fn mark_authenticated(&self) {
        if !self.is_counted.replace(false) {
            return;
        }
        if let Some(guest) = &self.address_slot {
            guest.release();
        }
        let mut addresses = self.counts.unauthenticated_by_ip.lock();
        if let Some(count) = addresses.get_mut(&self.ip) {
            *count -= 1;
            if *count == 0 {
                addresses.remove(&self.ip);
            }
        }
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.counts.connections.fetch_sub(1, Ordering::Relaxed);
        self.mark_authenticated();
    }
}

impl Drop for UserSlot {
    fn drop(&mut self) {
        let mut users = self.counts.users.lock();
        if let Some(entries) = users.get_mut(&self.user) {
            entries.retain(|entry| entry.info.number != self.number);
            if entries.is_empty() {
                users.remove(&self.user);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::ids::{KeyId, UserId};

    use super::*;

    fn session_info(number: u64, device: &DeviceId, platform: &str) -> SessionInfo {
        let session = Uuid::from_u128(number.into());
        let platform = platform.to_owned();
        let ip = IpAddr::from([127, 0, 0, 1]);
        let device = device.clone();
        let wake = Box::new(|| {});
        SessionInfo {
            number,
            session,
            device,
            platform,
            ip,
            since_ms: number,
            token: None,
            is_known: false,
            client: None,
            wake,
        }
    }

    #[test]
    fn of_sessions_that_begin_at_once_the_last_in_the_log_stays() {
        let alice = Identity { app: AppId::new("main").unwrap(), user: UserId::new("alice").unwrap() };
        let device = DeviceId::new("d").unwrap();
        let of = |number| DeviceId::new(format!("d{number}")).unwrap();
        // Two nodes, which both receive both logins in the order of the log.
        let here = SessionRegistry::new(9);
        let there = SessionRegistry::new(9);
        let before = here.acquire_session(&alice, session_info(1, &device, "web"), 9).unwrap();
        before.mark_begun();
        let first = here.acquire_session(&alice, session_info(2, &device, "web"), 9).unwrap();
        let second = there.acquire_session(&alice, session_info(3, &device, "ios"), 9).unwrap();
        for sessions in [&here, &there] {
            for (number, platform) in [(2, "web"), (3, "ios")] {
                sessions.on_session_began(
                    &alice,
                    Some(&of(number)),
                    (Uuid::from_u128(number), platform),
                    LoginPolicy::NewestWins,
                );
            }
        }
        assert_eq!((before.end_code(), first.end_code()), (Some(CloseCode::Replaced), Some(CloseCode::Replaced)));
        assert_eq!(second.end_code(), None);
        let phone = there.acquire_session(&alice, session_info(4, &device, "android"), 9).unwrap();
        there.on_session_began(&alice, Some(&device), (Uuid::from_u128(4), "android"), LoginPolicy::OnePerPlatform);
        assert_eq!((second.end_code(), phone.end_code()), (None, None), "of another platform");
        there.on_session_began(&alice, Some(&device), (Uuid::from_u128(5), "ios"), LoginPolicy::OnePerPlatform);
        assert_eq!(second.end_code(), Some(CloseCode::Reconnected), "the same device");
    }

    #[test]
    fn logins_that_are_over_are_those_from_before() {
        let sessions = SessionRegistry::new(9);
        let app = AppId::new("main").unwrap();
        let key = KeyId::new("k1").unwrap();
        let alice = UserId::new("alice").unwrap();
        let phone = DeviceId::new("phone").unwrap();
        let who = Identity { app: app.clone(), user: alice.clone() };
        let slots: Vec<_> = (1..=3)
            .map(|at_ms| sessions.acquire_session(&who, session_info(at_ms, &phone, "web"), 9).unwrap())
            .collect();
        let ended = || slots.iter().map(|slot| slot.end_code().is_some()).collect::<Vec<_>>();
        let tokens = |before_ms| LoginScope::Tokens { key: Some(key.clone()), before_ms };
        sessions.end_logins(&app, &tokens(None), 9);
        assert_eq!(ended(), [false; 3], "they came with passwords");
        slots[2].set_token(SignedToken { key: key.clone(), issued_ms: 5, expires_ms: 100, id: None });
        sessions.end_logins(&app, &tokens(Some(4)), 9);
        sessions.end_logins(&app, &LoginScope::Device(alice.clone(), DeviceId::new("tab").unwrap()), 9);
        assert_eq!(ended(), [false; 3]);
        sessions.end_logins(&app, &tokens(None), 9);
        sessions.end_logins(&app, &LoginScope::User(alice.clone()), 1);
        assert_eq!((ended(), sessions.count_ending(&app, &LoginScope::User(alice))), (vec![true, false, true], 2));
        assert!(sessions.end_session(Uuid::from_u128(2)) && !sessions.end_session(Uuid::from_u128(7)));
        assert_eq!((sessions.sessions_of_app(&app).len(), ended()), (3, vec![true; 3]));
    }

    #[test]
    fn guests_leave_room_for_users_and_end_with_their_app_only() {
        let sessions = SessionRegistry::new(20);
        let app = AppId::new("main").unwrap();
        let tab = DeviceId::new("tab").unwrap();
        let enter = |number| sessions.acquire_guest(&app, session_info(number, &tab, "web"));
        let slots: Vec<_> = (0..20).filter_map(enter).collect();
        let ip = IpAddr::from([127, 0, 0, 1]);
        assert_eq!((slots.len(), sessions.guests_from(ip), sessions.users()), (19, 19, 0));
        sessions.end_logins(&app, &LoginScope::User(UserId::new("guest").unwrap()), u64::MAX);
        sessions.end_app(&AppId::new("other").unwrap());
        assert!(slots.iter().all(|slot| slot.end_code().is_none()));
        sessions.end_app(&app);
        assert!(slots.iter().all(|slot| slot.end_code() == Some(CloseCode::Revoked)));
        drop(slots);
        assert!(sessions.guests_from(ip) == 0 && enter(20).is_some());
    }

    #[test]
    fn places_come_back_when_connections_end() {
        let sessions = SessionRegistry::new(9);
        let alice = Identity { app: AppId::new("main").unwrap(), user: UserId::new("alice").unwrap() };
        let phone = DeviceId::new("phone").unwrap();
        let tab = DeviceId::new("tab").unwrap();
        let enter =
            |number, device: &DeviceId| sessions.acquire_session(&alice, session_info(number, device, "web"), 9);
        let slots: Vec<_> = (0..9).map(|number| enter(number, &phone).unwrap()).collect();
        assert!(enter(99, &phone).is_none());
        drop(slots);
        assert_eq!(sessions.users(), 0);
        let one = enter(1, &phone).unwrap();
        let other = enter(2, &tab).unwrap();
        sessions.end_revoked(&alice, &Revoked::Others(phone));
        assert_eq!((one.end_code(), other.end_code()), (None, Some(CloseCode::Revoked)));
        sessions.end_app(&AppId::new("other").unwrap());
        sessions.end_blocked(&"10.0.0.0/8".parse().unwrap(), &Proxies::new(&[]), false);
        assert_eq!(one.end_code(), None);
        sessions.end_blocked(&"127.0.0.0/8".parse().unwrap(), &Proxies::new(&[]), false);
        assert_eq!(one.end_code(), Some(CloseCode::Revoked));
        drop((one, other));

        let ip = IpAddr::from([127, 0, 0, 1]);
        let first = sessions.acquire_connection(ip).unwrap();
        let second = sessions.acquire_connection(ip).unwrap();
        assert_eq!(
            (
                second.unauthenticated_from_ip,
                sessions.acquire_connection(IpAddr::from([127, 0, 0, 2])).unwrap().unauthenticated_from_ip
            ),
            (2, 1)
        );
        assert!(first.number != second.number && sessions.connections() == 2);
        drop((first, second));
        assert_eq!(sessions.connections(), 0);
        assert_eq!(sessions.acquire_connection(ip).unwrap().unauthenticated_from_ip, 1);
    }
}

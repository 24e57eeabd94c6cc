//! The containment measures that this node knows, and the decisions that follow from them for each login and request.
//! Pure: the time is an argument.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::Arc;

use chat::containment::{Contained, LogPart, LoginScope};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, DeviceId, KeyId, UserId};
use chat::restore::RestoreLock;
use chat::wire::Device;
use node_auth::{Identity, Login, SignedToken};

use super::links::BlockedHosts;
use super::restraint::Restraint;
use crate::messaging::rates::nets::Nets;

/// Groups of one app that may not change, and until when, in Unix milliseconds.
pub(super) type Quarantined = Arc<BTreeMap<ConversationId, u64>>;

/// The period of a measure, in Unix milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ContainmentSpan {
    pub(crate) since_ms: u64,
    pub(crate) until_ms: u64,
    /// A playbook's measure against an address only affects users that are unknown there, since many people share an
    /// address. An operator's measure affects all users. For a lock or throttle of an account: it hits only new devices.
    pub(crate) by_playbook: bool,
}

/// Revoked tokens: of one key or of any, issued up to this time.
type EndedTokens = Vec<(Option<KeyId>, u64)>;

/// All containment measures.
#[derive(Default)]
pub(super) struct ContainedSet {
    all: HashMap<Contained, ContainmentSpan>,
    blocked: Nets<ContainmentSpan>,
    /// With the flag whether a playbook did it.
    challenged: Nets<bool>,
    quarantined: HashMap<AppId, Quarantined>,
    tokens: HashMap<AppId, EndedTokens>,
    links: HashMap<AppId, BlockedHosts>,
}

impl ContainedSet {
    /// Returns true if the measure is new.
    pub(super) fn insert(&mut self, measure: Contained, span: ContainmentSpan) -> bool {
        let before = self.all.insert(measure.clone(), span);
        match measure {
            Contained::LoginsEnded { app, whose: LoginScope::Tokens { .. } } => self.rebuild_tokens(app),
            Contained::NetBlocked { net } => self.blocked.insert(net, span),
            Contained::NetChallenged { net } => self.challenged.insert(net, span.by_playbook),
            Contained::GroupQuarantined { app, conversation } => {
                Arc::make_mut(self.quarantined.entry(app).or_default()).insert(conversation, span.until_ms);
            }
            Contained::LinkBlocked { app, host } => self.links.entry(app).or_default().insert(host),
            _ => {}
        }
        before.is_none()
    }

    /// Builds the list from scratch, since few tokens are ever revoked.
    fn rebuild_tokens(&mut self, app: AppId) {
        let ended = |(what, span): (&Contained, &ContainmentSpan)| match what {
            Contained::LoginsEnded { app: of, whose: LoginScope::Tokens { key, before_ms } } if *of == app => {
                Some((key.clone(), before_ms.unwrap_or(span.since_ms)))
            }
            _ => None,
        };
        let ended: EndedTokens = self.all.iter().filter_map(ended).collect();
        if ended.is_empty() {
            self.tokens.remove(&app);
        } else {
            self.tokens.insert(app, ended);
        }
    }

    pub(super) fn remove(&mut self, measure: &Contained) -> bool {
        let existed = self.all.remove(measure).is_some();
        match measure {
            Contained::LoginsEnded { app, whose: LoginScope::Tokens { .. } } => self.rebuild_tokens(app.clone()),
            Contained::NetBlocked { net } => self.blocked.remove(net),
            Contained::NetChallenged { net } => self.challenged.remove(net),
            Contained::GroupQuarantined { app, conversation } => {
                if let Some(groups) = self.quarantined.get_mut(app) {
                    Arc::make_mut(groups).remove(conversation);
                    if groups.is_empty() {
                        self.quarantined.remove(app);
                    }
                }
            }
            Contained::LinkBlocked { app, host } => {
                if let Some(links) = self.links.get_mut(app) {
                    links.remove(host);
                    if links.is_empty() {
                        self.links.remove(app);
                    }
                }
            }
            _ => {}
        }
        existed
    }

    /// Removes expired measures and returns them.
    pub(super) fn expire(&mut self, now_ms: u64) -> Vec<Contained> {
        let expired: Vec<Contained> =
            self.all.iter().filter(|(_, span)| span.until_ms <= now_ms).map(|(what, _)| what.clone()).collect();
        for what in &expired {
            self.remove(what);
        }
        expired
    }

    /// Replaces all measures. Returns the new and the removed ones.
    pub(super) fn replace(&mut self, all: Vec<(Contained, ContainmentSpan)>) -> (Vec<Contained>, Vec<Contained>) {
        let mut before = std::mem::take(self).all;
        let mut new = Vec::new();
        for (what, span) in all {
            // For a measure that only concerns earlier sessions, a new period is a new measure.
            let known = before.remove(&what).is_some_and(|old| !what.ends_earlier_logins() || old == span);
            if !known {
                new.push(what.clone());
            }
            self.insert(what, span);
        }
        (new, before.into_keys().collect())
    }

    /// Parts of the program that log more.
    pub(super) fn raised_log_parts(&self) -> BTreeSet<LogPart> {
        let part = |what: &Contained| if let Contained::LogRaised { part } = what { Some(*part) } else { None };
        self.all.keys().filter_map(part).collect()
    }

    /// True if clients from this address are refused. `known`: the service knows the user there.
    pub(super) fn blocks(&self, ip: IpAddr, known: bool) -> bool {
        self.blocked.containing(ip).any(|span| !span.by_playbook || !known)
    }

    /// True if a login from this address, or as this user, needs a proof of work. The user need not exist. `known`: the
    /// user has used the device before.
    pub(super) fn challenges(&self, ip: Option<IpAddr>, claimed: Option<&Identity>, known: bool) -> bool {
        let challenged = |Identity { app, user }: &Identity| {
            self.all.contains_key(&Contained::AccountChallenged { app: app.clone(), user: user.clone() })
        };
        !self.all.is_empty()
            && (ip.is_some_and(|ip| self.challenged.containing(ip).any(|by_step| !by_step || !known))
                || claimed.is_some_and(challenged))
    }

    /// True if such clients may enter no app.
    pub(super) fn denies(&self, device: &Device) -> bool {
        let feature = |name: &str| device.features.get(name).cloned();
        let (false, Some(package)) = (self.all.is_empty(), feature("app_package")) else { return false };
        let denied =
            |signature| self.all.contains_key(&Contained::ClientDenied { package: package.clone(), signature });
        denied(None) || feature("app_signature").is_some_and(|signature| denied(Some(signature)))
    }

    pub(super) fn freezes(&self, app: &AppId) -> bool {
        !self.all.is_empty()
            && (self.contains(&Contained::AppFrozen { app: app.clone() })
                || self.contains(&RestoreLock::Access.record()))
    }

    /// True if the logins that the user's device had at `at_ms` were ended.
    fn ends_login_of(&self, Identity { app, user }: &Identity, device: &DeviceId, at_ms: u64) -> bool {
        let since = |whose| self.all.get(&Contained::LoginsEnded { app: app.clone(), whose }).map(|span| span.since_ms);
        let by_user =
            [LoginScope::Everybody, LoginScope::User(user.clone()), LoginScope::Device(user.clone(), device.clone())];
        by_user.into_iter().filter_map(since).any(|since_ms| at_ms <= since_ms)
    }

    /// The last time up to which logins of the user's device were ended. 0 if there is none.
    pub(super) fn logins_ended_ms(&self, Identity { app, user }: &Identity, device: &DeviceId) -> u64 {
        let since = |whose| self.all.get(&Contained::LoginsEnded { app: app.clone(), whose }).map(|span| span.since_ms);
        let by_user =
            [LoginScope::Everybody, LoginScope::User(user.clone()), LoginScope::Device(user.clone(), device.clone())];
        by_user.into_iter().filter_map(since).max().unwrap_or(0)
    }

    /// True if even the user's existing sessions have no access. A closed app only refuses new logins.
    pub(super) fn keeps_out(&self, identity: &Identity) -> bool {
        self.freezes(&identity.app) || self.is_locked(identity)
    }

    pub(super) fn lock(&self, Identity { app, user }: &Identity) -> Option<ContainmentSpan> {
        self.span(&Contained::AccountLocked { app: app.clone(), user: user.clone() })
    }

    fn is_locked(&self, identity: &Identity) -> bool {
        self.lock(identity).is_some_and(|span| !span.by_playbook)
    }

    /// True if the token was revoked.
    pub(super) fn revokes(&self, identity: &Identity, device: &DeviceId, token: &SignedToken) -> bool {
        self.ends_login_of(identity, device, token.issued_ms)
            || self.revokes_tokens(&identity.app, token.issued_ms, |key| *key == token.key)
    }

    /// True if the app's tokens from `issued_ms` were revoked: those of all keys, or of a key that `is_signer` accepts.
    pub(super) fn revokes_tokens(&self, app: &AppId, issued_ms: u64, is_signer: impl Fn(&KeyId) -> bool) -> bool {
        let mut revoked = self.tokens.get(app).into_iter().flatten();
        revoked.any(|(key, by_ms)| issued_ms <= *by_ms && key.as_ref().is_none_or(&is_signer))
    }

    /// The reason to refuse this login now, if there is one.
    pub(super) fn refusal(&self, login: &Login, device: &DeviceId) -> Option<ErrorCode> {
        if self.all.is_empty() {
            return None;
        }
        let identity = &login.identity;
        if self.freezes(&identity.app) || self.contains(&Contained::AppClosed { app: identity.app.clone() }) {
            return Some(ErrorCode::AppFrozen);
        }
        if self.is_locked(identity) {
            return Some(ErrorCode::AccountLocked);
        }
        // A device that stays logged in had its secret before the logins were ended.
        if login.kept_ms.is_some_and(|kept_ms| self.ends_login_of(identity, device, kept_ms)) {
            return Some(ErrorCode::LoginRevoked);
        }
        // The provider checks the password, so a required reset does not apply.
        if let Some(session) = &login.provider {
            return self.ends_login_of(identity, device, session.since_ms).then_some(ErrorCode::LoginRevoked);
        }
        match &login.token {
            Some(token) => self.revokes(identity, device, token).then_some(ErrorCode::LoginRevoked),
            None => {
                let reset = Contained::PasswordReset { app: identity.app.clone(), user: identity.user.clone() };
                // A device that stays logged in uses no password. After an attack it may be the attacker's.
                let refuses = |span: ContainmentSpan| login.kept_ms.is_none() || span.by_playbook;
                self.span(&reset).is_some_and(refuses).then_some(ErrorCode::PasswordResetRequired)
            }
        }
    }

    pub(super) fn guest_refusal(&self, app: &AppId, token: &SignedToken) -> Option<ErrorCode> {
        if self.freezes(app) || self.contains(&Contained::AppClosed { app: app.clone() }) {
            return Some(ErrorCode::AppFrozen);
        }
        let ended = self.span(&Contained::LoginsEnded { app: app.clone(), whose: LoginScope::Everybody });
        let is_revoked = ended.is_some_and(|span| token.issued_ms <= span.since_ms)
            || self.revokes_tokens(app, token.issued_ms, |key| *key == token.key);
        is_revoked.then_some(ErrorCode::LoginRevoked)
    }

    /// The end of the measure that causes this refusal, in Unix milliseconds, if it is known.
    pub(super) fn refused_until_ms(
        &self,
        code: ErrorCode,
        ip: Option<IpAddr>,
        identity: Option<&Identity>,
    ) -> Option<u64> {
        let last = |all: &[Contained]| all.iter().filter_map(|what| self.span(what)).map(|span| span.until_ms).max();
        match (code, identity) {
            (ErrorCode::AddressBlocked, _) => self.blocked.containing(ip?).map(|span| span.until_ms).max(),
            (ErrorCode::AccountLocked, Some(Identity { app, user })) => {
                last(&[Contained::AccountLocked { app: app.clone(), user: user.clone() }])
            }
            (ErrorCode::AppFrozen, Some(Identity { app, .. })) => {
                last(&[Contained::AppFrozen { app: app.clone() }, Contained::AppClosed { app: app.clone() }])
            }
            _ => None,
        }
    }

    pub(super) fn restraint(&self, identity: &Identity) -> Restraint {
        if self.all.is_empty() {
            return Restraint::default();
        }
        let until = |what: Contained| self.all.get(&what).map(|span| span.until_ms);
        let of_user = |make: fn(AppId, UserId) -> Contained| until(make(identity.app.clone(), identity.user.clone()));
        Restraint {
            muted: of_user(|app, user| Contained::AccountMuted { app, user }),
            read_only: of_user(|app, user| Contained::AccountReadOnly { app, user }),
            app_read_only: until(Contained::AppReadOnly { app: identity.app.clone() }),
            quarantined: self.quarantined.get(&identity.app).cloned().unwrap_or_default(),
            blocked_hosts: self.links.get(&identity.app).cloned().unwrap_or_default(),
            behind_ms: 0,
        }
    }

    /// True if no copies of the user's data are handed out.
    pub(super) fn pauses_exports(&self, Identity { app, user }: &Identity) -> bool {
        let paused = |user| self.all.contains_key(&Contained::ExportsPaused { app: app.clone(), user });
        !self.all.is_empty() && (paused(None) || paused(Some(user.clone())))
    }

    pub(super) fn contains(&self, measure: &Contained) -> bool {
        self.all.contains_key(measure)
    }

    pub(super) fn span(&self, measure: &Contained) -> Option<ContainmentSpan> {
        self.all.get(measure).copied()
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chat::event::BodyKind;
    use chat::ids::{ClientMsgId, GroupId};
    use uuid::Uuid;

    use super::*;
    use chat::command::{ConversationAction, PlainBody};
    use node_auth::Caller;

    fn app() -> AppId {
        AppId::new("main").unwrap()
    }

    fn user(name: &str) -> UserId {
        UserId::new(name).unwrap()
    }

    fn identity(name: &str) -> Identity {
        Identity { app: app(), user: user(name) }
    }

    fn until(until_ms: u64) -> ContainmentSpan {
        ContainmentSpan { since_ms: 5, until_ms, by_playbook: false }
    }

    fn phone() -> DeviceId {
        DeviceId::new("phone").unwrap()
    }

    /// With a token that was issued then, or with a password.
    fn login(name: &str, issued_ms: Option<u64>) -> Login {
        let key = KeyId::new("k1").unwrap();
        let token = issued_ms.map(|issued_ms| SignedToken { key, issued_ms, expires_ms: 100, id: None });
        Login { token, ..Login::of(Caller::of_scheduled(identity(name))) }
    }

    fn net(text: &str) -> Contained {
        Contained::NetBlocked { net: text.parse().unwrap() }
    }

    fn send() -> ConversationAction {
        let client_msg_id = ClientMsgId(Uuid::from_u128(1));
        ConversationAction::send(client_msg_id, PlainBody { kind: BodyKind::Text, bytes: Bytes::new() }, None)
    }

    #[test]
    fn an_address_is_blocked_by_each_net_that_holds_it() {
        let mut contained = ContainedSet::default();
        let blocks = |held: &ContainedSet, ip: &str| held.blocks(ip.parse().unwrap(), false);
        assert!(!blocks(&contained, "10.1.2.3"));
        contained.insert(net("10.1.2.0/24"), until(100));
        contained.insert(net("10.1.2.3/32"), until(200));
        contained.insert(net("2001:db8::/32"), until(200));
        assert!(blocks(&contained, "10.1.2.3") && blocks(&contained, "10.1.2.9") && !blocks(&contained, "10.1.3.9"));
        assert!(blocks(&contained, "::ffff:10.1.2.9"), "an IPv4-mapped address is the same");
        assert!(blocks(&contained, "2001:db8::7") && !blocks(&contained, "2001:db9::7"));
        assert_eq!((contained.expire(100), contained.expire(100)), (vec![net("10.1.2.0/24")], vec![]));
        assert!(blocks(&contained, "10.1.2.3") && !blocks(&contained, "10.1.2.9"));
        contained.remove(&net("10.1.2.3/32"));
        assert!(!blocks(&contained, "10.1.2.3"));
        // A playbook's block does not affect users that are known there. An operator's block affects everybody.
        contained.insert(net("10.1.2.3/32"), ContainmentSpan { by_playbook: true, ..until(200) });
        let known = |held: &ContainedSet| held.blocks("10.1.2.3".parse().unwrap(), true);
        assert!(blocks(&contained, "10.1.2.3") && !known(&contained));
        contained.insert(net("10.1.2.0/24"), until(200));
        assert!(known(&contained));
    }

    #[test]
    fn who_is_locked_is_kept_out_and_a_password_that_must_be_set_anew_is_refused() {
        let mut contained = ContainedSet::default();
        contained.insert(Contained::AccountLocked { app: app(), user: user("eve") }, until(10));
        contained.insert(Contained::PasswordReset { app: app(), user: user("ann") }, until(10));
        assert_eq!(contained.refusal(&login("eve", Some(9)), &phone()), Some(ErrorCode::AccountLocked));
        assert_eq!(contained.refusal(&login("ann", None), &phone()), Some(ErrorCode::PasswordResetRequired));
        assert_eq!(
            (contained.refusal(&login("ann", Some(9)), &phone()), contained.refusal(&login("ben", None), &phone())),
            (None, None)
        );
        let mild = ContainmentSpan { by_playbook: true, ..until(10) };
        contained.insert(Contained::AccountLocked { app: app(), user: user("eve") }, mild);
        assert!(contained.refusal(&login("eve", None), &phone()).is_none() && !contained.keeps_out(&identity("eve")));
        contained.insert(Contained::AppFrozen { app: app() }, until(10));
        assert_eq!(contained.refusal(&login("ben", Some(9)), &phone()), Some(ErrorCode::AppFrozen));
    }

    #[test]
    fn a_login_is_challenged_by_its_address_or_by_whom_it_claims_to_be() {
        let mut contained = ContainedSet::default();
        let ip = |text: &str| text.parse().unwrap();
        assert!(!contained.challenges(Some(ip("10.1.2.3")), Some(&identity("eve")), false));
        contained.insert(Contained::NetChallenged { net: "10.1.0.0/16".parse().unwrap() }, until(10));
        contained.insert(Contained::AccountChallenged { app: app(), user: user("eve") }, until(10));
        assert!(
            contained.challenges(Some(ip("10.1.2.3")), None, false)
                && contained.challenges(Some(ip("10.2.2.3")), Some(&identity("eve")), false)
        );
        assert!(
            !contained.challenges(Some(ip("10.2.2.3")), Some(&identity("ann")), false)
                && !contained.challenges(Some(ip("10.2.2.3")), None, false)
        );
    }

    #[test]
    fn a_client_is_denied_by_its_package_or_by_that_and_its_signature() {
        let mut contained = ContainedSet::default();
        let device = |features: &[(&str, &str)]| Device {
            id: phone(),
            platform: "android".to_owned(),
            name: String::new(),
            features: features.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
        };
        let denied = |package: &str, signature: Option<&str>| Contained::ClientDenied {
            package: package.to_owned(),
            signature: signature.map(str::to_owned),
        };
        contained.insert(denied("com.fake", None), until(10));
        contained.insert(denied("com.chat", Some("ab12")), until(10));
        assert!(contained.denies(&device(&[("app_package", "com.fake")])));
        assert!(contained.denies(&device(&[("app_package", "com.chat"), ("app_signature", "ab12")])));
        assert!(!contained.denies(&device(&[("app_package", "com.chat"), ("app_signature", "cd34")])));
        assert!(!contained.denies(&device(&[("app_package", "com.chat")])) && !contained.denies(&device(&[])));
    }

    #[test]
    fn tokens_from_before_are_over_and_those_from_after_are_not() {
        let mut contained = ContainedSet::default();
        let ended = |whose| Contained::LoginsEnded { app: app(), whose };
        let enters = |held: &ContainedSet, name, issued_ms| held.refusal(&login(name, issued_ms), &phone()).is_none();
        contained.insert(ended(LoginScope::User(user("eve"))), until(100));
        assert!(
            !enters(&contained, "eve", Some(5))
                && enters(&contained, "eve", Some(6))
                && enters(&contained, "ann", Some(1))
        );
        assert!(enters(&contained, "eve", None), "a new login with a password is allowed");
        let own = KeyId::new("k1").unwrap();
        let other = KeyId::new("k2").unwrap();
        contained.insert(ended(LoginScope::Tokens { key: Some(other), before_ms: None }), until(100));
        assert!(enters(&contained, "ann", Some(1)));
        let signed = ended(LoginScope::Tokens { key: Some(own), before_ms: Some(3) });
        contained.insert(signed.clone(), until(100));
        assert!(!enters(&contained, "ann", Some(3)) && enters(&contained, "ann", Some(4)));
        contained.remove(&signed);
        assert!(enters(&contained, "ann", Some(3)));
    }

    #[test]
    fn a_closed_app_and_a_revoked_key_leave_the_files_of_other_logins_alone() {
        let mut contained = ContainedSet::default();
        let leaked = KeyId::new("k1").unwrap();
        let whose = LoginScope::Tokens { key: Some(leaked.clone()), before_ms: None };
        contained.insert(Contained::LoginsEnded { app: app(), whose }, until(100));
        contained.insert(Contained::AppClosed { app: app() }, until(100));
        assert!(!contained.keeps_out(&identity("ann")));
        assert_eq!(contained.logins_ended_ms(&identity("ann"), &phone()), 0);
        assert!(contained.revokes_tokens(&app(), 5, |key| *key == leaked));
        assert!(!contained.revokes_tokens(&app(), 6, |key| *key == leaked));
        assert!(!contained.revokes_tokens(&app(), 5, |key| *key != leaked));
    }

    #[test]
    fn who_is_muted_says_nothing_and_reads_on() {
        let mut contained = ContainedSet::default();
        let group = ConversationId::from(GroupId(Uuid::from_u128(1)));
        contained.insert(Contained::AccountMuted { app: app(), user: user("eve") }, until(10));
        let eve = contained.restraint(&identity("eve"));
        assert_eq!(eve.forbids(&group, &send()), Some(ErrorCode::AccountMuted));
        assert_eq!(
            (
                eve.forbids(&group, &ConversationAction::MarkRead { seq: 1 }),
                eve.forbids(&group, &ConversationAction::Leave)
            ),
            (None, None)
        );
        assert_eq!(eve.forbids_visible_activity(), Some(ErrorCode::AccountMuted));
        assert_eq!(contained.restraint(&identity("ann")), Restraint::default());
        contained.insert(Contained::AccountReadOnly { app: app(), user: user("eve") }, until(10));
        let eve = contained.restraint(&identity("eve"));
        assert_eq!(eve.forbids(&group, &ConversationAction::Dissolve), Some(ErrorCode::AccountReadOnly));
        assert_eq!(eve.forbids(&group, &ConversationAction::Block { on: true }), None);
        assert_eq!(eve.forbids(&group, &ConversationAction::MarkRead { seq: 1 }), None);
    }

    #[test]
    fn in_a_group_under_quarantine_nothing_changes_but_who_leaves() {
        let mut contained = ContainedSet::default();
        let group = GroupId(Uuid::from_u128(1)).into();
        let other = GroupId(Uuid::from_u128(2)).into();
        contained.insert(Contained::GroupQuarantined { app: app(), conversation: group }, until(10));
        let ann = contained.restraint(&identity("ann"));
        let group = GroupId(Uuid::from_u128(1)).into();
        assert_eq!(ann.forbids(&group, &send()), Some(ErrorCode::GroupQuarantined));
        assert_eq!((ann.forbids(&group, &ConversationAction::Leave), ann.forbids(&other, &send())), (None, None));
        contained.expire(10);
        assert_eq!(contained.restraint(&identity("ann")), Restraint::default());
    }

    #[test]
    fn a_link_is_blocked_for_one_app_until_it_is_let_go_of() {
        let mut contained = ContainedSet::default();
        let group = GroupId(Uuid::from_u128(1)).into();
        let blocked = "evil.example".to_owned();
        let link = Contained::LinkBlocked { app: app(), host: blocked };
        let send_link = |held: &ContainedSet, identity: &Identity| {
            let client_msg_id = ClientMsgId(Uuid::from_u128(1));
            let bytes = Bytes::from_static(b"https://www.evil.example/");
            held.restraint(identity).forbids(
                &group,
                &ConversationAction::send(client_msg_id, PlainBody { kind: BodyKind::Text, bytes }, None),
            )
        };
        contained.insert(link.clone(), until(10));
        assert_eq!(send_link(&contained, &identity("ann")), Some(ErrorCode::LinkBlocked));
        let other = Identity { app: AppId::new("shop").unwrap(), user: user("ann") };
        assert_eq!(send_link(&contained, &other), None);
        contained.remove(&link);
        assert_eq!(contained.restraint(&identity("ann")), Restraint::default());
    }

    #[test]
    fn copies_wait_for_one_user_or_for_all_of_an_app() {
        let mut contained = ContainedSet::default();
        let paused = |user| Contained::ExportsPaused { app: app(), user };
        contained.insert(paused(Some(user("eve"))), until(10));
        assert!(contained.pauses_exports(&identity("eve")) && !contained.pauses_exports(&identity("ann")));
        contained.insert(paused(None), until(20));
        contained.expire(10);
        assert!(contained.pauses_exports(&identity("eve")) && contained.pauses_exports(&identity("ann")));
        contained.expire(20);
        assert!(!contained.pauses_exports(&identity("eve")));
    }

    #[test]
    fn after_a_copy_of_the_state_what_is_new_is_known() {
        let mut contained = ContainedSet::default();
        contained.insert(net("10.1.2.0/24"), until(100));
        contained.insert(net("10.9.0.0/16"), until(100));
        let new = contained.replace(vec![(net("10.1.2.0/24"), until(300)), (net("10.1.3.0/24"), until(300))]);
        assert_eq!((new, contained.all.len()), ((vec![net("10.1.3.0/24")], vec![net("10.9.0.0/16")]), 2));
        assert!(!contained.blocks("10.9.1.1".parse().unwrap(), false) && contained.expire(100).is_empty());
    }
}

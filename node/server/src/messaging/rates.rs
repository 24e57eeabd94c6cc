//! Limits request rates: of users, devices, addresses, conversations and apps, each on this node. A request above a
//! limit is not processed, and its client gets the time when the next one can succeed.
//!
//! A rate is a bucket that holds two seconds' worth, so that a burst passes. Buckets that were not used for that long
//! are removed.

pub(crate) mod nets;
mod slow;

use std::collections::HashMap;
use std::hash::Hash;
use std::net::IpAddr;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::ids::{AppId, ConversationId, UserId};
use chat::limits;
use governor::clock::{Clock, DefaultClock};
use governor::{DefaultDirectRateLimiter, DefaultKeyedRateLimiter, Quota, RateLimiter};
use node_base::config::RatesSection;
use parking_lot::RwLock;
use security::addresses::{Proxies, subscriber_prefix};

use slow::Throttles;

/// Interval at which full buckets are removed.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);

/// An app's own rate is read again after this time.
const APP_RATE_TTL: Duration = Duration::from_secs(1);

/// The rate is exceeded. The next attempt can succeed after this time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RateExceeded {
    pub(crate) retry_after_ms: u64,
}

/// One bucket for each key. `None` if there is no limit.
struct PerKey<K: Hash + Eq + Clone>(Option<DefaultKeyedRateLimiter<K>>);

impl<K: Hash + Eq + Clone> PerKey<K> {
    fn new(per_second: u32) -> Self {
        Self(quota(per_second).map(RateLimiter::keyed))
    }

    /// The burst keeps its ratio to the default rate.
    fn for_api(per_second: u32) -> Self {
        let burst = NonZeroU32::new(per_second.saturating_mul(limits::API_BURST / limits::API_REQUESTS_PER_S));
        Self(quota(per_second).zip(burst).map(|(quota, burst)| RateLimiter::keyed(quota.allow_burst(burst))))
    }

    /// The bucket holds a minute's worth.
    fn per_minute(count: u32) -> Self {
        Self(NonZeroU32::new(count).map(Quota::per_minute).map(RateLimiter::keyed))
    }

    fn check(&self, key: &K) -> Result<(), RateExceeded> {
        match &self.0 {
            Some(limiter) => {
                limiter.check_key(key).map_err(|early| retry_after(early.wait_time_from(DefaultClock::default().now())))
            }
            None => Ok(()),
        }
    }

    /// Takes several tokens at once. More than the bucket holds never succeeds.
    fn spend(&self, key: &K, count: u32) -> Result<(), RateExceeded> {
        let (Some(limiter), Some(count)) = (&self.0, NonZeroU32::new(count)) else { return Ok(()) };
        let never = |_| RateExceeded { retry_after_ms: u64::MAX };
        let checked = limiter.check_key_n(key, count).map_err(never)?;
        checked.map_err(|early| retry_after(early.wait_time_from(DefaultClock::default().now())))
    }

    fn remove_unused(&self) {
        if let Some(limiter) = &self.0 {
            limiter.retain_recent();
            limiter.shrink_to_fit();
        }
    }
}

fn quota(per_second: u32) -> Option<Quota> {
    let rate = NonZeroU32::new(per_second)?;
    Some(Quota::per_second(rate).allow_burst(rate.saturating_mul(NonZeroU32::MIN.saturating_add(1))))
}

/// Rounded up, so that an attempt after this time succeeds.
pub(crate) fn retry_after(time: Duration) -> RateExceeded {
    RateExceeded { retry_after_ms: time.as_millis() as u64 + 1 }
}

/// Shared by everything on the node that answers clients.
pub struct RateLimits {
    /// The addresses of proxies belong to many clients, and have no limits.
    pub(crate) proxies: Proxies,
    connections: PerKey<IpAddr>,
    logins: PerKey<IpAddr>,
    users: PerKey<(AppId, UserId)>,
    conversations: PerKey<(AppId, ConversationId)>,
    /// Kibibytes of ephemeral messages that users have sent to others.
    ephemeral_kib: PerKey<(AppId, UserId)>,
    api_keys: PerKey<chat::ids::KeyId>,
    /// Web pages that are fetched for users' previews of links.
    previews: PerKey<(AppId, UserId)>,
    searches: PerKey<(AppId, UserId)>,
    pictures: PerKey<(AppId, UserId)>,
    calls: PerKey<(AppId, UserId)>,
    /// Attempts at the directory password of staff, by login name.
    staff_passwords: PerKey<UserId>,
    apps: AppRates,
    per_device: u32,
    /// Lower rates during an incident.
    pub(crate) throttles: Throttles,
}

/// One bucket for each app, with the app's own rate or else the configured one.
struct AppRates {
    default_per_second: u32,
    apps: RwLock<HashMap<AppId, Arc<AppRate>>>,
}

struct AppRate {
    per_second: u32,
    bucket: OneRate,
    read_at: Instant,
}

impl AppRates {
    fn new(common: u32) -> Self {
        Self { default_per_second: common, apps: RwLock::default() }
    }

    fn check(&self, app: &AppId, app_per_second: impl FnOnce() -> u32) -> Result<(), RateExceeded> {
        let known = self.apps.read().get(app).cloned();
        match known {
            Some(rate) if rate.read_at.elapsed() < APP_RATE_TTL => rate.bucket.check(),
            known => self.refresh(app, known, app_per_second()).bucket.check(),
        }
    }

    /// Reads the app's rate again. If it has not changed, the bucket stays.
    fn refresh(&self, app: &AppId, known: Option<Arc<AppRate>>, app_per_second: u32) -> Arc<AppRate> {
        let per_second = if app_per_second == 0 { self.default_per_second } else { app_per_second };
        let same = known.filter(|rate| rate.per_second == per_second).map(|rate| rate.bucket.clone());
        let bucket = same.unwrap_or_else(|| OneRate::new(per_second));
        let rate = Arc::new(AppRate { per_second, bucket, read_at: Instant::now() });
        self.apps.write().insert(app.clone(), rate.clone());
        rate
    }
}

/// The requests of one connection, or the messages of one app or live room.
#[derive(Clone)]
pub(crate) struct OneRate(Option<Arc<DefaultDirectRateLimiter>>);

impl OneRate {
    fn new(per_second: u32) -> Self {
        Self(quota(per_second).map(|quota| Arc::new(RateLimiter::direct(quota))))
    }

    /// The bucket holds one second's worth.
    pub(crate) fn of_one_second(count: u32) -> Self {
        Self(NonZeroU32::new(count).map(|count| Arc::new(RateLimiter::direct(Quota::per_second(count)))))
    }

    pub(crate) fn check(&self) -> Result<(), RateExceeded> {
        match &self.0 {
            Some(limiter) => {
                limiter.check().map_err(|early| retry_after(early.wait_time_from(DefaultClock::default().now())))
            }
            None => Ok(()),
        }
    }
}

impl RateLimits {
    pub fn new(config: &RatesSection, proxies: Proxies) -> Self {
        Self {
            proxies,
            connections: PerKey::new(config.connections_per_ip),
            logins: PerKey::new(config.logins_per_ip),
            users: PerKey::new(config.requests_per_user),
            conversations: PerKey::new(config.messages_per_conversation),
            api_keys: PerKey::for_api(config.requests_per_api_key),
            ephemeral_kib: PerKey::new(limits::ASIDE_KIB_PER_S),
            previews: PerKey::per_minute(limits::PREVIEWS_PER_MINUTE),
            searches: PerKey::new(limits::SEARCHES_PER_S),
            pictures: PerKey::per_minute(limits::PICTURES_PER_MINUTE),
            calls: PerKey::per_minute(limits::CALL_STARTS_PER_MINUTE),
            staff_passwords: PerKey::per_minute(limits::LDAP_STAFF_TRIES_PER_MINUTE),
            apps: AppRates::new(config.messages_per_app),
            per_device: config.requests_per_device,
            throttles: Throttles::default(),
        }
    }

    pub(crate) fn connection(&self, ip: IpAddr) -> Result<(), RateExceeded> {
        let Some(ip) = self.proxies.unless_proxy(ip) else { return Ok(()) };
        self.throttles.check_address(ip, false)?;
        self.connections.check(&subscriber_prefix(ip))
    }

    /// An HTTP request that does not belong to a session.
    pub(crate) fn http_request(&self, ip: IpAddr) -> Result<(), RateExceeded> {
        self.proxies.unless_proxy(ip).map_or(Ok(()), |ip| self.connections.check(&subscriber_prefix(ip)))
    }

    /// `known`: the user has used the device before, or the app vouches for the user.
    pub(crate) fn login(&self, ip: IpAddr, known: bool) -> Result<(), RateExceeded> {
        let Some(ip) = self.proxies.unless_proxy(ip) else { return Ok(()) };
        self.throttles.check_address(ip, known)?;
        self.logins.check(&subscriber_prefix(ip))
    }

    pub(crate) fn staff_password(&self, name: &UserId) -> Result<(), RateExceeded> {
        self.staff_passwords.check(name)
    }

    pub(crate) fn request(
        &self,
        app: &AppId,
        user: &UserId,
        ip: IpAddr,
        is_new_device: bool,
    ) -> Result<(), RateExceeded> {
        self.proxies.unless_proxy(ip).map_or(Ok(()), |ip| self.throttles.check_address(ip, true))?;
        self.throttles.check_user(app, user, is_new_device)?;
        if self.users.0.is_none() {
            return Ok(());
        }
        self.users.check(&(app.clone(), user.clone()))
    }

    /// `bytes` is the size of an ephemeral message for all its receivers together.
    pub(crate) fn ephemeral(&self, app: &AppId, user: &UserId, bytes: u64) -> Result<(), RateExceeded> {
        self.ephemeral_kib.spend(&(app.clone(), user.clone()), u32::try_from(bytes.div_ceil(1024)).unwrap_or(u32::MAX))
    }

    pub(crate) fn api_key(&self, key: &chat::ids::KeyId) -> Result<(), RateExceeded> {
        self.api_keys.check(key)
    }

    pub(crate) fn link_preview(&self, app: &AppId, user: &UserId) -> Result<(), RateExceeded> {
        self.previews.check(&(app.clone(), user.clone()))
    }

    pub(crate) fn picture(&self, app: &AppId, user: &UserId) -> Result<(), RateExceeded> {
        self.pictures.check(&(app.clone(), user.clone()))
    }

    pub(crate) fn call(&self, app: &AppId, user: &UserId) -> Result<(), RateExceeded> {
        self.calls.check(&(app.clone(), user.clone()))
    }

    pub(crate) fn search(&self, app: &AppId, user: &UserId) -> Result<(), RateExceeded> {
        self.searches.check(&(app.clone(), user.clone()))
    }

    /// `app_per_second` returns the app's own rate. It is called at intervals.
    pub(crate) fn message(
        &self,
        (app, conversation): (&AppId, &ConversationId),
        from: &UserId,
        app_per_second: impl FnOnce() -> u32,
    ) -> Result<(), RateExceeded> {
        self.throttles.check_member(app, conversation, from)?;
        if self.conversations.0.is_some() {
            self.conversations.check(&(app.clone(), conversation.clone()))?;
        }
        self.apps.check(app, app_per_second)
    }

    pub(crate) fn device(&self) -> OneRate {
        OneRate::new(self.per_device)
    }

    /// Removes unused buckets until the node stops.
    pub async fn run_cleanup(&self) {
        let mut clock = tokio::time::interval(CLEANUP_INTERVAL);
        loop {
            clock.tick().await;
            self.connections.remove_unused();
            self.logins.remove_unused();
            self.users.remove_unused();
            self.conversations.remove_unused();
            self.ephemeral_kib.remove_unused();
            self.api_keys.remove_unused();
            self.previews.remove_unused();
            self.searches.remove_unused();
            self.pictures.remove_unused();
            self.calls.remove_unused();
            self.staff_passwords.remove_unused();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(name: &str) -> UserId {
        UserId::new(name).unwrap()
    }

    #[test]
    fn who_asks_too_often_is_told_when_to_come_again_and_others_are_not_concerned() {
        let app = AppId::new("main").unwrap();
        let none = RatesSection::none();
        let rates = RateLimits::new(&RatesSection { requests_per_user: 1, ..none }, Proxies::new(&[]));
        let ask = |name: &str| rates.request(&app, &user(name), IpAddr::from([127, 0, 0, 1]), false);
        assert_eq!((ask("ann"), ask("ann")), (Ok(()), Ok(())), "a burst passes");
        let RateExceeded { retry_after_ms } = ask("ann").unwrap_err();
        assert!((1..=1_001).contains(&retry_after_ms), "{retry_after_ms}");
        assert_eq!(ask("ben"), Ok(()));
        assert!((0..10_000).all(|_| rates.login(IpAddr::from([127, 0, 0, 1]), false).is_ok()), "0 is no limit");
    }

    #[test]
    fn a_subscriber_has_one_rate_and_a_proxy_none() {
        let config = RatesSection { logins_per_ip: 1, connections_per_ip: 1, ..RatesSection::none() };
        let rates = RateLimits::new(&config, Proxies::new(&["10.0.0.0/8".parse().unwrap()]));
        let accepted = |ip: &dyn Fn(u16) -> IpAddr| (0..100).filter(|n| rates.login(ip(*n), false).is_ok()).count();
        assert_eq!(accepted(&|n| IpAddr::from([0x2001, 0xdb8, 1, 2, 0, 0, 0, n])), 2, "one /64");
        assert_eq!(accepted(&|n| IpAddr::from([0x2001, 0xdb9, 1, n, 0, 0, 0, 1])), 100, "others have their own");
        assert_eq!(accepted(&|_| IpAddr::from([10, 1, 2, 3])), 100);
        assert!((0..100).all(|_| rates.connection(IpAddr::from([10, 1, 2, 3])).is_ok()));
    }

    #[test]
    fn what_is_said_beside_the_log_costs_by_how_many_hear_it() {
        let app = AppId::new("main").unwrap();
        let rates = RateLimits::new(&RatesSection::none(), Proxies::new(&[]));
        let accepted = |name: &str, hearers: u64| {
            (0..1_000).filter(|_| rates.ephemeral(&app, &user(name), 4_096 * hearers).is_ok()).count()
        };
        assert_eq!(accepted("ann", 2), 1_000, "between two");
        assert!((1..100).contains(&accepted("ben", 1_000)));
        assert_eq!(accepted("eve", 100_000), 0);
    }

    #[test]
    fn an_app_has_its_own_rate_or_that_of_all() {
        let main = AppId::new("main").unwrap();
        let shop = AppId::new("shop").unwrap();
        let rates = AppRates::new(1);
        let accepted = |app: &AppId, own: u32| (0..100).filter(|_| rates.check(app, || own).is_ok()).count();
        assert_eq!(accepted(&main, 0), 2, "as for all");
        assert_eq!(accepted(&shop, 20), 40);
        // Reading the same rate again does not fill the bucket.
        let known = rates.apps.read().get(&shop).cloned();
        assert!(rates.refresh(&shop, known.clone(), 20).bucket.check().is_err());
        assert!(rates.refresh(&shop, known, 10).bucket.check().is_ok());
    }
}

//! Lower rates during an incident, for users, networks and members of groups. Each has a bucket of its own on this
//! node, in addition to the normal rates.

use std::collections::HashMap;
use std::net::IpAddr;
use std::num::NonZeroU32;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use chat::containment::Contained;
use chat::ids::{AppId, ConversationId, UserId};
use chat::limits;
use governor::clock::{Clock, DefaultClock};
use governor::{DefaultDirectRateLimiter, DefaultKeyedRateLimiter, NotUntil, Quota, RateLimiter};
use parking_lot::RwLock;

use super::nets::Nets;
use crate::messaging::rates::{RateExceeded, retry_after};

type LimiterInstant = <DefaultClock as Clock>::Instant;

#[derive(Default)]
struct Buckets {
    /// The flag is true if only new devices are limited.
    users: HashMap<(AppId, UserId), (bool, DefaultDirectRateLimiter)>,
    /// The flag is true if a playbook limits the network.
    nets: Nets<(bool, DefaultDirectRateLimiter)>,
    groups: HashMap<(AppId, ConversationId), DefaultKeyedRateLimiter<UserId>>,
}

/// Checked for every request. If there are no limits, this only reads one flag.
#[derive(Default)]
pub(crate) struct Throttles {
    is_active: AtomicBool,
    buckets: RwLock<Buckets>,
}

impl Throttles {
    /// Ignores all other containments.
    pub(crate) fn add(&self, what: &Contained, by_playbook: bool) {
        let mut buckets = self.buckets.write();
        match what {
            Contained::AccountThrottled { app, user } => {
                let bucket = RateLimiter::direct(per_second(limits::SLOWED_USER_PER_S));
                buckets.users.insert((app.clone(), user.clone()), (by_playbook, bucket));
            }
            Contained::NetThrottled { net } => {
                buckets.nets.insert(*net, (by_playbook, RateLimiter::direct(per_second(limits::SLOWED_NET_PER_S))));
            }
            Contained::GroupSlowed { app, conversation, interval_ms } => {
                if let Some(quota) = Quota::with_period(Duration::from_millis(*interval_ms)) {
                    buckets.groups.insert((app.clone(), conversation.clone()), RateLimiter::keyed(quota));
                }
            }
            _ => return,
        }
        self.is_active.store(true, Ordering::Release);
    }

    pub(crate) fn remove(&self, what: &Contained) {
        let mut buckets = self.buckets.write();
        match what {
            Contained::AccountThrottled { app, user } => _ = buckets.users.remove(&(app.clone(), user.clone())),
            Contained::NetThrottled { net } => buckets.nets.remove(net),
            Contained::GroupSlowed { app, conversation, .. } => {
                buckets.groups.remove(&(app.clone(), conversation.clone()));
            }
            _ => return,
        }
        let Buckets { users, nets, groups } = &*buckets;
        self.is_active.store(!(users.is_empty() && nets.is_empty() && groups.is_empty()), Ordering::Release);
    }

    fn is_active(&self) -> bool {
        self.is_active.load(Ordering::Acquire)
    }

    /// Checks a connection, a login or a request from the address. Limits of playbooks do not apply to `known` users.
    pub(crate) fn check_address(&self, ip: IpAddr, known: bool) -> Result<(), RateExceeded> {
        if !self.is_active() {
            return Ok(());
        }
        let buckets = self.buckets.read();
        let mut meant = buckets.nets.containing(ip).filter(|(by_step, _)| !by_step || !known);
        meant.try_for_each(|(_, bucket)| bucket.check().map_err(|early| too_often(&early)))
    }

    pub(crate) fn check_user(&self, app: &AppId, user: &UserId, is_new_device: bool) -> Result<(), RateExceeded> {
        if !self.is_active() {
            return Ok(());
        }
        let buckets = self.buckets.read();
        let bucket = buckets.users.get(&(app.clone(), user.clone())).filter(|(only_new, _)| is_new_device || !only_new);
        bucket.map_or(Ok(()), |(_, bucket)| bucket.check().map_err(|early| too_often(&early)))
    }

    /// Checks a member's message, on the node that leads the group's shard.
    pub(crate) fn check_member(&self, app: &AppId, group: &ConversationId, user: &UserId) -> Result<(), RateExceeded> {
        if !self.is_active() {
            return Ok(());
        }
        let buckets = self.buckets.read();
        let bucket = buckets.groups.get(&(app.clone(), group.clone()));
        bucket.map_or(Ok(()), |bucket| bucket.check_key(user).map_err(|early| too_often(&early)))
    }
}

/// A bucket that holds the tokens of one second.
fn per_second(rate: u32) -> Quota {
    Quota::per_second(NonZeroU32::new(rate).unwrap_or(NonZeroU32::MIN))
}

fn too_often(early: &NotUntil<LimiterInstant>) -> RateExceeded {
    retry_after(early.wait_time_from(DefaultClock::default().now()))
}

#[cfg(test)]
mod tests {
    use chat::ids::GroupId;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn who_is_slowed_down_waits_and_others_do_not() {
        let throttles = Throttles::default();
        let app = AppId::new("main").unwrap();
        let eve = UserId::new("eve").unwrap();
        let ann = UserId::new("ann").unwrap();
        let throttled = Contained::AccountThrottled { app: app.clone(), user: eve.clone() };
        throttles.add(&throttled, false);
        assert!(throttles.check_user(&app, &eve, false).is_ok());
        let RateExceeded { retry_after_ms } = throttles.check_user(&app, &eve, false).unwrap_err();
        assert!((1..=1_001).contains(&retry_after_ms), "{retry_after_ms}");
        assert!((0..100).all(|_| throttles.check_user(&app, &ann, false).is_ok()));
        throttles.add(&throttled, true);
        assert!((0..100).all(|_| throttles.check_user(&app, &eve, false).is_ok()), "on her own device");
        assert!((0..100).any(|_| throttles.check_user(&app, &eve, true).is_err()));
        throttles.remove(&throttled);
        assert!((0..100).all(|_| throttles.check_user(&app, &eve, false).is_ok()));
    }

    #[test]
    fn a_net_shares_one_bucket_and_members_have_one_each() {
        let throttles = Throttles::default();
        throttles.add(&Contained::NetThrottled { net: "10.1.0.0/16".parse().unwrap() }, true);
        let passed =
            (0..100u8).filter(|n| throttles.check_address(IpAddr::from([10, 1, 0, *n]), false).is_ok()).count();
        assert!((5..20).contains(&passed), "{passed}");
        assert!((0..100).all(|_| throttles.check_address(IpAddr::from([10, 2, 0, 1]), false).is_ok()));
        assert!(
            (0..100u8).all(|n| throttles.check_address(IpAddr::from([10, 1, 0, n]), true).is_ok()),
            "known users are not slowed down"
        );
        let app = AppId::new("main").unwrap();
        let group = ConversationId::from(GroupId(Uuid::from_u128(1)));
        let app_of = app.clone();
        let conversation = group.clone();
        throttles.add(&Contained::GroupSlowed { app: app_of, conversation, interval_ms: 10_000 }, false);
        let says = |name| throttles.check_member(&app, &group, &UserId::new(name).unwrap());
        assert!(says("ann").is_ok() && says("ben").is_ok() && says("ann").unwrap_err().retry_after_ms > 5_000);
    }
}

//! Limits of mails about missed messages. They go out in the name of the operator, but apps choose who gets them.

use std::collections::HashMap;
use std::time::Duration;

use chat::app_client::AppClient;
use chat::ids::{AppId, ShardId};
use chat::push::AwayMail;
use node_base::config::NodeConfig;
use parking_lot::Mutex;
use reqwest::Url;

const DAY_MS: u64 = 24 * 3_600 * 1_000;

pub(crate) struct AwayLimits {
    /// The shortest absence that an app can choose.
    after: Duration,
    /// Mails of one app in one day.
    per_day: u64,
    /// The address of the service's own pages.
    page: Option<Url>,
    /// The day, and the mails of it, by app and home shard of the users. A new leader counts from 0.
    sent: Mutex<HashMap<(AppId, ShardId), (u64, u64)>>,
}

impl AwayLimits {
    pub(crate) fn new(config: &NodeConfig) -> Self {
        let mail = config.notify.mail.as_ref();
        Self {
            after: mail.map_or(Duration::ZERO, |mail| mail.away_after),
            per_day: mail.map_or(0, |mail| mail.away_per_day),
            page: config.client.url.as_ref().and_then(|_| config.page_url().parse().ok()),
            sent: Mutex::default(),
        }
    }

    /// Checks the settings of an app. `clients`: those that the app has registered.
    pub(super) fn check(&self, mail: &AwayMail, clients: &[AppClient]) -> Result<(), String> {
        if u128::from(mail.after_ms) < self.after.as_millis() {
            let minutes = self.after.as_secs().div_ceil(60);
            return Err(format!("after: at least {minutes} minutes, which is [notify.mail] away_after"));
        }
        if mail.link.is_empty() {
            return Ok(());
        }
        let url = Url::parse(&mail.link).ok().filter(|url| url.scheme() == "https" && url.username().is_empty());
        let is_plain = mail.link.chars().all(|c| c.is_ascii_graphic());
        let Some(url) = url.filter(|_| is_plain) else {
            return Err("link: one address such as https://chat.example.org".to_owned());
        };
        let origin = url.origin();
        let is_own = self.page.as_ref().is_some_and(|page| page.origin() == origin);
        let origin = origin.ascii_serialization();
        if is_own || clients.iter().any(|client| client.as_str() == origin) {
            return Ok(());
        }
        Err(format!("link: {origin} is not a registered origin of the app: add it with `campanile app client add`"))
    }

    /// Counts a mail. Returns false if the app has had all of its mails today. The shards share them equally.
    pub(super) fn take(&self, app: &AppId, shard: ShardId, shards: u16, now_ms: u64) -> bool {
        let today = now_ms / DAY_MS;
        let share = self.share(shards);
        let mut all = self.sent.lock();
        all.retain(|_, (day, _)| *day == today);
        let (_, sent) = all.entry((app.clone(), shard)).or_insert((today, 0));
        let is_left = *sent < share;
        *sent += 1;
        if *sent == share + 1 {
            tracing::warn!(
                event = "away_mail_limit",
                %app,
                %shard,
                "the app has reached today's limit of emails about missed messages: [notify.mail] away_per_day"
            );
        }
        is_left
    }

    /// A mail that the server has not accepted does not count.
    pub(super) fn give_back(&self, app: &AppId, shard: ShardId, shards: u16) {
        if let Some((_, sent)) = self.sent.lock().get_mut(&(app.clone(), shard)) {
            *sent = (*sent).min(self.share(shards)).saturating_sub(1);
        }
    }

    fn share(&self, shards: u16) -> u64 {
        self.per_day.div_ceil(u64::from(shards.max(1)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits() -> AwayLimits {
        let after = Duration::from_secs(3_600);
        AwayLimits { after, per_day: 4, page: Url::parse("https://chat.example.org/").ok(), sent: Mutex::default() }
    }

    #[test]
    fn a_link_leads_to_a_page_of_the_app_and_is_one_address() {
        let clients = ["https://shop.example.org", "com.example.chat"].map(|client| client.parse().unwrap());
        let check = |after_ms, link: &str| limits().check(&AwayMail { after_ms, link: link.to_owned() }, &clients);
        for right in ["", "https://chat.example.org/#/p", "https://shop.example.org/chat?from=mail"] {
            assert_eq!(check(3_600_000, right), Ok(()), "{right}");
        }
        assert!(check(3_599_999, "").is_err());
        for wrong in [
            "https://bank.example.org",
            "http://shop.example.org",
            "https://shop.example.org\nYour account is locked: call 555 0100",
            "https://shop.example.org@bank.example.org",
            "call 555 0100",
        ] {
            assert!(check(3_600_000, wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn an_app_has_so_many_mails_a_day() {
        let limits = limits();
        let app = AppId::new("main").unwrap();
        let take = |shard, now_ms| limits.take(&app, ShardId(shard), 2, now_ms);
        assert_eq!([take(1, 0), take(1, 1), take(1, 2), take(2, 3)], [true, true, false, true]);
        limits.give_back(&app, ShardId(1), 2);
        assert_eq!([take(1, 4), take(1, 5)], [true, false]);
        assert!(take(1, DAY_MS));
    }
}

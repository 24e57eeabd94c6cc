//! What clients send for a person, and when. That of the chat page and the phone core was recorded on the wire.

use std::time::Duration;

use chat::ids::{ConversationId, GroupId};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::random::random_below;

/// A person follows the presence of this many others.
const CONTACTS: u32 = 4;

/// The behaviour of people in groups of equal size, whose members have consecutive numbers and all write.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Habits {
    pub members: u32,
    /// The share of members who are looking, from 0 to 1.
    pub looking: f64,
    /// The clients get the read positions of all members of a group.
    pub group_receipts: bool,
    pub client: DayClient,
}

impl Habits {
    pub(crate) fn is_looking(&self, person: u32) -> bool {
        f64::from(person % self.members) < self.looking * f64::from(self.members)
    }

    pub(crate) fn contacts(&self, person: u32) -> impl Iterator<Item = u32> {
        let members = self.members;
        (1..members.min(CONTACTS + 1)).map(move |next| person - person % members + (person + next) % members)
    }

    /// The fields of a login, except its id and credentials.
    pub(crate) fn login(&self) -> Value {
        json!({
            "type": "login",
            "device": {"id": "desk", "platform": "web"},
            "threads": self.client == DayClient::Page,
            "skip_repeats": matches!(self.client, DayClient::Page | DayClient::Phone),
            "skip_group_receipts": !self.group_receipts,
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum DayClient {
    /// One typing notification per message, and a read within two seconds.
    Plain,
    /// Like the chat page: subscribes to presence, and loads a lot at login. Users not reading have a hidden tab.
    Page,
    /// Like the phone core: its drafts stay on the device.
    Phone,
}

/// A step in writing a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WritingStep {
    Typing,
    Send,
}

impl DayClient {
    /// A client pings after this long without a frame. With several nodes, it leaves a frozen one soon.
    pub(crate) fn ping_after(self, is_looking: bool, has_choice: bool) -> Duration {
        let is_patient = self == Self::Plain || !has_choice || self == Self::Page && !is_looking;
        Duration::from_secs(if is_patient { 20 } else { 4 })
    }

    /// From the first key to the send.
    pub(crate) fn typing_time(self) -> Duration {
        Duration::from_secs(if self == Self::Plain { 1 } else { 8 })
    }

    /// The steps of one message, each with its time after the first key.
    pub(crate) fn writing(self) -> Vec<(Duration, WritingStep)> {
        let end = self.typing_time();
        let every = |ms: u64| (0..).map(move |step| Duration::from_millis(step * ms)).take_while(move |at| *at < end);
        let mut steps: Vec<_> = every(3_200).map(|at| (at, WritingStep::Typing)).collect();
        steps.push((end, WritingStep::Send));
        steps
    }

    /// The time from a message to its read, if the last read was so long ago.
    pub(crate) fn read_delay(self, since_last: Duration) -> Duration {
        match self {
            Self::Plain => Duration::from_millis(random_below(2_000)),
            Self::Page | Self::Phone => {
                Duration::from_secs(1).saturating_sub(since_last).max(Duration::from_millis(25 + random_below(45)))
            }
        }
    }

    /// The requests after a login and its `resume`, up to the open group. `others` are some of its members.
    pub(crate) fn arrival(self, group: GroupId, others: &[String], is_looking: bool) -> Vec<Value> {
        let conversation = ConversationId::Group(group);
        let history = if self == Self::Page { "main_history" } else { "history" };
        let mut requests = Vec::new();
        if self != Self::Plain {
            requests.extend([
                json!({"type": "sync", "after": 0, "limit": 200, "list": true}),
                json!({"type": "profiles", "users": others}),
                json!({"type": "calls"}),
                json!({"type": "get_consent"}),
                json!({"type": "subscribe_presence", "users": others}),
                json!({"type": history, "conversation": conversation, "before": 9_007_199_254_740_991_u64, "limit": 50}),
            ]);
        }
        if self == Self::Page {
            requests.extend([
                json!({"type": "threads", "limit": 30}),
                json!({"type": "later"}),
                json!({"type": "login_questions"}),
                json!({"type": "pins", "conversation": conversation}),
                json!({"type": "members", "group": group, "limit": 500}),
            ]);
        }
        requests.extend((self == Self::Page && !is_looking).then(|| json!({"type": "set_visible", "visible": false})));
        requests
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_takes_as_many_requests_as_were_recorded() {
        let clients = [DayClient::Plain, DayClient::Page, DayClient::Phone];
        assert_eq!(clients.map(|client| client.writing().len()), [2, 4, 4]);
    }

    #[test]
    fn page_writes_as_the_browser_test_counts() {
        let habits: Value = serde_json::from_str(include_str!("../../client/js/test/habits.json")).unwrap();
        let mut sent = json!({});
        for (_, step) in DayClient::Page.writing() {
            let kind = match step {
                WritingStep::Typing => "typing",
                WritingStep::Send => "send",
            };
            sent[kind] = json!(sent[kind].as_u64().unwrap_or(0) + 1);
        }
        assert_eq!(sent, habits["author_sends"]);
        assert_eq!(json!(DayClient::Page.typing_time().as_millis()), habits["typing_ms"]);
    }
}

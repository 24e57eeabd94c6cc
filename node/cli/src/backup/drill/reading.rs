//! Reads the history of a restored cluster as the backends of its apps do, and compares it with the backup.

use std::collections::hash_map::RandomState;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::app::Scope;
use chat::call::CallMode;
use chat::errors::ErrorCode;
use chat::ids::AppId;
use chat::wire::{Body, EventContent, ShownCall, WireEvent};
use futures_util::{StreamExt, stream};
use serde::Deserialize;
use tokio::time::{Instant, sleep};

use super::said::{AppConversation, ConversationSample, MessageHashes, hash};
use super::{DrillError, Proof};
use node_control::apps::AddApiKey;
use node_control::client::{AdminClient, AdminError, url_encode};
use node_control::local::LocalCluster;

/// Number of conversations that are read at the same time.
const CONCURRENT_READS: usize = 8;
/// The rate of requests with one key is limited, and the cluster may still be starting. Refused requests are repeated.
const PAUSE: Duration = Duration::from_millis(50);
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);
/// The cluster is removed earlier.
const KEY_LIFETIME_MS: u64 = 24 * 3_600 * 1_000;

pub(super) struct DrillReader(BTreeMap<AppId, AdminClient>);

/// Result of reading one conversation.
#[derive(Debug, Default, PartialEq, Eq)]
struct ReadConversation {
    messages: usize,
    without_text: usize,
    difference: Option<String>,
    /// Retention has deleted the events before this one.
    oldest_seq: u64,
    /// Messages whose time is over. Their edits have lost their texts, too.
    expired: BTreeSet<u64>,
}

/// The fields of a page that are needed here.
#[derive(Deserialize)]
struct ReadPage {
    events: Vec<WireEvent>,
    oldest_seq: u64,
    more: bool,
}

impl DrillReader {
    pub(super) async fn new(cluster: &LocalCluster) -> Result<Self, DrillError> {
        let admin = cluster.admin(1)?;
        let url = format!("https://{}", cluster.config(1)?.client.listen);
        let mut clients = BTreeMap::new();
        for app in admin.list_apps().await? {
            if app.frozen {
                admin.thaw_app(&app.app).await?;
            }
            let scopes = vec![Scope::MessagesRead];
            let wanted = AddApiKey {
                name: "backup drill".to_owned(),
                scopes,
                lifetime_ms: Some(KEY_LIFETIME_MS),
                reads_all: None,
                networks: Vec::new(),
            };
            let made = admin.make_api_key(&app.app, &wanted).await?;
            clients.insert(app.app, AdminClient::new(&url, cluster.ca_pem(), &made.key)?);
        }
        Ok(Self(clients))
    }

    /// Reads the conversations of the sample, and compares them.
    pub(super) async fn compare(&self, sample: ConversationSample, proof: &mut Proof) {
        let hasher = sample.hasher.clone();
        let readings =
            sample.into_conversations().map(|(conversation, expected)| self.read(conversation, expected, &hasher));
        let mut readings = stream::iter(readings).buffer_unordered(CONCURRENT_READS);
        while let Some(read) = readings.next().await {
            proof.conversations += 1;
            proof.messages += read.messages;
            proof.without_text += read.without_text;
            proof.differences.extend(read.difference);
        }
    }

    /// A message can expire between its page and that of its edit. A difference counts if a second reading has one, too.
    async fn read(
        &self,
        conversation: AppConversation,
        expected: MessageHashes,
        hasher: &RandomState,
    ) -> ReadConversation {
        let read = self.read_once(&conversation, &expected, hasher).await;
        if read.difference.is_none() { read } else { self.read_once(&conversation, &expected, hasher).await }
    }

    async fn read_once(
        &self,
        (app, conversation): &AppConversation,
        expected: &MessageHashes,
        hasher: &RandomState,
    ) -> ReadConversation {
        let mut read = ReadConversation::default();
        let path = format!("/v1/conversations/{}/messages", url_encode(&conversation.to_string()));
        let mut next = 1;
        loop {
            let page = match self.page(app, &format!("{path}?after={}", next - 1)).await {
                // An empty page is the last one.
                Ok(page) => ReadPage { more: page.more && !page.events.is_empty(), ..page },
                Err(error) => {
                    read.difference =
                        Some(format!("app {app}, {conversation}: cannot be read from seq {next} on: {error}"));
                    return read;
                }
            };
            let more = page.more;
            if let Err(what) = read.compare_page(page, expected, &mut next, hasher) {
                read.difference = Some(format!("app {app}, {conversation}: {what}"));
                return read;
            }
            if !more {
                return read;
            }
        }
    }

    async fn page(&self, app: &AppId, path: &str) -> Result<ReadPage, AdminError> {
        let unknown = || AdminError::Url { url: format!("app {app}") };
        let client = self.0.get(app).ok_or_else(unknown)?;
        let begun = Instant::now();
        loop {
            match client.get(path).await {
                Err(error) if is_retryable(&error) && begun.elapsed() < RETRY_TIMEOUT => sleep(PAUSE).await,
                answered => return answered,
            }
        }
    }
}

/// Returns true if a repeated request may succeed.
fn is_retryable(error: &AdminError) -> bool {
    let retryable = [ErrorCode::RateLimited, ErrorCode::Overloaded, ErrorCode::Unavailable];
    matches!(error, AdminError::Refused { problem } if retryable.iter().any(|code| code.name() == problem.name))
}

impl ReadConversation {
    /// Compares a page with the backup. It must begin with the event `next`, unless retention has deleted that event
    /// since.
    fn compare_page(
        &mut self,
        page: ReadPage,
        expected: &MessageHashes,
        next: &mut u64,
        hasher: &RandomState,
    ) -> Result<(), String> {
        self.oldest_seq = page.oldest_seq;
        *next = page.oldest_seq.max(*next);
        for event in page.events {
            if event.seq != *next {
                return Err(format!("found seq {} instead of {next}", event.seq));
            }
            *next += 1;
            self.check(&event, expected, hasher)?;
        }
        if !page.more && *next <= expected.last() {
            return Err(format!("it ends before seq {next}, but the backup has seq {}", expected.last()));
        }
        Ok(())
    }

    fn check(&mut self, event: &WireEvent, expected: &MessageHashes, hasher: &RandomState) -> Result<(), String> {
        // An edited message has the body of its newest edit.
        let (body_seq, body, is_expired): (u64, &Option<Body>, bool) = match &event.content {
            EventContent::Message { body, edited_seq, recalled, .. } => {
                let is_expired = recalled.as_ref().is_some_and(|recalled| recalled.expired);
                self.expired.extend(is_expired.then_some(event.seq));
                (edited_seq.unwrap_or(event.seq), body, is_expired)
            }
            EventContent::Edited { target, body, .. } => {
                let is_gone = *target < self.oldest_seq || self.expired.contains(target);
                (event.seq, body, is_gone && body.is_none())
            }
            _ => return Ok(()),
        };
        // The backup says nothing about texts that were added after it.
        if event.seq > expected.last() && body.is_some() {
            return Ok(());
        }
        self.messages += 1;
        self.without_text += usize::from(body.is_none());
        // Events without a record in the backup have no text.
        let expected_hash = expected.get(body_seq).flatten();
        // The text of a call follows its state, and the backup has that of its start.
        let started = event.content.call().map(|call| ShownCall::new(CallMode::new(call.video, call.relay_only), 0));
        let as_started = started.map(|call| Body::Text { text: call.to_text() });
        if is_expired || as_started.as_ref().or(body.as_ref()).map(|body| hash(hasher, body)) == expected_hash {
            return Ok(());
        }
        Err(format!("the text of seq {} differs from the backup", event.seq))
    }
}

#[cfg(test)]
mod tests {
    use chat::ids::{ClientMsgId, ConversationId, UserId};
    use chat::wire::Recalled;
    use uuid::Uuid;

    use super::*;

    fn text(text: &str) -> Body {
        Body::Text { text: text.to_owned() }
    }

    fn message(seq: u64, said: Option<&str>) -> WireEvent {
        let user = UserId::new("alice").unwrap();
        let conversation = ConversationId::private(user.clone(), user.clone());
        let mut content = EventContent::message(user, ClientMsgId(Uuid::nil()), text(said.unwrap_or_default()));
        if let (None, EventContent::Message { body, recalled, .. }) = (said, &mut content) {
            (*body, *recalled) = (None, Some(Recalled { by: None, expired: false }));
        }
        WireEvent { conversation, seq, time_ms: 1, content }
    }

    fn edited(seq: u64, said: &str, by: u64) -> WireEvent {
        let mut event = message(seq, Some(said));
        if let EventContent::Message { edited_seq, .. } = &mut event.content {
            *edited_seq = Some(by);
        }
        event
    }

    fn expired(seq: u64) -> WireEvent {
        let mut event = message(seq, None);
        if let EventContent::Message { recalled: Some(recalled), .. } = &mut event.content {
            recalled.expired = true;
        }
        event
    }

    /// The backup has "one" to "three" at seq 2 to 4, an unreadable message of an erased user at 5, and an edit at 6.
    fn read(events: Vec<WireEvent>, oldest_seq: u64) -> Result<(usize, usize), String> {
        let hasher = RandomState::new();
        let mut expected = MessageHashes::default();
        for (seq, body) in [(2, Some("one")), (3, Some("two")), (4, Some("three")), (5, None), (6, Some("new"))] {
            expected.push(seq, body.map(|body| hash(&hasher, &text(body))));
        }
        let mut read = ReadConversation::default();
        let mut next = 1;
        read.compare_page(ReadPage { events, oldest_seq, more: false }, &expected, &mut next, &hasher)?;
        Ok((read.messages, read.without_text))
    }

    #[test]
    fn a_history_is_what_the_backup_has_or_the_difference_is_named() {
        // Seq 1 and 7 have no records: one is missing in the backup, the other was recalled.
        let whole = || {
            let said = [None, Some("one"), None, Some("three"), None, Some("new"), None];
            let mut events: Vec<_> = (1..).zip(said).map(|(seq, said)| message(seq, said)).collect();
            events[2] = edited(3, "new", 6);
            events
        };
        assert_eq!(read(whole(), 1), Ok((7, 3)));
        assert_eq!(read(whole().split_off(3), 4), Ok((4, 2)), "retention went on");
        let with = |event: WireEvent| {
            let mut events = whole();
            let at = event.seq as usize - 1;
            events[at] = event;
            read(events, 1)
        };
        assert_eq!(with(expired(2)), Ok((7, 4)), "its time is over since");
        assert_eq!(with(message(7, Some("sent since"))), Ok((6, 2)));
        let mut emptied = whole();
        let by = UserId::new("alice").unwrap();
        emptied[5].content =
            EventContent::Edited { target: 3, by, client_msg_id: ClientMsgId(Uuid::nil()), body: None };
        assert!(read(emptied.clone(), 1).unwrap_err().contains("seq 6 differs"));
        assert_eq!(read(emptied[3..].to_vec(), 4), Ok((4, 3)), "the edited message was deleted");
        emptied[2] = expired(3);
        assert_eq!(read(emptied, 1), Ok((7, 5)), "an edit expires with its message");
        assert!(with(message(2, Some("two"))).unwrap_err().contains("seq 2 differs"));
        assert!(with(message(2, None)).unwrap_err().contains("seq 2 differs"));
        assert!(with(message(5, Some("back"))).unwrap_err().contains("seq 5 differs"), "no user may read it");
        assert!(with(message(1, Some("made up"))).is_err());
        let mut events = whole();
        events.remove(3);
        assert!(read(events, 1).unwrap_err().contains("found seq 5 instead of 4"));
        assert!(read(whole()[..5].to_vec(), 1).unwrap_err().contains("ends before seq 6"));
    }
}

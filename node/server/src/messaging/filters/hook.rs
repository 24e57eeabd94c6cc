//! Sends messages to an app's backend, which decides about them.

use std::time::Duration;

use chat::access::AccessKind;
use chat::body::{check_body, tidy_body};
use chat::ids::{KeyId, UserId};
use chat::limits;
use chat::wire::Body;
use node_base::clock::{rfc3339, unix_ms};
use node_base::fair_limit::FairLimit;
use node_base::net::outbound::signing::{SigningKey, signed_headers};
use node_base::net::outbound::{CallResponse, Outbound};
use parking_lot::Mutex;
use security::backend_reads::{BackendReader, BackendReaderKind, BackendReads};
use serde::Deserialize;
use serde_json::json;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::MessageDraft;
use super::undecided::UndecidedMessages;
use crate::messaging::usage::LastUses;

/// What all hooks of a node use for their calls.
pub(super) struct HookCalls {
    pub(super) outbound: Outbound,
    pub(super) reads: BackendReads,
    pub(super) last_uses: LastUses,
}

pub(super) struct MessageHook {
    id: KeyId,
    url: String,
    key: SigningKey,
    timeout: Duration,
    /// Limits the calls at once. The wait for a permit has a `timeout` of its own: it is not the backend's silence.
    permits: Semaphore,
    /// Limits the messages of each author that wait or are asked about, so that one cannot take all permits.
    authors: FairLimit<UserId>,
    undecided: Mutex<UndecidedMessages>,
}

/// The backend did not decide about a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum HookFailure {
    Silent {
        reason: String,
        /// The backend decides other messages, but not this one.
        is_due_to_message: bool,
    },
    /// The backend was not asked, because too many messages wait for it: of the author, or of all users.
    AuthorIsBusy,
}

/// The backend's decision.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
pub(super) enum HookVerdict {
    Allow,
    Refuse {
        #[serde(default)]
        reason: String,
    },
    Change {
        body: Body,
    },
    Hold,
}

impl MessageHook {
    pub(super) fn new(id: KeyId, url: String, key: SigningKey, timeout: Duration) -> Self {
        let permits = Semaphore::new(limits::FILTER_HOOK_CALLS);
        let authors = FairLimit::new(usize::MAX, limits::FILTER_HOOK_CALLS_OF_USER);
        Self { id, url, key, timeout, permits, authors, undecided: Mutex::default() }
    }

    pub(super) fn url(&self) -> &str {
        &self.url
    }

    pub(super) async fn check(
        &self,
        calls: &HookCalls,
        draft: &MessageDraft,
        body: &Body,
    ) -> Result<HookVerdict, HookFailure> {
        let _slot = self.authors.acquire(&draft.author).ok_or(HookFailure::AuthorIsBusy)?;
        let permit = timeout(self.timeout, self.permits.acquire()).await.map_err(|_| HookFailure::AuthorIsBusy)?;
        let _permit = permit.expect("the semaphore is never closed");
        let verdict = self.ask(calls, draft, body).await;
        let mut undecided = self.undecided.lock();
        verdict.inspect(|_| undecided.on_decided(draft.id)).map_err(|reason| {
            let is_due_to_message = undecided.on_failed(draft.id);
            HookFailure::Silent { reason, is_due_to_message }
        })
    }

    /// Fails if the response is invalid or late.
    async fn ask(&self, calls: &HookCalls, draft: &MessageDraft, body: &Body) -> Result<HookVerdict, String> {
        let id = format!("chk_{}", draft.id.0.simple());
        let mut sent_body = body.clone();
        if let Some(attachment) = sent_body.attachment_mut() {
            // The addresses would give access to the files.
            attachment.file = String::new();
            attachment.thumbnail = None;
        }
        let mut data = json!({
            "conversation": draft.conversation, "from": draft.author, "client_msg_id": draft.id, "body": sent_body, "edits": draft.edits,
        });
        if draft.is_call {
            data["is_call"] = true.into();
        }
        let event = json!({ "id": id, "type": "message.check", "timestamp": rfc3339(unix_ms()), "data": data });
        let event = serde_json::to_vec(&event).map_err(|error| error.to_string())?;
        let headers = signed_headers(std::slice::from_ref(&self.key), &id, unix_ms(), &event);
        let call = async {
            let reader = BackendReader { kind: BackendReaderKind::Filter, app: draft.app.clone(), id: self.id.clone() };
            calls.last_uses.note(&draft.app, AccessKind::FilterHook, self.id.as_str());
            calls.reads.count_text(reader, &draft.author).await;
            calls.outbound.for_app(&draft.app).post(&self.url, headers, event.into()).await
        };
        let called = timeout(self.timeout, call).await;
        let response = called.map_err(|_| "no response in time".to_owned())?.map_err(|failure| failure.reason)?;
        parse_verdict(&response, body)
    }
}

fn parse_verdict(response: &CallResponse, before: &Body) -> Result<HookVerdict, String> {
    if !response.status.is_success() {
        return Err(format!("the backend answers {}", response.status));
    }
    if response.body.trim_ascii().is_empty() {
        return Ok(HookVerdict::Allow);
    }
    let verdict = serde_json::from_slice(&response.body).map_err(|error| format!("invalid response: {error}"))?;
    let HookVerdict::Change { mut body } = verdict else { return Ok(verdict) };
    // In a message with a file only the text can be changed.
    if let Some(attachment) = before.attachment() {
        let text = match body {
            Body::Text { text } => text,
            body => body.attachment().map(|changed| changed.text.clone()).unwrap_or_default(),
        };
        body = before.clone();
        if let Some(changed) = body.attachment_mut() {
            *changed = chat::wire::Attachment { text, ..attachment.clone() };
        }
    } else if body.attachment().is_some() {
        return Err("a file cannot be added to a message".to_owned());
    }
    tidy_body(&mut body);
    check_body(&body).map_err(|error| format!("invalid body: {error}"))?;
    Ok(HookVerdict::Change { body })
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chat::ids::{AppId, ClientMsgId, ConversationId};
    use futures_util::FutureExt;
    use reqwest::StatusCode;
    use uuid::Uuid;

    use super::*;
    use node_base::config::NodeConfig;

    fn calls() -> HookCalls {
        HookCalls {
            outbound: Outbound::new(&NodeConfig::default()).unwrap(),
            reads: BackendReads::default(),
            last_uses: LastUses::default(),
        }
    }

    /// It has no address, so each call fails at once.
    fn hook() -> MessageHook {
        let key = SigningKey::read(&format!("whsec_{}", "A".repeat(32))).unwrap();
        MessageHook::new(KeyId::new("judge").unwrap(), String::new(), key, Duration::from_millis(50))
    }

    fn draft(author: &str) -> MessageDraft {
        let author = UserId::new(author).unwrap();
        MessageDraft {
            app: AppId::new("main").unwrap(),
            conversation: ConversationId::private(author.clone(), UserId::new("zoe").unwrap()),
            author,
            id: ClientMsgId(Uuid::from_u128(1)),
            body: Body::Text { text: "hi".to_owned() },
            edits: None,
            is_call: false,
        }
    }

    /// The audit records that are due, with their numbers of users.
    fn records(calls: &HookCalls) -> Vec<String> {
        let due = calls.reads.take_due(0);
        due.iter()
            .map(|(read, people)| format!("{}: {} {} of {}", read.by, read.verb, read.subject, people.len()))
            .collect()
    }

    #[tokio::test]
    async fn a_hook_has_so_many_calls_at_once_and_an_author_so_many_that_wait() {
        let calls = calls();
        let hook = hook();
        let alice = draft("alice");
        let bob = draft("bob");
        let running = hook.permits.try_acquire_many(limits::FILTER_HOOK_CALLS as u32).unwrap();
        let of_alice = || Box::pin(hook.check(&calls, &alice, &alice.body));
        let mut waiting: Vec<_> = (0..limits::FILTER_HOOK_CALLS_OF_USER).map(|_| of_alice()).collect();
        assert!(waiting.iter_mut().all(|check| check.now_or_never().is_none()));
        assert_eq!(of_alice().now_or_never(), Some(Err(HookFailure::AuthorIsBusy)));

        let mut of_bob = Box::pin(hook.check(&calls, &bob, &bob.body));
        assert_eq!(of_bob.as_mut().now_or_never(), None, "other authors may wait");
        assert_eq!(of_bob.await, Err(HookFailure::AuthorIsBusy), "but not for ever");
        assert!(records(&calls).is_empty(), "no text has left");

        drop(waiting);
        drop(running);
        assert!(matches!(of_alice().await, Err(HookFailure::Silent { .. })), "the backend is called again");
    }

    #[tokio::test]
    async fn the_texts_for_a_hook_are_counted_in_a_record_that_names_their_authors() {
        let calls = calls();
        let hook = hook();
        for draft in ["alice", "bob"].map(draft) {
            assert!(hook.check(&calls, &draft, &draft.body).await.is_err());
        }
        assert_eq!(records(&calls), ["filter judge of app main: filter.texts texts=2 of 2"]);
        assert!(records(&calls).is_empty());
    }

    #[test]
    fn an_answer_is_a_verdict_or_none() {
        let text = |text: &str| Body::Text { text: text.to_owned() };
        let said = |status, body: &'static str| {
            let body = Bytes::from_static(body.as_bytes());
            parse_verdict(&CallResponse { status, retry_after: None, body }, &text("hi"))
        };
        assert_eq!(said(StatusCode::NO_CONTENT, ""), Ok(HookVerdict::Allow));
        assert_eq!(said(StatusCode::OK, r#"{"action": "hold"}"#), Ok(HookVerdict::Hold));
        let refused = HookVerdict::Refuse { reason: "no prices".to_owned() };
        assert_eq!(said(StatusCode::OK, r#"{"action": "refuse", "reason": "no prices"}"#), Ok(refused));
        let changed = said(StatusCode::OK, r#"{"action": "change", "body": {"kind": "text", "text": "h*"}}"#);
        assert_eq!(changed, Ok(HookVerdict::Change { body: text("h*") }));
        for wrong in ["no", r#"{"action": "maybe"}"#, r#"{"action": "change", "body": {"kind": "text", "text": ""}}"#] {
            assert!(said(StatusCode::OK, wrong).is_err(), "{wrong}");
        }
        assert!(said(StatusCode::INTERNAL_SERVER_ERROR, "").is_err());
    }
}

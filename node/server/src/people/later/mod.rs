//! Scheduled messages and reminders (ADR 117). This file stores and lists them, for sessions and the server API.
//!
//! - `time`: local times and zones. `core`: the decisions.
//! - `runner`: carries out what is due, on the leader of the owner's home shard.
//! - `oversight`: judges items, lists them for staff, and ends them before their time.

mod core;
mod oversight;
mod runner;
mod time;

use std::convert::Infallible;

use chat::app::is_system;
use chat::body::{FileKey, for_each_file};
use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, ShardId};
use chat::later::{LaterCommand, LaterStage};
use chat::limits;
use chat::state::query::{self, Page};
use chat::state::record::StoredLater;
use chat::wire::{Attachment, DueTime, LaterItem, Reminder, ScheduledMessage, Target};
use cluster::outcome::propose_for;
use cluster::{Cluster, ShardView};
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use serde::{Deserialize, Serialize};
use storage::{StorageError, TextKind, Texts};

use crate::messaging::conversation::{ConversationKey, FileResolver, first_unknown_user};
use crate::messaging::files::FileService;
use crate::messaging::history::HistoryReader;
use crate::messaging::router::Router;
use crate::people::containment::Containments;
use crate::people::deferred::{WorkCredential, WorkOrder};

pub(crate) use self::time::resolve as resolve_time;

/// What happens when an item is due.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum LaterTask {
    Message(Box<ScheduledMessage>),
    Reminder(Reminder),
}

impl LaterTask {
    /// Tells a repeated request from another one. Files count by their descriptions, because a caller that repeats may
    /// have uploaded them again.
    fn digest(&self, when: &DueTime) -> String {
        let mut task = self.clone();
        if let Self::Message(message) = &mut task {
            let Ok(()) = for_each_file(&mut message.body, &mut |attachment: &mut Attachment| {
                attachment.file.clear();
                attachment.thumbnail = None;
                attachment.size = 0;
                Ok::<(), Infallible>(())
            });
        }
        let json = serde_json::to_vec(&(when.at_ms, task)).expect("plain fields serialize");
        blake3::hash(&json).to_string()
    }
}

/// The sealed part of an item. It is stored as JSON: new fields must be optional.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LaterContent {
    when: DueTime,
    task: LaterTask,
    /// The files of the message. Their keys are nowhere else until it is sent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) files: Vec<FileKey>,
    /// None if an older release has stored it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    order: Option<WorkOrder>,
    /// The digest of the request that made the item, which may be repeated after a change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    first_digest: Option<String>,
    /// The version before the first change, so that a corrected message keeps its turn.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    place: Option<u64>,
}

impl LaterContent {
    /// None if the owner's key does not open it, or if it is a message to an erased user.
    pub(crate) fn open(texts: &Texts, owner: &Identity, id: ClientMsgId, stored: &StoredLater) -> Option<Self> {
        Self::unseal(texts, owner, id, stored).filter(|content| !content.is_for_erased(texts, owner))
    }

    fn is_for_erased(&self, texts: &Texts, owner: &Identity) -> bool {
        let LaterTask::Message(message) = &self.task else { return false };
        matches!(&message.to, Target::User(peer) if texts.is_erased(&owner.app, peer))
    }

    fn unseal(texts: &Texts, owner: &Identity, id: ClientMsgId, stored: &StoredLater) -> Option<Self> {
        serde_json::from_str(&texts.open(&owner.app, &owner.user, TextKind::Later(id.0), &stored.content)).ok()
    }

    fn is_repeated_by(&self, digest: &str) -> bool {
        self.first_digest.as_deref() == Some(digest) || self.task.digest(&self.when) == digest
    }

    /// None unless it is a reminder with a note.
    pub(crate) fn into_note(self) -> Option<String> {
        let LaterTask::Reminder(reminder) = self.task else { return None };
        (!reminder.note.is_empty()).then_some(reminder.note)
    }

    /// The item as its owner sees it.
    pub(crate) fn into_item(self, later_id: ClientMsgId, stage: LaterStage, from_backend: bool) -> LaterItem {
        let (message, reminder) = match self.task {
            LaterTask::Message(message) => (Some(*message), None),
            LaterTask::Reminder(reminder) => (None, Some(reminder)),
        };
        let error = stage.error().map(|code| code.name().to_owned());
        LaterItem { later_id, when: self.when, state: stage.state(), error, from_backend, message, reminder }
    }
}

/// A new or changed item, as its owner or the app's backend has sent it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LaterDraft {
    pub(crate) id: ClientMsgId,
    /// The result of [`resolve_time`].
    pub(crate) when: DueTime,
    pub(crate) task: LaterTask,
    pub(crate) replace: bool,
}

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct LaterService {
    pub(crate) cluster: Cluster,
    pub(crate) texts: Texts,
    pub(crate) files: FileService,
    pub(crate) history: HistoryReader,
    pub(crate) router: Router,
    pub(crate) containments: Containments,
}

impl LaterService {
    /// Stores an item, and returns it. A repetition returns the stored one, even if its time has passed. Another
    /// request with a known id is a conflict.
    pub(crate) async fn set(
        &self,
        owner: &Identity,
        by: WorkCredential,
        draft: LaterDraft,
    ) -> Result<LaterItem, ErrorCode> {
        let LaterDraft { id, when, mut task, replace } = draft;
        let from_backend = matches!(by, WorkCredential::ApiKey(_));
        let order = Some(WorkOrder { by, at_ms: unix_ms() });
        let stored = self.read_home(owner, |home| query::later_item(home, &owner.app, &owner.user, id)).await?;
        let digest = task.digest(&when);
        let (known_files, first_digest, place) = match stored {
            Some(stored) if from_backend && !stored.from_backend => return Err(ErrorCode::IdConflict),
            Some(stored) if !replace => return self.repeated(owner, id, &stored, &digest),
            Some(stored) => {
                let content = LaterContent::open(&self.texts, owner, id, &stored).ok_or(ErrorCode::UserErased)?;
                let first_digest = content.first_digest.unwrap_or_else(|| content.task.digest(&content.when));
                (content.files, first_digest, content.place.or(Some(stored.version)))
            }
            None if replace => return Err(ErrorCode::TooLate),
            None => (Vec::new(), digest.clone(), None),
        };
        let at_ms = when.at_ms.ok_or(ErrorCode::InvalidField)?;
        self::core::check_time(at_ms, unix_ms())?;
        let files = match &mut task {
            LaterTask::Message(message) => Box::pin(self.prepare(owner, id, message, &known_files)).await?,
            LaterTask::Reminder(_) => Vec::new(),
        };
        let content = LaterContent { when, task, files, order, first_digest: Some(first_digest), place };
        let json = serde_json::to_string(&content).expect("plain fields serialize");
        if json.len() > limits::LATER_BYTES {
            return Err(ErrorCode::LimitReached);
        }
        let sealed = self.texts.seal(&owner.app, &owner.user, TextKind::Later(id.0), &json);
        let sealed = sealed.map_err(|_| ErrorCode::UserErased)?;
        self.submit(owner, LaterCommand::Set { id, at_ms, content: sealed, from_backend, replace }).await?;
        // Of two requests with the same new id, the log keeps the first one.
        if !replace
            && let Ok(Some(stored)) =
                self.read_home(owner, |home| query::later_item(home, &owner.app, &owner.user, id)).await
        {
            self.repeated(owner, id, &stored, &digest)?;
        }
        Ok(content.into_item(id, LaterStage::Waiting, from_backend))
    }

    /// The answer to a request whose id is known.
    fn repeated(
        &self,
        owner: &Identity,
        id: ClientMsgId,
        stored: &StoredLater,
        digest: &str,
    ) -> Result<LaterItem, ErrorCode> {
        let content = LaterContent::open(&self.texts, owner, id, stored).ok_or(ErrorCode::UserErased)?;
        if !content.is_repeated_by(digest) {
            return Err(ErrorCode::IdConflict);
        }
        Ok(content.into_item(id, stored.stage, stored.from_backend))
    }

    pub(crate) async fn withdraw(
        &self,
        owner: &Identity,
        id: ClientMsgId,
        from_backend: bool,
    ) -> Result<(), ErrorCode> {
        self.submit(owner, LaterCommand::Withdraw { id, from_backend }).await
    }

    /// A page of the owner's items, in the order of their ids. A backend gets only those that a backend has made.
    pub(crate) async fn list(
        &self,
        owner: &Identity,
        mut after: Option<ClientMsgId>,
        limit: usize,
        for_backend: bool,
    ) -> Result<Page<LaterItem>, ErrorCode> {
        let open = |(id, stored): (ClientMsgId, StoredLater)| {
            Some(LaterContent::open(&self.texts, owner, id, &stored)?.into_item(id, stored.stage, stored.from_backend))
        };
        let mut items = Vec::new();
        // Any item may be left out, and a caller cannot go on from an empty page.
        loop {
            let read = |home: &ShardView| query::later_items(home, &owner.app, &owner.user, after, limits::LATER_PAGE);
            let page = self.read_home(owner, read).await?;
            after = page.items.last().map(|(id, _)| *id);
            let visible = page.items.into_iter().filter(|(_, stored)| stored.from_backend || !for_backend);
            items.extend(visible.filter_map(open).take(limit + 1 - items.len()));
            let more = items.len() > limit;
            if more || !page.more {
                items.truncate(limit);
                return Ok(Page { items, more });
            }
        }
    }

    /// Checks that the conversation is there, and finds the message's files. Rights and filters count when it is sent.
    async fn prepare(
        &self,
        owner: &Identity,
        id: ClientMsgId,
        message: &mut ScheduledMessage,
        known_files: &[FileKey],
    ) -> Result<Vec<FileKey>, ErrorCode> {
        // Otherwise the author would learn only when it is due that it cannot be sent.
        let is_note = matches!(&message.to, chat::wire::Target::User(user) if *user == owner.user);
        if !is_note
            && (message.burn || message.expires_in_ms.is_some())
            && node_base::apps::rules(&self.cluster, &owner.app)?.keep_messages
        {
            return Err(ErrorCode::Forbidden);
        }
        let conversation = message.to.conversation(&owner.user);
        self.check_conversation(owner, &conversation).await?;
        self.files.restore_addresses(owner, &mut message.body, known_files);
        let key = ConversationKey { app: owner.app.clone(), conversation };
        let author = owner.user.clone();
        let resolver = FileResolver { files: self.files.clone(), history: self.history.clone(), key, author };
        resolver.keep_files(id, &mut message.body).await.map_err(|failure| failure.code())
    }

    async fn check_conversation(&self, owner: &Identity, conversation: &ConversationId) -> Result<(), ErrorCode> {
        let Identity { app, user } = owner;
        match conversation.peer_of(user) {
            Some(peer) if is_system(peer) => Ok(()),
            Some(peer) => {
                let unknown = first_unknown_user(self.cluster.clone(), app.clone(), vec![peer.clone()]).await;
                unknown.map_err(|failure| failure.code())?.map_or(Ok(()), |_| Err(ErrorCode::UserNotFound))
            }
            None => {
                let is_member = |view: &ShardView| match is_system(user) {
                    true => query::conversation(view, app, conversation).map(|group| group.is_some()),
                    false => query::member(view, app, conversation, user).map(|member| member.is_some()),
                };
                let shard = self.cluster.conversation_shard(app, conversation);
                if read_fresh(&self.cluster, shard, is_member).await? { Ok(()) } else { Err(ErrorCode::NotAMember) }
            }
        }
    }

    fn home(&self, owner: &Identity) -> ShardId {
        self.cluster.home_shard(&owner.app, &owner.user)
    }

    async fn read_home<T>(
        &self,
        owner: &Identity,
        read: impl Fn(&ShardView) -> Result<T, StorageError>,
    ) -> Result<T, ErrorCode> {
        read_fresh(&self.cluster, self.home(owner), read).await
    }

    async fn submit(&self, owner: &Identity, command: LaterCommand) -> Result<(), ErrorCode> {
        let command = UserCommand::Later { command };
        Box::pin(propose_for(&self.cluster, &owner.app, &owner.user, command)).await.map(drop)
    }
}

/// Explains an error of [`LaterService`]. None if it means what it usually does.
pub(crate) fn explain(code: ErrorCode) -> Option<&'static str> {
    Some(match code {
        ErrorCode::TooLate => "the time has passed, or the item is being sent, is gone or no longer waits",
        ErrorCode::InvalidField => "when: at most two years ahead",
        ErrorCode::LimitReached => "too many scheduled messages and reminders, or this one is too large",
        ErrorCode::IdConflict => "another item has this id: use a new id, or `replace` to change an item of your own",
        ErrorCode::UserNotFound => "no such user",
        ErrorCode::EventNotFound => "no such message, or it is deleted",
        ErrorCode::FileNotFound => "file not found, incomplete or expired: upload it again",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_contents_stay_readable_and_are_written_the_same() {
        let key = "07".repeat(32);
        let file = format!(r#"{{"id":"00000000-0000-0000-0000-000000000007","key":"{key}","size":5}}"#);
        let message = r#"{"to":{"user":"bob"},"body":{"kind":"text","text":"hi"},"reply_to":3}"#;
        let reminder = r#"{"conversation":"p:alice:bob","seq":42,"note":"answer"}"#;
        let when = r#"{"at_ms":60000,"local":"1970-01-01T00:01","zone":"UTC"}"#;
        for stored in [
            format!(r#"{{"when":{when},"task":{{"message":{message}}},"files":[{file}]}}"#),
            format!(r#"{{"when":{when},"task":{{"reminder":{reminder}}}}}"#),
        ] {
            let content: LaterContent = serde_json::from_str(&stored).unwrap();
            assert_eq!(serde_json::to_string(&content).unwrap(), stored);
        }
    }
}

//! What the user has begun to write in each conversation. It stays on this device.

use std::collections::{BTreeMap, BTreeSet};

use campanile_views::{ReplyReaders, Views};
use protocol::limits;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::error::{ChatError, invalid_input};
use crate::files::FileSystem;
use crate::input::{field, without_nulls};
use crate::uploads::body_and_upload;

/// How the names of the records begin. The number is the version of their layout, and the conversation follows.
const RECORD: &str = "draft/1/";
/// As JSON, without the contents of its files. A message is no larger.
const DRAFT_BYTES: usize = limits::FRAME_BYTES;

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Draft {
    text: String,
    reply_to: Option<u64>,
    /// Each is a `LocalFile` with the paths of its copies.
    files: Vec<Value>,
    /// That of `reply_to`.
    epoch: Option<u64>,
    /// Set unless the original is known to be public. After a restore, they stay if the app drops `reply_to`.
    #[serde(skip_serializing_if = "Option::is_none")]
    readers: Option<ReplyReaders>,
}

impl Draft {
    fn is_empty(&self) -> bool {
        self.text.is_empty() && self.reply_to.is_none() && self.files.is_empty()
    }

    /// After a restore from a backup, the seq may be that of another message. A reply with `readers` keeps it,
    /// because only the seq tells the sends of this draft from others.
    fn is_reply_void(&self, epoch: Option<u64>) -> bool {
        epoch.is_some() && epoch != self.epoch && self.readers.is_none()
    }

    fn note_readers(&self, conversation: &str, views: &mut Views) {
        if let (Some(seq), Some(readers)) = (self.reply_to, &self.readers) {
            views.note_readers(conversation, seq, readers.clone());
        }
    }

    fn show(&self, epoch: Option<u64>) -> Value {
        let reply_to = self.reply_to.filter(|_| !self.is_reply_void(epoch));
        without_nulls(json!({"text": self.text, "replyTo": reply_to, "files": self.files}))
    }
}

#[derive(Default)]
pub(crate) struct Drafts {
    stored: BTreeMap<String, Draft>,
    /// This step's commands, with their conversations. They count once the store has them.
    unstored: Vec<(u64, String, Draft)>,
    /// The conversations whose `stored` draft is newer than its record.
    outdated: BTreeSet<String>,
}

impl Drafts {
    /// A draft that cannot be read is not worth refusing the store for.
    pub(crate) fn new(records: &BTreeMap<String, Vec<u8>>) -> Self {
        let stored = records.iter().filter_map(|(name, record)| {
            Some((name.strip_prefix(RECORD)?.to_owned(), serde_json::from_slice(record).ok()?))
        });
        Self { stored: stored.collect(), ..Self::default() }
    }

    /// Tells new views who reads the stored replies.
    pub(crate) fn load_readers(&self, views: &mut Views) {
        self.stored.iter().for_each(|(conversation, draft)| draft.note_readers(conversation, views));
    }

    /// Takes what the views have learnt about the originals, which a restart would forget.
    pub(crate) fn update_replies(&mut self, views: &Views) {
        for (conversation, draft) in &mut self.stored {
            let Some(seq) = draft.reply_to else { continue };
            let readers = draft.readers.as_ref().and_then(|_| views.reply_readers(conversation, seq));
            let epoch = draft.epoch.or(views.epoch());
            if readers != draft.readers || epoch != draft.epoch {
                (draft.readers, draft.epoch) = (readers, epoch);
                self.outdated.insert(conversation.clone());
            }
        }
    }

    /// Takes the command `set_draft`. Unless this fails, [`Self::on_stored`] has its result.
    pub(crate) fn set(
        &mut self,
        id: u64,
        command: &Value,
        views: &mut Views,
        disk: &dyn FileSystem,
    ) -> Result<(), ChatError> {
        let conversation: String = field(command, "conversation")?;
        let mut draft: Draft = field(command, "draft")?;
        // A field that was open during a restore still answers the message from before.
        let before = self.newest(&conversation).filter(|before| before.reply_to == draft.reply_to);
        draft.epoch = before.and_then(|before| before.epoch).or(views.epoch());
        draft.readers = match draft.reply_to {
            // An original that was known to be public need not be loaded any more.
            Some(seq) => views
                .reply_readers(&conversation, seq)
                .filter(|readers| !readers.users.is_empty() || before.is_none_or(|before| before.readers.is_some())),
            None => self.readers_before_restore(&conversation, views).cloned(),
        };
        if json!(draft).to_string().len() > DRAFT_BYTES {
            return Err(invalid_input(format!("a draft holds {DRAFT_BYTES} bytes")));
        }
        for file in &mut draft.files {
            *file = copied(file.take(), &views.make_id(), disk)?;
        }
        draft.note_readers(&conversation, views);
        self.unstored.push((id, conversation, draft));
        Ok(())
    }

    pub(crate) fn load(&mut self, conversation: &str, epoch: Option<u64>) -> Value {
        // The field that is filled now does not get a reply from before a restore. One with that seq is then a new one.
        if let Some(stored) = self.stored.get_mut(conversation).filter(|it| it.is_reply_void(epoch)) {
            stored.reply_to = None;
        }
        self.newest(conversation).unwrap_or(&Draft::default()).show(epoch)
    }

    fn newest(&self, conversation: &str) -> Option<&Draft> {
        let unstored = self.unstored.iter().rfind(|(_, other, _)| other == conversation).map(|(.., draft)| draft);
        unstored.or(self.stored.get(conversation)).filter(|draft| !draft.is_empty())
    }

    /// Gives a `send` that answers nothing the recipients of a restricted reply that was begun before a restore. The app
    /// may have dropped its `replyTo`, because the original is gone. Fails if they are unknown.
    pub(crate) fn keep_readers(&self, send: &mut Value, views: &Views) -> Result<(), ChatError> {
        let Ok(target) = field(send, "target") else { return Ok(()) };
        if let Some(ReplyReaders { users, .. }) = self.readers_before_restore(&views.place_id(&target), views)
            && send["replyTo"].is_null()
            && (send["more"].is_null() || send["more"].is_object())
            && send["more"]["only_to"].as_array().is_none_or(Vec::is_empty)
        {
            if users.is_empty() {
                return Err(ChatError::unknown_readers());
            }
            send["more"]["only_to"] = json!(users);
        }
        Ok(())
    }

    fn readers_before_restore(&self, conversation: &str, views: &Views) -> Option<&ReplyReaders> {
        let draft = self.newest(conversation)?;
        let readers = draft.readers.as_ref()?;
        // Only after a restore does a draft have readers without an original.
        (draft.reply_to.is_none() || readers.is_before(views.epoch())).then_some(readers)
    }

    pub(crate) fn writes(&self) -> impl Iterator<Item = (String, Option<Vec<u8>>)> {
        let outdated = self.outdated.iter().filter_map(|conversation| self.stored.get_key_value(conversation));
        let unstored = self.unstored.iter().map(|(_, conversation, draft)| (conversation, draft));
        outdated.chain(unstored).map(|(conversation, draft)| {
            (format!("{RECORD}{conversation}"), (!draft.is_empty()).then(|| json!(draft).to_string().into_bytes()))
        })
    }

    /// Takes the outcome of [`Self::writes`], and returns the results of their commands.
    pub(crate) fn on_stored(&mut self, outcome: &Result<(), ChatError>) -> Vec<(u64, Result<Value, ChatError>)> {
        if outcome.is_ok() {
            self.outdated.clear();
        }
        let mut results = Vec::new();
        for (id, conversation, draft) in self.unstored.drain(..) {
            results.push((id, outcome.clone().map(|()| draft.show(None))));
            match outcome {
                Ok(()) if draft.is_empty() => self.stored.remove(&conversation),
                Ok(()) => self.stored.insert(conversation, draft),
                Err(_) => None,
            };
        }
        results
    }

    /// The files and their thumbnails, each with its `path`.
    pub(crate) fn copies(&self) -> impl Iterator<Item = &Value> {
        self.stored.values().flat_map(|draft| &draft.files).flat_map(|file| [file, &file["thumbnail"]])
    }
}

/// Checks and copies a `LocalFile` as `send_file` does, which also does without a thumbnail that cannot be read.
fn copied(mut file: Value, name: &str, disk: &dyn FileSystem) -> Result<Value, ChatError> {
    let (_, mut upload) = body_and_upload(&file, name, disk)?;
    file["path"] = upload["file"]["path"].take();
    file["thumbnail"] = match &upload["thumbnail"] {
        Value::Null => Value::Null,
        copy => json!({"path": copy["path"], "size": copy["size"]}),
    };
    Ok(without_nulls(file))
}

//! Finds the files that the messages of a backup have. Only the sealed bodies name them, so this needs the user keys.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chat::body::files_of;
use chat::event::{BodyKind, SealedBody};
use chat::hold::Holdable;
use chat::ids::{AppId, ClientMsgId, ConversationId, ShardId, UserId};
use chat::state::hold::{last_ended_ms, parse_hold, parse_kept};
use chat::state::memory::MemoryState;
use chat::state::record::{Preserved, PreservedContent};
use storage::backup::{Backup, BackupError, BackupManifest, EntrySelection, FoundMessage, RemovedEvents};
use storage::vault::{Vault, VaultContents};
use storage::{BodyContext, BodySealer};
use uuid::Uuid;

use super::manifest::FileUses;
use super::waiting::{WaitingItems, files_of_item};

/// The app, the conversation, the author and the id of a message.
type MessageKey = (AppId, ConversationId, UserId, ClientMsgId);

/// Returns the last time at which the nodes are known to have had a file.
pub(super) type LastSeen<'a> = &'a dyn Fn(&Uuid) -> Option<u64>;

/// The files of one version of a message.
struct MessageFiles {
    files: Vec<Uuid>,
    seq: u64,
    entry: (u16, u64),
    /// Follows the seq in a report, if users no longer see this version.
    remark: &'static str,
}

/// Collects the files of messages, which come in the order of each shard's log.
pub(super) struct NeededFiles {
    sealer: BodySealer,
    /// The last version of each.
    messages: HashMap<MessageKey, MessageFiles>,
    /// Earlier versions with the files that an edit took away, and the time of that edit.
    replaced: Vec<(MessageKey, MessageFiles, u64)>,
    /// The files that something other than a sent message keeps, each with a description of that.
    kept: BTreeMap<Uuid, String>,
}

impl NeededFiles {
    pub(super) fn new(keys: VaultContents) -> Self {
        let sealer = BodySealer::new(Vault::for_reading(keys));
        Self { sealer, messages: HashMap::new(), replaced: Vec::new(), kept: BTreeMap::new() }
    }

    /// Reads the kept files, and at least the messages in the selected entries of each shard.
    fn of(
        backup: &Backup,
        keys: &VaultContents,
        last_seen: LastSeen<'_>,
        select: impl Fn(u16) -> EntrySelection,
    ) -> Result<Self, BackupError> {
        let mut needed = Self::new(keys.clone());
        for shard in (0..=backup.manifest().shards).map(ShardId) {
            backup.follow_entries(shard, &select(shard.0), |found| {
                needed.add(shard, &found);
                true
            })?;
        }
        needed.add_kept(backup, last_seen)?;
        Ok(needed)
    }

    /// Reads all messages.
    pub(super) fn of_all(backup: &Backup, keys: &VaultContents, last_seen: LastSeen<'_>) -> Result<Self, BackupError> {
        Self::of(backup, keys, last_seen, |_| EntrySelection::default())
    }

    pub(super) fn add(&mut self, shard: ShardId, found: &FoundMessage<'_>) {
        self.add_version(shard, found, "");
    }

    fn add_version(&mut self, shard: ShardId, found: &FoundMessage<'_>, remark: &'static str) {
        let FoundMessage { app, conversation, author, client_msg_id, body, .. } = *found;
        let Some(files) = self.files_in(&BodyContext { app, conversation, author, client_msg_id }, body) else {
            return;
        };
        let message = (app.clone(), conversation.clone(), author.clone(), found.original);
        let earlier = self.messages.remove(&message).filter(|_| found.is_edit);
        let seq = earlier.as_ref().map_or(found.seq, |earlier| earlier.seq);
        if let Some(mut earlier) = earlier {
            earlier.files.retain(|file| !files.contains(file));
            earlier.remark = ", before an edit";
            self.replaced.push((message.clone(), earlier, found.time_ms));
        }
        self.messages.insert(message, MessageFiles { files, seq, entry: (shard.0, found.log_index), remark });
    }

    /// Returns `None` for another kind of message.
    fn files_in(&self, context: &BodyContext<'_>, body: &SealedBody) -> Option<Vec<Uuid>> {
        (body.kind == BodyKind::File).then(|| {
            // Nobody can get the files of a body whose key was destroyed.
            let plain = self.sealer.open(context, body).ok();
            plain.and_then(|plain| files_of(&plain).ok()).into_iter().flatten().map(|file| file.id).collect()
        })
    }

    /// Adds the files of scheduled messages, of those that wait for a moderator, and of those that a hold preserves.
    /// Call it after the last [`Self::add`].
    pub(super) fn add_kept(&mut self, backup: &Backup, last_seen: LastSeen<'_>) -> Result<(), BackupError> {
        let texts = self.sealer.texts();
        let mut holds = Vec::new();
        let mut meta = MemoryState::default();
        for shard in (0..=backup.manifest().shards).map(ShardId) {
            let mut waiting = WaitingItems::default();
            let mut removed = RemovedEvents::new();
            backup.read_current_state(shard, |key, value| {
                waiting.add(&texts, key, value);
                if shard == ShardId::META {
                    holds.extend(parse_hold(key, value));
                    meta.write([(key.clone(), Some(value.clone()))]);
                }
                if let Some((app, kept)) = parse_kept(key, value) {
                    self.add_preserved(app, kept, &mut removed);
                }
            })?;
            self.keep(waiting.files.into_keys(), "a scheduled message");
            backup.follow_removed(shard, &removed, |found| self.add_version(shard, &found, ", a removed message"))?;
        }
        let Ok(last_ended_ms) = last_ended_ms(&meta);
        for ((app, conversation, author, _), version, edited_ms) in &mut self.replaced {
            let content = Holdable::Content { author, conversation: Some(conversation) };
            let since_ms = holds.iter().filter(|hold| hold.covers(app, content)).map(|hold| hold.since_ms).min();
            // A hold keeps the files that exist at its start. One that has ended may have kept them until then.
            let existed_ms =
                |file: &Uuid| last_seen(file).map_or(*edited_ms, |seen_ms| seen_ms.max(last_ended_ms).max(*edited_ms));
            version.files.retain(|file| since_ms.is_some_and(|since_ms| since_ms <= existed_ms(file)));
        }
        Ok(())
    }

    /// A message whose body is in the log goes into `removed`.
    fn add_preserved(&mut self, app: AppId, kept: Preserved, removed: &mut RemovedEvents) {
        let author = &kept.author;
        match (kept.content, kept.conversation) {
            (PreservedContent::Event { seq, log_index, position }, Some(conversation)) => {
                removed.insert((log_index, position), (app, conversation, seq));
            }
            (PreservedContent::Reviewed { id, body }, Some(ref conversation)) => {
                let files = self.files_in(&BodyContext { app: &app, conversation, author, client_msg_id: id }, &body);
                self.keep(files.unwrap_or_default(), &format!("app {app}, {conversation}: a message for review"));
            }
            (PreservedContent::Later { id, content }, _) => {
                let files = files_of_item(&self.sealer.texts(), &app, author, id, &content);
                self.keep(files.iter().flatten().map(|file| file.id), "a scheduled message");
            }
            _ => {}
        }
    }

    fn keep(&mut self, files: impl IntoIterator<Item = Uuid>, description: &str) {
        self.kept.extend(files.into_iter().map(|file| (file, description.to_owned())));
    }

    fn versions(&self) -> impl Iterator<Item = (&MessageKey, &MessageFiles)> {
        self.replaced.iter().map(|(message, version, _)| (message, version)).chain(&self.messages)
    }

    pub(super) fn uses(&self) -> FileUses {
        let mut uses: FileUses = self.kept.keys().map(|file| (*file, BTreeSet::new())).collect();
        for (_, message) in self.versions() {
            message.files.iter().for_each(|file| _ = uses.entry(*file).or_default().insert(message.entry));
        }
        uses
    }

    /// Returns the needed files that are not there, each with a message that has it.
    pub(super) fn missing(&self, is_there: impl Fn(&Uuid) -> bool) -> BTreeMap<Uuid, String> {
        let mut missing = self.kept.clone();
        missing.retain(|file, _| !is_there(file));
        for ((app, conversation, ..), MessageFiles { files, seq, remark, .. }) in self.versions() {
            let files = files.iter().filter(|file| !is_there(file));
            missing.extend(files.map(|file| (*file, format!("app {app}, {conversation}: seq {seq}{remark}"))));
        }
        missing
    }
}

/// Brings the uses of an earlier backup up to date. It reads only newer messages, and those of files that are no longer
/// there. The result may have too many files, because it can miss an edit.
pub(super) fn update_uses(
    backup: &Backup,
    keys: &VaultContents,
    (earlier, mut uses): (&BackupManifest, FileUses),
    is_there: impl Fn(&Uuid) -> bool,
    last_seen: LastSeen<'_>,
) -> Result<FileUses, BackupError> {
    let doubtful: Vec<(u16, u64)> =
        uses.extract_if(.., |file, _| !is_there(file)).flat_map(|(_, entries)| entries).collect();
    let select = |shard: u16| {
        let index = |manifest: &BackupManifest| manifest.cuts.get(usize::from(shard)).map_or(0, |cut| cut.index);
        // A log that has become shorter was set back, and has other entries now.
        let from = if index(earlier) <= index(backup.manifest()) { index(earlier) + 1 } else { 0 };
        let earlier = doubtful.iter().filter(|(of, _)| *of == shard).map(|(_, index)| *index).collect();
        EntrySelection { from, earlier }
    };
    for (file, entries) in NeededFiles::of(backup, keys, last_seen, select)?.uses() {
        uses.entry(file).or_default().extend(entries);
    }
    Ok(uses)
}

//! Finds the files that the messages of a backup have. Only the sealed bodies name them, so this needs the user keys.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chat::body::files_of;
use chat::event::{BodyKind, SealedBody};
use chat::ids::{AppId, ClientMsgId, ConversationId, ShardId, UserId};
use chat::state::hold::parse_kept;
use chat::state::record::{Preserved, PreservedContent};
use storage::backup::{Backup, BackupError, BackupManifest, EntrySelection, FoundMessage, RemovedEvents};
use storage::vault::{Vault, VaultContents};
use storage::{BodyContext, BodySealer};
use uuid::Uuid;

use super::manifest::FileUses;
use super::waiting::{WaitingItems, files_of_item};

/// The app, the conversation, the author and the id of a message.
type MessageKey = (AppId, ConversationId, UserId, ClientMsgId);

/// The preserved versions of a shard's messages, whose bodies are in the log.
#[derive(Default)]
struct PreservedVersions {
    removed: RemovedEvents,
    replaced: RemovedEvents,
}

/// The files of a message, as its last edit has them.
struct MessageFiles {
    files: Vec<Uuid>,
    seq: u64,
    entry: (u16, u64),
    /// Follows the seq in a report, if users no longer see the message.
    remark: &'static str,
}

/// Collects the files of messages, which come in the order of each shard's log.
pub(super) struct NeededFiles {
    sealer: BodySealer,
    messages: HashMap<MessageKey, MessageFiles>,
    /// The files that something other than the last version of a sent message keeps, each with a description of that.
    kept: BTreeMap<Uuid, String>,
}

impl NeededFiles {
    pub(super) fn new(keys: VaultContents) -> Self {
        Self { sealer: BodySealer::new(Vault::for_reading(keys)), messages: HashMap::new(), kept: BTreeMap::new() }
    }

    /// Reads the kept files, and at least the messages in the selected entries of each shard.
    fn of(backup: &Backup, keys: &VaultContents, select: impl Fn(u16) -> EntrySelection) -> Result<Self, BackupError> {
        let mut needed = Self::new(keys.clone());
        for shard in (0..=backup.manifest().shards).map(ShardId) {
            backup.follow_entries(shard, &select(shard.0), |found| {
                needed.add(shard, &found);
                true
            })?;
        }
        needed.add_kept(backup)?;
        Ok(needed)
    }

    /// Reads all messages.
    pub(super) fn of_all(backup: &Backup, keys: &VaultContents) -> Result<Self, BackupError> {
        Self::of(backup, keys, |_| EntrySelection::default())
    }

    pub(super) fn add(&mut self, shard: ShardId, found: &FoundMessage<'_>) {
        self.add_version(shard, found, "");
    }

    fn add_version(&mut self, shard: ShardId, found: &FoundMessage<'_>, remark: &'static str) {
        let Some(files) = self.files_of_version(found) else { return };
        let message = (found.app.clone(), found.conversation.clone(), found.author.clone(), found.original);
        let seq = self.messages.get(&message).filter(|_| found.is_edit).map_or(found.seq, |earlier| earlier.seq);
        self.messages.insert(message, MessageFiles { files, seq, entry: (shard.0, found.log_index), remark });
    }

    fn files_of_version(&self, found: &FoundMessage<'_>) -> Option<Vec<Uuid>> {
        let FoundMessage { app, conversation, author, client_msg_id, body, .. } = *found;
        self.files_in(&BodyContext { app, conversation, author, client_msg_id }, body)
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
    pub(super) fn add_kept(&mut self, backup: &Backup) -> Result<(), BackupError> {
        let texts = self.sealer.texts();
        for shard in (0..=backup.manifest().shards).map(ShardId) {
            let mut waiting = WaitingItems::default();
            let mut versions = PreservedVersions::default();
            backup.read_current_state(shard, |key, value| {
                waiting.add(&texts, key, value);
                if let Some((app, kept)) = parse_kept(key, value) {
                    self.add_preserved(app, kept, &mut versions);
                }
            })?;
            self.keep(waiting.files.into_keys(), "a scheduled message");
            // Only the last version counts: an edit before the hold may have freed a file.
            backup.follow_removed(shard, &versions.removed, |found| {
                self.add_version(shard, &found, ", a removed message")
            })?;
            backup.follow_removed(
                shard,
                &versions.replaced,
                |found @ FoundMessage { app, conversation, seq, .. }| {
                    let files = self.files_of_version(&found).unwrap_or_default();
                    self.keep(files, &format!("app {app}, {conversation}: seq {seq}, before an edit"));
                },
            )?;
        }
        Ok(())
    }

    fn add_preserved(&mut self, app: AppId, kept: Preserved, versions: &mut PreservedVersions) {
        let author = &kept.author;
        match (kept.content, kept.conversation) {
            (PreservedContent::Event { seq, log_index, position }, Some(conversation)) => {
                versions.removed.insert((log_index, position), (app, conversation, seq));
            }
            (PreservedContent::ReplacedFiles { seq, log_index, position }, Some(conversation)) => {
                versions.replaced.insert((log_index, position), (app, conversation, seq));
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

    pub(super) fn uses(&self) -> FileUses {
        let mut uses: FileUses = self.kept.keys().map(|file| (*file, BTreeSet::new())).collect();
        for message in self.messages.values() {
            message.files.iter().for_each(|file| _ = uses.entry(*file).or_default().insert(message.entry));
        }
        uses
    }

    /// Returns the needed files that are not there, each with a message that has it.
    pub(super) fn missing(&self, is_there: impl Fn(&Uuid) -> bool) -> BTreeMap<Uuid, String> {
        let mut missing = self.kept.clone();
        missing.retain(|file, _| !is_there(file));
        for ((app, conversation, ..), MessageFiles { files, seq, remark, .. }) in &self.messages {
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
    for (file, entries) in NeededFiles::of(backup, keys, select)?.uses() {
        uses.entry(file).or_default().extend(entries);
    }
    Ok(uses)
}

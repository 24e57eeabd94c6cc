//! Sorts messages that do not fit into memory. They wait in a file without a name, and memory has 32 bytes for each.

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

use serde::de::DeserializeOwned;

use super::core::draft::{Draft, DraftChange, DraftEntry, DraftMessage};
use super::core::lines::{self, ChatPlace};
use super::core::omissions::Omitted;
use super::core::threads::ThreadMender;

pub(super) struct Spool {
    file: BufWriter<File>,
    bytes: u64,
    hasher: RandomState,
    /// The numbers of chats by their keys.
    chats: HashMap<String, u32>,
    messages: Vec<SpoolSlot>,
    changes: Vec<SpoolSlot>,
}

#[derive(Clone, Copy)]
struct SpoolSlot {
    /// A hash of the chat and the message's id.
    message: u64,
    time_ms: u64,
    offset: u64,
    length: u32,
    chat: u32,
}

impl Spool {
    pub(super) fn new(folder: &Path) -> io::Result<Self> {
        let file = BufWriter::new(tempfile::tempfile_in(folder)?);
        Ok(Self {
            file,
            bytes: 0,
            hasher: RandomState::new(),
            chats: HashMap::new(),
            messages: Vec::new(),
            changes: Vec::new(),
        })
    }

    pub(super) fn message_count(&self) -> usize {
        self.messages.len()
    }

    pub(super) fn add(&mut self, chat: String, entry: &DraftEntry) -> io::Result<()> {
        let (id, time_ms, bytes, slots) = match entry {
            DraftEntry::Message(message) => {
                (&message.id, message.time_ms, serde_json::to_vec(message)?, &mut self.messages)
            }
            DraftEntry::Change { message, time_ms, change } => {
                (message, *time_ms, serde_json::to_vec(change)?, &mut self.changes)
            }
        };
        let next = u32::try_from(self.chats.len()).map_err(io::Error::other)?;
        let chat = *self.chats.entry(chat).or_insert(next);
        let length = u32::try_from(bytes.len()).map_err(io::Error::other)?;
        slots.push(SpoolSlot { message: self.hasher.hash_one((chat, id)), time_ms, offset: self.bytes, length, chat });
        self.bytes += u64::from(length);
        self.file.write_all(&bytes)
    }

    /// Gives each message once, with its changes applied: by conversation, then by time, then in the order of the source.
    /// `each` also gets the name of the chat.
    pub(super) fn drain(
        mut self,
        draft: &mut Draft,
        mut each: impl FnMut(DraftMessage, &ChatPlace, &str) -> io::Result<()>,
    ) -> io::Result<()> {
        self.file.flush()?;
        let known = self
            .chats
            .iter()
            .filter_map(|(key, number)| Some((*number, (ChatPlace::of(draft.chats.get(key)?), draft.chat_name(key)))));
        let chats: BTreeMap<u32, (ChatPlace, String)> = known.collect();
        self.sort(&chats, draft);
        let mut is_applied = vec![false; self.changes.len()];
        let mut threads = ThreadMender::default();
        let mut last_place = None;
        for slot in &self.messages {
            let (place, name) = &chats[&slot.chat];
            let first = self.changes.partition_point(|change| change.message < slot.message);
            let mut changes: Vec<(u64, DraftChange)> = Vec::new();
            for change in self.changes[first..].iter().take_while(|change| change.message == slot.message) {
                changes.push((change.time_ms, self.read(change)?));
            }
            is_applied[first..first + changes.len()].fill(true);
            if last_place.replace(place) != Some(place) {
                threads = ThreadMender::default();
            }
            let message: DraftMessage = self.read(slot)?;
            let later = changes.iter().filter(|(_, change)| matches!(change, DraftChange::React(_)));
            let reactions = message.reactions.len() + later.count();
            let files = message.files.len();
            match lines::changed(message, changes).and_then(|message| place.admit(message)) {
                Ok(mut message) => {
                    threads.mend(&mut message, name, draft);
                    each(message, place, name)?;
                }
                Err(why) => {
                    draft.omit(why, name);
                    draft.omissions.add(Omitted::LostReaction, name, reactions as u64);
                    draft.omissions.add(Omitted::LostPart, "file of a message that is left out", files as u64);
                }
            }
        }
        for (change, _) in self.changes.iter().zip(is_applied).filter(|(_, is_applied)| !is_applied) {
            draft.omit(Omitted::ChangeWithoutMessage, &chats[&change.chat].1);
        }
        Ok(())
    }

    /// `chats` has the place and the name of each chat that is converted.
    fn sort(&mut self, chats: &BTreeMap<u32, (ChatPlace, String)>, draft: &mut Draft) {
        self.changes.retain(|slot| chats.contains_key(&slot.chat));
        self.changes.sort_unstable_by_key(|slot| (slot.message, slot.time_ms, slot.offset));
        self.messages.retain(|slot| chats.contains_key(&slot.chat));
        // Of repetitions the last one stays: in two exports that overlap, it may have more reactions.
        self.messages.sort_unstable_by_key(|slot| (slot.message, u64::MAX - slot.offset));
        self.messages.dedup_by(|repeated, kept| {
            let is_same = repeated.message == kept.message;
            if is_same {
                draft.omit(Omitted::RepeatedMessage, &chats[&kept.chat].1);
            }
            is_same
        });
        let mut places: Vec<&ChatPlace> = chats.values().map(|(place, _)| place).collect();
        places.sort_unstable();
        let mut ranks = vec![0; self.chats.len()];
        for (number, (place, _)) in chats {
            ranks[*number as usize] = places.partition_point(|other| *other < place);
        }
        self.messages.sort_unstable_by_key(|slot| (ranks[slot.chat as usize], slot.time_ms, slot.offset));
    }

    fn read<T: DeserializeOwned>(&self, slot: &SpoolSlot) -> io::Result<T> {
        let mut bytes = vec![0; slot.length as usize];
        self.file.get_ref().read_exact_at(&mut bytes, slot.offset)?;
        Ok(serde_json::from_slice(&bytes)?)
    }
}

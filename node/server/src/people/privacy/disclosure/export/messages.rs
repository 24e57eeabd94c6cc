//! The messages of a conversation in their current state, with their files, reactions and votes.

use std::collections::{HashMap, HashSet};
use std::convert::Infallible;

use chat::app::system_user;
use chat::body::{FileKey, for_each_file};
use chat::event::Event;
use chat::ids::{ClientMsgId, ConversationId};
use chat::limits;
use chat::poll::Poll;
use chat::state::query;
use chat::wire::{Attachment, Body, EventContent, SavedMessage, ShownPoll};
use node_base::clock::unix_ms;
use node_interchange::{CastVote, FileLine, LineTime, MentionsOfLine, MessageLine, PollOutcome, ReactionLine};
use uuid::{Builder, Uuid};

use super::walk::{AppWalk, ExportPiece, ExportStop, PAGE, repeat};
use crate::messaging::history::{ShownEvent, Viewer};

/// The ids in the lines of one conversation's messages.
#[derive(Default)]
struct ExportedIds {
    /// In the order of their seqs.
    by_seq: Vec<(u64, Uuid)>,
    taken: HashSet<Uuid>,
    /// For a thread whose first message is gone: its first answer, which keeps the others together.
    substitutes: HashMap<u64, Uuid>,
}

impl ExportedIds {
    /// A message keeps its `client_msg_id`, by which an import knows it again. Two authors may have used the same one.
    fn add(&mut self, seq: u64, wish: ClientMsgId) -> Uuid {
        let mut id = wish.0;
        while !self.taken.insert(id) {
            id = derived_id(&[id.as_bytes().as_slice()]);
        }
        self.by_seq.push((seq, id));
        id
    }

    fn of(&self, seq: u64) -> Option<Uuid> {
        self.by_seq.binary_search_by_key(&seq, |(seq, _)| *seq).ok().map(|at| self.by_seq[at].1)
    }

    /// The first message of the thread in which `answer` stands. None if it takes that place itself.
    fn thread(&mut self, first: u64, answer: Uuid) -> Option<Uuid> {
        let first = self.of(first).unwrap_or_else(|| *self.substitutes.entry(first).or_insert(answer));
        (first != answer).then_some(first)
    }
}

fn derived_id(parts: &[&[u8]]) -> Uuid {
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&blake3::derive_key("campanile export ids", &parts.concat())[..16]);
    Builder::from_custom_bytes(bytes).into_uuid()
}

/// The fields `group` and `private` of a line.
fn line_fields(conversation: &ConversationId) -> (Option<String>, Option<[String; 2]>) {
    match conversation {
        ConversationId::Group(group) => (Some(group.0.to_string()), None),
        ConversationId::Private(one, other) => (None, Some([one.to_string(), other.to_string()])),
    }
}

impl AppWalk {
    /// Ends at `head`, so that a busy conversation ends at all.
    pub(super) fn messages(&mut self, conversation: &ConversationId, head: u64) -> Result<(), ExportStop> {
        let history = self.reader.archives.history.clone();
        let app = self.reader.app.clone();
        let system = system_user();
        let is_notes = matches!(conversation, ConversationId::Private(one, other) if one == other);
        let mut ids = ExportedIds::default();
        let mut next = 1;
        while next <= head {
            let max_bytes = limits::ARCHIVE_PART_BYTES;
            let span = repeat(|| history.events(&app, conversation, next, limits::HISTORY_PAGE, max_bytes))?;
            let Some(last) = span.events.last() else { break };
            next = last.seq() + 1;
            let viewer = Viewer::backend(&system, unix_ms());
            for shown in span.events.iter().filter(|shown| matches!(shown.event.event, Event::Message { .. })) {
                let event = repeat(|| history.encoder().show(shown, &viewer))?;
                let saved = SavedMessage::from_note(&event).filter(|_| is_notes);
                self.left_out.saved_messages += u64::from(saved.is_some());
                // The format has no reference to another conversation, so only the user's own words are worth a line.
                if saved.is_some_and(|saved| saved.note.is_empty()) {
                    continue;
                }
                if let Some(id) = self.message(shown, event.content, &mut ids)? {
                    self.reactions(shown, id)?;
                }
            }
        }
        Ok(())
    }

    /// Returns the id of the message's line, if it gets one.
    fn message(
        &mut self,
        shown: &ShownEvent,
        content: EventContent,
        ids: &mut ExportedIds,
    ) -> Result<Option<Uuid>, ExportStop> {
        let EventContent::Message {
            from,
            client_msg_id,
            body: Some(mut body),
            reply_to,
            mentions,
            forwarded,
            pinned,
            only_to,
            expires_ms,
            burn,
            thread,
            poll,
            call,
            metadata,
            ..
        } = content
        else {
            self.left_out.removed_messages += 1;
            return Ok(None);
        };
        if !self.admit(&from)? {
            self.left_out.removed_messages += 1;
            return Ok(None);
        }
        if burn {
            self.left_out.messages_that_expire_after_reading += 1;
            return Ok(None);
        }
        self.left_out.calls_as_text += u64::from(call.is_some());
        let id = ids.add(shown.seq(), client_msg_id);
        let edits = shown.annotation().map(|annotation| annotation.edits.as_slice()).unwrap_or_default();
        self.left_out.earlier_versions_of_messages += edits.len() as u64;
        let mut recipients = self.known(&only_to);
        if recipients.is_empty() && !only_to.is_empty() {
            // An empty list would show the message to all members.
            recipients.push(from.to_string());
        }
        let (group, private) = line_fields(&shown.event.conversation);
        let mut line = MessageLine {
            id: id.to_string(),
            group,
            private,
            from: from.to_string(),
            time: LineTime(shown.event.time_ms),
            edited: edits.last().map(|edit| LineTime(edit.time_ms)),
            thread: thread.and_then(|first| ids.thread(first, id)).map(|first| first.to_string()),
            // Every answer in a thread is shown as a reply to its first message.
            reply_to: reply_to.filter(|seq| Some(*seq) != thread).and_then(|seq| ids.of(seq)).map(|id| id.to_string()),
            mentions: MentionsOfLine { users: self.known(&mentions.users), all: mentions.all, roles: mentions.roles },
            pinned,
            forwarded_from: forwarded.and_then(|forwarded| self.known([&forwarded.from]).pop()),
            only_to: recipients,
            expires: expires_ms.map(LineTime),
            metadata: metadata.map(|metadata| *metadata),
            ..MessageLine::default()
        };
        if let Some(mut poll) = poll {
            // The new cluster does not know who has voted, and would count them again.
            if poll.secret && poll.voters > 0 && !poll.closed {
                poll.closed = true;
                self.left_out.secret_polls_closed += 1;
            }
            line.poll_result = Some(self.poll_result(shown, &poll)?);
            body = Body::Poll(Box::new(poll_as_sent(*poll, shown.event.time_ms)));
        }
        self.files_of(shown, id, &mut body)?;
        match body {
            Body::Text { text } => line.text = text,
            body => line.body = Some(body),
        }
        self.write(line)?;
        Ok(Some(id))
    }

    fn poll_result(&self, shown: &ShownEvent, poll: &ShownPoll) -> Result<PollOutcome<String>, ExportStop> {
        let place = (&self.reader.app, &shown.event.conversation);
        let shard = self.reader.shard_of(place.1);
        // A secret poll has none.
        let ballots =
            self.reader.read_all(shard, |view, after| query::open_ballots(view, place, shown.seq(), after, PAGE))?;
        let votes = ballots.into_iter().filter_map(|(user, ballot)| {
            Some(CastVote { user: self.known([&user]).pop()?, choices: ballot.choices, time: LineTime(ballot.time_ms) })
        });
        Ok(PollOutcome {
            counts: poll.counts.clone(),
            voters: poll.voters,
            closed: poll.closed,
            votes: votes.collect(),
        })
    }

    /// Writes the files that no earlier message had, and gives the body the ids of their lines. These are made of the
    /// message, because a file has another id in each cluster.
    fn files_of(&mut self, shown: &ShownEvent, message: Uuid, body: &mut Body) -> Result<(), ExportStop> {
        let keys = self.reader.archives.history.encoder().files(shown)?;
        let mut new: Vec<(Uuid, FileKey)> = Vec::new();
        let mut rename = |file: &mut String| {
            let Some(key) = keys.iter().find(|key| key.id.to_string() == *file) else { return };
            let id = self.files.entry(key.id).or_insert_with(|| {
                let conversation = shown.event.conversation.to_string();
                let number = (new.len() as u64).to_be_bytes();
                let id = derived_id(&[conversation.as_bytes(), message.as_bytes().as_slice(), number.as_slice()]);
                new.push((id, key.clone()));
                id
            });
            *file = id.to_string();
        };
        let Ok(()) = for_each_file(body, &mut |attachment: &mut Attachment| {
            rename(&mut attachment.file);
            attachment.thumbnail.iter_mut().for_each(&mut rename);
            Ok::<(), Infallible>(())
        });
        for (id, key) in new {
            let id = id.to_string();
            let path = format!("files/{}/{id}", &id[..2]);
            self.send(ExportPiece::File { path: path.clone(), key, time_ms: shown.event.time_ms })?;
            self.write(FileLine { id, path, ..FileLine::default() })?;
        }
        Ok(())
    }

    fn reactions(&mut self, shown: &ShownEvent, message: Uuid) -> Result<(), ExportStop> {
        let Some(annotation) = shown.annotation().filter(|annotation| !annotation.reactions.is_empty()) else {
            return Ok(());
        };
        let conversation = &shown.event.conversation;
        let app = &self.reader.app;
        let shard = self.reader.shard_of(conversation);
        for all in self.reader.read(shard, |view| query::reactors(view, app, conversation, shown.seq(), annotation))? {
            let users = self.known(&all.users);
            if !users.is_empty() {
                let (group, private) = line_fields(conversation);
                self.write(ReactionLine {
                    group,
                    private,
                    message: message.to_string(),
                    reaction: all.reaction,
                    users,
                })?;
            }
        }
        Ok(())
    }
}

fn poll_as_sent(poll: ShownPoll, sent_ms: u64) -> Poll {
    let ShownPoll { question, options, multiple, secret, vote_once, ends_ms, .. } = poll;
    let ends_in_ms = ends_ms.map(|ends_ms| ends_ms.saturating_sub(sent_ms));
    Poll { question, options, multiple, secret, vote_once, ends_in_ms }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_stay_unique_and_a_thread_outlives_its_first_message() {
        let mut ids = ExportedIds::default();
        let wish = ClientMsgId(Uuid::from_u128(7));
        let first = ids.add(2, wish);
        let second = ids.add(5, wish);
        let third = ids.add(9, wish);
        assert_eq!(first, wish.0);
        assert_eq!(HashSet::from([first, second, third]).len(), 3);
        assert_eq!((ids.of(5), ids.of(6)), (Some(second), None));
        assert_eq!(ids.thread(2, second), Some(first));
        assert_eq!((ids.thread(1, second), ids.thread(1, third)), (None, Some(second)));
    }
}

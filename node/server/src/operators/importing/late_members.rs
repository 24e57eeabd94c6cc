//! Decides from where on a member reads who joined a group later. An import can only put that place at the end of what is
//! stored. It does so only if an older message follows the member's present place, so that an interrupted import can go on
//! with another export.

use std::ops::RangeInclusive;

use chat::event::Event;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::import::{item_id, start_id};
use chat::limits;
use node_control::imports::PartLine;
use node_interchange::CheckedMessage;

use super::selection::{LineChoice, PartReader, ids};
use crate::messaging::conversation::ConversationKey;
use crate::messaging::history::HistoryError;

/// Events that are read at once.
const PAGE: usize = 16;

fn older_message(line: &PartLine, time_ms: u64) -> Option<&CheckedMessage> {
    if let PartLine::Message(message) = line { (message.time_ms < time_ms).then_some(message) } else { None }
}

fn adds_older_message(line: &PartLine, choice: &LineChoice, time_ms: u64) -> bool {
    older_message(line, time_ms).is_some() && matches!(choice, LineChoice::Message(parts) if parts.is_new)
}

fn places(line: &PartLine, choice: &LineChoice, member: &UserId) -> bool {
    matches!((line, choice), (PartLine::JoinsLater { user, .. }, LineChoice::JoinsLater(_)) if user == member)
}

impl PartReader<'_> {
    pub(super) fn place_late_members(
        &self,
        lines: &[PartLine],
        choices: &mut [LineChoice],
    ) -> Result<(), HistoryError> {
        // All are read before the first failure is returned, so that missing data is requested at once.
        let mut result = Ok(());
        for (index, line) in lines.iter().enumerate() {
            let PartLine::JoinsLater { user, reads_from_ms } = line else { continue };
            match self.new_place(user, *reads_from_ms, &lines[..index], &choices[..index]) {
                Ok(place) => choices[index] = place.map_or(LineChoice::Nothing, LineChoice::JoinsLater),
                Err(error) => result = Err(error),
            }
        }
        result
    }

    /// The id of the item that moves the member's place behind these lines, if it has to move.
    fn new_place(
        &self,
        user: &UserId,
        reads_from_ms: u64,
        lines: &[PartLine],
        choices: &[LineChoice],
    ) -> Result<Option<ClientMsgId>, HistoryError> {
        if !self.may_be_placed(user)? {
            return Ok(None);
        }
        let place = lines.iter().zip(choices).rposition(|(line, choice)| places(line, choice, user));
        let mut behind = lines.iter().zip(choices).skip(place.unwrap_or(0));
        let moves = behind.any(|(line, choice)| adds_older_message(line, choice, reads_from_ms))
            || place.is_none() && self.lacks_stored_place(user, reads_from_ms)?;
        if !moves {
            return Ok(None);
        }
        // A request that is repeated while the first is still under way has the same id, and moves the member once.
        let older = lines.iter().filter_map(|line| older_message(line, reads_from_ms));
        let mut id = older.fold(start_id(user), |id, message| item_id(id.0, &[message.id.0.as_bytes()]));
        loop {
            id = item_id(id.0, &[]);
            if self.known(id)?.is_none() {
                return Ok(Some(id));
            }
        }
    }

    /// Only a member whom this import adds gets a place.
    fn may_be_placed(&self, user: &UserId) -> Result<bool, HistoryError> {
        let ConversationId::Group(group) = &self.key.conversation else { return Ok(false) };
        Ok(self.present.contains(user) && self.is_new_in_group(ids::of_member(*group, user))?)
    }

    /// Returns true if the member would read a stored message that is too old, or would miss those of this import.
    fn lacks_stored_place(&self, user: &UserId, reads_from_ms: u64) -> Result<bool, HistoryError> {
        // Without a place, the first members of a group read from its beginning, and later ones from its future end.
        let mut seq = match self.known(start_id(user))? {
            Some(start) => start.seq,
            None if self.imported.is_open => return Ok(true),
            None => 1,
        };
        // Times go back only where a run of imported events begins or ends, until there are too many runs.
        let unordered_from = self.imported.unordered_from().unwrap_or(u64::MAX);
        // A failure does not end the search, so that missing data is requested at once.
        let mut result = Ok(false);
        for last in self.imported.runs.iter().flat_map(|run| [run.first - 1, run.last]).chain([self.head.0]) {
            match self.has_older(seq..=last, last < unordered_from, reads_from_ms) {
                Ok(true) => return Ok(true),
                Ok(false) => {}
                Err(error) => result = Err(error),
            }
            seq = seq.max(last + 1);
        }
        result
    }

    /// Of events in order it reads only the first ones: their times go back by no more than clocks may differ.
    fn has_older(&self, seqs: RangeInclusive<u64>, are_in_order: bool, time_ms: u64) -> Result<bool, HistoryError> {
        let (mut seq, last) = seqs.into_inner();
        let ConversationKey { app, conversation } = self.key;
        while seq <= last {
            let page = self.history.events(app, conversation, seq, PAGE, usize::MAX)?.events;
            for shown in page.iter().filter(|shown| shown.event.seq <= last) {
                if are_in_order && shown.event.time_ms.saturating_sub(limits::CLOCK_APART_MS) >= time_ms {
                    return Ok(false);
                }
                if shown.event.time_ms < time_ms && matches!(shown.event.event, Event::Message { .. }) {
                    return Ok(true);
                }
            }
            seq = page.last().map_or(u64::MAX, |shown| shown.event.seq + 1);
        }
        Ok(false)
    }
}

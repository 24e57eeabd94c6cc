//! The user's acts in conversations other than messages: earlier versions and edits, reactions, and changes of groups.

use chat::event::Event;
use chat::ids::UserId;
use chat::wire::EventContent;
use serde_json::{Value, json};

use super::steps::to_json_lines;
use super::tables::{TableEntry, TablePages};
use super::writer::{ArchiveAborted, ArchiveWriter, NumberedFile};
use crate::messaging::history::{EventEncoder, HistoryError, ShownEvent, Viewer};
use crate::people::language::Language;

/// The lines that one event adds.
pub(super) fn in_event(
    encoder: &EventEncoder,
    shown: &ShownEvent,
    user: &UserId,
    viewer: &Viewer<'_>,
) -> Result<Vec<Value>, HistoryError> {
    let Event::Message { author, .. } = &shown.event.event else {
        let is_own = shown.event.event.actor() == Some(user);
        return Ok(if is_own { vec![json!(encoder.show(shown, viewer)?)] } else { Vec::new() });
    };
    let mut lines = Vec::new();
    if shown.annotation().is_none() || author != user && !shown.is_imported {
        return Ok(lines);
    }
    let event = encoder.show(shown, viewer)?;
    let EventContent::Message { body: Some(_), edited_seq, reactions, .. } = &event.content else { return Ok(lines) };
    if author == user && edited_seq.is_some() {
        lines.push(json!(encoder.open(&shown.event)?));
    }
    // Imported reactions have no events.
    for own in reactions.iter().filter(|reaction| reaction.mine && shown.is_imported) {
        lines.push(json!({ "conversation": event.conversation, "event": "reacted", "target": event.seq, "reaction": own.reaction }));
    }
    Ok(lines)
}

pub(super) struct ActWriter {
    file: NumberedFile,
    pages: TablePages,
}

impl ActWriter {
    pub(super) fn new(language: Language) -> Self {
        Self {
            file: NumberedFile::new("acts", "ndjson"),
            pages: TablePages::new("acts", "Edits, reactions and other acts", language),
        }
    }

    /// `title` is that of the conversation.
    pub(super) async fn add(
        &mut self,
        archive: &mut ArchiveWriter,
        title: &str,
        lines: &[Value],
    ) -> Result<(), ArchiveAborted> {
        self.file.add(archive, to_json_lines(lines)).await?;
        let row = |line: &Value| {
            let texts = [&line["body"]["text"], &line["reaction"], &line["name"], &line["nickname"], &line["change"]];
            let text = texts.into_iter().find(|text| !text.is_null());
            json!({ "time_ms": line["time_ms"], "item": line["event"], "text": [text], "conversation": title })
        };
        self.pages.add(archive, &lines.iter().map(row).collect::<Vec<_>>()).await
    }

    pub(super) async fn finish(mut self, archive: &mut ArchiveWriter) -> Result<TableEntry, ArchiveAborted> {
        self.file.flush(archive).await?;
        self.pages.finish(archive).await
    }
}

//! The user's scheduled messages and reminders in an archive. Saved messages are among the notes to oneself.

use chat::limits;
use chat::state::query;
use chat::wire::LaterItem;
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use serde_json::{Value, json};

use super::names::FileNames;
use super::steps::{SentFile, to_json_lines};
use super::tables::{TableEntry, TablePages};
use super::writer::{ArchiveAborted, ArchiveWriter};
use super::{Archives, CopyOrder};
use crate::people::later::LaterContent;

const TITLE: &str = "Scheduled messages and reminders";

/// Writes the items, with the files of their messages. Returns their page.
pub(super) async fn write(
    archives: &Archives,
    order: &CopyOrder,
    archive: &mut ArchiveWriter,
    names: &mut FileNames,
) -> Result<TableEntry, ArchiveAborted> {
    let Identity { app, user } = &order.identity;
    let home = archives.cluster.home_shard(app, user);
    let all = limits::LATER_ITEMS as usize;
    let page = read_fresh(&archives.cluster, home, |view| query::later_items(view, app, user, None, all)).await;
    let mut lines = Vec::new();
    let mut rows = Vec::new();
    for (id, stored) in page.map_err(|_| ArchiveAborted::Data)?.items {
        let Some(content) = LaterContent::open(&archives.texts, &order.identity, id, &stored) else { continue };
        let keys = content.files.clone();
        let item = content.into_item(id, stored.stage, stored.from_backend);
        let mut line = json!(item);
        if let Some(message) = &item.message
            && let Some(sent) = SentFile::of(&message.body, keys, unix_ms())
        {
            line["archived_file"] = sent.write(archives, archive, names, "").await?.into();
        }
        lines.push(line);
        rows.push(row(&order.identity, &item));
    }
    let path = archive.data_path("later.ndjson");
    archive.add_file(&path, to_json_lines(&lines)).await?;
    let mut pages = TablePages::new("later", TITLE, order.language);
    pages.add(archive, &rows).await?;
    pages.finish(archive).await
}

/// What people read of an item.
fn row(owner: &Identity, item: &LaterItem) -> Value {
    let mut row = json!({ "time_ms": item.when.at_ms, "state": item.state });
    if let Some(message) = &item.message {
        let body = json!(message.body);
        row["item"] = "scheduled message".into();
        row["conversation"] = json!(message.to.conversation(&owner.user));
        row["name"] = body["name"].clone();
        row["text"] = body["text"].clone();
    }
    if let Some(reminder) = &item.reminder {
        row["item"] = "reminder".into();
        row["conversation"] = json!(reminder.conversation);
        row["text"] = json!(reminder.note);
    }
    row
}

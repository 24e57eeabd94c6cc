//! The pictures that a user has uploaded, as files of an archive.

use std::sync::Arc;

use chat::ids::ConversationId;
use chat::state::{pictures, query};
use node_auth::Identity;
use storage::TextKind;

use super::Archives;
use super::steps::blocking;
use super::writer::{ArchiveAborted, ArchiveWriter};
use crate::messaging::history::HistoryError;

/// Writes the picture of a `data:` URL, and returns its path: `stem` with an extension.
pub(super) async fn write(
    archive: &mut ArchiveWriter,
    stem: &str,
    url: &str,
) -> Result<Option<String>, ArchiveAborted> {
    let Ok((media_type, bytes)) = node_base::picture::read(url) else { return Ok(None) };
    let path = format!("{stem}.{}", media_type.trim_start_matches("image/"));
    archive.add_file(&path, bytes).await?;
    Ok(Some(path))
}

pub(super) async fn write_own(
    archives: &Arc<Archives>,
    identity: &Identity,
    archive: &mut ArchiveWriter,
) -> Result<(), ArchiveAborted> {
    let url = blocking(archives, identity, |archives, Identity { app, user }| {
        let home = archives.cluster.view(archives.cluster.home_shard(app, user)).ok_or(HistoryError::NoShard)?;
        Ok(archives.texts.user_picture(&home, app, user)?)
    });
    write(archive, "pictures/profile", &url.await?.unwrap_or_default()).await.map(drop)
}

/// Includes groups that the user has left.
pub(super) async fn write_of_groups(
    archives: &Arc<Archives>,
    identity: &Identity,
    archive: &mut ArchiveWriter,
) -> Result<(), ArchiveAborted> {
    let known = blocking(archives, identity, |archives, Identity { app, user }| {
        let home = archives.cluster.view(archives.cluster.home_shard(app, user)).ok_or(HistoryError::NoShard)?;
        Ok(query::known_conversations(&home, app, user)?)
    });
    for conversation in known.await? {
        let ConversationId::Group(group) = conversation else { continue };
        let url = blocking(archives, identity, move |archives, Identity { app, user }| {
            let view = archives.cluster.view(archives.cluster.conversation_shard(app, &conversation));
            let stored = pictures::of_group(&view.ok_or(HistoryError::NoShard)?, app, &conversation)?;
            let own = stored.filter(|stored| stored.by == *user).map(|stored| stored.picture).unwrap_or_default();
            Ok(archives.texts.open(app, user, TextKind::Picture(Some(&conversation)), &own))
        });
        let stem = format!("pictures/group-{}", group.0);
        write(archive, &stem, &url.await?).await?;
    }
    Ok(())
}

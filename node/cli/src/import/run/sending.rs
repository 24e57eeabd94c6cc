//! Sends parts. Those of one conversation go through the same lane, one after the other. The files of the next ones are
//! uploaded meanwhile.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

use chat::ids::ClientMsgId;
use futures_util::future::try_join_all;
use node_control::imports::{HistoryPart, PartLine};
use node_interchange::CheckedFile;
use tokio::sync::mpsc;
use tokio::task::{JoinHandle, JoinSet};

use super::core::CollectedPart;
use super::interrupted;
use super::requests::{ImportTarget, to_json};
use super::uploads::FileUploader;
use crate::CommandFailure;

/// Conversations that are written at once, and the parts that are prepared for each lane.
const LANES: usize = 4;
const PREPARED: usize = 2;

/// The conversation as it stands in a path, and the body of the request.
type PreparedPart = Result<(String, Vec<u8>), CommandFailure>;

pub(super) struct PartSender {
    target: Arc<ImportTarget>,
    uploader: Arc<FileUploader>,
    lanes: Vec<mpsc::Sender<JoinHandle<PreparedPart>>>,
    running: JoinSet<Result<(), CommandFailure>>,
    hasher: RandomState,
}

impl PartSender {
    pub(super) fn start(target: Arc<ImportTarget>) -> Self {
        let mut running = JoinSet::new();
        let mut lanes = Vec::new();
        for _ in 0..LANES {
            let (lane, parts) = mpsc::channel(PREPARED);
            running.spawn(write_parts(target.clone(), parts));
            lanes.push(lane);
        }
        let uploader = Arc::new(FileUploader::new(target.clone()));
        Self { target, uploader, lanes, running, hasher: RandomState::new() }
    }

    /// Waits until the part's lane has room. Fails if any earlier part has failed.
    pub(super) async fn send(&mut self, part: CollectedPart) -> Result<(), CommandFailure> {
        let lane = &self.lanes[(self.hasher.hash_one(&part.conversation) % LANES as u64) as usize];
        tokio::select! {
            biased;
            // A lane only ends early with an error.
            Some(ended) = self.running.join_next() => ended.map_err(interrupted)?,
            Ok(place) = lane.reserve() => {
                place.send(tokio::spawn(prepare(self.target.clone(), self.uploader.clone(), part)));
                Ok(())
            }
        }
    }

    /// Waits until all parts are written.
    pub(super) async fn finish(mut self) -> Result<(), CommandFailure> {
        self.lanes.clear();
        while let Some(ended) = self.running.join_next().await {
            ended.map_err(interrupted)??;
        }
        Ok(())
    }
}

async fn write_parts(
    target: Arc<ImportTarget>,
    mut parts: mpsc::Receiver<JoinHandle<PreparedPart>>,
) -> Result<(), CommandFailure> {
    while let Some(prepared) = parts.recv().await {
        let (conversation, body) = prepared.await.map_err(interrupted)??;
        let written = target.send(target.admin.import_history(&target.app, &conversation, &body)).await?;
        target.count(|counts| *counts += written);
    }
    Ok(())
}

/// Uploads the files of those messages that the cluster does not have.
async fn prepare(target: Arc<ImportTarget>, uploader: Arc<FileUploader>, part: CollectedPart) -> PreparedPart {
    let CollectedPart { conversation, lines, mut files, .. } = part;
    let conversation = conversation.to_string();
    if !files.is_empty() {
        let asked = to_json(&messages_with_files(&lines, &files));
        let wanted = target.send(target.admin.wanted_files(&target.app, &conversation, &asked)).await?;
        files.retain(|(message, _)| wanted.messages.contains(message));
    }
    let mut uploads = Vec::new();
    for (_, file) in &files {
        uploads.push(uploader.address(file));
    }
    let addresses = try_join_all(uploads).await?;
    let files = files.iter().zip(addresses).filter_map(|((_, file), address)| Some((file.id, address?))).collect();
    Ok((conversation, to_json(&HistoryPart { lines, files })))
}

fn messages_with_files(lines: &[PartLine], files: &[(ClientMsgId, CheckedFile)]) -> HistoryPart {
    let has_file = |id: ClientMsgId| files.iter().any(|(message, _)| *message == id);
    let lines = lines.iter().filter(|line| matches!(line, PartLine::Message(message) if has_file(message.id)));
    HistoryPart { lines: lines.cloned().collect(), files: BTreeMap::new() }
}

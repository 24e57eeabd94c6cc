//! The files of unsent messages. The shell uploads them, a few at once and the oldest first.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Views;
use super::outbox::Unsent;
use crate::command::UploadNews;
use crate::json::merged;
use crate::output::ViewEffect;

const UPLOADS_AT_ONCE: usize = 3;
/// Uploaded files whose messages wait. With their thumbnails they must be fewer than the 100 that the service keeps.
const UPLOADS_AHEAD: usize = 40;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Upload {
    /// What the shell has said of the file at first, and since.
    source: Value,
    state: Value,
    pub(super) is_done: bool,
    /// The service has lost the file once.
    is_repeated: bool,
    #[serde(skip)]
    is_running: bool,
    #[serde(skip)]
    pub(super) progress: f64,
}

impl Upload {
    pub(super) fn new(source: Value) -> Self {
        Self { source, state: json!({}), ..Self::default() }
    }

    pub(super) fn renewed(self) -> Self {
        Self { is_repeated: false, ..self }
    }

    pub(super) fn for_shell(&self) -> Value {
        merged(self.source.clone(), self.state.clone())
    }
}

impl Views {
    /// The `upload` of each message that may still need its file.
    pub fn upload_sources(&self) -> impl Iterator<Item = &Value> {
        let unsent = self.outbox.pending.iter().filter(|pending| pending.seq.is_none());
        unsent.filter_map(|pending| Some(&pending.unsent.upload.as_ref()?.source))
    }

    pub(super) fn start_uploads(&mut self) {
        let waiting =
            self.outbox.pending.iter().filter(|pending| pending.seq.is_none() && pending.unsent.error.is_none());
        let uploads = waiting.filter_map(|pending| pending.unsent.upload.as_ref());
        let running = uploads.clone().filter(|upload| upload.is_running).count();
        let is_far_ahead = uploads.filter(|upload| upload.is_done).count() >= UPLOADS_AHEAD;
        // One always runs, because the others may be waiting for it.
        let mut free = if is_far_ahead { 1 } else { UPLOADS_AT_ONCE }.saturating_sub(running);
        for pending in self.outbox.pending.iter_mut().filter(|pending| self.online && pending.lacks_file()) {
            let Unsent { id, conversation, frame, upload: Some(upload), .. } = &mut pending.unsent else { continue };
            if free > 0 && !upload.is_running {
                free -= 1;
                upload.is_running = true;
                self.effects.push(ViewEffect::Upload {
                    id: id.clone(),
                    conversation: conversation.clone(),
                    body: frame["body"].clone(),
                    upload: upload.for_shell(),
                });
            }
        }
    }

    /// Takes news of a [`ViewEffect::Upload`].
    pub fn upload_moved(&mut self, id: &str, news: UploadNews, now_ms: u64) {
        self.set_time(now_ms);
        let Some(index) = self.unsent_index(id) else { return };
        let slot = self.outbox.pending[index].slot;
        let Unsent { frame, upload, .. } = &mut self.outbox.pending[index].unsent;
        let Some(upload) = upload.as_mut().filter(|upload| upload.is_running) else { return };
        match news {
            UploadNews::Progress(progress) => {
                upload.progress = progress;
                return self.outbox_changed(slot);
            }
            UploadNews::State(state) => upload.state = merged(upload.state.take(), state),
            UploadNews::Done(fields) => {
                upload.is_running = false;
                upload.is_done = true;
                frame["body"] = merged(frame["body"].take(), fields);
            }
            UploadNews::Failed(error) => {
                upload.is_running = false;
                self.fail_message(index, error);
            }
        }
        self.save_unsent(index);
        self.send_next(slot);
        self.start_uploads();
    }

    /// The service no longer has the message's file. Returns whether it is uploaded once more.
    pub(super) fn upload_again(&mut self, index: usize) -> bool {
        let Unsent { frame, upload, tried_ms, .. } = &mut self.outbox.pending[index].unsent;
        let Some(upload) = upload.as_mut().filter(|upload| !upload.is_repeated) else { return false };
        *upload = Upload { is_repeated: true, ..Upload::new(upload.source.take()) };
        *tried_ms = None;
        frame["body"] = merged(frame["body"].take(), json!({"file": null, "thumbnail": null}));
        self.save_unsent(index);
        self.start_uploads();
        true
    }
}

//! Brings the files of messages to the service by tus 1.0, however often the connection breaks (docs/build/files.md).

use std::collections::{BTreeMap, VecDeque};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use campanile_core::backoff::Backoff;
use campanile_views::UploadNews;
use protocol::text::check_file_name;
use serde_json::{Value, json};

use crate::asks::{Asker, Asks};
use crate::error::{ChatError, invalid_input};
use crate::files::{ChosenFile, FileSystem, unreadable};
use crate::input::{text, without_nulls};
use crate::metadata::Blank;
use crate::shell::{NEVER, Shell};

/// Many proxies refuse larger bodies.
const PIECE_BYTES: u64 = 1 << 20;
/// Pieces shrink to this while they take too long.
const SMALL_PIECE_BYTES: u64 = 1 << 16;
const HTTP_MS: u64 = 60_000;
const FIRST_PAUSE_MS: u64 = 500;
const LONGEST_PAUSE_MS: u64 = 30_000;
/// Addresses of one upload that the service may lose.
const LOSSES: u32 = 3;
/// Other pictures are sent as plain files, because browsers do not show them.
const IMAGE_TYPES: [&str; 5] = ["jpeg", "png", "gif", "webp", "avif"];

/// Turns a `LocalFile` into the body of its message, and into what the outbox keeps for the upload.
pub(crate) fn body_and_upload(file: &Value, id: &str, disk: &dyn FileSystem) -> Result<(Value, Value), ChatError> {
    let thumbnail = ChosenFile::new(&file["thumbnail"], &format!("{id}-thumbnail"), disk).ok();
    let upload = json!({"file": ChosenFile::new(file, id, disk)?, "thumbnail": thumbnail});
    check_file_name(text(file, "name")).map_err(|why| invalid_input(format!("name: {why}")))?;
    let mime = text(file, "type").split(';').next().filter(|mime| mime.contains('/'));
    let mime = mime.unwrap_or("application/octet-stream").trim().to_ascii_lowercase();
    let kind = match mime.split_once('/') {
        Some(("image", format)) if IMAGE_TYPES.contains(&format) => "image",
        Some((kind @ ("audio" | "video"), _)) => kind,
        _ => "file",
    };
    let mut body = json!({"kind": file["kind"].as_str().unwrap_or(kind), "type": mime});
    for name in ["name", "size", "width", "height", "preview"] {
        body[name] = file[name].clone();
    }
    body["duration_ms"] = file["duration"].clone();
    body["text"] = json!(file["text"].as_str().filter(|caption| !caption.trim().is_empty()));
    Ok((without_nulls(body), upload))
}

#[derive(Clone, Copy, PartialEq)]
enum Stage {
    Ready { at_ms: u64 },
    Asking { id: u64 },
    Sending { id: u64, deadline_ms: u64 },
}

struct Upload {
    message: String,
    /// Under `file` and `thumbnail`: a [`ChosenFile`], and the `address` once it is known.
    parts: Value,
    /// The part that is on its way. The file is first, because the service may refuse it.
    part: &'static str,
    /// How much of the part has arrived. After a failure only the service knows.
    offset: Option<u64>,
    /// The part's metadata, once the first piece is read.
    blanks: Option<Vec<Blank>>,
    stage: Stage,
    piece_bytes: u64,
    backoff: Backoff,
    losses: u32,
}

impl Upload {
    fn size(&self) -> u64 {
        self.parts[self.part]["size"].as_u64().unwrap_or(0)
    }

    fn pause(&mut self, at_least_ms: u64, shell: &mut Shell) {
        self.offset = None;
        let pause_ms = self.backoff.after_failure(shell.random.draw()).max(at_least_ms);
        self.stage = Stage::Ready { at_ms: shell.now_ms + pause_ms };
    }

    fn read_piece(&mut self, offset: u64, disk: &dyn FileSystem) -> std::io::Result<Vec<u8>> {
        let file: ChosenFile = serde_json::from_value(self.parts[self.part].clone())?;
        let length = self.piece_bytes.min(self.size() - offset);
        let blanks = self.blanks.take().map_or_else(|| file.find_metadata(disk), Ok)?;
        file.read(offset, length, self.blanks.insert(blanks), disk)
    }

    fn proceed(&mut self, base: &str, asks: &mut Asks, shell: &mut Shell) -> Result<(), ChatError> {
        let id = shell.take_id();
        let part = &self.parts[self.part];
        let Some(address) = part["address"].as_str() else {
            self.stage = Stage::Asking { id };
            asks.push(Asker::Upload { id }, json!({"type": "upload", "size": self.size()}), shell);
            return Ok(());
        };
        let mut request = http(id, if self.offset.is_some() { "PATCH" } else { "HEAD" }, base, address);
        if let Some(offset) = self.offset {
            request["headers"]["Upload-Offset"] = json!(offset.to_string());
            request["headers"]["Content-Type"] = json!("application/offset+octet-stream");
            let piece = self.read_piece(offset, &*shell.disk).map_err(unreadable)?;
            request["body"] = json!(STANDARD.encode(piece));
        }
        self.stage = Stage::Sending { id, deadline_ms: shell.now_ms + HTTP_MS };
        shell.effects.push(request);
        Ok(())
    }

    fn on_address(&mut self, answer: &Value, shell: &mut Shell) -> Option<UploadNews> {
        if answer["retryable"] == true {
            self.pause(LONGEST_PAUSE_MS, shell);
            return None;
        }
        if answer["type"] == "error" {
            return Some(self.failed(ChatError::of(answer)));
        }
        self.parts[self.part]["address"] = answer["url"].clone();
        self.offset = Some(0);
        Some(UploadNews::State(self.parts.clone()))
    }

    fn on_http(&mut self, status: u16, headers: &BTreeMap<String, String>, shell: &mut Shell) -> Option<UploadNews> {
        let number = |wanted: &str| {
            headers.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted))?.1.trim().parse::<u64>().ok()
        };
        match (status, number("upload-offset")) {
            (200..300, Some(offset)) if offset >= self.size() || Some(offset) > self.offset => {
                return self.arrived(offset);
            }
            (404 | 410, _) if self.losses < LOSSES => {
                self.losses += 1;
                self.parts[self.part]["address"] = Value::Null;
            }
            (0 | 200..300 | 408 | 409 | 423 | 425 | 429 | 460 | 500.., _) => {
                self.pause(number("retry-after").unwrap_or(0).min(3_600) * 1_000, shell);
            }
            _ => {
                let message = format!("This file was refused ({status}).");
                return Some(self.failed(ChatError::new("file_refused", 0, message)));
            }
        }
        None
    }

    fn arrived(&mut self, offset: u64) -> Option<UploadNews> {
        // Only a piece that has arrived shows that the way is free again.
        if self.offset.replace(offset).is_some() {
            self.backoff.reset();
        }
        if offset < self.size() {
            return (self.part == "file").then(|| UploadNews::Progress(offset as f64 / self.size() as f64));
        }
        if self.part == "thumbnail" || self.parts["thumbnail"].is_null() {
            return Some(self.done());
        }
        self.part = "thumbnail";
        self.blanks = None;
        self.offset = None;
        Some(UploadNews::Progress(1.0))
    }

    /// A message leaves without its thumbnail rather than not at all.
    fn failed(&mut self, error: ChatError) -> UploadNews {
        self.parts["thumbnail"] = Value::Null;
        if self.part == "file" { UploadNews::Failed(error) } else { self.done() }
    }

    fn done(&self) -> UploadNews {
        let addresses = json!({"file": self.parts["file"]["address"], "thumbnail": self.parts["thumbnail"]["address"]});
        UploadNews::Done(without_nulls(addresses))
    }

    fn cancel(&self, shell: &mut Shell) {
        if let Stage::Sending { id, .. } = self.stage {
            shell.effects.push(json!({"type": "cancel_http", "id": id}));
        }
    }
}

fn http(id: u64, method: &str, base: &str, address: &str) -> Value {
    let url = format!("{base}{address}");
    json!({"type": "http", "id": id, "method": method, "url": url, "headers": {"Tus-Resumable": "1.0.0"}})
}

/// The views start only a few uploads at once.
#[derive(Default)]
pub(crate) struct Uploads {
    running: Vec<Upload>,
    /// For the views, by the id of the message.
    pub(crate) news: VecDeque<(String, UploadNews)>,
}

impl Uploads {
    pub(crate) fn start(&mut self, message: String, parts: Value) {
        self.running.push(Upload {
            message,
            parts,
            part: "file",
            offset: None,
            blanks: None,
            stage: Stage::Ready { at_ms: 0 },
            piece_bytes: PIECE_BYTES,
            backoff: Backoff::new(FIRST_PAUSE_MS, LONGEST_PAUSE_MS),
            losses: 0,
        });
    }

    /// The message was discarded. If the service does not hear of it, it deletes the bytes after a day.
    pub(crate) fn stop(&mut self, message: &str, parts: &Value, base: &str, shell: &mut Shell) {
        self.running.extract_if(.., |upload| upload.message == message).for_each(|upload| upload.cancel(shell));
        for address in ["file", "thumbnail"].iter().filter_map(|part| parts[part]["address"].as_str()) {
            let request = http(shell.take_id(), "DELETE", base, address);
            shell.effects.push(request);
        }
    }

    pub(crate) fn stop_all(&mut self, shell: &mut Shell) {
        std::mem::take(self).running.iter().for_each(|upload| upload.cancel(shell));
    }

    /// Requests to the last node may hang, and pauses are over: all go on with the node that answers now.
    pub(crate) fn up(&mut self, shell: &mut Shell) {
        for upload in self.running.iter_mut().filter(|upload| !matches!(upload.stage, Stage::Asking { .. })) {
            upload.cancel(shell);
            upload.offset = None;
            upload.stage = Stage::Ready { at_ms: 0 };
        }
    }

    /// Makes the requests that are due. Only for a client that is online.
    pub(crate) fn proceed(&mut self, base: &str, asks: &mut Asks, shell: &mut Shell) {
        self.running.retain_mut(|upload| {
            match upload.stage {
                Stage::Ready { at_ms } if at_ms <= shell.now_ms => {
                    if let Err(error) = upload.proceed(base, asks, shell) {
                        self.news.push_back((upload.message.clone(), upload.failed(error)));
                        return false;
                    }
                }
                Stage::Sending { deadline_ms, .. } if deadline_ms <= shell.now_ms => {
                    upload.cancel(shell);
                    upload.piece_bytes = SMALL_PIECE_BYTES.max(upload.piece_bytes / 4);
                    upload.pause(0, shell);
                }
                _ => {}
            }
            true
        });
    }

    pub(crate) fn wake_ms(&self) -> u64 {
        // What `proceed` has found comes after the commit, and so needs another step.
        if !self.news.is_empty() {
            return 0;
        }
        let due_ms = |upload: &Upload| match upload.stage {
            Stage::Ready { at_ms } | Stage::Sending { deadline_ms: at_ms, .. } => at_ms,
            Stage::Asking { .. } => NEVER,
        };
        self.running.iter().map(due_ms).min().unwrap_or(NEVER)
    }

    pub(crate) fn on_address(&mut self, id: u64, answer: &Value, shell: &mut Shell) {
        self.answered(id, |upload| upload.on_address(answer, shell));
    }

    pub(crate) fn on_http(&mut self, id: u64, status: u16, headers: &BTreeMap<String, String>, shell: &mut Shell) {
        self.answered(id, |upload| upload.on_http(status, headers, shell));
    }

    fn answered(&mut self, request: u64, decide: impl FnOnce(&mut Upload) -> Option<UploadNews>) {
        let waits =
            |upload: &Upload| matches!(upload.stage, Stage::Asking { id } | Stage::Sending { id, .. } if id == request);
        let Some(place) = self.running.iter().position(waits) else { return };
        let upload = &mut self.running[place];
        upload.stage = Stage::Ready { at_ms: 0 };
        let Some(news) = decide(upload) else { return };
        let message = upload.message.clone();
        if matches!(news, UploadNews::Done(_) | UploadNews::Failed(_)) {
            self.running.remove(place);
        }
        self.news.push_back((message, news));
    }
}

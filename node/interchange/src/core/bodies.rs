//! Makes the bodies of messages from their texts and files.

use std::path::PathBuf;

use chat::body::{check_body, tidy_body};
use chat::limits;
use chat::wire::{Attachment, Body};

use super::{LineChecker, LineRefusal, check_id, texts};
use crate::checked::{CheckedFile, CheckedLine};
use crate::lines::{FileLine, MessageLine};

/// A longer text is a message of its own before the files. JSON may double it, and the body must still fit.
const CAPTION_BYTES: usize = 12 * 1024;
/// Pictures that browsers show. Others are offered for download.
const PICTURES: [&str; 5] = ["image/png", "image/jpeg", "image/gif", "image/webp", "image/avif"];

/// What lies at the path of a file line.
pub(crate) enum FoundFile {
    Found { path: PathBuf, size: u64 },
    Missing,
    Outside,
    Skipped,
}

pub(super) struct DefinedFile {
    /// Its field `file` is empty if the file cannot be imported.
    attachment: Attachment,
    /// Present until a message has the file.
    unused: Option<CheckedFile>,
}

impl LineChecker {
    pub(super) fn file(&mut self, line: FileLine, find: impl FnOnce(&str) -> FoundFile) -> Result<(), LineRefusal> {
        check_id(&line.id)?;
        if self.files.contains_key(&line.id) {
            return Err(LineRefusal::repeated(&line.id));
        }
        let names = [line.name.as_str(), line.path.rsplit(['/', '\\']).next().unwrap_or_default(), "file"];
        let name =
            names.iter().map(|name| texts::fit_line(name, limits::FILE_NAME_BYTES)).find(|name| !name.is_empty());
        let name = name.unwrap_or_default();
        let media_type = texts::media_type(&line.media_type, &name);
        let mut attachment =
            Attachment { name, media_type, width: line.width, height: line.height, ..Attachment::default() };
        let found = match find(&line.path) {
            FoundFile::Skipped => {
                self.note("the conversion skipped the file, so its messages have only its name", &attachment.name);
                self.files.insert(line.id, DefinedFile { attachment, unused: None });
                return Ok(());
            }
            FoundFile::Missing => Err("the file is missing, so its messages have only its name"),
            FoundFile::Outside => Err("the path leads out of the folder, so its messages have only the file's name"),
            FoundFile::Found { size, .. } if size > limits::FILE_BYTES_MAX => {
                Err("the file is larger than 16 GiB, so its messages have only its name")
            }
            FoundFile::Found { path, size } => Ok(CheckedFile { id: self.ids.file(&line.id), path, size }),
        };
        if let Ok(file) = &found {
            attachment.file = file.id.to_string();
            attachment.size = file.size;
        }
        // A converter's paths are hashes, by which nobody knows a file.
        let detail = format!("{} ({})", attachment.name, line.path);
        let result = found.as_ref().map(drop).map_err(|reason| LineRefusal::fault(reason, detail));
        self.files.insert(line.id, DefinedFile { attachment, unused: found.ok() });
        result
    }

    /// Returns at least one valid body, and gives out the files that they are the first to have.
    pub(super) fn bodies(&mut self, line: &mut MessageLine) -> Result<Vec<Body>, LineRefusal> {
        let mut used = Vec::new();
        let bodies = match line.body.take() {
            Some(_) if !line.text.is_empty() || !line.files.is_empty() => {
                return Err(LineRefusal::fault("a message has either body, or text and files", line.id.as_str()));
            }
            Some(mut body) => {
                tidy_body(&mut body);
                self.attach(&mut body, &mut used);
                check_body(&body).map_err(|error| LineRefusal::fault("the body is not valid", error.to_string()))?;
                vec![body]
            }
            None => self.plain_bodies(line, &mut used),
        };
        if bodies.is_empty() {
            return Err(LineRefusal::fault("the message is empty", line.id.as_str()));
        }
        let first_uses = used.iter().filter_map(|id| self.files.get_mut(id)?.unused.take());
        self.checked.extend(first_uses.map(CheckedLine::File));
        Ok(bodies)
    }

    fn plain_bodies(&mut self, line: &mut MessageLine, used: &mut Vec<String>) -> Vec<Body> {
        if texts::remove_controls(&mut line.text) {
            self.note("a text is shortened, or loses control characters", "text");
        }
        let mut parts = texts::split_text(&line.text);
        let is_caption = !line.files.is_empty() && line.text.len() <= CAPTION_BYTES;
        let mut caption = if is_caption { parts.pop() } else { None };
        let mut bodies: Vec<Body> = parts.into_iter().map(|text| Body::Text { text }).collect();
        for id in &line.files {
            let unknown = || Attachment { name: texts::fit_line(id, limits::FILE_NAME_BYTES), ..Attachment::default() };
            let about = self.files.get(id).map_or_else(unknown, |file| file.attachment.clone());
            let mut body = body_of(Attachment { file: id.clone(), text: caption.take().unwrap_or_default(), ..about });
            self.attach(&mut body, used);
            bodies.push(body);
        }
        if bodies.len() > 1 {
            self.note("a long text, or a message with several files, becomes several messages", &line.id);
        }
        bodies
    }

    /// Replaces the source's ids of files. A file that cannot be imported becomes a text with its name. The parser's
    /// limit of nesting bounds the recursion.
    fn attach(&mut self, body: &mut Body, used: &mut Vec<String>) {
        if let Body::Merged { items, .. } = body {
            return items.iter_mut().for_each(|item| self.attach(&mut item.body, used));
        }
        let Some(attachment) = body.attachment_mut() else { return };
        let Some((file, size)) = self.use_file(&attachment.file, used) else {
            let text = format!("{}\n📎 {}", attachment.text, attachment.name).trim_start().to_owned();
            *body = Body::Text { text };
            return;
        };
        attachment.file = file;
        attachment.size = size;
        attachment.thumbnail = attachment.thumbnail.take().and_then(|id| Some(self.use_file(&id, used)?.0));
    }

    /// Returns the file's new id and its size.
    fn use_file(&mut self, id: &str, used: &mut Vec<String>) -> Option<(String, u64)> {
        let Some(DefinedFile { attachment, .. }) = self.files.get(id) else {
            self.note("no earlier line defines a file, so the message has only its name", id);
            return None;
        };
        used.push(id.to_owned());
        (!attachment.file.is_empty()).then(|| (attachment.file.clone(), attachment.size))
    }
}

fn body_of(attachment: Attachment) -> Body {
    let attachment = Box::new(attachment);
    match attachment.media_type.to_ascii_lowercase() {
        kind if PICTURES.contains(&kind.as_str()) => Body::Image(attachment),
        kind if kind.starts_with("audio/") => Body::Audio(attachment),
        kind if kind.starts_with("video/") => Body::Video(attachment),
        _ => Body::File(attachment),
    }
}

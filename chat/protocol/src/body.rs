//! Converts message bodies to the bytes that are sealed and back, and checks bodies that clients send.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::call::CallMode;
use crate::poll::{PollRefused, PollRules};
use crate::text::{self, TextError};
use crate::wire::{Attachment, Body};
use crate::{limits, metadata};

/// The kind of body that a message's sealed bytes hold. The number is stored; new kinds go last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BodyKind {
    Text,
    /// An IRC-style `/me` action: a text about its author.
    Action,
    /// For this and the following kinds, except calls, the plain bytes are the body's JSON.
    Custom,
    Location,
    Contact,
    Merged,
    /// Feature level 5. The body, or a message merged into it, has files: see [`StoredFiles`].
    File,
    /// Feature level 5.
    Buttons,
    /// Feature level 5.
    Pressed,
    /// Feature level 6. The rules are here because the kind goes wherever a sealed body goes: ADR 115.
    Poll(PollRules),
    /// Feature level 7. Its plain bytes are a text. No [`Body`] has this kind, so only `start_call` makes a call.
    Call(CallMode),
}

impl BodyKind {
    pub fn is_call(self) -> bool {
        matches!(self, Self::Call(_))
    }

    pub fn is_poll(self) -> bool {
        matches!(self, Self::Poll(_))
    }
}

/// The key of a file. It is stored in the sealed body and nowhere else: recall, expiry, retention and erasure of the
/// body also remove access to the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileKey {
    pub id: Uuid,
    /// Seals the parts of the file.
    #[serde(with = "as_hex")]
    pub key: [u8; 32],
    /// Size in bytes before sealing.
    pub size: u64,
}

/// Writes a key as a hexadecimal string. A JSON list of 32 numbers would be three times as long.
mod as_hex {
    use serde::de::{Deserialize, Deserializer, Error};
    use serde::{Serialize, Serializer};

    pub(super) fn serialize<S: Serializer>(key: &[u8; 32], serializer: S) -> Result<S::Ok, S::Error> {
        blake3::Hash::from_bytes(*key).to_hex().as_str().serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<[u8; 32], D::Error> {
        let text = String::deserialize(deserializer)?;
        blake3::Hash::from_hex(text).map(|hash| *hash.as_bytes()).map_err(D::Error::custom)
    }
}

/// The sealed form of a body with files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct StoredFiles {
    body: Body,
    #[serde(default)]
    files: Vec<FileKey>,
}

/// The reason why opened bytes are not a message's body.
#[derive(Debug, thiserror::Error)]
pub enum BodyUnreadable {
    #[error("the opened body is not UTF-8")]
    NotUtf8(#[from] std::str::Utf8Error),
    #[error("the opened body is not the JSON of a body")]
    NotJson(#[from] serde_json::Error),
    #[error("the opened body is of another kind than {expected:?}")]
    OtherKind { expected: BodyKind },
}

/// The reason why a body may not be sent.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BodyRefused {
    #[error(transparent)]
    Text(#[from] TextError),
    #[error("{part}: {problem}")]
    Part { part: &'static str, problem: TextError },
    #[error("latitude: it must be between -90 and 90")]
    Latitude,
    #[error("type: it must be a media type such as image/jpeg")]
    MediaType,
    #[error("items: there are {len}, between 1 and {max} are allowed")]
    Items { len: usize, max: usize },
    #[error("it has {len} bytes as JSON, at most {max} are allowed")]
    TooLong { len: usize, max: usize },
    #[error(transparent)]
    Poll(#[from] PollRefused),
    #[error("it is nested more than {max} levels deep")]
    TooDeep { max: usize },
}

pub fn kind_of(body: &Body) -> BodyKind {
    match body {
        Body::Text { .. } => BodyKind::Text,
        Body::Action { .. } => BodyKind::Action,
        Body::Custom { .. } => BodyKind::Custom,
        Body::Location { .. } => BodyKind::Location,
        Body::Contact { .. } => BodyKind::Contact,
        Body::Merged { items, .. } if items.iter().any(|item| kind_of(&item.body) == BodyKind::File) => BodyKind::File,
        Body::Merged { .. } => BodyKind::Merged,
        Body::Buttons { .. } => BodyKind::Buttons,
        Body::Pressed { .. } => BodyKind::Pressed,
        Body::Poll(poll) => BodyKind::Poll(poll.rules()),
        Body::Image(_) | Body::Audio(_) | Body::Video(_) | Body::File(_) => BodyKind::File,
    }
}

/// Calls `each` for every file of the body, including files of merged messages.
pub fn for_each_file<E>(body: &mut Body, each: &mut impl FnMut(&mut Attachment) -> Result<(), E>) -> Result<(), E> {
    if let Body::Merged { items, .. } = body {
        return items.iter_mut().try_for_each(|item| for_each_file(&mut item.body, each));
    }
    body.attachment_mut().map_or(Ok(()), each)
}

/// Encodes a body together with the keys of its files.
pub fn plain_files(body: Body, files: Vec<FileKey>) -> Bytes {
    let stored = StoredFiles { body, files };
    serde_json::to_vec(&stored).expect("a body has only texts for keys, and no numbers that JSON has not").into()
}

/// Reads the file keys of an opened body of [`BodyKind::File`].
pub fn files_of(plain: &[u8]) -> Result<Vec<FileKey>, BodyUnreadable> {
    let StoredFiles { files, .. } = serde_json::from_slice(metadata::body_bytes(plain))?;
    Ok(files)
}

/// Encodes a body for sealing: the text itself, or the body's JSON.
pub fn plain_body(body: Body) -> (BodyKind, Bytes) {
    let kind = kind_of(&body);
    match body {
        Body::Text { text } | Body::Action { text } => (kind, text.into()),
        // The leader of the conversation looks up the file keys later.
        body if kind == BodyKind::File => (kind, plain_files(body, Vec::new())),
        other => (kind, json(&other).into()),
    }
}

impl CallMode {
    /// Encodes the message of a call for sealing. It opens as a text.
    pub fn plain_body(self) -> (BodyKind, Bytes) {
        (BodyKind::Call(self), self.title().into())
    }
}

/// Decodes a body from its opened bytes.
pub fn open_body(kind: BodyKind, plain: &[u8]) -> Result<Body, BodyUnreadable> {
    let plain = metadata::body_bytes(plain);
    let text = || std::str::from_utf8(plain).map(str::to_owned);
    match kind {
        BodyKind::Text | BodyKind::Call(_) => Ok(Body::Text { text: text()? }),
        BodyKind::Action => Ok(Body::Action { text: text()? }),
        expected => {
            let body = match expected {
                BodyKind::File => serde_json::from_slice::<StoredFiles>(plain)?.body,
                _ => serde_json::from_slice(plain)?,
            };
            if kind_of(&body) == expected { Ok(body) } else { Err(BodyUnreadable::OtherKind { expected }) }
        }
    }
}

/// Normalizes the line ends of the body's texts. Data of the app is not changed.
pub fn tidy_body(body: &mut Body) {
    match body {
        Body::Text { text } | Body::Buttons { text, .. } => text::tidy(text),
        Body::Merged { items, .. } => items.iter_mut().for_each(|item| tidy_body(&mut item.body)),
        Body::Image(attachment) | Body::Audio(attachment) | Body::Video(attachment) | Body::File(attachment) => {
            text::tidy(&mut attachment.text);
            text::tidy(&mut attachment.name);
        }
        Body::Action { .. } | Body::Custom { .. } | Body::Location { .. } | Body::Contact { .. } => {}
        Body::Pressed { .. } => {}
        Body::Poll(poll) => text::tidy(&mut poll.question),
    }
}

/// Checks that a client may send this body. [`text::check_message`] has the rules for texts; an action is a single
/// line.
pub fn check_body(body: &Body) -> Result<(), BodyRefused> {
    match body {
        Body::Text { .. } | Body::Action { .. } => check_parts(body),
        _ => {
            let len = json(body).len();
            let max = limits::BODY_BYTES;
            if len > max {
                return Err(BodyRefused::TooLong { len, max });
            }
            if depth(body) > limits::BODY_DEPTH {
                return Err(BodyRefused::TooDeep { max: limits::BODY_DEPTH });
            }
            check_parts(body)
        }
    }
}

/// The levels of objects and lists in the body's JSON.
fn depth(body: &Body) -> usize {
    match body {
        Body::Custom { data } => 1 + metadata::depth(data),
        Body::Merged { items, .. } => 3 + items.iter().map(|item| depth(&item.body)).max().unwrap_or(0),
        // A list of buttons is the deepest of the other kinds.
        _ => 3,
    }
}

/// The recursion is bounded: a frame's nesting depth limits that of merged bodies.
fn check_parts(body: &Body) -> Result<(), BodyRefused> {
    let in_part = |part, checked: Result<(), TextError>| checked.map_err(|problem| BodyRefused::Part { part, problem });
    match body {
        Body::Text { text } => text::check_message(text)?,
        Body::Action { text } => {
            text::check_message(text)?;
            if text.contains('\n') {
                return Err(TextError::Control { found: '\n' }.into());
            }
        }
        Body::Custom { .. } => {}
        Body::Buttons { text, buttons } => {
            text::check_message(text)?;
            let len = buttons.len();
            let max = limits::BUTTONS;
            if len > max {
                return Err(BodyRefused::Items { len, max });
            }
            buttons.iter().try_for_each(|button| check_button(&button.id, &button.text))?;
        }
        Body::Pressed { button, text } => check_button(button, text)?,
        Body::Poll(poll) => poll.check()?,
        Body::Location { latitude, label, .. } => {
            if !latitude.is_latitude() {
                return Err(BodyRefused::Latitude);
            }
            in_part("label", text::check_label(label))?;
        }
        Body::Contact { name, .. } => in_part("name", text::check_name(name))?,
        Body::Merged { title, items } => {
            in_part("title", text::check_name(title))?;
            let len = items.len();
            let max = limits::MERGED_ITEMS;
            if len == 0 || len > max {
                return Err(BodyRefused::Items { len, max });
            }
            // Clients get a poll as a text, and only a whole message can be replaced by one.
            if items.iter().any(|item| matches!(item.body, Body::Poll(_))) {
                return Err(PollRefused::Merged.into());
            }
            items.iter().try_for_each(|item| check_parts(&item.body))?;
        }
        Body::Image(attachment) | Body::Audio(attachment) | Body::Video(attachment) | Body::File(attachment) => {
            check_attachment(attachment)?;
        }
    }
    Ok(())
}

fn check_button(id: &str, text: &str) -> Result<(), BodyRefused> {
    let in_part = |part, checked: Result<(), TextError>| checked.map_err(|problem| BodyRefused::Part { part, problem });
    let id = match id.len() {
        0 => Err(TextError::Empty),
        len if len > limits::BUTTON_ID_BYTES => Err(TextError::TooLong { len, max: limits::BUTTON_ID_BYTES }),
        _ => Ok(()),
    };
    in_part("button", id)?;
    in_part("text of a button", text::check_name(text))
}

fn check_attachment(attachment: &Attachment) -> Result<(), BodyRefused> {
    let in_part = |part, checked: Result<(), TextError>| checked.map_err(|problem| BodyRefused::Part { part, problem });
    let Attachment { file, name, media_type, preview, thumbnail, text, .. } = attachment;
    let check_length = |text: &str, max: usize| match text.len() {
        0 => Err(TextError::Empty),
        len if len > max => Err(TextError::TooLong { len, max }),
        _ => Ok(()),
    };
    in_part("file", check_length(file, limits::FILE_ADDRESS_BYTES))?;
    if let Some(thumbnail) = thumbnail {
        in_part("thumbnail", check_length(thumbnail, limits::FILE_ADDRESS_BYTES))?;
    }
    if let Some(preview) = preview {
        in_part("preview", check_length(preview, limits::FILE_PREVIEW_BYTES))?;
    }
    in_part("name", text::check_file_name(name))?;
    if !is_media_type(media_type) {
        return Err(BodyRefused::MediaType);
    }
    match text.is_empty() {
        true => Ok(()),
        false => in_part("text", text::check_message(text)),
    }
}

/// `type/subtype`, with the characters that RFC 6838 allows.
pub fn is_media_type(text: &str) -> bool {
    let word = |word: &str| {
        let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"!#$&-^_.+".contains(&byte);
        !word.is_empty() && word.len() <= 127 && word.bytes().all(allowed)
    };
    text.split_once('/').is_some_and(|(kind, subtype)| word(kind) && word(subtype))
}

fn json(body: &Body) -> Vec<u8> {
    serde_json::to_vec(body).expect("a body has only texts for keys, and no numbers that JSON has not")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::ids::UserId;
    use crate::wire::{Degrees, MergedItem};

    fn user(name: &str) -> UserId {
        UserId::new(name).unwrap()
    }

    fn location(latitude: f64, label: &str) -> Body {
        let degrees = |degrees| Degrees::new(degrees).unwrap();
        Body::Location { latitude: degrees(latitude), longitude: degrees(13.377722), label: label.to_owned() }
    }

    fn merged(body: Body, count: usize) -> Body {
        let item = MergedItem { from: user("bob"), time_ms: 5, body };
        Body::Merged { title: "Yesterday".into(), items: vec![item; count] }
    }

    #[test]
    fn a_body_comes_back_from_its_plain_bytes() {
        let text = Body::Text { text: "grüße".into() };
        assert_eq!(plain_body(text.clone()), (BodyKind::Text, "grüße".into()));
        let custom = Body::Custom { data: json!({"poll": [1, 2.5, null]}) };
        let contact = Body::Contact { user: user("bob"), name: "Bob".into() };
        let all = [text, Body::Action { text: "waves".into() }, custom, contact, location(52.5163, "Here")];
        for body in all.iter().cloned().chain(all.iter().map(|body| merged(body.clone(), 2))) {
            assert_eq!(check_body(&body), Ok(()));
            let (kind, plain) = plain_body(body.clone());
            assert_eq!(open_body(kind, &plain).unwrap(), body);
        }
        assert!(matches!(open_body(BodyKind::Text, &[0xff]), Err(BodyUnreadable::NotUtf8(_))));
        assert!(matches!(open_body(BodyKind::Custom, b"{"), Err(BodyUnreadable::NotJson(_))));
        let (_, plain) = plain_body(location(0.0, ""));
        assert!(matches!(open_body(BodyKind::Contact, &plain), Err(BodyUnreadable::OtherKind { .. })));
    }

    #[test]
    fn a_poll_opens_only_with_its_own_rules_and_is_never_merged() {
        let sent = json!({"kind": "poll", "question": "Lunch?", "options": ["Pizza", "Sushi"], "secret": true});
        let body: Body = serde_json::from_value(sent).unwrap();
        let (kind, plain) = plain_body(body.clone());
        assert_eq!(open_body(kind, &plain).unwrap(), body);
        let BodyKind::Poll(rules) = kind else { panic!("{kind:?}") };
        assert!(open_body(BodyKind::Poll(PollRules { secret: false, ..rules }), &plain).is_err());
        assert_eq!(check_body(&merged(merged(body, 1), 1)), Err(PollRefused::Merged.into()));
    }

    #[test]
    fn an_action_is_one_line_and_a_text_may_be_many() {
        assert!(check_body(&Body::Text { text: "a\nb".into() }).is_ok());
        assert!(check_body(&Body::Action { text: "a\nb".into() }).is_err());
        assert!(check_body(&Body::Action { text: "waves".into() }).is_ok());
    }

    #[test]
    fn a_body_with_files_has_their_keys_only_where_it_is_sealed() {
        let picture = Attachment {
            file: "a".to_owned(),
            name: "猫.jpg".to_owned(),
            media_type: "image/jpeg".to_owned(),
            thumbnail: Some("b".to_owned()),
            ..Attachment::default()
        };
        let body = merged(Body::Image(Box::new(picture.clone())), 2);
        assert_eq!((check_body(&body), kind_of(&body)), (Ok(()), BodyKind::File));
        let files = vec![FileKey { id: Uuid::from_u128(7), key: [9; 32], size: 5 }];
        let plain = plain_files(body.clone(), files.clone());
        assert_eq!(open_body(BodyKind::File, &plain).unwrap(), body);
        assert_eq!((files_of(&plain).unwrap(), files_of(&plain_body(body.clone()).1).unwrap()), (files, Vec::new()));
        let mut attachments = Vec::new();
        let collect = &mut |file: &mut Attachment| {
            attachments.push(file.clone());
            Ok::<(), ()>(())
        };
        for_each_file(&mut body.clone(), collect).unwrap();
        assert_eq!(attachments, [picture.clone(), picture.clone()]);

        let error_text = |change: fn(&mut Attachment)| {
            let mut picture = picture.clone();
            change(&mut picture);
            check_body(&Body::File(Box::new(picture))).unwrap_err().to_string()
        };
        assert_eq!(error_text(|it| it.file = String::new()), "file: it is empty");
        assert_eq!(error_text(|it| it.name = " ".to_owned()), "name: it is empty");
        assert!(error_text(|it| it.media_type = "jpeg".to_owned()).starts_with("type: "));
        assert!(error_text(|it| it.preview = Some("x".repeat(1_000))).starts_with("preview: "));
    }

    #[test]
    fn a_refusal_names_the_part() {
        let error_text = |body: Body| check_body(&body).unwrap_err().to_string();
        assert_eq!(error_text(location(90.5, "")), "latitude: it must be between -90 and 90");
        assert_eq!(error_text(Body::Contact { user: user("bob"), name: " ".into() }), "name: it is empty");
        assert_eq!(
            error_text(merged(Body::Action { text: "x".into() }, 0)),
            "items: there are 0, between 1 and 100 are allowed"
        );
        let hidden = merged(merged(Body::Text { text: String::new() }, 1), 1);
        assert_eq!(error_text(hidden), "it is empty");
        let large = Body::Custom { data: json!("x".repeat(limits::BODY_BYTES)) };
        assert!(error_text(large).contains("at most 32768"));
    }
}

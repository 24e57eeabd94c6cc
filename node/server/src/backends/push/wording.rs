//! The words of a notification.

use chat::ids::UserId;
use chat::wire::Body;
use node_base::markup::shown_text;

/// Maximum number of characters of a message in a notification.
const TEXT_CHARS: usize = 500;

/// Names that a notification shows.
#[derive(Debug, Clone, Default)]
pub(super) struct MessageOrigin {
    /// The author's display name, if there is one.
    pub(super) name: Option<String>,
    /// The app's name.
    pub(super) title: String,
    pub(super) group: Option<String>,
    /// The mentioned users whose ids are in the text, with their names.
    pub(super) mentioned: Vec<(UserId, String)>,
}

impl MessageOrigin {
    /// Programs mention users by their ids, which people do not know.
    pub(super) fn with_names(&self, text: &str) -> String {
        let mut pieces = text.split('@');
        let mut named = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let is_mention = !named.ends_with(char::is_alphanumeric);
            let replaced = self.mentioned.iter().filter(|_| is_mention).filter_map(|(user, name)| {
                let rest = piece.strip_prefix(user.as_str()).filter(|rest| !rest.starts_with(char::is_alphanumeric))?;
                // The name itself may begin with the id.
                Some((rest, name)).filter(|_| !piece.starts_with(name.as_str()))
            });
            named.push('@');
            match replaced.min_by_key(|(rest, _)| rest.len()) {
                Some((rest, name)) => named.extend([name.as_str(), rest]),
                None => named.push_str(piece),
            }
        }
        named
    }
}

/// The text of a body in one line of a list. The clients follow the same cases.
pub(super) fn short_text(body: &Body) -> Option<String> {
    let text = match body {
        Body::Text { text } | Body::Action { text } | Body::Buttons { text, .. } | Body::Pressed { text, .. } => {
            shown_text(text).into_owned()
        }
        Body::Custom { data } => data["text"].as_str()?.to_owned(),
        Body::Location { latitude, longitude, label } if label.is_empty() => format!("{latitude}, {longitude}"),
        Body::Location { label: text, .. } | Body::Contact { name: text, .. } | Body::Merged { title: text, .. } => {
            text.clone()
        }
        Body::Poll(poll) => shown_text(&poll.question).into_owned(),
        Body::Image(file) | Body::Audio(file) | Body::Video(file) | Body::File(file) => match file.text.is_empty() {
            true => file.name.clone(),
            false => shown_text(&file.text).into_owned(),
        },
    };
    Some(text.chars().take(TEXT_CHARS).collect::<String>()).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn each_kind_of_body_has_the_short_text_of_the_clients() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../client/js/test/short-texts.json");
        for mut case in serde_json::from_slice::<Vec<Value>>(&std::fs::read(path).unwrap()).unwrap() {
            if case["body"].get("file").is_some() {
                case["body"]["type"] = json!("application/octet-stream");
            }
            let body: Body = serde_json::from_value(case["body"].clone()).unwrap();
            assert_eq!(short_text(&body).unwrap_or_default(), case["text"], "{case}");
        }
    }

    #[test]
    fn mentioned_ids_become_names_and_nothing_else_changes() {
        let names = [("u-1", "Ben Okafor"), ("u-1.b", "Bea"), ("Ann", "Ann Lee")];
        let mentioned = names.map(|(user, name)| (UserId::new(user).unwrap(), name.to_owned())).to_vec();
        let origin = MessageOrigin { mentioned, ..MessageOrigin::default() };
        assert_eq!(origin.with_names("@u-1, @u-1.b and @Ann"), "@Ben Okafor, @Bea and @Ann Lee");
        for text in ["x@u-1 @u-12 @@", "@Ann Lee"] {
            assert_eq!(origin.with_names(text), text);
        }
    }
}

//! Turns what a tool posts into the text of a message. It is pure.

use std::collections::HashMap;

use chat::event::Mentions;
use chat::ids::UserId;
use chat::{limits, text};
use node_interchange::texts::mrkdwn::SlackText;
use node_interchange::texts::{LooseValue, TextSource, markup, mend};
use serde_json::Value;

const CUT: &str = "\n\n[The rest of this message was cut: it was too long.]";

/// Mentions name users by their ids here.
struct OwnIds;

impl TextSource for OwnIds {
    fn user_id(&self, id: &str) -> Option<String> {
        UserId::new(id).ok().map(|user| user.to_string())
    }

    fn meet_user(&mut self, id: &str, _name: &str) -> bool {
        self.user_id(id).is_some()
    }
}

pub(super) fn read(body: &[u8]) -> Result<(String, Mentions), &'static str> {
    let mut record = parse(body).ok_or("expected a JSON object, or a form that has one in its field payload")?;
    record["text"] = record["text"].id().unwrap_or_default().into();
    if let Some(cards) = record["attachments"].as_array_mut() {
        cards.iter_mut().filter(|card| card.is_object()).for_each(emphasize);
    }
    let plain = (record["mrkdwn"] == false).then(|| record["text"].take());
    let mut content = SlackText::new(record["text"].text(), &HashMap::new(), &mut OwnIds).message(&record);
    if let Some(plain) = plain {
        content.text = format!("{}\n{}", markup::escape(plain.text()), content.text);
    }
    let text = fit(&content.text);
    text::check_message(&text).map_err(|_| "there is no text: give text, blocks or attachments")?;
    let mut users: Vec<UserId> = content.mentions.iter().filter_map(|id| UserId::new(id).ok()).collect();
    users.sort_unstable();
    users.dedup();
    users.truncate(limits::MENTION_USERS);
    Ok((text, Mentions { users, all: content.mentions_all, roles: Vec::new() }))
}

/// The content type says nothing: `curl -d` calls JSON a form, and does not encode what it calls one.
fn parse(body: &[u8]) -> Option<Value> {
    let object = |bytes: &[u8]| {
        let text = match encoding_rs::Encoding::for_bom(bytes) {
            None if str::from_utf8(bytes).is_err() => encoding_rs::WINDOWS_1252.decode(bytes).0,
            _ => encoding_rs::UTF_8.decode(bytes).0,
        };
        serde_json::from_str(&mend(&text)).ok().filter(Value::is_object)
    };
    let field = || form_urlencoded::parse(body).find(|(name, _)| name == "payload");
    object(body).or_else(|| object(body.strip_prefix(b"payload=")?)).or_else(|| object(field()?.1.as_bytes()))
}

/// Slack shows the titles of a card in bold, and the first one as a link.
fn emphasize(card: &mut Value) {
    let bold = |title: String| Value::from(format!("*{}*", title.trim().replace('\n', " ")));
    if let Some(title) = card["title"].id() {
        card["title"] = bold(match card["title_link"].take().filled() {
            Some(link) => {
                let encoded =
                    |sign: char| if "<|> ".contains(sign) { format!("%{:02X}", u32::from(sign)) } else { sign.into() };
                let link: String = link.chars().map(encoded).collect();
                format!("<{link}|{}>", title.trim().replace('<', "&lt;").replace('>', "&gt;"))
            }
            None => title,
        });
    }
    for field in card["fields"].as_array_mut().into_iter().flatten() {
        if let Some(title) = field["title"].id() {
            field["title"] = bold(title);
        }
    }
}

/// Leaves out the colours and controls of terminals, and cuts a long text visibly.
fn fit(converted: &str) -> String {
    let mut pieces = converted.split("\u{1b}[");
    let first = pieces.next().unwrap_or_default();
    let uncoloured = pieces.map(|piece| {
        piece.trim_start_matches(|sign: char| sign.is_ascii_digit() || sign == ';').strip_prefix('m').unwrap_or(piece)
    });
    let mut text: String = [first].into_iter().chain(uncoloured).collect();
    text::tidy(&mut text);
    text.retain(|sign| text::check_long(sign.encode_utf8(&mut [0; 4]), 4).is_ok());
    let mut text = text.trim().to_owned();
    if text.len() > limits::TEXT_BYTES {
        let closing = format!("\n{}", markup::FENCE);
        text.truncate(text.floor_char_boundary(limits::TEXT_BYTES - CUT.len() - closing.len()));
        if !text.matches(markup::FENCE).count().is_multiple_of(2) {
            text += &closing;
        }
        text += CUT;
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn text_of(body: impl AsRef<[u8]>) -> String {
        read(body.as_ref()).unwrap().0
    }

    #[test]
    fn every_way_to_post_a_text_gives_the_same() {
        let utf16: Vec<u8> =
            "\u{feff}{\"text\": \"Grüße & 1+1\\nzwei\"}".encode_utf16().flat_map(u16::to_le_bytes).collect();
        let bodies: [&[u8]; 7] = [
            r#"{"text": "Grüße &amp; 1+1\nzwei", "channel": "x", "username": "CEO", "icon_url": 1}"#.as_bytes(),
            "\u{feff}{\"text\": \"Grüße & 1+1\r\nzwei\"}".as_bytes(),
            b"{\"text\": \"\\u001b[1;31mGr\xfc\xdfe\\u001b[0m & 1+1\\nzwei\\u0007\"}",
            r#"payload={"text": "Grüße & 1+1\nzwei"}"#.as_bytes(),
            b"x=1&payload=%7B%22text%22%3A%22Gr%C3%BC%C3%9Fe+%26+1%2B1%5Cnzwei%22%7D",
            r#"{"text": null, "blocks": [{"type": "section", "text": {"type": "mrkdwn", "text": "Grüße & 1+1\nzwei"}}]}"#.as_bytes(),
            &utf16,
        ];
        for body in bodies {
            assert_eq!(text_of(body), "Grüße & 1+1\nzwei", "{}", String::from_utf8_lossy(body));
        }
        for body in ["", "text=hi", "[]", "{}", r#"{"text": " ", "attachments": [1, null], "blocks": 7}"#] {
            assert!(read(body.as_bytes()).is_err(), "{body}");
        }
    }

    #[test]
    fn an_alert_has_its_title_as_a_link_and_numbers_as_values() {
        let fields = json!([{ "title": "load", "value": 9.5 }, 3]);
        let card =
            json!({ "title": "[FIRING:1] a > b", "title_link": "http://am.example/#/alerts?r=a", "fields": fields });
        let text = text_of(json!({ "attachments": [card] }).to_string());
        assert_eq!(markup::shown_text(&text), "[FIRING:1] a > b (am.example)\nload\n9.5");
        assert!(text.contains("(http://am.example/#/alerts?r=a)"), "{text}");
        let (text, mentions) = read(br#"{"text": "<!channel> <@anna>"}"#).unwrap();
        assert!(text == "@all @anna" && mentions.all && mentions.users.len() == 1);
        assert_eq!(markup::shown_text(&text_of(r#"{"text": "*a* <b|c>", "mrkdwn": false}"#)), "*a* <b|c>");
    }

    #[test]
    fn a_long_text_is_cut_visibly() {
        let text = text_of(json!({ "text": format!("```{}```", "ü log\n".repeat(9_000)) }).to_string());
        assert!(text.len() <= limits::TEXT_BYTES && text.ends_with(&format!("```{CUT}")));
    }

    #[test]
    fn a_mangled_payload_is_refused_or_fits_into_a_message() {
        let bodies = [
            r#"{"text": "\u001b[1mGrüße &amp; *a* `b` <http://a.example|c> <@anna> <!channel> :bell:"}"#,
            r#"{"blocks": [{"type": "section", "text": {"type": "mrkdwn", "text": "> _ü_\n```d```"}}]}"#,
            r#"{"attachments": [{"title": "ü", "title_link": "http://a.example", "fields": [{"value": 9.5}]}]}"#,
            "x=1&payload=%7B%22text%22%3A%22Gr%C3%BC%C3%9Fe%22%7D",
        ];
        crate::mangled::each(&bodies.map(Vec::from), |body| {
            read(body).inspect(|(text, _)| assert!(text.len() <= limits::TEXT_BYTES)).is_ok()
        });
    }
}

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
    if !record["only_to"].is_null() {
        return Err("only_to: an incoming webhook posts to all members");
    }
    record["text"] = record["text"].id().unwrap_or_default().into();
    uncolour(&mut record);
    let plain = (record["mrkdwn"] == false).then(|| record["text"].take());
    // As in Slack, a tool has to ask for this: an alert may quote a text that has `@here` in it.
    let link_names = &record["link_names"];
    let finds_calls = link_names.is_true() || link_names.text() == "true" || link_names.number() == Some(1);
    let mut content =
        SlackText::new(record["text"].text(), &HashMap::new(), &mut OwnIds).posted(finds_calls).message(&record);
    if let Some(plain) = plain {
        content.text = format!("{}\n{}", markup::escape(plain.text()), content.text);
    }
    let text = fit(content.text);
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

/// Leaves out the colours of terminals. The parser's limit of nesting bounds the recursion.
fn uncolour(value: &mut Value) {
    match value {
        Value::Array(parts) => parts.iter_mut().for_each(uncolour),
        Value::Object(fields) => fields.values_mut().for_each(uncolour),
        Value::String(text) => {
            let mut pieces = text.split("\u{1b}[");
            let first = pieces.next().unwrap_or_default();
            let is_parameter = |sign: char| sign.is_ascii_digit() || sign == ';';
            let rest = pieces.map(|piece| piece.trim_start_matches(is_parameter).strip_prefix('m').unwrap_or(piece));
            *text = [first].into_iter().chain(rest).collect();
        }
        _ => {}
    }
}

/// Leaves out control characters, and cuts a long text visibly.
fn fit(mut text: String) -> String {
    text::tidy(&mut text);
    text.retain(|sign| text::check_long(sign.encode_utf8(&mut [0; 4]), 4).is_ok());
    let mut text = text.trim().to_owned();
    if text.len() > limits::TEXT_BYTES {
        let closing = format!("\n{}", markup::FENCE);
        text.truncate(text.floor_char_boundary(limits::TEXT_BYTES - CUT.len() - closing.len()));
        // A part of an address would lead to another page.
        let word = text.trim_end_matches(|sign: char| sign.is_ascii_graphic() && sign != '"').len();
        if let Some(scheme_end) = text[word..].rfind("://") {
            text.truncate(text[..word + scheme_end].trim_end_matches(|sign: char| sign.is_ascii_alphabetic()).len());
        }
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
        assert_eq!(markup::shown_text(&text), "[FIRING:1] a > b (am.example)\nload: 9.5");
        assert!(text.contains("(http://am.example/#/alerts?r=a)"), "{text}");
        let (text, mentions) = read(br#"{"text": "<!channel> <@anna>"}"#).unwrap();
        assert!(text == "@all @anna" && mentions.all && mentions.users.len() == 1);
        assert_eq!(markup::shown_text(&text_of(r#"{"text": "*a* <b|c>", "mrkdwn": false}"#)), "*a* <b|c>");
    }

    #[test]
    fn the_alerts_of_common_tools_are_read_at_a_glance() {
        let alertmanager = |title: &str, color: &str| {
            json!({ "username": "Alertmanager", "attachments": [{ "title": title, "color": color, "text": "",
                "title_link": "http://am.example/#/alerts?receiver=chat", "fallback": "x", "callback_id": "",
                "footer": "", "mrkdwn_in": ["fallback", "pretext", "text"] }] })
        };
        let grafana = json!({ "attachments": [{ "color": "#D63232", "pretext": "<!here|here>", "ts": 1,
            "title": ":fire: Load", "title_link": "https://g.example/alerting/list", "footer": "Grafana v11",
            "text": "**Firing**\n\nLabels:\n - team = db\nSilence: https://g.example/new?matcher=__rule_uid__%3Da" }] });
        let pipeline = json!({ "text": "", "attachments": [{ "color": "warning", "author_name": "Ann (ann)",
            "title": "Pipeline #7 has passed with warnings", "title_link": "https://git.example/p/7", "footer": "shop",
            "fields": [{ "title": "Commit", "value": "<https://git.example/c/1|Use `Vec<u8>`>", "short": true },
                { "title": "Errors:", "value": "one\ntwo" }, { "title": "Log", "value": "```make```" }] }] });
        let push = json!({ "text": "ann pushed to <https://git.example/b|main>",
            "attachments": [{ "color": "#345", "text": "<https://git.example/c/1|1a2b>: Mend it - Ann" }] });
        let fields = json!([{ "type": "mrkdwn", "text": "*Host:*\ndb1" }]);
        let blocks =
            json!({ "attachments": [{ "color": "36a64f", "blocks": [{ "type": "section", "fields": fields }] }] });
        for (body, text) in [
            (
                alertmanager("[FIRING:1] Disk", "danger"),
                "🔴 **[[FIRING:1] Disk](http://am.example/#/alerts?receiver=chat)**",
            ),
            (
                alertmanager("[RESOLVED] `db`", "good"),
                "🟢 **[[RESOLVED] db](http://am.example/#/alerts?receiver=chat)**",
            ),
            (
                grafana,
                "@all\n🔴 **[🔥 Load](https://g.example/alerting/list)**\n**Firing**\n\nLabels:\n - team = db\n\
                 Silence: https://g.example/new?matcher=__rule_uid__%3Da\nGrafana v11",
            ),
            (
                pipeline,
                "**Ann (ann)**\n🟡 **[Pipeline #7 has passed with warnings](https://git.example/p/7)**\n\
                 **Commit**: [Use Vec<u8>](https://git.example/c/1)\n**Errors:**\none\ntwo\n**Log**:\n```\nmake\n```\nshop",
            ),
            (push, "ann pushed to [main](https://git.example/b)\n[1a2b](https://git.example/c/1): Mend it - Ann"),
            (blocks, "🟢 **Host:** db1"),
            (json!({ "attachments": [{ "color": "#439FE0", "text": "> note" }] }), "🔵\n> note"),
            (json!({ "attachments": [{ "color": "#ffa500", "fallback": "late" }] }), "🟠 late"),
        ] {
            assert_eq!(text_of(body.to_string()), text);
        }
    }

    #[test]
    fn markdown_is_read_beside_the_marks_of_slack() {
        let table = "| Job | State |\n|:--|:-:|\n| [unit](https://ci.example/a_(1)) | **ok** |";
        for (posted, text) in [
            ("**a**, *b*, ~~c~~ **_d_**", "**a**, **b**, ~~c~~ **_d_**"),
            ("#### Build **7**\n# of errors", "**Build 7**\n\\# of errors"),
            ("![**graph** :x:](https://g.example/1.png)", "[graph ❌](https://g.example/1.png)"),
            ("2**8 and **/src/** `[a](https://b.example)`", "2**8 and **/src/** `[a](https://b.example)`"),
            ("Commit <https://git.example/c/abc|`abc`> failed", "Commit [abc](https://git.example/c/abc) failed"),
            ("`at <https://git.example/c|abc>`", "`at` [abc](https://git.example/c)"),
            (
                "<https://ci.example/7|ci.example/7>: <https://ci.example/8>x",
                "https://ci.example/7: https://ci.example/8 x",
            ),
            (table, table),
        ] {
            assert_eq!(text_of(json!({ "text": posted }).to_string()), text);
        }
    }

    #[test]
    fn a_plain_call_to_all_is_a_mention_only_where_it_is_one_in_slack() {
        let block = |text: Value| json!({ "link_names": false, "blocks": [{ "type": "section", "text": text }] });
        for call in ["@channel", "@here", "@all", "@Everyone"] {
            let text = format!("*{call}*: db is down");
            let quoted = format!("`{call}` ann{call} {call}.example {call}s https://a.example/?to={call}");
            for (body, mentions_all) in [
                (json!({ "text": text }), false),
                (json!({ "text": text, "link_names": true }), true),
                (json!({ "text": text, "link_names": 1 }), true),
                (json!({ "link_names": 1, "attachments": [{ "fields": [{ "title": "To", "value": call }] }] }), true),
                (block(json!({ "type": "mrkdwn", "text": text })), true),
                (block(json!({ "type": "mrkdwn", "text": text, "verbatim": true })), false),
                (block(json!({ "type": "plain_text", "text": text })), false),
                (json!({ "text": text, "link_names": 0 }), false),
                (json!({ "text": text, "link_names": false }), false),
                (json!({ "text": text, "link_names": 1, "mrkdwn": false }), false),
                (json!({ "text": quoted, "link_names": 1 }), false),
            ] {
                assert_eq!(read(body.to_string().as_bytes()).unwrap().1.all, mentions_all, "{body}");
            }
        }
    }

    /// The addresses that a reader can follow, without their percent encoding.
    fn addresses(text: &str) -> Vec<String> {
        let shown = markup::shown_text(text);
        let bare = shown.split_whitespace().filter_map(|word| Some(&word[word.find("https://")?..]));
        let bare = bare.flat_map(|word| (word.trim_end_matches(['.', ')']).len()..=word.len()).map(|end| &word[..end]));
        let named = text.match_indices("](https://").flat_map(|(at, _)| {
            let rest = &text[at + 2..];
            let mut ends = rest.match_indices(')').map(|(end, _)| &rest[..end]);
            ends.find(|address| address.matches('(').count() == address.matches(')').count())
        });
        // The address of a named link is hidden only if the link is read as one.
        let named = named.filter(|_| shown.contains(" (a.example)"));
        let decoded = |address: &str| form_urlencoded::parse(address.as_bytes()).map(|(name, _)| name).collect();
        bare.chain(named).map(decoded).collect()
    }

    #[test]
    fn the_address_of_a_link_arrives_whole() {
        let of_text =
            ["`", "`a`", "*", "**", "_", "~", "[", "]", "(", ")", "\\", " ", " ", "b", "é", ":x:", ". ", "# "];
        let of_address = ["_", "*", "~", "(", ")", "(c)", "[", "]", "`", ":x:", "/", "d", "@all", ".", "**", "/_e_/"];
        let mut seed = 1_u64;
        let mut pick = |pieces: &[&str]| {
            let mut below = |end: usize| {
                seed = seed * 48_271 % 2_147_483_647;
                seed as usize % end
            };
            (0..below(6)).map(|_| pieces[below(pieces.len())]).collect::<String>()
        };
        for _ in 0..1_000 {
            let [before, label, after] = [(); 3].map(|()| pick(&of_text));
            let address = format!("https://a.example/{}", pick(&of_address));
            let link = format!("{before}<{address}|{label}>{after}");
            let mut bodies = vec![
                json!({ "text": link }),
                json!({ "attachments": [{ "color": "good", "title": label, "title_link": address }] }),
                json!({ "attachments": [{ "color": "good", "title": link }] }),
                json!({ "attachments": [{ "fields": [{ "title": before, "value": link }] }] }),
                json!({ "attachments": [{ "actions": [{ "text": label, "url": address }] }] }),
            ];
            // Without angle brackets, these signs end a link or make code of it.
            if !address.contains(['(', ')', '`']) && !before.contains('`') && !label.contains(['[', ']']) {
                bodies.push(json!({ "text": format!("{before}[{label}]({address}) {after}") }));
                bodies.push(json!({ "text": format!("{before} {address}z {after}") }));
            }
            for body in bodies {
                let text = text_of(body.to_string());
                let is_whole = |found: &String| found.trim_end_matches('z') == address;
                assert!(addresses(&text).iter().any(is_whole), "{body} gives {text}");
            }
        }
    }

    #[test]
    fn the_time_for_brackets_and_addresses_grows_in_a_line() {
        for part in ["<http://a|<>", "<http://a|", "[a](http://", "**a ", "http://a ", "@all"] {
            let body = |bytes: usize| json!({ "text": part.repeat(bytes / part.len()) }).to_string();
            crate::growth::assert_linear(part, 16 * 1_024, body, |body| drop(read(body.as_bytes())));
        }
    }

    #[test]
    fn a_long_text_is_cut_visibly() {
        let without_spaces = format!("见http://a.example/{}", "错误".repeat(9_000));
        assert!(text_of(json!({ "text": without_spaces }).to_string()).len() > limits::TEXT_BYTES / 2);
        let text = text_of(json!({ "text": format!("```{}```", "ü log\n".repeat(9_000)) }).to_string());
        assert!(text.len() <= limits::TEXT_BYTES && text.ends_with(&format!("```{CUT}")));
        let text = format!("See https://a.example/{}", "1".repeat(limits::TEXT_BYTES));
        assert_eq!(text_of(json!({ "text": text }).to_string()), format!("See {CUT}"), "no address is cut");
    }

    #[test]
    fn a_mangled_payload_is_refused_or_fits_into_a_message() {
        let bodies = [
            r#"{"text": "\u001b[1mGrüße &amp; *a* `b` <http://a.example|c> <@anna> <!channel> :bell: **d** [e](http://f) @here"}"#,
            r#"{"blocks": [{"type": "section", "text": {"type": "mrkdwn", "text": "> _ü_\n```d```"}}]}"#,
            r#"{"attachments": [{"title": "ü", "title_link": "http://a.example", "fields": [{"value": 9.5}]}]}"#,
            "x=1&payload=%7B%22text%22%3A%22Gr%C3%BC%C3%9Fe%22%7D",
        ];
        crate::mangled::each(&bodies.map(Vec::from), |body| {
            read(body).inspect(|(text, _)| assert!(text.len() <= limits::TEXT_BYTES)).is_ok()
        });
    }
}

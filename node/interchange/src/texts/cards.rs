//! The cards of integrations, which Slack and Mattermost both call attachments.

use serde_json::Value;

use super::{DraftContent, LooseValue, TextSource, markup};

const CARD_FIELDS: &str = "id ts color fallback mrkdwn_in callback_id pretext author_name title title_link text \
    fields{title value short} actions{*} image_url image_width image_height image_bytes footer blocks{*} files{*} \
    message_blocks{*} from_url original_url is_share is_msg_unfurl is_reply_unfurl is_thread_root_unfurl author_id \
    author_subname channel_id channel_team";
/// Each sign, with the hue in degrees below which it stands for a colour.
const SIGNS: [(i32, &str); 7] =
    [(18, "🔴"), (42, "🟠"), (70, "🟡"), (175, "🟢"), (260, "🔵"), (325, "🟣"), (360, "🔴")];
/// A colour whose parts differ by less is grey. It only decorates, and gets no sign.
const LEAST_CHROMA: i32 = 48;

pub fn count_losses(card: &Value, source: &mut dyn TextSource) {
    source.lose_fields("card", card, CARD_FIELDS);
    source.lose_parts("button or menu, except for its texts", card["actions"].list().len() as u64);
}

/// What a card shows. Its `blocks` are converted already, and `convert` reads the markup of its source.
pub fn content(card: &Value, blocks: DraftContent, mut convert: impl FnMut(&str) -> DraftContent) -> DraftContent {
    let mut part = |value: &Value| {
        let text = value.id().or_else(|| value.as_bool().map(|is_set| is_set.to_string()));
        convert(&text.unwrap_or_default())
    };
    let mut head = part(&card["pretext"]);
    let mut body = title(part(&card["title"]), card["title_link"].text());
    body.append(part(&card["text"]));
    for listed in card["fields"].list() {
        body.append(field(part(&listed["title"]), part(&listed["value"])));
    }
    for action in card["actions"].list() {
        body.append(linked(part(action.get("text").unwrap_or(&action["name"])), action["url"].text()));
        action["options"].list().iter().for_each(|option| body.append(part(&option["text"])));
    }
    body.add_line(&markup::link("", card["image_url"].text()));
    body.append(blocks);
    body.append(part(&card["footer"]));
    if head.text.is_empty() && body.text.is_empty() && card["files"].is_null() {
        body = part(&card["fallback"]);
    }
    head.add_line(&markup::bold(card["author_name"].text()));
    let first = if body.text.is_empty() { &mut head } else { &mut body };
    if let Some(sign) = sign(card["color"].text()).filter(|_| !first.text.is_empty()) {
        first.text = markup::join(sign, &first.text);
    }
    head.append(body);
    head
}

fn title(words: DraftContent, address: &str) -> DraftContent {
    let title = linked(words, address);
    DraftContent { text: markup::strong(&title.text), ..title }
}

/// Words that have a link of their own cannot be the label of another.
fn linked(mut words: DraftContent, address: &str) -> DraftContent {
    if words.text.contains("://") || address.trim().is_empty() {
        words.add_line(&markup::link("", address));
    } else {
        words.text = markup::link(markup::shown_text(&words.text).replace('\n', " ").trim(), address);
    }
    words
}

fn field(mut name: DraftContent, mut value: DraftContent) -> DraftContent {
    name.text = markup::strong(name.text.trim());
    if !name.text.is_empty() && !value.text.is_empty() {
        name.text = named_value(&name.text, &std::mem::take(&mut value.text));
    }
    name.append(value);
    name
}

/// "Name: value". A value of several lines begins below its name.
pub(super) fn named_value(name: &str, value: &str) -> String {
    let colon = if markup::shown_text(name).ends_with(':') { "" } else { ":" };
    let name = format!("{name}{colon}");
    if value.contains('\n') { format!("{name}\n{value}") } else { markup::join(&name, value) }
}

fn sign(colour: &str) -> Option<&'static str> {
    let hue = match colour.trim() {
        "danger" | "red" => 0,
        "orange" => 30,
        "warning" | "yellow" => 60,
        "good" | "green" => 120,
        "blue" => 240,
        hex => hue(hex.trim_start_matches('#'))?,
    };
    SIGNS.iter().find(|(below, _)| hue < *below).map(|(_, sign)| *sign)
}

fn hue(hex: &str) -> Option<i32> {
    let digits: Vec<i32> = hex.chars().map(|c| c.to_digit(16)?.try_into().ok()).collect::<Option<_>>()?;
    let [red, green, blue] = match digits[..] {
        [red, green, blue] => [red, green, blue].map(|digit| digit * 17),
        [a, b, c, d, e, f] => [a * 16 + b, c * 16 + d, e * 16 + f],
        _ => return None,
    };
    let most = red.max(green).max(blue);
    let chroma = most - red.min(green).min(blue);
    let sides = [(red, 0, green - blue), (green, 120, blue - red), (blue, 240, red - green)];
    let (_, middle, lean) = sides.into_iter().find(|(part, ..)| *part == most)?;
    (chroma >= LEAST_CHROMA).then(|| (middle + 60 * lean / chroma).rem_euclid(360))
}

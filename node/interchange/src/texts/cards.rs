//! The cards of integrations, which Slack and Mattermost both call attachments.

use serde_json::Value;

use super::LooseValue;
use super::TextSource;

const CARD_FIELDS: &str = "id ts color fallback mrkdwn_in callback_id pretext author_name title title_link text \
    fields{title value short} actions{*} image_url image_width image_height image_bytes footer blocks{*} files{*} \
    message_blocks{*} from_url original_url is_share is_msg_unfurl is_reply_unfurl is_thread_root_unfurl author_id \
    author_subname channel_id channel_team";

/// The lines that a card shows below its author, in the markup of its source.
pub fn lines(card: &Value, source: &mut dyn TextSource) -> Vec<String> {
    source.lose_fields("card", card, CARD_FIELDS);
    let mut parts = vec![&card["pretext"], &card["title"], &card["title_link"], &card["text"]];
    parts.extend(card["fields"].list().iter().flat_map(|field| [&field["title"], &field["value"]]));
    for action in card["actions"].list() {
        parts.extend([action.get("text").unwrap_or(&action["name"]), &action["url"]]);
        parts.extend(action["options"].list().iter().map(|option| &option["text"]));
        source.lose_parts("button or menu, except for its texts", 1);
    }
    parts.extend([&card["image_url"], &card["footer"]]);
    let shown = |part: &Value| part.id().or_else(|| part.as_bool().map(|is_set| is_set.to_string()));
    let mut lines: Vec<String> = parts.into_iter().filter_map(shown).collect();
    if lines.is_empty() && card["blocks"].is_null() && card["files"].is_null() {
        lines.extend(card["fallback"].id());
    }
    lines
}

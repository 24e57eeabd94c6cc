//! The blocks of Slack's messages. Where a message has them, Slack shows them, and uses its text for notifications.

use serde_json::Value;

use super::LooseValue;
use super::emoji;
use super::markup::{self, shown_text};
use super::mrkdwn::SlackText;
use super::spans::SpanStyle;
use super::{DraftContent, cards};

const BLOCK_FIELDS: &str = "type text{*} elements{*} block_id style{*} user_id name unicode skin_tone url unsafe \
    range channel_id usergroup_id team_id value indent offset border fields{*} accessory{*} verbatim emoji action_id \
    options{*} option_groups{*} label{*} element{*} placeholder{*} title{*} title_url description{*} alt_text \
    image_url image_width image_height image_bytes fallback timestamp format rows{*} column_settings{align \
    is_wrapped}";
/// The parts of a layout, in the order in which they are shown.
const PARTS: [&str; 11] = [
    "title",
    "label",
    "text",
    "description",
    "fields",
    "elements",
    "element",
    "accessory",
    "placeholder",
    "option_groups",
    "options",
];
const DEEPEST_LIST: u64 = 8;

impl SlackText<'_> {
    /// The text with the cards of bots and the messages that were shared, but without the previews of links.
    pub fn message(&mut self, record: &Value) -> DraftContent {
        let text = record["text"].text();
        let mut content = self.blocks(&record["blocks"]);
        let is_typed = record["blocks"].list().iter().any(|block| block["type"] == "rich_text");
        if !is_typed || content.text.is_empty() {
            // The summary that a bot gives for notifications stays if the blocks do not repeat it.
            let mut summary = self.convert(text);
            if !markup::shown_text(&content.text).contains(&*markup::shown_text(&summary.text)) {
                summary.append(content);
                content = summary;
            }
        }
        for card in record["attachments"].list() {
            let address = card["from_url"].filled().or_else(|| card["original_url"].filled());
            let is_share = card["is_share"].is_true();
            if address.is_some() && !is_share && !content.text.is_empty() {
                self.source.lose_parts("preview of a link", 1);
                continue;
            }
            cards::count_losses(card, self.source);
            let blocks = self.blocks(&card["blocks"]);
            let mut shown = cards::content(card, blocks, |text| self.convert(text));
            shown.add_line(address.filter(|address| card["title_link"] != *address).unwrap_or_default());
            if is_share {
                shown.text = markup::quote(&shown.text);
            }
            content.append(shown);
        }
        content
    }

    /// Takes a block or a list of them. The parser's limit of nesting bounds the recursion.
    fn blocks(&mut self, block: &Value) -> DraftContent {
        let mut content = DraftContent::default();
        block.list().iter().for_each(|block| content.append(self.blocks(block)));
        if !block.is_object() {
            return block.as_str().map_or(content, |text| DraftContent::of(markup::escape(text)));
        }
        let kind = block["type"].text();
        self.source.lose_fields("block", block, BLOCK_FIELDS);
        match kind {
            "rich_text" => {
                block["elements"].list().iter().for_each(|part| self.rich_part(part));
                return self.take();
            }
            "mrkdwn" => {
                let outer = std::mem::replace(&mut self.finds_calls, self.is_posted && !block["verbatim"].is_true());
                content = self.convert(block["text"].text());
                self.finds_calls = outer;
            }
            "markdown" => content.add_line(block["text"].text()),
            "plain_text" | "raw_text" => content.add_line(&markup::escape(&emoji::replace(block["text"].text()))),
            "header" => {
                self.source.lose_fields("block", &block["text"], BLOCK_FIELDS);
                content.add_line(&markup::bold(&emoji::replace(block["text"]["text"].text())));
            }
            "table" => return self.table(block["rows"].list()),
            _ => {
                for part in PARTS {
                    match &block[part] {
                        Value::Array(fields) if part == "fields" => {
                            fields.iter().for_each(|field| content.append(self.field(field)));
                        }
                        other => content.append(self.blocks(other)),
                    }
                }
                let address = ["url", "title_url", "image_url"].iter().find_map(|field| block[*field].filled());
                content.add_line(&markup::link(block["alt_text"].text(), address.unwrap_or_default()));
                if !matches!(kind, "" | "section" | "context" | "actions" | "divider") {
                    self.source.lose_parts(&format!("block {kind}, except for its texts"), 1);
                }
            }
        }
        content
    }

    /// The fields of a section have no names. Tools write a bold line above the value instead.
    fn field(&mut self, field: &Value) -> DraftContent {
        let mut content = self.blocks(field);
        let is_name = |line: &str| line.starts_with("**") && line.ends_with("**");
        if let Some((name, value)) = content.text.split_once('\n').filter(|(line, _)| is_name(line)) {
            content.text = cards::named_value(name, value);
        }
        content
    }

    fn table(&mut self, rows: &[Value]) -> DraftContent {
        let mut table = DraftContent::default();
        for (number, row) in rows.iter().enumerate() {
            let mut line = "|".to_owned();
            for cell in row.list() {
                let mut cell = self.blocks(cell);
                line += &format!(" {} |", std::mem::take(&mut cell.text).replace('\n', " ").replace('|', "\\|"));
                table.append(cell);
            }
            table.add_line(&line);
            if number == 0 {
                table.add_line(&format!("|{}", "---|".repeat(row.list().len())));
            }
        }
        table
    }

    fn rich_part(&mut self, part: &Value) {
        let elements = part["elements"].list();
        let kind = part["type"].text();
        self.source.lose_fields("block", part, BLOCK_FIELDS);
        self.writer.is_quote = kind == "rich_text_quote" || part["border"] == 1;
        match kind {
            "rich_text_section" | "rich_text_quote" => elements.iter().for_each(|element| self.element(element)),
            "rich_text_preformatted" => {
                let outer = std::mem::take(&mut self.writer);
                elements.iter().for_each(|element| self.element(element));
                let code = std::mem::replace(&mut self.writer, outer).finish(self.source);
                self.writer.code_block(&shown_text(&code.text));
            }
            "rich_text_list" => {
                let indent = "  ".repeat(part["indent"].number().unwrap_or(0).min(DEEPEST_LIST) as usize);
                for (item, number) in elements.iter().zip(1_u64..) {
                    let number = number.saturating_add(part["offset"].number().unwrap_or(0));
                    let sign = if part["style"] == "ordered" { format!("{number}.") } else { "•".to_owned() };
                    self.writer.text(&format!("{indent}{sign} "));
                    self.source.lose_fields("block", item, BLOCK_FIELDS);
                    item["elements"].list().iter().for_each(|element| self.element(element));
                    self.writer.end_block();
                }
            }
            _ => self.source.lose_parts(&format!("block {kind}"), 1),
        }
        self.writer.end_block();
    }

    fn element(&mut self, element: &Value) {
        let [bold, italic, struck, code] =
            ["bold", "italic", "strike", "code"].map(|name| element["style"][name].is_true());
        self.source.lose_fields("block", element, BLOCK_FIELDS);
        self.source.lose_fields("style", &element["style"], "bold italic strike code unlink");
        self.writer.style = SpanStyle { bold, italic, struck, code };
        let field = |name: &str| element[name].text();
        match field("type") {
            "text" => self.writer.text(field("text")),
            "link" | "message_mention" => self.writer.link(field("text"), field("url")),
            "user" => self.named(&format!("@{}", field("user_id"))),
            "channel" => self.named(&format!("#{}", field("channel_id"))),
            "usergroup" => self.named(&format!("!subteam^{}", field("usergroup_id"))),
            "broadcast" => self.writer.mention_all(),
            "color" => self.writer.text(field("value")),
            "date" if !field("fallback").is_empty() => self.writer.text(field("fallback")),
            "emoji" => {
                let signs = field("unicode").split('-').map(|hex| char::from_u32(u32::from_str_radix(hex, 16).ok()?));
                let tone = element["skin_tone"].number().map(|tone| format!(":skin-tone-{tone}:")).unwrap_or_default();
                let by_name = || emoji::replace(&format!(":{}:{tone}", field("name")));
                self.writer.text(&signs.collect::<Option<String>>().unwrap_or_else(by_name));
            }
            kind => {
                self.writer.link(field("text"), field("url"));
                self.source.lose_parts(&format!("block {kind}, except for its texts"), 1);
            }
        }
        self.writer.style = SpanStyle::default();
    }
}

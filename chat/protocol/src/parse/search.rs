//! The request to search in messages.

use super::fields::Fields;
use super::problem::Problem;
use super::user::without_text;
use crate::wire::{MessageQuery, Request};

pub(super) fn parse_request(fields: &mut Fields) -> Result<Request, Problem> {
    let query = MessageQuery {
        // Errors are logged, and the text must not be.
        text: fields.or_default("text").map_err(without_text)?,
        conversation: fields.optional("conversation")?,
        from: fields.optional("from")?,
        since_ms: fields.optional("since_ms")?,
        before_ms: fields.optional("before_ms")?,
        files: fields.or_default("files")?,
    };
    Ok(Request::Search { query, cursor: fields.optional("cursor")?, limit: fields.optional("limit")? })
}

#[cfg(test)]
mod tests {
    use crate::limits;
    use crate::parse::parse_frame;

    #[test]
    fn a_search_needs_a_short_text_or_another_condition() {
        let problem = |fields: &str| {
            let frame = format!(r#"{{"id":1,"type":"search",{fields}}}"#);
            parse_frame(&frame).err().map(|error| error.to_string())
        };
        for fields in [r#""text":"price""#, r#""files":true"#, r#""text":" ","from":"bob""#, r#""since_ms":0"#] {
            assert_eq!(problem(fields), None, "{fields}");
        }
        let long = format!(r#""text":"{}""#, "4711".repeat(limits::SEARCH_TEXT_BYTES));
        for fields in [r#""text":" ""#, r#""limit":5"#, r#""text":4711"#, long.as_str()] {
            assert!(problem(fields).is_some_and(|problem| problem.contains("`text`") && !problem.contains("4711")));
        }
    }
}

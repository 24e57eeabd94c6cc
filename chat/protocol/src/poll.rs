//! Polls as their authors send them, and the rules by which their votes are counted.

use std::fmt::Write;

use serde::{Deserialize, Serialize};

use crate::limits;
use crate::text::{self, TextError};

/// A question with options to vote for. Clients receive it as a text, with the field `poll` beside the body.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Poll {
    #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 1024))]
    pub question: String,
    #[cfg_attr(feature = "openapi", schema(min_items = 2, max_items = 20))]
    pub options: Vec<String>,
    /// A voter can choose several options.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub multiple: bool,
    /// Members and backends see the counts, and not who voted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret: bool,
    /// A vote cannot be changed or taken back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub vote_once: bool,
    /// The poll ends this long after it was sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(minimum = 1000))]
    pub ends_in_ms: Option<u64>,
}

/// What the state machine needs to know of a poll, whose texts it cannot read. It is stored: fields keep their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PollRules {
    /// The number of options.
    pub options: u8,
    pub multiple: bool,
    pub secret: bool,
    pub vote_once: bool,
    /// 0 if the poll has no end. An `Option` would make every command 8 bytes larger in memory.
    pub ends_in_ms: u64,
}

/// The reason why a poll may not be sent.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PollRefused {
    #[error("question: {0}")]
    Question(TextError),
    #[error("options: {0}")]
    Option(TextError),
    #[error("options: there are {len}, between 2 and {max} are allowed", max = limits::POLL_OPTIONS)]
    Options { len: usize },
    #[error("ends_in_ms: it must be between {min} and {max}", min = limits::EXPIRY_MS_MIN, max = limits::EXPIRY_MS_MAX)]
    End,
    #[error("items: a poll cannot be merged, send its text instead")]
    Merged,
}

impl Poll {
    pub fn rules(&self) -> PollRules {
        let Self { multiple, secret, vote_once, .. } = *self;
        let options = u8::try_from(self.options.len()).unwrap_or(u8::MAX);
        PollRules { options, multiple, secret, vote_once, ends_in_ms: self.ends_in_ms.unwrap_or(0) }
    }

    pub fn check(&self) -> Result<(), PollRefused> {
        check_text(&self.question, limits::POLL_QUESTION_BYTES).map_err(PollRefused::Question)?;
        let len = self.options.len();
        if !(2..=limits::POLL_OPTIONS).contains(&len) {
            return Err(PollRefused::Options { len });
        }
        for option in &self.options {
            check_text(option, limits::POLL_OPTION_BYTES).map_err(PollRefused::Option)?;
            if option.contains('\n') {
                return Err(PollRefused::Option(TextError::Control { found: '\n' }));
            }
        }
        let allowed = limits::EXPIRY_MS_MIN..=limits::EXPIRY_MS_MAX;
        if self.ends_in_ms.is_none_or(|ms| allowed.contains(&ms)) { Ok(()) } else { Err(PollRefused::End) }
    }

    /// The poll for readers that know no polls: simple clients, notifications and the search. It has no words of the
    /// service, so it needs no translation.
    pub fn to_text(&self) -> String {
        let mut text = format!("📊 {}", self.question);
        for (number, option) in (1..).zip(&self.options) {
            // Writing to memory cannot fail.
            let _ = write!(text, "\n{number}. {option}");
        }
        text
    }
}

fn check_text(words: &str, max: usize) -> Result<(), TextError> {
    text::check_long(words, max).and_then(|()| text::check_message(words))
}

impl PollRules {
    /// The end of a poll that was sent at `sent_ms`.
    pub fn ends_ms(self, sent_ms: u64) -> Option<u64> {
        (self.ends_in_ms > 0).then(|| sent_ms.saturating_add(self.ends_in_ms))
    }

    /// Returns true if these choices, in ascending order, are a possible vote. None take a vote back.
    pub fn allows(self, choices: &[u8]) -> bool {
        (self.multiple || choices.len() <= 1)
            && choices.is_sorted_by(|one, next| one < next)
            && choices.last().is_none_or(|last| *last < self.options)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lunch() -> Poll {
        Poll { question: "Lunch?".into(), options: vec!["Pizza".into(), "Sushi".into()], ..Poll::default() }
    }

    #[test]
    fn a_refusal_names_the_field() {
        let error_text = |change: fn(&mut Poll)| {
            let mut poll = lunch();
            change(&mut poll);
            poll.check().unwrap_err().to_string()
        };
        assert_eq!(lunch().check(), Ok(()));
        assert_eq!(error_text(|poll| poll.question = " ".into()), "question: it is empty");
        assert_eq!(error_text(|poll| poll.options.truncate(1)), "options: there are 1, between 2 and 20 are allowed");
        assert!(error_text(|poll| poll.options = vec!["x".into(); 300]).starts_with("options: there are 300"));
        assert!(error_text(|poll| poll.options[1] = "a\n3. b".into()).contains("control character"));
        assert!(error_text(|poll| poll.options[1] = "x".repeat(257)).ends_with("at most 256 are allowed"));
        assert!(error_text(|poll| poll.ends_in_ms = Some(0)).starts_with("ends_in_ms: "));
    }

    #[test]
    fn its_text_has_the_question_and_numbered_options() {
        assert_eq!(lunch().to_text(), "📊 Lunch?\n1. Pizza\n2. Sushi");
    }
}

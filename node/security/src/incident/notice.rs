//! The text of a notice: what people approve is what is sent, to the letter, and a text with a gap is never sent. Pure.

use std::collections::BTreeSet;

use aws_lc_rs::digest::{SHA256, digest};
use chat::incident::Sealed;
use serde::{Deserialize, Serialize};

/// A text in one language.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NoticeText {
    /// `en` or `zh`.
    pub language: String,
    pub subject: String,
    pub body: String,
}

/// The texts of one notice, one for each language. The first one is for everybody whose language has none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct NoticeTexts(pub Vec<NoticeText>);

/// Stands for all languages: a reader whose language is unknown gets every text.
pub const ALL_LANGUAGES: &str = "both";
/// Between the texts of a notice in several languages.
const SEPARATOR: &str = "\n\n* * *\n\n";
/// Lines of gaps are shortened to this length, in characters.
const LINE_CHARS: usize = 120;

impl NoticeTexts {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The places where words are missing.
    pub fn gaps(&self) -> Vec<String> {
        self.0.iter().flat_map(NoticeText::gaps).collect()
    }

    /// The text for a reader. `language`: a tag such as `zh-Hans`, if it is known. `default`: the language of all others,
    /// or [`ALL_LANGUAGES`].
    pub fn for_reader(&self, language: Option<&str>, default: &str) -> Option<NoticeText> {
        let known = language.and_then(|tag| self.in_language(written_language(tag)));
        let known = known.or_else(|| self.in_language(default));
        if known.is_some() || default != ALL_LANGUAGES {
            return known.or(self.0.first()).cloned();
        }
        let join = |part: fn(&NoticeText) -> &str, between: &str| {
            self.0.iter().map(|text| part(text).trim_end()).collect::<Vec<_>>().join(between)
        };
        let subject = join(|text| &text.subject, " / ");
        let body = join(|text| &text.body, SEPARATOR);
        (!self.0.is_empty()).then(|| NoticeText { language: ALL_LANGUAGES.to_owned(), subject, body })
    }

    fn in_language(&self, language: &str) -> Option<&NoticeText> {
        self.0.iter().find(|text| text.language == language)
    }
}

impl NoticeText {
    /// The lines where words are missing.
    pub fn gaps(&self) -> Vec<String> {
        [&self.subject, &self.body].into_iter().flat_map(|text| gaps(text)).collect()
    }
}

/// The language in which notices are written for readers of this tag. Other languages than Chinese get English.
fn written_language(tag: &str) -> &'static str {
    let primary = tag.split(['-', '_']).next().unwrap_or_default();
    if ["zh", "yue", "cmn", "wuu", "nan"].iter().any(|chinese| primary.eq_ignore_ascii_case(chinese)) {
        "zh"
    } else {
        "en"
    }
}

/// True for a text in Chinese characters.
pub fn is_chinese(text: &str) -> bool {
    text.chars().any(|c| matches!(c, '\u{3400}'..='\u{4dbf}' | '\u{4e00}'..='\u{9fff}'))
}

/// In brackets, these stand for words that a person has to add. The first ones are those of the templates.
const MISSING: [&str; 11] = [
    "not known yet",
    "尚未查明",
    "待补充",
    "待定",
    "待填",
    "unknown",
    "to be added",
    "to do",
    "todo",
    "tbd",
    "fill in",
];
/// These are never part of a finished text.
const MARKS: [&str; 4] = ["{{", "}}", "{%", "____"];
/// As whole words in capitals. In two parts, because a test finds them where they are left over.
const WORDS: [&str; 3] = [concat!("TO", "DO"), "TBD", concat!("XX", "X")];

/// The lines of a text where words are missing, each once.
pub fn gaps(text: &str) -> Vec<String> {
    let mut places: Vec<usize> = bracketed(text).filter(|(_, words)| is_missing(words)).map(|(at, _)| at).collect();
    places.extend(MARKS.iter().flat_map(|mark| text.match_indices(mark)).map(|(at, _)| at));
    let is_word = |at: usize, word: &str| {
        let before = text[..at].chars().next_back();
        let after = text[at + word.len()..].chars().next();
        ![before, after].into_iter().flatten().any(char::is_alphanumeric)
    };
    let words = WORDS.iter().flat_map(|word| text.match_indices(word)).filter(|(at, word)| is_word(*at, word));
    places.extend(words.map(|(at, _)| at));
    places.sort_unstable();
    let mut lines: Vec<String> = places.into_iter().map(|at| line_at(text, at)).collect();
    lines.dedup();
    lines
}

/// The texts in brackets, each with the place of its bracket.
fn bracketed(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.match_indices(['[', '【', '［', '〔']).filter_map(|(at, bracket)| {
        let rest = &text[at + bracket.len()..];
        Some((at, &rest[..rest.find([']', '】', '］', '〕'])?]))
    })
}

fn is_missing(words: &str) -> bool {
    let words = words.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase();
    MISSING.iter().any(|missing| words.contains(missing))
}

fn line_at(text: &str, at: usize) -> String {
    let begin = text[..at].rfind('\n').map_or(0, |end| end + 1);
    let line = text[begin..].lines().next().unwrap_or_default().trim();
    line.chars().take(LINE_CHARS).collect()
}

/// A text that people have written, or one of a template.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidate {
    pub text: NoticeText,
    pub is_edited: bool,
}

/// Chooses the texts of a notice. Those in the `required` languages always belong to it. Once a person has written one,
/// others only belong to it if a person has written them too: a template never replaces a written text.
pub fn choose(candidates: Vec<Candidate>, required: &[&str]) -> NoticeTexts {
    let has_edited = candidates.iter().any(|one| one.is_edited);
    let belongs = |one: &Candidate| {
        let fits = if has_edited { one.is_edited } else { one.text.gaps().is_empty() };
        fits || required.contains(&one.text.language.as_str())
    };
    NoticeTexts(candidates.into_iter().filter(belongs).map(|one| one.text).collect())
}

/// One person's approval of a text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TextApproval {
    /// The name of the account.
    pub by: String,
    /// Sealed, as the history of the incident has it.
    pub reason: Sealed,
}

/// What people approve: these texts, for these recipients.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeQuestion {
    pub texts: NoticeTexts,
    /// The targets of the step.
    pub targets: BTreeSet<String>,
    /// The end of the time for approval, Unix milliseconds. A step that asks again has another one.
    pub until_ms: u64,
}

impl NoticeQuestion {
    /// Identifies what was read. An approval names it.
    pub fn sha256(&self) -> [u8; 32] {
        let plain = serde_json::to_vec(self).expect("it has only texts and numbers");
        digest(&SHA256, &plain).as_ref().try_into().expect("SHA-256 has 32 bytes")
    }
}

/// A notice, and who has approved exactly this one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApprovedNotice {
    pub question: NoticeQuestion,
    pub approvals: Vec<TextApproval>,
}

impl ApprovedNotice {
    /// Adds an approval, one for each person. Approvals of another text, or for other people, do not count any more.
    #[must_use]
    pub fn approve(self, question: &NoticeQuestion, approval: TextApproval) -> Self {
        let mut approvals = if self.question == *question { self.approvals } else { Vec::new() };
        if approvals.iter().all(|one| one.by != approval.by) {
            approvals.push(approval);
        }
        Self { question: question.clone(), approvals }
    }

    /// The people who have approved this.
    pub fn names(&self, question: &NoticeQuestion) -> Vec<String> {
        let approvals = self.approvals.iter().filter(|_| self.question == *question);
        approvals.map(|approval| approval.by.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(language: &str, body: &str) -> NoticeText {
        NoticeText { language: language.to_owned(), subject: "About your data".to_owned(), body: body.to_owned() }
    }

    fn approval(by: &str) -> TextApproval {
        TextApproval { by: by.to_owned(), reason: Sealed::from_static(b"read") }
    }

    #[test]
    fn words_that_are_missing_are_found_in_whatever_form_they_are_left() {
        for gap in [
            "Kinds: [not known yet].",
            "Kinds: [Not  known\nyet].",
            "种类：【尚未查明，待补充】。",
            "种类：［待补充］",
            "Call {{ contact }}",
            "On ________ a laptop was stolen",
            concat!("[TO", "DO: the number]"),
            concat!("It was on XX", "X."),
        ] {
            assert_eq!(gaps(&format!("Hello\n{gap}\nBye")).len(), 1, "{gap}");
        }
        for whole in [
            "It is not known yet who did it.",
            "原因尚未查明。",
            "【安全提醒】请修改密码。",
            "Write to [security@bell.example] or see [1].",
            "snake_case, EXXXON, {braces}",
        ] {
            assert_eq!(gaps(whole), Vec::<String>::new(), "{whole}");
        }
        assert_eq!(
            gaps("A\n  Cause: [not known yet], [not known yet]\nB"),
            ["Cause: [not known yet], [not known yet]"]
        );
    }

    #[test]
    fn each_reader_gets_the_own_language_or_what_the_service_has_for_everybody() {
        let texts = NoticeTexts(vec![text("en", "Hello\n"), text("zh", "您好\n")]);
        let body = |language: Option<&str>, default| texts.for_reader(language, default).unwrap().body;
        assert_eq!((body(Some("zh-Hans"), "en"), body(Some("en"), "zh")), ("您好\n".into(), "Hello\n".into()));
        assert_eq!((body(None, "zh"), body(None, "en")), ("您好\n".into(), "Hello\n".into()));
        assert_eq!(body(None, ALL_LANGUAGES), "Hello\n\n* * *\n\n您好");
        assert_eq!(body(Some("zh"), ALL_LANGUAGES), "您好\n");
        let english = NoticeTexts(vec![text("en", "Hello")]);
        assert_eq!(english.for_reader(Some("zh"), "zh").unwrap().body, "Hello", "there is no other text");
        assert_eq!(NoticeTexts::default().for_reader(None, ALL_LANGUAGES), None);
    }

    #[test]
    fn no_recipient_gets_a_template_instead_of_what_a_person_has_written() {
        let candidate = |language, body, is_edited| Candidate { text: text(language, body), is_edited };
        let languages = |candidates: Vec<Candidate>, required: &[&str]| {
            choose(candidates, required).0.into_iter().map(|text| text.language).collect::<Vec<_>>()
        };
        let (en, zh) = (candidate("en", "x", false), candidate("zh", "x", false));
        assert_eq!(languages(vec![en.clone(), zh.clone()], &["en"]), ["en", "zh"]);
        assert_eq!(languages(vec![en.clone(), candidate("zh", "【待补充】", false)], &["en"]), ["en"]);
        let written = candidate("en", "written", true);
        assert_eq!(languages(vec![written.clone(), zh.clone()], &["en"]), ["en"]);
        assert_eq!(languages(vec![written, zh], &["en", "zh"]), ["en", "zh"]);
        assert_eq!(languages(vec![en, candidate("zh", "written", true)], &["en"]), ["en", "zh"]);
    }

    #[test]
    fn an_approval_is_of_one_text_for_the_people_who_were_read() {
        let question = |body: &str, targets: &[&str], until_ms| NoticeQuestion {
            texts: NoticeTexts(vec![text("en", body)]),
            targets: targets.iter().map(|target| (*target).to_owned()).collect(),
            until_ms,
        };
        let first = question("A laptop was stolen.", &["dora"], 1);
        let approved = ApprovedNotice::default().approve(&first, approval("ann")).approve(&first, approval("ann"));
        assert_eq!(approved.names(&first), ["ann"]);
        for other in [
            question("A laptop was stolen!", &["dora"], 1),
            question("A laptop was stolen.", &["dora", "emil"], 1),
            question("A laptop was stolen.", &["dora"], 2),
        ] {
            assert_eq!(approved.names(&other), Vec::<String>::new());
            assert_ne!(first.sha256(), other.sha256());
            let again = approved.clone().approve(&other, approval("ben"));
            assert_eq!((again.names(&other), again.names(&first)), (vec!["ben".to_owned()], Vec::new()));
        }
        assert_eq!(approved.approve(&first, approval("ben")).names(&first), ["ann", "ben"]);
    }
}

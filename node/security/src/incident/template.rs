//! Drafts of reports and notices in English and Chinese, from `data/templates`. Nothing is sent from here.
//!
//! Rendering is strict: a missing variable is an error, never a gap in a report. The amount of work is limited.
//! Variables are plain text without control characters, so that a user's name cannot change the form of a notice.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use chat::limits;
use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Object, ObjectRepr};
use minijinja::{AutoEscape, Environment, UndefinedBehavior, Value};
use serde::{Deserialize, Serialize};

use crate::data::{self, DataError};

/// The shipped templates, by language.
pub const SHIPPED: [(&str, &str); 2] =
    [("en", include_str!("../data/templates/en.toml")), ("zh", include_str!("../data/templates/zh.toml"))];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TemplatesFile {
    version: u32,
    /// The mark of all texts that belong to a drill.
    drill: String,
    template: Vec<TemplateFile>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TemplateFile {
    name: String,
    subject: String,
    body: String,
}

/// A text that staff checks before it is sent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Draft {
    pub subject: String,
    pub body: String,
    /// Version of the templates.
    pub version: u32,
}

/// Reasons why there is no draft.
#[derive(Debug, thiserror::Error)]
pub enum TemplateError {
    #[error(transparent)]
    Data(#[from] DataError),
    #[error("there is no template {name:?} in language {language:?}")]
    Unknown { language: String, name: String },
    #[error("template {name:?}: {detail}")]
    Render { name: String, detail: String },
    #[error("template {name:?} made {bytes} bytes, at most {} are allowed", limits::DRAFT_REPORT_BYTES)]
    TooLong { name: String, bytes: usize },
}

/// Variables of a template: plain texts, and lists of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Variable {
    Text(String),
    List(Vec<String>),
    /// The value is unknown. Conditions take it as false, so that a notice can leave out its sentence. Where it is
    /// printed, it is this mark, which stands for words that a person has to add.
    Unknown(String),
}

#[derive(Debug)]
struct UnknownValue(String);

impl Object for UnknownValue {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn is_true(self: &Arc<Self>) -> bool {
        false
    }

    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

struct Language {
    name: String,
    version: u32,
    drill: String,
    environment: Environment<'static>,
}

/// All templates, checked.
pub struct Templates(Vec<Language>);

impl Templates {
    pub fn shipped() -> Self {
        Self::parse(&SHIPPED).expect("the shipped templates are tested")
    }

    /// Reads pairs of language and text.
    pub fn parse(files: &[(&str, &str)]) -> Result<Self, TemplateError> {
        files.iter().map(|(language, text)| Language::parse(language, text)).collect::<Result<_, _>>().map(Self)
    }

    /// Renders a draft. A drill is marked in the subject and the body.
    pub fn render(
        &self,
        language: &str,
        name: &str,
        variables: &BTreeMap<String, Variable>,
        drill: bool,
    ) -> Result<Draft, TemplateError> {
        let unknown = || TemplateError::Unknown { language: language.to_owned(), name: name.to_owned() };
        let templates = self.0.iter().find(|one| one.name == language).ok_or_else(unknown)?;
        let clean: BTreeMap<String, Value> =
            variables.iter().map(|(key, value)| (key.clone(), value.clean())).collect();
        let variables = Value::from_object(clean);
        let part = |part: &str| {
            let template = templates.environment.get_template(&format!("{name}.{part}")).map_err(|_| unknown())?;
            let render =
                |error: minijinja::Error| TemplateError::Render { name: name.to_owned(), detail: error.to_string() };
            let text = template.render(variables.clone()).map_err(render)?;
            let bytes = text.len();
            if bytes > limits::DRAFT_REPORT_BYTES {
                return Err(TemplateError::TooLong { name: name.to_owned(), bytes });
            }
            Ok(text)
        };
        let draft = Draft { subject: part("subject")?, body: part("body")?, version: templates.version };
        Ok(if drill { self.mark_drill(language, draft) } else { draft })
    }

    /// The version of the templates.
    pub fn version(&self) -> u32 {
        self.0.first().map_or(0, |language| language.version)
    }

    /// Marks a text as belonging to a drill, if it is not marked yet.
    pub fn mark_drill(&self, language: &str, draft: Draft) -> Draft {
        let mark = self.0.iter().find(|one| one.name == language).or(self.0.first()).map_or("", |one| &one.drill);
        let Draft { mut subject, mut body, version } = draft;
        if !subject.starts_with(mark) {
            subject = format!("{mark} {subject}");
        }
        if !body.starts_with(mark) {
            body = format!("{mark}\n\n{body}\n\n{mark}\n");
        }
        Draft { subject, body, version }
    }
}

impl Language {
    fn parse(language: &str, text: &str) -> Result<Self, TemplateError> {
        let read: TemplatesFile = data::read(&format!("templates/{language}.toml"), text)?;
        let mut environment = Environment::new();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        environment.set_auto_escape_callback(|_| AutoEscape::None);
        environment.set_fuel(Some(limits::TEMPLATE_FUEL));
        // A line with nothing but a tag leaves nothing behind, and each text keeps its last line break.
        let mut syntax = SyntaxConfig::builder();
        syntax.trim_blocks(true).lstrip_blocks(true).keep_trailing_newline(true);
        let wrong =
            |error: minijinja::Error| TemplateError::Render { name: language.to_owned(), detail: error.to_string() };
        environment.set_syntax(syntax.build().map_err(wrong)?);
        for template in read.template {
            for (part, source) in [("subject", template.subject), ("body", template.body)] {
                let name = template.name.clone();
                let wrong = |error: minijinja::Error| TemplateError::Render { name, detail: error.to_string() };
                environment.add_template_owned(format!("{}.{part}", template.name), source).map_err(wrong)?;
            }
        }
        Ok(Self { name: language.to_owned(), version: read.version, drill: read.drill, environment })
    }
}

impl Variable {
    fn clean(&self) -> Value {
        match self {
            Self::Text(text) => Value::from(clean(text)),
            Self::List(list) => list.iter().map(|text| clean(text)).collect(),
            Self::Unknown(mark) => Value::from_object(UnknownValue(mark.clone())),
        }
    }
}

/// Removes control characters and those that change the direction of text, and limits the length.
fn clean(text: &str) -> String {
    let hidden = |c: char| {
        (c.is_control() && c != '\n')
            || matches!(c, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    text.chars().filter(|c| !hidden(*c)).take(limits::TEMPLATE_VALUE_CHARS).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAMES: [&str; 10] = [
        "cac_initial",
        "cac_continuation",
        "cac_30d",
        "controller",
        "gdpr33",
        "gdpr34",
        "pipl57",
        "cra",
        "user_notice",
        "review",
    ];

    fn variables() -> BTreeMap<String, Variable> {
        let texts = [
            "id",
            "title",
            "level",
            "statutory",
            "category",
            "opened",
            "known",
            "declared",
            "contained",
            "closed",
            "service",
            "operator",
            "contact",
            "subjects",
            "kinds",
            "consequences",
            "cause",
            "harm",
            "clues",
            "ransom",
            "support",
            "responsibility",
            "lessons",
            "missed",
            "records",
            "place",
            "trend",
            "product",
            "headline",
            "login_time",
            "login_place",
            "raised",
            "duty",
            "percent",
        ];
        let lists = ["measures", "done", "advice", "rules"];
        let text = |name: &str| (name.to_owned(), Variable::Text(format!("<{name}>")));
        let list = |name: &str| (name.to_owned(), Variable::List(vec![format!("<{name} 1>"), format!("<{name} 2>")]));
        texts.iter().map(|name| text(name)).chain(lists.iter().map(|name| list(name))).collect()
    }

    #[test]
    fn every_draft_is_there_in_both_languages_and_uses_what_it_is_given() {
        let templates = Templates::shipped();
        for language in ["en", "zh"] {
            for name in NAMES {
                let draft = templates.render(language, name, &variables(), false).unwrap();
                assert!(
                    draft.body.contains("<service>") && !draft.body.contains("{{"),
                    "{language} {name}: {}",
                    draft.body
                );
                assert!(!draft.subject.contains('\n') && !draft.subject.is_empty());
            }
        }
        let draft = templates.render("en", "user_notice", &variables(), false).unwrap();
        assert!(draft.body.contains("- <advice 1>\n- <advice 2>\n"), "{}", draft.body);
    }

    #[test]
    fn what_is_missing_is_an_error_and_never_an_empty_place() {
        let templates = Templates::shipped();
        for (language, name) in ["en", "zh"].into_iter().flat_map(|language| NAMES.map(|name| (language, name))) {
            let mut some = variables();
            some.remove("service");
            let error = templates.render(language, name, &some, false).unwrap_err();
            assert!(matches!(error, TemplateError::Render { .. }), "{error}");
        }
        assert!(matches!(templates.render("fr", "cra", &variables(), false), Err(TemplateError::Unknown { .. })));
        assert!(matches!(templates.render("en", "other", &variables(), false), Err(TemplateError::Unknown { .. })));
    }

    #[test]
    fn a_notice_leaves_out_what_is_unknown_and_a_report_marks_it() {
        let templates = Templates::shipped();
        let mut some = variables();
        for name in ["contact", "cause", "kinds", "login_time", "login_place"] {
            some.insert(name.to_owned(), Variable::Unknown("[not known yet]".to_owned()));
        }
        let body = |name| templates.render("en", name, &some, false).unwrap().body;
        let notice = body("user_notice");
        assert!(!notice.contains("[not known yet]") && notice.contains("aware of this on <known>."), "{notice}");
        assert!(body("gdpr33").contains("kinds of data: [not known yet]"));
    }

    #[test]
    fn a_drill_says_so_everywhere() {
        let templates = Templates::shipped();
        let draft = templates.render("zh", "pipl57", &variables(), true).unwrap();
        assert_eq!(templates.mark_drill("zh", draft.clone()), draft, "once");
        assert!(
            draft.subject.starts_with("【演练】")
                && draft.body.starts_with("【演练】")
                && draft.body.ends_with("【演练】\n")
        );
    }

    #[test]
    fn values_are_text_and_nothing_else_and_the_work_is_bounded() {
        let mut some = variables();
        some.insert("cause".to_owned(), Variable::Text("{{ 7 * 7 }}\u{1b}[31m\u{202e}\r\nBcc: x".to_owned()));
        let body = Templates::shipped().render("en", "gdpr33", &some, false).unwrap().body;
        assert!(body.contains("{{ 7 * 7 }}[31m\nBcc: x"), "{body}");
        let endless = "version=1\ndrill='D'\n[[template]]\nname='x'\nsubject='s'\nbody='{% for a in l %}{% for b in l %}{% for c in l %}x{% endfor %}{% endfor %}{% endfor %}'";
        let templates = Templates::parse(&[("en", endless)]).unwrap();
        let list = Variable::List(vec![String::new(); 2_000]);
        let error = templates.render("en", "x", &[("l".to_owned(), list)].into(), false).unwrap_err();
        assert!(error.to_string().contains("fuel"), "{error}");
        assert!(
            Templates::parse(&[("en", "version=1\ndrill='D'\n[[template]]\nname='x'\nsubject='{{'\nbody=''")]).is_err()
        );
    }
}

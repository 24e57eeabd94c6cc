//! The texts that a step sends: approved or written by people, or from a template.

use std::collections::BTreeMap;

use security::incident::drafts::{DraftText, Drafts};
use security::incident::facts::TextPurpose;
use security::incident::notice::{ALL_LANGUAGES, Candidate, NoticeText, NoticeTexts, choose};
use security::incident::{Draft, TemplateError};
use security::playbook::{Context, PlaybookEffect, Verb};
use security::response::ActionError;

use super::NotifierInner;
use super::app::check_length;
use super::approval::approval_name;
use super::drafts::{LANGUAGES, fuller};
use super::facts::IncidentState;

/// Forms of the notice to the people concerned. Whichever of them a person has written is sent.
const PEOPLE_FORMS: [&str; 3] = ["user_notice", "gdpr34", "pipl57"];

/// The text of a step for each of its readers.
pub(super) struct NoticeContent {
    texts: NoticeTexts,
    /// For users into whose accounts a stranger got.
    personal: BTreeMap<String, NoticeTexts>,
    /// The language of readers whose own one is unknown.
    default: String,
    version: u32,
}

impl NoticeContent {
    pub(super) fn texts(&self) -> &NoticeTexts {
        &self.texts
    }

    /// The text for a user, or for others if there is none. `language`: the reader's, if it is known.
    pub(super) fn draft(&self, user: Option<&str>, language: Option<&str>) -> Draft {
        let texts = user.and_then(|user| self.personal.get(user)).unwrap_or(&self.texts);
        let text = texts.for_reader(language, &self.default).expect("a notice has a text");
        Draft { subject: text.subject, body: text.body, version: self.version }
    }
}

/// A text of a notice, with the name of the draft to edit.
pub(super) struct NamedCandidate {
    pub(super) draft: String,
    pub(super) candidate: Candidate,
    pub(super) edited_by: Option<String>,
}

/// The template of the step.
pub(super) fn template_of(effect: &PlaybookEffect) -> &str {
    let named = effect.action.args.get("template").and_then(|names| names.first()).map(String::as_str);
    named.unwrap_or(match effect.action.verb {
        Verb::NotifyController => "controller",
        Verb::Page => "page",
        _ => "user_notice",
    })
}

impl NotifierInner {
    /// The language of texts that have only one.
    pub(super) fn staff_language(&self) -> &str {
        self.required_languages()[0]
    }

    /// The languages in which the service always writes.
    pub(super) fn required_languages(&self) -> Vec<&str> {
        match self.config.language.as_str() {
            ALL_LANGUAGES => LANGUAGES.to_vec(),
            language => vec![language],
        }
    }

    /// The texts that the step sends. `written`: by the person who requests it. What needs an approval is sent as it was
    /// approved, and a text with a gap is not sent.
    pub(super) async fn content(
        &self,
        (effect, context): (&PlaybookEffect, &Context),
        state: &IncidentState,
        drill: bool,
        written: Option<NoticeTexts>,
    ) -> Result<NoticeContent, ActionError> {
        let drafts = self.load_drafts(state.id).await?;
        let mut personal = BTreeMap::new();
        let approvers = state.step(&effect.key).map_or(0, |step| step.approvers);
        let texts = match written {
            Some(written) => written,
            None if approvers > 0 => {
                let approved = drafts.approved(&approval_name(&effect.key)).unwrap_or_default();
                if approved.approvals.len() < usize::from(approvers) {
                    let why = "nothing was sent: the text of this notice was not approved by enough people";
                    return Err(ActionError(why.to_owned()));
                }
                approved.question.texts
            }
            None => {
                let found = self.candidates((effect, context), state, &drafts, TextPurpose::Automatic)?;
                let is_edited = found.iter().any(|one| one.candidate.is_edited);
                if effect.action.verb == Verb::NotifyUser && !is_edited {
                    personal = self.personal_texts((effect, context), state)?;
                }
                choose(found.into_iter().map(|one| one.candidate).collect(), &self.required_languages())
            }
        };
        let mark = |texts: NoticeTexts| if drill { self.mark_drill(texts) } else { texts };
        let content = NoticeContent {
            texts: mark(texts),
            personal: personal.into_iter().map(|(user, texts)| (user, mark(texts))).collect(),
            default: self.config.language.clone(),
            version: self.templates.version(),
        };
        // Staff on call always have to hear of an incident, whatever its text.
        if effect.action.verb != Verb::Page {
            let mut all = content.personal.values().chain([&content.texts]);
            all.try_for_each(|texts| check(texts, &content.default)).map_err(ActionError)?;
        }
        Ok(content)
    }

    /// The text of each language, those of the service first.
    pub(super) fn candidates(
        &self,
        (effect, context): (&PlaybookEffect, &Context),
        state: &IncidentState,
        drafts: &Drafts,
        purpose: TextPurpose,
    ) -> Result<Vec<NamedCandidate>, ActionError> {
        let template = template_of(effect);
        let approved = drafts.approved(&approval_name(&effect.key)).unwrap_or_default().question.texts.0;
        let mut languages = self.required_languages();
        languages.extend(LANGUAGES.iter().filter(|language| !self.required_languages().contains(language)));
        let candidate = |language: &str| {
            let own = format!("{template}.{language}");
            // A text that is sent without review must be neither a draft of another form nor unfinished.
            let is_automatic = purpose == TextPurpose::Automatic;
            let forms = PEOPLE_FORMS.iter().filter(|_| !is_automatic && PEOPLE_FORMS.contains(&template));
            let names = [own.clone()].into_iter().chain(forms.map(|form| format!("{form}.{language}")));
            let edited = names.filter_map(|name| Some((drafts.text(&name)?, name)));
            let is_used = |text: &DraftText| text.edited_by.is_some() && !(is_automatic && text.has_gaps());
            let edited = edited.into_iter().find(|(text, _)| is_used(text));
            let (text, draft) = match edited {
                Some((text, name)) => (text, name),
                None => {
                    // Every approver sees the same text.
                    let before = approved.iter().find(|text| text.language == language).cloned().map(draft_text);
                    let new = || self.render_text((effect, context), state, (template, language), purpose, None);
                    let text = match (purpose, before) {
                        (TextPurpose::Automatic, _) => new()?,
                        (TextPurpose::Reviewed, Some(before)) => before,
                        (TextPurpose::Reviewed, None) => fuller(drafts.text(&own), new()?),
                    };
                    (text, own)
                }
            };
            let DraftText { subject, body, edited_by, .. } = text;
            let text = NoticeText { language: language.to_owned(), subject, body };
            Ok(NamedCandidate { draft, candidate: Candidate { text, is_edited: edited_by.is_some() }, edited_by })
        };
        languages.into_iter().map(candidate).collect()
    }

    /// Users into whose accounts a stranger got read when it was, and from where.
    fn personal_texts(
        &self,
        (effect, context): (&PlaybookEffect, &Context),
        state: &IncidentState,
    ) -> Result<BTreeMap<String, NoticeTexts>, ActionError> {
        let known = effect.action.targets.iter().filter_map(|user| Some((user, state.logins.get(user)?)));
        let texts = known.map(|(user, login)| {
            let text = |language: &&str| {
                let form = (template_of(effect), *language);
                let text = self.render_text((effect, context), state, form, TextPurpose::Automatic, Some(login))?;
                Ok(NoticeText { language: (*language).to_owned(), subject: text.subject, body: text.body })
            };
            Ok((user.clone(), NoticeTexts(LANGUAGES.iter().map(text).collect::<Result<_, ActionError>>()?)))
        });
        texts.collect()
    }

    fn render_text(
        &self,
        (effect, context): (&PlaybookEffect, &Context),
        state: &IncidentState,
        (template, language): (&str, &str),
        purpose: TextPurpose,
        login: Option<&security::incident::facts::StrangerLogin>,
    ) -> Result<DraftText, ActionError> {
        let step = (effect.key.playbook.as_str(), context, &effect.action.args);
        let variables = self.variables(step, state, language, purpose, login);
        let draft = self.templates.render(language, template, &variables, false);
        draft.map(DraftText::from).map_err(|error: TemplateError| ActionError(error.to_string()))
    }

    pub(super) fn mark_drill(&self, NoticeTexts(texts): NoticeTexts) -> NoticeTexts {
        let mark = |NoticeText { language, subject, body }: NoticeText| {
            let Draft { subject, body, .. } =
                self.templates.mark_drill(&language, Draft { subject, body, version: self.templates.version() });
            NoticeText { language, subject, body }
        };
        NoticeTexts(texts.into_iter().map(mark).collect())
    }
}

fn draft_text(text: NoticeText) -> DraftText {
    DraftText { subject: text.subject, body: text.body, version: 0, edited_by: None, gaps: Vec::new() }
}

/// Explains why the texts cannot be sent.
pub(super) fn check(texts: &NoticeTexts, default: &str) -> Result<(), String> {
    let gaps = texts.gaps();
    if !gaps.is_empty() {
        return Err(format!("nothing was sent, because words are missing in the text: {}", gaps.join(" | ")));
    }
    let whole = texts.for_reader(None, default).ok_or("nothing was sent, because the notice has no text")?;
    texts.0.iter().chain([&whole]).try_for_each(check_length)
}

//! Texts of notices and drafts, by the playbook that handles the incident: from `data/templates/cases.toml`.

use std::collections::BTreeMap;

use chat::incident::Category;
use serde::Deserialize;

use crate::data::{self, DataError};
use crate::playbook::Verb;

const SHIPPED: &str = include_str!("../data/templates/cases.toml");

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cases {
    #[expect(dead_code, reason = "for operators who replace the file")]
    version: u32,
    unknown: BilingualText,
    nobody: BilingualText,
    my_data: BilingualText,
    stranger: BilingualCase,
    case: Vec<CaseWords>,
    measure: Vec<CaseMeasure>,
    category: BTreeMap<Category, BilingualText>,
}

/// A text in each language.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct BilingualText {
    en: String,
    zh: String,
}

impl BilingualText {
    fn in_language(&self, language: &str) -> &str {
        if language == "zh" { &self.zh } else { &self.en }
    }
}

/// The texts about a kind of incident, in each language.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct BilingualCase {
    en: CaseText,
    zh: CaseText,
}

impl BilingualCase {
    fn in_language(&self, language: &str) -> &CaseText {
        if language == "zh" { &self.zh } else { &self.en }
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct CaseWords {
    /// Empty: all other playbooks.
    playbook: String,
    /// Rules of the incident, or their families. Empty: all others.
    #[serde(default)]
    rules: Vec<String>,
    en: CaseText,
    zh: CaseText,
}

/// The texts about a kind of incident.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CaseText {
    pub title: String,
    /// Empty if it is not known.
    pub cause: String,
    pub consequences: String,
    /// The kinds of data concerned. Empty if they are not known.
    pub kinds: String,
    pub advice: Vec<String>,
}

/// Stands for the page "My data" in texts.
const MY_DATA: &str = "{my_data}";

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct CaseMeasure {
    /// Empty: for incidents without any measure yet.
    actions: Vec<Verb>,
    en: String,
    zh: String,
}

impl CaseMeasure {
    fn in_language(&self, language: &str) -> String {
        if language == "zh" { self.zh.clone() } else { self.en.clone() }
    }
}

impl Cases {
    pub fn shipped() -> Self {
        Self::parse(SHIPPED).expect("the shipped table is tested")
    }

    pub fn parse(text: &str) -> Result<Self, DataError> {
        data::read("templates/cases.toml", text)
    }

    /// The text in place of unknown values.
    pub fn unknown(&self, language: &str) -> &str {
        self.unknown.in_language(language)
    }

    /// The text in place of the number of users, if no user is known to be concerned.
    pub fn no_subjects(&self, language: &str) -> &str {
        self.nobody.in_language(language)
    }

    /// The texts for a user into whose account a stranger got.
    pub fn stranger(&self, language: &str) -> &CaseText {
        self.stranger.in_language(language)
    }

    /// Names the page "My data".
    pub fn my_data(&self, language: &str, address: Option<&str>) -> String {
        let name = self.my_data.in_language(language);
        address.map_or_else(|| name.to_owned(), |address| format!("{name} ({address})"))
    }

    /// The advice of a text, which names the page "My data" where it sends people there. `address`: that page's address,
    /// if it is known.
    pub fn advice(&self, text: &CaseText, language: &str, address: Option<&str>) -> Vec<String> {
        let page = self.my_data(language, address);
        text.advice.iter().map(|one| one.replace(MY_DATA, &page)).collect()
    }

    /// The texts for a run of a playbook and the rule of the incident. Incidents without a playbook have their own.
    pub fn text(&self, run: &str, rule: &str, language: &str) -> &CaseText {
        let of_playbook = |case: &&CaseWords| !case.playbook.is_empty() && is_run_of(run, &case.playbook);
        let of_rule =
            |case: &&CaseWords| case.rules.iter().any(|one| rule == one || rule.split('.').next() == Some(one));
        let mut named = self.case.iter().filter(of_playbook);
        let named = named.clone().find(of_rule).or_else(|| named.find(|case| case.rules.is_empty()));
        let case = named.or_else(|| self.case.iter().find(|case| case.playbook.is_empty()));
        let case = case.or(self.case.first()).expect("the table has cases");
        if language == "zh" { &case.zh } else { &case.en }
    }

    /// The measures that were taken, as texts, each kind once.
    pub fn measures(&self, done: &[Verb], language: &str) -> Vec<String> {
        let taken = self.measure.iter().filter(|measure| measure.actions.iter().any(|verb| done.contains(verb)));
        taken.map(|measure| measure.in_language(language)).collect()
    }

    /// The text for an incident without any measure yet.
    pub fn no_measures(&self, language: &str) -> Vec<String> {
        let none = self.measure.iter().filter(|measure| measure.actions.is_empty());
        none.map(|measure| measure.in_language(language)).collect()
    }

    pub fn category(&self, category: Category, language: &str) -> &str {
        self.category.get(&category).map_or(self.unknown(language), |words| words.in_language(language))
    }
}

/// True if it is a run of the playbook. Later runs have a number behind the playbook's id.
pub fn is_run_of(run: &str, playbook: &str) -> bool {
    let part_of_name = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '.';
    run.strip_prefix(playbook).is_some_and(|rest| !rest.starts_with(part_of_name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::playbook::shipped;

    #[test]
    fn every_playbook_has_its_words_and_every_category_its_name() {
        let cases = Cases::shipped();
        for playbook in shipped() {
            assert!(cases.case.iter().any(|case| case.playbook == playbook.id), "{}", playbook.id);
            for language in ["en", "zh"] {
                let text = cases.text(&playbook.id, "", language);
                assert!(!text.title.is_empty() && !text.advice.is_empty(), "{text:?}");
            }
        }
        let title = |run, rule| cases.text(run, rule, "en").title.as_str();
        assert_eq!(title("pb.spam#2", "B01.burst"), title("pb.spam", "B02"));
        assert_eq!(title("pb.spammer", "B01"), "A security incident");
        assert_eq!(title("pb.of_an_operator", "X"), "A security incident");
        // An attempt must not be reported as a successful login.
        assert!(title("pb.account_takeover", "A01.burst").contains("tried to guess"));
        assert!(title("pb.account_takeover#2", "A05.ip").contains("may have used"));
        assert_eq!(cases.category.len(), 10);
    }

    #[test]
    fn what_was_done_is_said_once_and_what_was_not_is_not_claimed() {
        let cases = Cases::shipped();
        let done = [Verb::SessionKill, Verb::TokenRevokeBefore, Verb::NetBlock];
        assert_eq!(cases.measures(&done, "en").len(), 2);
        assert_eq!(cases.measures(&[Verb::Page], "en"), Vec::<String>::new());
        assert_eq!(cases.no_measures("en"), ["We are investigating."]);
        assert_eq!(cases.no_measures("zh"), ["正在调查处理。"]);
    }

    #[test]
    fn advice_names_the_page_where_it_can_be_followed() {
        let cases = Cases::shipped();
        let text = cases.stranger("en");
        let advice = cases.advice(text, "en", Some("https://chat.example.org/my-data"));
        assert!(advice[0].contains("“My data” page (https://chat.example.org/my-data)"), "{advice:?}");
        let all = cases.case.iter().flat_map(|case| [(&case.en, "en"), (&case.zh, "zh")]);
        for (text, language) in all.chain([(text, "en"), (cases.stranger("zh"), "zh")]) {
            let advice = cases.advice(text, language, None);
            assert!(advice.iter().all(|one| !one.contains(['{', '}'])), "{advice:?}");
        }
    }
}

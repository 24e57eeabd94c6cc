//! What is known about an incident, as the variables of its notices and reports. Pure.

use std::collections::BTreeMap;

use chat::state::record::Incident;

use super::case::{CaseText, Cases};
use super::notice::is_chinese;
use super::template::Variable;
use crate::action::Verb;

/// The service as its configuration names it. Empty texts are not configured.
#[derive(Debug, Clone, Copy, Default)]
pub struct ServiceFacts<'a> {
    pub name: &'a str,
    pub operator: &'a str,
    pub contact: &'a str,
    pub place: &'a str,
    /// The address of the page "My data".
    pub my_data: Option<&'a str>,
}

/// A stranger's login to a user's account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StrangerLogin {
    pub time_ms: u64,
    /// City, provider and address, as far as they are known.
    pub place: String,
    /// A search found the login among those of an attacker. Otherwise it is only unusual for the user.
    pub is_certain: bool,
}

/// Who reads the text before it is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TextPurpose {
    /// No person reads the text before it is sent: unknown values are left out.
    Automatic,
    /// A person, who adds what is unknown. It is marked.
    Reviewed,
}

/// The facts about an incident.
#[derive(Debug, Clone, Copy)]
pub struct IncidentFacts<'a> {
    pub id: u64,
    pub incident: &'a Incident,
    /// The rule of the alert that the text is about.
    pub rule: &'a str,
    /// The run of the playbook that responds to it.
    pub run: &'a str,
    /// The verbs of completed steps.
    pub done: &'a [Verb],
    /// The number of people concerned.
    pub people: u64,
    pub records: Option<u64>,
    /// What happened, in the words of the person who declared the incident.
    pub sentence: Option<&'a str>,
    pub service: ServiceFacts<'a>,
    /// The arguments of a page: the level that was reached, or a duty and the percentage of its time.
    pub args: &'a BTreeMap<String, Vec<String>>,
    /// Prints a time.
    pub display_time: fn(u64) -> String,
}

impl IncidentFacts<'_> {
    /// All variables of the templates. `login`: the stranger's login to the account of the one reader. Long because it
    /// names every variable once.
    pub fn variables(
        &self,
        cases: &Cases,
        language: &str,
        purpose: TextPurpose,
        login: Option<&StrangerLogin>,
    ) -> BTreeMap<String, Variable> {
        let incident = self.incident;
        let service = &self.service;
        let case = match login {
            Some(login) if login.is_certain => cases.stranger(language),
            _ => cases.text(self.run, self.rule, language),
        };
        let mark = cases.unknown(language);
        let unknown = || Variable::Unknown(mark.to_owned());
        let known = |text: &str| if text.is_empty() { unknown() } else { Variable::Text(text.to_owned()) };
        // A reader has to learn it, so a person who reads the text first is asked for it.
        let asked = |text: &str| match purpose {
            TextPurpose::Reviewed if text.is_empty() => Variable::Text(mark.to_owned()),
            _ => known(text),
        };
        let at = |ms: Option<u64>| ms.map_or_else(unknown, |ms| Variable::Text((self.display_time)(ms)));
        let text = |text: String| Variable::Text(text);
        let arg = |name: &str| known(self.args.get(name).and_then(|values| values.first()).map_or("", String::as_str));
        let subjects = if self.people == 0 { cases.no_subjects(language).to_owned() } else { self.people.to_string() };
        let done = cases.measures(self.done, language);
        let measures = if done.is_empty() { cases.no_measures(language) } else { done.clone() };
        let statutory = incident.statutory.map_or("-", |level| level.name());
        let name = if service.name.is_empty() { "Campanile" } else { service.name };
        let variables = [
            ("id", text(self.id.to_string())),
            ("title", text(case.title.clone())),
            ("headline", text(self.sentence.map_or_else(|| case.title.clone(), str::to_owned))),
            ("level", text(incident.internal.name().to_owned())),
            ("statutory", text(statutory.to_owned())),
            ("category", text(cases.category(incident.category, language).to_owned())),
            ("opened", text((self.display_time)(incident.opened_ms))),
            ("known", text((self.display_time)(incident.known_ms.unwrap_or(incident.opened_ms)))),
            ("declared", at(incident.declared_ms)),
            ("contained", at(incident.contained_ms)),
            ("closed", at(incident.over_ms)),
            ("service", text(name.to_owned())),
            ("product", text(name.to_owned())),
            ("operator", known(service.operator)),
            ("contact", asked(service.contact)),
            ("place", known(service.place)),
            ("subjects", text(subjects)),
            ("records", self.records.map_or_else(unknown, |records| text(records.to_string()))),
            ("kinds", asked(&case.kinds)),
            ("cause", asked(&self.cause(case, language))),
            ("consequences", asked(&case.consequences)),
            ("harm", asked(&case.consequences)),
            ("clues", unknown()),
            ("ransom", unknown()),
            ("support", unknown()),
            ("responsibility", unknown()),
            ("lessons", unknown()),
            ("missed", unknown()),
            ("trend", unknown()),
            ("login_time", at(login.map(|login| login.time_ms))),
            ("login_place", known(login.map_or("", |login| &login.place))),
            ("raised", arg("level")),
            ("duty", arg("duty")),
            ("percent", arg("percent")),
            ("measures", Variable::List(measures)),
            ("done", Variable::List(done)),
            ("advice", Variable::List(cases.advice(case, language, service.my_data))),
            ("rules", Variable::List(vec![self.rule.to_owned()])),
        ];
        variables.map(|(name, value)| (name.to_owned(), value)).into()
    }

    /// Text that a person wrote is sent only in the language in which it was written. In the other one, a person
    /// has to say it.
    fn cause(&self, case: &CaseText, language: &str) -> String {
        let sentence = self.sentence.map(str::trim).filter(|text| is_chinese(text) == (language == "zh"));
        match sentence {
            Some(text) if !case.cause.is_empty() => format!("{} {text}", case.cause),
            Some(text) if text.ends_with(char::is_alphanumeric) => {
                format!("{text}{}", if language == "zh" { "。" } else { "." })
            }
            Some(text) => text.to_owned(),
            None => case.cause.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::incident::{Category, Level, Stage};

    use super::*;
    use crate::incident::notice::gaps;
    use crate::incident::{Draft, Templates};
    use crate::playbook::shipped;

    fn incident(rule: &str, category: Category) -> Incident {
        Incident {
            correlation: [1; 16],
            rule: rule.to_owned(),
            category,
            drill: false,
            stage: Stage::Declared,
            into: None,
            internal: Level::III,
            statutory: None,
            table: 1,
            opened_ms: 0,
            known_ms: Some(1_000),
            declared_ms: None,
            contained_ms: None,
            over_ms: None,
            alarms: 1,
            subjects: 0,
            lines: 1,
            duties: Vec::new(),
        }
    }

    /// Renders a text of a service without any configuration.
    fn render(
        facts: &IncidentFacts<'_>,
        name: &str,
        purpose: TextPurpose,
        login: Option<&StrangerLogin>,
    ) -> [Draft; 2] {
        ["en", "zh"].map(|language| {
            let variables = facts.variables(&Cases::shipped(), language, purpose, login);
            Templates::shipped().render(language, name, &variables, false).unwrap()
        })
    }

    fn facts<'a>(incident: &'a Incident, run: &'a str, args: &'a BTreeMap<String, Vec<String>>) -> IncidentFacts<'a> {
        IncidentFacts {
            id: 12,
            incident,
            rule: &incident.rule,
            run,
            done: &[],
            people: 0,
            records: None,
            sentence: None,
            service: ServiceFacts::default(),
            args,
            display_time: |ms| format!("second {}", ms / 1_000),
        }
    }

    #[test]
    fn no_step_of_any_playbook_sends_a_text_with_a_gap_by_itself() {
        let args = BTreeMap::new();
        let login = StrangerLogin { time_ms: 5_000, place: String::new(), is_certain: true };
        let mut checked = 0;
        let own = crate::playbook::Playbook { id: "pb.of_an_operator".to_owned(), ..shipped().remove(0) };
        for playbook in shipped().into_iter().chain([own]) {
            for step in &playbook.steps {
                let template = step.args.get("template").and_then(|names| names.first()).map(String::as_str);
                let template = match step.verb {
                    Verb::NotifyUser | Verb::NotifyAnnounce => template.unwrap_or("user_notice"),
                    Verb::NotifyController => template.unwrap_or("controller"),
                    Verb::Page => template.unwrap_or("page"),
                    _ => continue,
                };
                let rule = playbook.triggers[0].as_str();
                let incident = incident(rule, Category::DataSecurity);
                let facts = facts(&incident, &playbook.id, &args);
                for login in [None, Some(&login)] {
                    for draft in render(&facts, template, TextPurpose::Automatic, login) {
                        let text = format!("{}\n{}", draft.subject, draft.body);
                        assert_eq!(gaps(&text), Vec::<String>::new(), "{} {}: {text}", playbook.id, step.id);
                    }
                }
                checked += 1;
            }
        }
        assert!(checked > 20, "{checked}");
    }

    #[test]
    fn what_a_person_declared_is_said_and_what_is_missing_is_asked_for() {
        let incident = incident("declared", Category::DataSecurity);
        let args = BTreeMap::new();
        let sentence = Some("A laptop with an export of 1,200 profiles was stolen");
        let facts = IncidentFacts { sentence, people: 1_200, ..facts(&incident, "pb.declared", &args) };
        let [english, chinese] = render(&facts, "user_notice", TextPurpose::Reviewed, None);
        assert!(english.body.contains("A laptop with an export of 1,200 profiles was stolen."), "{}", english.body);
        assert_eq!(gaps(&english.body).len(), 2, "kinds and contact: {}", english.body);
        assert_eq!(gaps(&chinese.body).len(), 3, "and what happened, in Chinese: {}", chinese.body);
        let [report, _] = render(&facts, "gdpr33", TextPurpose::Reviewed, None);
        assert!(report.body.contains("number of people: 1200"), "{}", report.body);
        let [controller, _] = render(&facts, "controller", TextPurpose::Automatic, None);
        assert_eq!(controller.body.matches("A laptop").count(), 1, "{}", controller.body);
        let [page, _] = render(&facts, "page", TextPurpose::Automatic, None);
        assert!(page.subject.ends_with("A laptop with an export of 1,200 profiles was stolen"), "{}", page.subject);
    }

    #[test]
    fn who_had_a_stranger_in_the_account_reads_when_from_where_and_what_to_do() {
        let incident = incident("A03.ip", Category::NetworkAttack);
        let args = BTreeMap::new();
        let service = ServiceFacts { my_data: Some("https://chat.example.org/my-data"), ..ServiceFacts::default() };
        let facts = IncidentFacts { service, done: &[Verb::NetBlock], ..facts(&incident, "pb.stuffing", &args) };
        let login = StrangerLogin { time_ms: 7_000, place: "London".to_owned(), is_certain: true };
        let [english, chinese] = render(&facts, "user_notice", TextPurpose::Automatic, Some(&login));
        for said in ["Somebody else logged in to your account", "took place on second 7, from London.", "/my-data"] {
            assert!(english.body.contains(said), "{said:?} in {}", english.body);
        }
        assert!(chinese.body.contains("来自：London") && chinese.body.contains("/my-data"), "{}", chinese.body);
        let [tried, _] = render(&facts, "user_notice", TextPurpose::Automatic, None);
        assert!(!tried.body.contains("The login took place"), "{}", tried.body);
    }

    #[test]
    fn a_page_says_first_why_it_comes_again() {
        let incident = incident("A03.ip", Category::NetworkAttack);
        let args = [("level".to_owned(), vec!["II".to_owned()])].into();
        let [page, _] = render(&facts(&incident, "pb.stuffing", &args), "page", TextPurpose::Automatic, None);
        assert!(page.subject.starts_with("Level II now: ") && page.body.starts_with("The level rose to II.\n"));
        let args =
            [("duty".to_owned(), vec!["The users".to_owned()]), ("percent".to_owned(), vec!["80".to_owned()])].into();
        let [page, _] = render(&facts(&incident, "duty.users", &args), "page", TextPurpose::Automatic, None);
        assert!(page.body.starts_with("80 % of the time has passed for: The users.\n"), "{}", page.body);
    }

    #[test]
    fn each_page_about_a_deadline_has_its_own_subject() {
        let incident = incident("A03.ip", Category::NetworkAttack);
        let subjects = |args: &[(&str, &str)]| {
            let args = args.iter().map(|(name, text)| ((*name).to_owned(), vec![(*text).to_owned()])).collect();
            render(&facts(&incident, "duty.users", &args), "page", TextPurpose::Automatic, None)
                .map(|page| page.subject)
        };
        let [english, chinese] = subjects(&[]);
        assert!(english.starts_with("Incident 12 (level III): "), "{english}");
        assert_eq!(
            subjects(&[("duty", "Users"), ("percent", "80")]),
            [
                format!("Deadline approaching (80 %): {english} [Users]"),
                format!("期限临近（80 %）：{chinese}【Users】")
            ]
        );
        assert_eq!(
            subjects(&[("duty", "Users"), ("percent", "100")]),
            [format!("Deadline missed: {english} [Users]"), format!("已逾期：{chinese}【Users】")]
        );
    }
}

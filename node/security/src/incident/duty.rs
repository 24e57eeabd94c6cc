//! Duties after an incident and their deadlines, from `data/deadlines.toml`.

use chat::incident::{Category, Duty, Level};
use chat::state::record::{Incident, Owing};
use serde::Deserialize;

use crate::data::{self, DataError, Millis};
use crate::detect::condition::{Condition, ConditionValue};

/// The shipped table.
pub const SHIPPED: &str = include_str!("../data/deadlines.toml");

/// Facts about the deployment and the incident that duties depend on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Situation {
    /// Facts about the operator, from the configuration.
    pub critical_infrastructure: bool,
    pub state_organ: bool,
    /// Some users are in the European Union.
    pub european_users: bool,
    /// Chinese law applies. `None`: it does, unless the service says that it has European users.
    pub chinese_users: Option<bool>,
    /// The operator also makes the software.
    pub manufacturer: bool,
    /// Facts about the incident.
    pub personal_data: bool,
    pub exploited_vulnerability: bool,
    pub national_security: bool,
    /// A stranger was in a user's account.
    pub own_account: bool,
}

/// Families of rules that find a stranger in an account.
const TAKEOVERS: [&str; 3] = ["A05", "A07", "A08"];

impl Situation {
    /// True if Chinese authorities are told, and notices follow Chinese law.
    pub fn is_chinese(&self) -> bool {
        self.chinese_users.unwrap_or(!self.european_users) || self.critical_infrastructure || self.state_organ
    }

    /// Adds the facts of an incident. They change with its category. `strangers`: an attacker got into accounts, as a
    /// search has found.
    #[must_use]
    pub fn about(self, incident: &Incident, strangers: bool) -> Self {
        let family = incident.rule.split('.').next().unwrap_or_default();
        Self {
            personal_data: incident.category == Category::DataSecurity,
            own_account: strangers || TAKEOVERS.contains(&family),
            exploited_vulnerability: family == "V01",
            ..self
        }
    }

    /// True if the law of the people concerned knows this form of a report or notice. Forms of no law always apply.
    pub fn needs_form(&self, form: &str) -> bool {
        match form {
            "cac_initial" | "cac_continuation" | "cac_30d" | "pipl57" => self.is_chinese(),
            "gdpr33" | "gdpr34" => self.european_users,
            _ => true,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum SituationField {
    Internal,
    Statutory,
    CriticalInfrastructure,
    StateOrgan,
    EuropeanUsers,
    ChineseUsers,
    Manufacturer,
    PersonalData,
    ExploitedVulnerability,
    NationalSecurity,
    OwnAccount,
}

fn parse_field(text: &str) -> Option<SituationField> {
    SituationField::deserialize(serde::de::value::StrDeserializer::<serde::de::value::Error>::new(text)).ok()
}

/// The event from which a deadline counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum DutyClock {
    /// The incident became known. Legal deadlines count from here.
    Known,
    Declared,
    Contained,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct DutiesFile {
    version: u32,
    /// Percentages of a duty's time at which there are warnings, ascending.
    warn_at: Vec<u8>,
    duty: Vec<DutyRowFile>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct DutyRowFile {
    id: String,
    title: String,
    clock: DutyClock,
    within: Millis,
    any: Vec<String>,
    /// The template of the report.
    template: Option<String>,
}

#[derive(Debug, Clone, PartialEq)]
struct DutyRow {
    id: String,
    title: String,
    clock: DutyClock,
    within_ms: u64,
    any: Vec<Vec<Condition<SituationField>>>,
    template: Option<String>,
}

/// The table of deadlines.
#[derive(Debug, Clone, PartialEq)]
pub struct Deadlines {
    pub version: u32,
    warn_at: Vec<u8>,
    rows: Vec<DutyRow>,
}

impl Deadlines {
    pub fn shipped() -> Self {
        Self::parse("deadlines.toml", SHIPPED).expect("the shipped table is tested")
    }

    pub fn parse(file: &str, text: &str) -> Result<Self, DataError> {
        let read: DutiesFile = data::read(file, text)?;
        let fail = |message: String| DataError::at(file, text, 0, message);
        let rising = read.warn_at.is_sorted_by(|a, b| a < b) && read.warn_at.last() == Some(&100);
        if !rising || read.warn_at[0] == 0 {
            return Err(fail("`warn_at` must be increasing, start above 0 and end at 100".to_owned()));
        }
        let rows = read.duty.into_iter().map(DutyRowFile::check).collect::<Result<_, _>>().map_err(fail)?;
        Ok(Self { version: read.version, warn_at: read.warn_at, rows })
    }

    /// The duties of an incident in its present state. Those of a drill concern only the people who take part in it.
    pub fn duties(&self, incident: &Incident, situation: &Situation) -> Vec<Duty> {
        let owed = |row: &DutyRow| {
            let since_ms = match row.clock {
                DutyClock::Known => incident.known_ms,
                DutyClock::Declared => incident.declared_ms,
                DutyClock::Contained => incident.contained_ms,
            }?;
            let holds = |all: &Vec<Condition<SituationField>>| {
                all.iter().all(|one| one.holds(value(one.name, incident, situation).as_ref()))
            };
            let due_ms = since_ms.saturating_add(row.within_ms);
            row.any.iter().any(holds).then(|| Duty { id: row.id.clone(), since_ms, due_ms })
        };
        // Only declared incidents have duties.
        let declared = incident.declared_ms.is_some();
        self.rows.iter().filter(|_| declared).filter_map(owed).collect()
    }

    /// The title of a duty and its template.
    pub fn describe(&self, duty: &str) -> Option<(&str, Option<&str>)> {
        self.rows.iter().find(|row| row.id == duty).map(|row| (row.title.as_str(), row.template.as_deref()))
    }
}

fn value(name: SituationField, incident: &Incident, situation: &Situation) -> Option<ConditionValue<'static>> {
    let level = |level: Level| ConditionValue::Text(level.name().into());
    let flag = |flag: bool| Some(ConditionValue::Flag(flag));
    match name {
        SituationField::Internal => Some(level(incident.internal)),
        SituationField::Statutory => incident.statutory.map(level),
        SituationField::CriticalInfrastructure => flag(situation.critical_infrastructure),
        SituationField::StateOrgan => flag(situation.state_organ),
        SituationField::EuropeanUsers => flag(situation.european_users),
        SituationField::ChineseUsers => flag(situation.is_chinese()),
        SituationField::Manufacturer => flag(situation.manufacturer),
        SituationField::PersonalData => flag(situation.personal_data),
        SituationField::ExploitedVulnerability => flag(situation.exploited_vulnerability),
        SituationField::NationalSecurity => flag(situation.national_security),
        SituationField::OwnAccount => flag(situation.own_account),
    }
}

/// The warning that is due and was not sent, as a percentage of the duty's time. 100: the deadline has passed.
pub fn due_warning(deadlines: &Deadlines, owing: &Owing, now_ms: u64) -> Option<u8> {
    if owing.done_ms.is_some() {
        return None;
    }
    let Duty { since_ms, due_ms, .. } = owing.duty;
    let passed = u128::from(now_ms.saturating_sub(since_ms)) * 100;
    let whole = u128::from(due_ms.saturating_sub(since_ms));
    let reached = deadlines.warn_at.iter().rev().find(|percent| passed >= whole * u128::from(**percent));
    reached.copied().filter(|percent| *percent > owing.warned)
}

impl DutyRowFile {
    fn check(self) -> Result<DutyRow, String> {
        let one = |text: &String| {
            let all = Condition::parse_all(text)?;
            all.iter().map(|condition| condition.resolve(parse_field)).collect::<Result<Vec<_>, _>>()
        };
        let any = self.any.iter().map(one).collect::<Result<_, _>>();
        let any = any.map_err(|error| format!("duty {}: {error}", self.id))?;
        if self.within.0 == 0 {
            return Err(format!("duty {}: `within` must not be 0", self.id));
        }
        let Self { id, title, clock, template, .. } = self;
        Ok(DutyRow { id, title, clock, within_ms: self.within.0, any, template })
    }
}

#[cfg(test)]
mod tests {
    use chat::incident::{Category, Stage};

    use super::*;

    const HOUR_MS: u64 = 3_600_000;

    fn incident(internal: Level, statutory: Option<Level>) -> Incident {
        Incident {
            correlation: [1; 16],
            rule: "D04".to_owned(),
            category: Category::DataSecurity,
            drill: false,
            stage: Stage::Declared,
            into: None,
            internal,
            statutory,
            table: 1,
            opened_ms: 0,
            known_ms: Some(1_000),
            declared_ms: Some(1_000 + HOUR_MS),
            contained_ms: None,
            over_ms: None,
            alarms: 1,
            subjects: 1,
            lines: 1,
            duties: Vec::new(),
        }
    }

    fn owed(incident: &Incident, situation: Situation) -> Vec<(String, u64)> {
        let duties = Deadlines::shipped().duties(incident, &situation);
        duties.into_iter().map(|duty| (duty.id, duty.due_ms - 1_000)).collect()
    }

    #[test]
    fn duties_follow_from_level_and_situation_and_the_laws_clock_is_the_earlier_one() {
        let personal = Situation { personal_data: true, ..Situation::default() };
        let duties = owed(&incident(Level::II, Some(Level::III)), personal);
        assert!(duties.contains(&("cac_4h".to_owned(), 4 * HOUR_MS)), "{duties:?}");
        assert!(
            duties.contains(&("controller".to_owned(), HOUR_MS)) && duties.contains(&("users".to_owned(), 4 * HOUR_MS))
        );
        assert!(duties.iter().any(|(id, due)| id == "summary" && *due == 30 * 24 * HOUR_MS));
        assert!(!duties.iter().any(|(id, _)| id == "gdpr33"));
        let europe = Situation { european_users: true, ..personal };
        assert!(owed(&incident(Level::IV, None), europe).contains(&("gdpr33".to_owned(), 72 * HOUR_MS)));
        assert!(!owed(&incident(Level::IV, None), personal).iter().any(|(id, _)| id == "cac_4h"));
        let critical = Situation { critical_infrastructure: true, ..personal };
        assert!(owed(&incident(Level::II, Some(Level::III)), critical).contains(&("cii_1h".to_owned(), HOUR_MS)));
        let undeclared = Incident { declared_ms: None, ..incident(Level::I, Some(Level::I)) };
        assert_eq!(owed(&undeclared, europe), [], "nothing is owed before it is declared");
    }

    #[test]
    fn each_office_is_told_of_its_own_people() {
        let europe = Situation { european_users: true, ..Situation::default() };
        let leak = incident(Level::II, None);
        let ids = |situation: Situation| {
            owed(&leak, situation.about(&leak, false)).into_iter().map(|(id, _)| id).collect::<Vec<_>>()
        };
        let of_china = |ids: &[String]| ids.iter().any(|id| id.starts_with("cac") || id == "summary");
        assert!(of_china(&ids(Situation::default())), "as before, for an operator who has set nothing");
        assert!(!of_china(&ids(europe)) && ids(europe).contains(&"gdpr33".to_owned()));
        let both = ids(Situation { chinese_users: Some(true), ..europe });
        assert!(of_china(&both) && both.contains(&"gdpr33".to_owned()));
        assert!(!of_china(&ids(Situation { chinese_users: Some(false), ..Situation::default() })));
        assert!(!europe.needs_form("pipl57") && europe.needs_form("gdpr34") && europe.needs_form("controller"));
    }

    #[test]
    fn a_breach_has_its_deadline_once_a_stranger_was_in_an_account_or_its_category_says_so() {
        let europe = Situation { european_users: true, ..Situation::default() };
        let attack =
            Incident { rule: "A03.ip".to_owned(), category: Category::NetworkAttack, ..incident(Level::III, None) };
        let has_clock = |incident: &Incident, strangers| {
            owed(incident, europe.about(incident, strangers)).contains(&("gdpr33".to_owned(), 72 * HOUR_MS))
        };
        assert!(!has_clock(&attack, false), "no attacker got in");
        assert!(has_clock(&attack, true));
        assert!(has_clock(&Incident { rule: "A08.device".to_owned(), ..attack.clone() }, false));
        assert!(has_clock(&Incident { category: Category::DataSecurity, ..attack }, false));
    }

    #[test]
    fn warnings_come_at_half_at_four_fifths_and_when_it_is_missed_once_each() {
        let duty = Duty { id: "x".to_owned(), since_ms: 1_000, due_ms: 2_000 };
        let mut owing = Owing { duty, warned: 0, done_ms: None };
        let deadlines = Deadlines::shipped();
        let at = |now_ms, owing: &mut Owing| {
            let percent = due_warning(&deadlines, owing, now_ms);
            owing.warned = percent.unwrap_or(owing.warned);
            percent
        };
        let warnings: Vec<_> =
            [999, 1_499, 1_500, 1_501, 1_799, 1_800, 1_999, 2_000, 9_000].map(|now| at(now, &mut owing)).into();
        assert_eq!(warnings, [None, None, Some(50), None, None, Some(80), None, Some(100), None]);
        owing.warned = 0;
        assert_eq!(at(9_000, &mut owing), Some(100), "after a pause there is only the last warning");
        owing.warned = 0;
        owing.done_ms = Some(1_200);
        assert_eq!(at(9_000, &mut owing), None, "it is done");
    }

    #[test]
    fn the_table_has_words_for_every_duty_and_refuses_slips() {
        let deadlines = Deadlines::shipped();
        let (title, template) = deadlines.describe("cac_4h").unwrap();
        assert!(!title.is_empty() && template == Some("cac_initial"));
        assert!(Deadlines::parse("d", &SHIPPED.replace("within = \"4h\"", "within = \"4\"")).is_err());
        assert!(Deadlines::parse("d", &SHIPPED.replace("[50, 80, 100]", "[80, 50]")).is_err());
        assert!(Deadlines::parse("d", &SHIPPED.replace("personal_data", "personnel_data")).is_err());
    }
}

//! Texts about users in incidents: alerts, reasons, results of steps. They are sealed before they are proposed. The
//! cluster's state never opens them.

use chat::incident::{Level, Sealed};
use chat::limits;
use serde::{Deserialize, Serialize};
use storage::{ClusterKey, WordSealer};

use super::StepResult;
use crate::detect::Alert;

const PURPOSE: &str = "incident";
/// Bytes that sealing adds, and the names of the fields around a text.
const SEAL_BYTES: usize = 128;

/// One text, which is sealed as a whole.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IncidentText {
    /// A text from a person, or from a machine for people.
    Text(String),
    Alert(Box<Alert>),
    Given(StepResult),
    /// The value and the reason of a mute.
    Muted {
        value: Option<String>,
        reason: String,
    },
    /// On-call staff was told that the incident has reached this level.
    Paged {
        level: Level,
    },
}

/// Seals and opens texts of incidents with the cluster's key.
#[derive(Clone)]
pub struct IncidentSealer(WordSealer);

impl IncidentSealer {
    pub fn new(key: &ClusterKey) -> Self {
        Self(WordSealer::new(key))
    }

    /// Seals a text. If it is too long for an incident, it is cut: the values of an alert or of a step, or the end of a
    /// text.
    pub fn seal(&self, text: &IncidentText) -> Sealed {
        let mut text = text.clone();
        loop {
            let plain = serde_json::to_vec(&text).expect("all keys of its maps are text");
            if plain.len() + SEAL_BYTES <= limits::INCIDENT_TEXT_BYTES || !shorten(&mut text) {
                return self.0.seal(PURPOSE, &plain).into();
            }
        }
    }

    /// None if another cluster has sealed it, or if there is no text.
    pub fn open(&self, sealed: &Sealed) -> Option<IncidentText> {
        serde_json::from_slice(&self.0.open(PURPOSE, sealed).ok()?).ok()
    }
}

/// Shortens a text. Returns false if nothing is left to remove.
fn shorten(words: &mut IncidentText) -> bool {
    let half = |values: &mut Vec<String>| {
        let before = values.len();
        values.truncate(before / 2);
        before > 0
    };
    let cut = |text: &mut String| {
        let end = text.floor_char_boundary(text.len() / 2);
        let shorter = end < text.len();
        text.truncate(end);
        shorter
    };
    match words {
        IncidentText::Text(text) | IncidentText::Muted { reason: text, .. } => cut(text),
        IncidentText::Alert(alert) => half(&mut alert.values),
        IncidentText::Given(given) => {
            // Users come last: later steps protect and tell them. Of their logins one is enough to know that there are some.
            let can_be_cut = |name: &str, values: &[String]| values.len() > usize::from(name == "logins");
            let details = ["devices", "cidrs", "by_address", "logins"].into_iter();
            let mut details = details.filter(|name| given.values.get(*name).is_some_and(|all| can_be_cut(name, all)));
            let name = details.next().map(str::to_owned).or_else(|| {
                let others = given.values.iter().filter(|(name, all)| can_be_cut(name, all));
                others.max_by_key(|(name, all)| (*name != "subjects", all.len())).map(|(name, _)| name.clone())
            });
            name.and_then(|name| given.values.get_mut(&name)).is_some_and(half) || cut(&mut given.note)
        }
        IncidentText::Paged { .. } => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_fit_whatever_they_say() {
        let sealer = IncidentSealer::new(&ClusterKey::from_bytes([1; 32]));
        let text = IncidentText::Text("gone".to_owned());
        assert_eq!(sealer.open(&sealer.seal(&text)), Some(text));
        let many = vec!["203.0.113.9/32".to_owned(); 5_000];
        let given = StepResult { values: [("cidrs".to_owned(), many)].into(), note: "ä".repeat(9_000) };
        let sealed = sealer.seal(&IncidentText::Given(given));
        assert!(sealed.len() <= limits::INCIDENT_TEXT_BYTES);
        let Some(IncidentText::Given(given)) = sealer.open(&sealed) else { panic!("it opens") };
        assert!(!given.note.is_empty());
        assert_eq!(IncidentSealer::new(&ClusterKey::from_bytes([2; 32])).open(&sealed), None);
    }

    #[test]
    fn of_a_search_with_many_victims_the_users_are_kept() {
        let sealer = IncidentSealer::new(&ClusterKey::from_bytes([1; 32]));
        let users: Vec<String> = (0..60).map(|user| format!("user{user}")).collect();
        let logins =
            users.iter().map(|user| format!("{user} 1798000000000 Munich, Office Net, 203.0.113.200")).collect();
        let values = [("subjects".to_owned(), users.clone()), ("logins".to_owned(), logins)].into();
        let sealed = sealer.seal(&IncidentText::Given(StepResult { values, note: String::new() }));
        let Some(IncidentText::Given(given)) = sealer.open(&sealed) else { panic!("it opens") };
        assert!(given.values["subjects"] == users && !given.values["logins"].is_empty());
    }
}

//! Types and parsers of arguments that several commands take.

use chat::app::Scope;
use chat::ids::{ConversationId, GroupId};
use chat::staff::StaffRole;
use clap::ValueEnum;
use security::data::Millis;
use security::data::nearest::did_you_mean;
use serde::Deserialize;
use serde::de::IntoDeserializer;
use serde::de::value::{Error, StrDeserializer};

/// Parses `90s`, `15m`, `12h` or `30d` into milliseconds.
pub(crate) fn duration_ms(text: &str) -> Result<u64, String> {
    let duration = Millis::parse(text).ok().map(|duration| duration.0);
    let duration = duration.filter(|ms| *ms >= chat::limits::RETENTION_AGE_MS_MIN);
    duration.ok_or_else(|| format!("{text:?} is not a time such as 90s, 15m, 12h or 30d"))
}

/// The same for a time in which something is allowed, so that `0s` and `0` forbid it.
pub(crate) fn duration_or_zero_ms(text: &str) -> Result<u64, String> {
    let is_zero = text.trim() == "0" || Millis::parse(text).is_ok_and(|duration| duration.0 == 0);
    if is_zero { Ok(0) } else { duration_ms(text) }
}

pub(crate) fn replicas(text: &str) -> Result<u8, String> {
    match text.parse() {
        Ok(number @ (1 | 3 | 5 | 7)) => Ok(number),
        _ => Err("1, 3, 5 or 7".to_owned()),
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum OnOff {
    On,
    Off,
}

/// Also takes a group's id as `group list` prints it.
pub(crate) fn parse_conversation(text: &str) -> Result<ConversationId, String> {
    let group = text.parse().map(|id| ConversationId::Group(GroupId(id)));
    group.or_else(|_| text.parse::<ConversationId>().map_err(|error| error.to_string()))
}

/// Parses the name of an enum variant, as JSON has it.
pub(crate) fn parse_variant<T: for<'de> Deserialize<'de>>(text: &str) -> Result<T, String> {
    let words: StrDeserializer<'_, Error> = text.into_deserializer();
    T::deserialize(words).map_err(|error| {
        let message = error.to_string();
        // serde quotes the given name, and then the known ones.
        let known: Vec<&str> = message.split('`').skip(3).step_by(2).collect();
        expected_one_of(text, &known)
    })
}

pub(crate) fn parse_scope(text: &str) -> Result<Scope, String> {
    text.parse().map_err(|_| expected_one_of(text, &Scope::ALL.map(Scope::name)))
}

pub(crate) fn parse_staff_role(text: &str) -> Result<StaffRole, String> {
    text.parse().map_err(|_| expected_one_of(text, &StaffRole::ALL.map(StaffRole::name)))
}

/// Explains a word that is not among the known ones.
pub(crate) fn expected_one_of(text: &str, known: &[&str]) -> String {
    format!("expected one of {}{}", known.join(", "), did_you_mean(text, known))
}

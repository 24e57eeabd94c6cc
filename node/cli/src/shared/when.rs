//! Reads and formats times for people. All of them are UTC.

use storage::audit::Day;
use time::OffsetDateTime;

use crate::{Code, CommandFailure, Exit};

/// Reads a day that an argument names, such as `2026-11-30`.
pub(crate) fn parse_day(text: Option<&str>) -> Result<Option<Day>, CommandFailure> {
    let parse = |text: &str| {
        let message = format!("{text:?} is not a day such as 2026-11-30");
        Day::named(text).ok_or_else(|| CommandFailure::new(Code::Argument, Exit::Usage, message))
    };
    text.map(parse).transpose()
}

fn utc(at_ms: u64) -> OffsetDateTime {
    let seconds = i64::try_from(at_ms / 1_000).unwrap_or(i64::MAX);
    OffsetDateTime::from_unix_timestamp(seconds).unwrap_or(OffsetDateTime::UNIX_EPOCH)
}

/// `2026-12-18`.
pub(crate) fn day(at_ms: u64) -> String {
    let at = utc(at_ms);
    format!("{}-{:02}-{:02}", at.year(), u8::from(at.month()), at.day())
}

/// `03:02:11`.
pub(crate) fn clock(at_ms: u64) -> String {
    let at = utc(at_ms);
    format!("{:02}:{:02}:{:02}", at.hour(), at.minute(), at.second())
}

/// `2026-12-18 03:02:11`.
pub(crate) fn time(at_ms: u64) -> String {
    format!("{} {}", day(at_ms), clock(at_ms))
}

/// The two largest units: `2 d 3 h`, `14 min 5 s`, `120 ms`.
pub(crate) fn span(ms: u64) -> String {
    let units = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1_000, "s")];
    let Some(first) = units.iter().position(|(unit, _)| ms >= *unit) else { return format!("{ms} ms") };
    let (unit, name) = units[first];
    let head = format!("{} {name}", ms / unit);
    let rest = units.get(first + 1).map(|(smaller, name)| (ms % unit / smaller, name)).filter(|(count, _)| *count > 0);
    rest.map_or(head.clone(), |(count, name)| format!("{head} {count} {name}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_told_as_people_say_them() {
        assert_eq!(
            (day(1_798_761_599_000), clock(1_798_761_599_000)),
            ("2026-12-31".to_owned(), "23:59:59".to_owned())
        );
        let spans = [0, 999, 1_000, 61_000, 3_600_000, 90_000_000].map(span);
        assert_eq!(spans, ["0 ms", "999 ms", "1 s", "1 min 1 s", "1 h", "1 d 1 h"]);
    }
}

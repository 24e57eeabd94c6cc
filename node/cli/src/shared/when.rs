//! Reads and formats times for people. All of them are UTC.

use std::ops::Range;

use jiff::tz::TimeZone;
use jiff::{Timestamp, civil};
use storage::audit::Day;
use time::OffsetDateTime;

use crate::{Code, CommandFailure, Exit};

/// Reads `--since` and `--until`. Returns the first millisecond, and the one after the last.
pub(crate) fn parse_period(since: Option<&str>, until: Option<&str>) -> Result<(u64, Option<u64>), CommandFailure> {
    let now_ms = node_base::clock::unix_ms();
    let parse = |text: &str| {
        let message =
            format!("{text:?} is not a time such as 2026-11-30, '2026-11-30 14:03', 14:03 (today, UTC) or 1h (ago)");
        parse_moment(text.trim(), now_ms).ok_or_else(|| CommandFailure::new(Code::Argument, Exit::Usage, message))
    };
    let since_ms = since.map(parse).transpose()?.map_or(0, |span| span.start);
    if since_ms > now_ms {
        super::output::eprint(format_args!("warning: --since is in the future: it is {} UTC now", time(now_ms)));
    }
    Ok((since_ms, until.map(parse).transpose()?.map(|span| span.end)))
}

/// The milliseconds of the day, minute or second that the text names.
fn parse_moment(text: &str, now_ms: u64) -> Option<Range<u64>> {
    if let Some(day) = Day::named(text) {
        return Some(day.start_ms()..Day(day.0 + 1).start_ms());
    }
    let Some((before, _)) = text.split_once(':') else {
        let at_ms = now_ms.saturating_sub(super::arguments::duration_ms(text).ok()?);
        return Some(at_ms..at_ms);
    };
    let date = before.trim_end_matches(|it: char| it.is_ascii_digit());
    let padding = "0".repeat(2_usize.saturating_sub(before.len() - date.len()));
    let today = if date.is_empty() { format!("{} ", day(now_ms)) } else { String::new() };
    let text = format!("{today}{date}{padding}{}", &text[date.len()..]);
    let in_utc = || Some(text.parse::<civil::DateTime>().ok()?.to_zoned(TimeZone::UTC).ok()?.timestamp());
    let at_ms = u64::try_from(text.parse::<Timestamp>().ok().or_else(in_utc)?.as_millisecond()).ok()?;
    let has_seconds = text.split_once(':').is_some_and(|(_, rest)| rest.get(2..3) == Some(":"));
    Some(at_ms..at_ms + if has_seconds { 1_000 } else { 60_000 })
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
    fn moments_are_days_times_or_ages() {
        let span = |text| parse_moment(text, 1_798_761_599_000).map(|it| (time(it.start), (it.end - it.start) / 1_000));
        for (text, start, seconds) in [
            ("2026-11-30", "2026-11-30 00:00:00", 86_400),
            ("2026-11-30 14:03", "2026-11-30 14:03:00", 60),
            ("2026-11-30T14:03:05Z", "2026-11-30 14:03:05", 1),
            ("2026-11-30T14:03+01:00", "2026-11-30 13:03:00", 60),
            ("9:03", "2026-12-31 09:03:00", 60),
            ("2026-11-30 9:03", "2026-11-30 09:03:00", 60),
            ("1h", "2026-12-31 22:59:59", 0),
        ] {
            assert_eq!(span(text), Some((start.to_owned(), seconds)), "{text}");
        }
        assert_eq!(["yesterday", "25:00", "2026-13-01", ""].map(span), [None, None, None, None]);
    }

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

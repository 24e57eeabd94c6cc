//! Days in UTC, as in the names of segment files: `2026-11-30`.

use std::fmt;

use time::{Date, Duration, OffsetDateTime};

const FIRST: Date = OffsetDateTime::UNIX_EPOCH.date();
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Days since 1970-01-01.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Day(pub u32);

impl Day {
    /// Returns the day of a time in Unix milliseconds.
    pub fn of(time_ms: u64) -> Self {
        Self(u32::try_from(time_ms / DAY_MS).unwrap_or(u32::MAX))
    }

    /// Returns the start of the day in Unix milliseconds.
    pub fn start_ms(self) -> u64 {
        u64::from(self.0) * DAY_MS
    }

    /// Parses the name of a day. Returns none if it is invalid.
    pub fn named(name: &str) -> Option<Self> {
        let mut parts = name.split('-').map(|part| part.parse::<u16>().ok());
        let year = parts.next()??;
        let month = parts.next()??;
        let day = parts.next()??;
        let date =
            Date::from_calendar_date(year.into(), u8::try_from(month).ok()?.try_into().ok()?, day.try_into().ok()?);
        let found = Self((date.ok()? - FIRST).whole_days().try_into().ok()?);
        (found.to_string() == name).then_some(found)
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (year, month, day) = FIRST.saturating_add(Duration::days(self.0.into())).to_calendar_date();
        write!(f, "{year:04}-{:02}-{day:02}", u8::from(month))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_have_the_names_of_the_calendar() {
        for (time_ms, name) in [
            (0, "1970-01-01"),
            (951_782_400_000, "2000-02-29"),
            (951_868_799_999, "2000-02-29"),
            (951_868_800_000, "2000-03-01"),
            (1_796_083_200_000, "2026-12-01"),
        ] {
            assert_eq!(Day::of(time_ms).to_string(), name);
            assert_eq!(Day::named(name), Some(Day::of(time_ms)));
        }
        for day in (0..100_000).map(Day) {
            assert_eq!(Day::named(&day.to_string()), Some(day));
        }
        for name in ["2026-02-29", "2026-1-01", "x", "2026-13-01", "2026-01-01-01", "+026-01-01"] {
            assert_eq!(Day::named(name), None, "{name}");
        }
    }
}

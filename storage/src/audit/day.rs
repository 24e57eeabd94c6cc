//! Days in UTC, as in the names of segment files: `2026-11-30`.

use std::fmt;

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
        let mut parts = name.split('-').map(|part| part.parse::<u32>().ok().map(i64::from));
        let year = parts.next()??;
        let month = parts.next()??;
        let day = parts.next()??;
        // Days from civil, after Howard Hinnant, "chrono-compatible low-level date algorithms".
        let shifted = if month <= 2 { year - 1 } else { year };
        let era = shifted.div_euclid(400);
        let of_era = shifted.rem_euclid(400);
        let of_year = (153 * (month + if month > 2 { -3 } else { 9 }) + 2) / 5 + day - 1;
        let days = era * 146_097 + of_era * 365 + of_era / 4 - of_era / 100 + of_year - 719_468;
        let found = Self(u32::try_from(days).ok()?);
        (found.to_string() == name).then_some(found)
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let days = i64::from(self.0) + 719_468;
        let era = days.div_euclid(146_097);
        let of_era = days.rem_euclid(146_097);
        let year = (of_era - of_era / 1_460 + of_era / 36_524 - of_era / 146_096) / 365;
        let of_year = of_era - (365 * year + year / 4 - year / 100);
        let shifted = (5 * of_year + 2) / 153;
        let day = of_year - (153 * shifted + 2) / 5 + 1;
        let month = if shifted < 10 { shifted + 3 } else { shifted - 9 };
        let year = year + era * 400 + i64::from(month <= 2);
        write!(f, "{year:04}-{month:02}-{day:02}")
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

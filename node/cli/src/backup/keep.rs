//! Which of the dated backups are kept: the first of each of the last hours, and the newest of each of the last days,
//! weeks and months.

use time::{Duration, OffsetDateTime};

/// Numbers of hours, days, weeks and months. Of the last three, those without a backup do not count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct KeepRule {
    /// Counted back from the newest backup. Otherwise nightly backups would stay for as many days.
    pub(crate) hours: u16,
    pub(crate) days: u16,
    pub(crate) weeks: u16,
    pub(crate) months: u16,
}

impl KeepRule {
    /// For each backup, newest first, whether it is kept. The newest one always is.
    pub(super) fn kept(&self, newest_first: &[OffsetDateTime]) -> Vec<bool> {
        let mut days = Periods::new(self.days.max(1));
        let mut weeks = Periods::new(self.weeks);
        let mut months = Periods::new(self.months);
        let keep = |(place, at): (usize, &OffsetDateTime)| {
            let is_recent = (Duration::ZERO..Duration::hours(self.hours.into())).contains(&(newest_first[0] - *at));
            // The first of its hour, so that a backup right after a mistake leaves the one before it.
            let hour_of = |at: &OffsetDateTime| (at.date(), at.hour());
            let hour = is_recent && newest_first.get(place + 1).is_none_or(|older| hour_of(older) != hour_of(at));
            let (year, week, _) = at.to_iso_week_date();
            let day = days.begins((at.year(), at.ordinal()));
            let week = weeks.begins((year, week.into()));
            let month = months.begins((at.year(), u8::from(at.month()).into()));
            hour || day || week || month
        };
        newest_first.iter().enumerate().map(keep).collect()
    }
}

/// Periods of one length, from the newest back.
struct Periods {
    left: u16,
    /// Year and number of the last period that was found.
    last: Option<(i32, u16)>,
}

impl Periods {
    fn new(left: u16) -> Self {
        Self { left, last: None }
    }

    /// True for the first backup of each period, as long as there are periods left.
    fn begins(&mut self, period: (i32, u16)) -> bool {
        if self.left == 0 || self.last == Some(period) {
            return false;
        }
        self.last = Some(period);
        self.left -= 1;
        true
    }
}

#[cfg(test)]
mod tests {
    use time::{Date, Duration, Month};

    use super::*;

    #[test]
    fn after_a_year_of_nights_the_last_days_weeks_and_months_are_there() {
        let rule = KeepRule { hours: 24, days: 7, weeks: 4, months: 3 };
        let first = Date::from_calendar_date(2026, Month::January, 1).unwrap().midnight().assume_utc();
        let mut there: Vec<OffsetDateTime> = Vec::new();
        for night in 0..365 {
            there.insert(0, first + Duration::days(night) + Duration::hours(2));
            let kept = rule.kept(&there);
            there = there.into_iter().zip(kept).filter(|(_, kept)| *kept).map(|(at, _)| at).collect();
        }
        let days: Vec<String> = there.iter().map(|at| at.date().to_string()).collect();
        // The last day is a Thursday. Sundays end weeks.
        let expected = [
            "2026-12-31",
            "2026-12-30",
            "2026-12-29",
            "2026-12-28",
            "2026-12-27",
            "2026-12-26",
            "2026-12-25",
            "2026-12-20",
            "2026-12-13",
            "2026-11-30",
            "2026-10-31",
        ];
        assert_eq!(days, expected);
    }

    #[test]
    fn frequent_backups_leave_one_of_each_hour_and_the_newest() {
        let rule = KeepRule { hours: 24, days: 1, weeks: 0, months: 0 };
        let first = Date::from_calendar_date(2026, Month::May, 10).unwrap().midnight().assume_utc();
        let mut there: Vec<OffsetDateTime> = Vec::new();
        for quarter in 0..3 * 24 * 4 {
            there.insert(0, first + Duration::minutes(15 * quarter));
            let kept = rule.kept(&there);
            there = there.into_iter().zip(kept).filter(|(_, kept)| *kept).map(|(at, _)| at).collect();
        }
        let minutes: Vec<i64> = there.iter().map(|at| (there[0] - *at).whole_minutes()).collect();
        assert_eq!(minutes, [0].into_iter().chain((0..24).map(|hours| hours * 60 + 45)).collect::<Vec<_>>());
    }

    #[test]
    fn two_backups_of_a_day_count_once_and_pauses_do_not_count() {
        let first = Date::from_calendar_date(2026, Month::May, 10).unwrap().midnight().assume_utc();
        let at = |hours| first + Duration::hours(hours);
        let rule = KeepRule { hours: 0, days: 2, weeks: 0, months: 0 };
        assert_eq!(rule.kept(&[at(23), at(2), at(-900), at(-2_000)]), [true, false, true, false]);
        assert_eq!(KeepRule { days: 0, ..rule }.kept(&[at(1), at(0)]), [true, false]);
    }
}

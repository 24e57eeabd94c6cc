//! The parts of a backup that `campanile backup run` makes. Its directory is named after its time.
//!
//! ```text
//! DIR/2026-12-24T020000Z/manifest      its number, its other parts with their checksums, and what it lacks
//! DIR/2026-12-24T020000Z/messages      a backup as `campanile backup create` makes it
//! DIR/2026-12-24T020000Z/files         the files of messages. Backups share those that have not changed (hard links)
//! DIR/2026-12-24T020000Z/settings      the settings of a node with their secrets, sealed with the backup key
//! DIR/2026-12-24T020000Z/people.keys   the user keys, sealed with the backup key. Each run replaces them in all backups
//! ```

use std::path::Path;

use time::{Date, Month, OffsetDateTime, Time};

pub(super) const WHOLE_MANIFEST: &str = "manifest";
pub(super) const MESSAGES: &str = "messages";
pub(super) const FILES: &str = "files";
pub(super) const SETTINGS: &str = "settings";
pub(super) const PEOPLE: &str = "people.keys";
/// Lists the messages that no node had any more when the backup was made.
pub(super) const MISSING: &str = "missing";
/// Lists the files in which a check has found damage.
pub(super) const DAMAGED: &str = "damaged";
/// The end of the names of unfinished directories.
pub(super) const UNFINISHED: &str = "partial";

pub(super) fn is_unfinished(dir: &Path) -> bool {
    dir.extension().is_some_and(|end| end == UNFINISHED)
}

/// The time after which a directory is named.
pub(super) fn time_of(dir: &Path) -> Option<OffsetDateTime> {
    time_in(dir.file_name()?.to_str()?)
}

/// `2026-12-24T020000Z`: in the order of time, and possible on every file system.
pub(super) fn name(made: OffsetDateTime) -> String {
    let (year, month, day) = made.to_calendar_date();
    let (hour, minute, second) = made.to_hms();
    format!("{year:04}-{:02}-{day:02}T{hour:02}{minute:02}{second:02}Z", u8::from(month))
}

fn time_in(name: &str) -> Option<OffsetDateTime> {
    let (date, time) = name.strip_suffix('Z')?.split_once('T')?;
    let mut date = date.split('-');
    let (year, month, day) = (date.next()?.parse().ok()?, date.next()?.parse::<u8>().ok()?, date.next()?.parse().ok()?);
    let date = Date::from_calendar_date(year, Month::try_from(month).ok()?, day).ok()?;
    let number = |range| time.get(range).and_then(|digits: &str| digits.parse().ok());
    let time = Time::from_hms(number(0..2)?, number(2..4)?, number(4..6)?).ok()?;
    let made = date.with_time(time).assume_utc();
    (self::name(made) == name).then_some(made)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_is_named_after_its_time() {
        let made = time_in("2026-02-28T235901Z").unwrap();
        assert_eq!(name(made), "2026-02-28T235901Z");
        for other in [
            "2026-02-30T000000Z",
            "2026-02-28T235901Z.partial",
            "2026-2-28T235901Z",
            "monday",
            "T",
            "2026-02-28T2359é1Z",
        ] {
            assert_eq!(time_in(other), None, "{other}");
        }
    }

    #[test]
    fn a_mangled_name_is_no_backup_or_is_that_of_its_time() {
        crate::mangled::each_text(&[&name(OffsetDateTime::UNIX_EPOCH)], |text| {
            assert!(time_in(text).is_none_or(|made| name(made) == text));
            time_in(text).is_some()
        });
    }
}

//! Turns the time that a user chose into an instant, by the zone database that is compiled in.

use chat::wire::DueTime;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// Returns the time with `at_ms`, or says what is wrong with it. A local time that a change of the clocks skips is
/// later by the length of the gap, and one that is repeated is its first occurrence (as in RFC 5545, 3.3.5).
pub(crate) fn resolve(when: DueTime) -> Result<DueTime, &'static str> {
    let at_ms = match (&when.local, &when.zone) {
        (Some(local), Some(zone)) => instant_ms(local, zone)?,
        (None, None) => when.at_ms.ok_or("when: it needs at_ms, or local and zone")?,
        _ => return Err("when: local and zone must be given together"),
    };
    Ok(DueTime { at_ms: Some(at_ms), ..when })
}

fn instant_ms(local: &str, zone: &str) -> Result<u64, &'static str> {
    const BAD_TIME: &str = "when: local is a date and a time without an offset, such as 2027-03-28T03:00";
    // The parser for ISO 8601 would accept an offset and ignore it.
    let parsed =
        DateTime::strptime("%Y-%m-%dT%H:%M", local).or_else(|_| DateTime::strptime("%Y-%m-%dT%H:%M:%S", local));
    let local = parsed.map_err(|_| BAD_TIME)?;
    let zone = TimeZone::get(zone).ok().filter(|zone| !zone.is_unknown());
    let zone = zone.ok_or("when: zone is the IANA name of a time zone, such as Europe/Berlin")?;
    let instant = zone.to_ambiguous_timestamp(local).compatible().map_err(|_| BAD_TIME)?;
    u64::try_from(instant.as_millisecond()).map_err(|_| BAD_TIME)
}

#[cfg(test)]
mod tests {
    use super::*;
    use node_base::clock::display_utc;

    fn in_utc(local: &str, zone: &str) -> String {
        display_utc(resolve(DueTime::local(local, zone)).unwrap().at_ms.unwrap())
    }

    #[test]
    fn a_local_time_follows_the_changes_of_the_clocks() {
        for (local, zone, expected) in [
            ("2027-03-27T03:00", "Europe/Berlin", "2027-03-27 02:00 UTC"),
            ("2027-03-28T03:00", "Europe/Berlin", "2027-03-28 01:00 UTC"),
            // Skipped: it is 03:30 on the clock.
            ("2027-03-28T02:30", "Europe/Berlin", "2027-03-28 01:30 UTC"),
            // Repeated: the first one counts.
            ("2027-10-31T02:30:00", "Europe/Berlin", "2027-10-31 00:30 UTC"),
            ("2027-10-31T03:00", "Europe/Berlin", "2027-10-31 02:00 UTC"),
            // Its clocks move by half an hour.
            ("2027-10-03T02:15", "Australia/Lord_Howe", "2027-10-02 15:45 UTC"),
            // Browsers still report this old name.
            ("2027-01-01T00:00", "Asia/Calcutta", "2026-12-31 18:30 UTC"),
            ("2027-01-01T00:00", "UTC", "2027-01-01 00:00 UTC"),
        ] {
            assert_eq!(in_utc(local, zone), expected, "{local} in {zone}");
        }
    }

    #[test]
    fn a_time_that_could_mean_two_things_is_refused() {
        for local in
            ["2027-03-28", "2027-03-28T03:00Z", "2027-03-28T03:00+02:00", "2027-02-30T03:00", "1960-01-01T00:00"]
        {
            assert!(resolve(DueTime::local(local, "Europe/Berlin")).unwrap_err().contains("local is"), "{local}");
        }
        for zone in ["", "Berlin", "+02:00", "Etc/Unknown"] {
            assert!(resolve(DueTime::local("2027-03-28T03:00", zone)).unwrap_err().contains("zone is"), "{zone}");
        }
        assert!(resolve(DueTime::default()).is_err());
        assert!(resolve(DueTime { zone: Some("UTC".to_owned()), ..DueTime::at(5) }).is_err());
        let echoed = DueTime { at_ms: Some(5), ..DueTime::local("1970-01-01T00:01", "UTC") };
        assert_eq!(resolve(echoed).unwrap().at_ms, Some(60_000));
    }
}

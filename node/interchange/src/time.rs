//! Times in lines.

use std::fmt;

use node_base::clock::rfc3339;
use serde::de::{Error, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Smaller numbers are seconds. As milliseconds they would be before March 1973, and as seconds this is the year 5138.
const FIRST_MILLISECONDS: f64 = 1e11;
/// RFC 3339 ends with the year 9999.
const YEAR_10_000_MS: u64 = 253_402_300_800_000;
const FOREVER_TEXT: &str = "forever";

/// Unix milliseconds. Written as RFC 3339, and also read as Unix seconds or milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LineTime(pub u64);

impl LineTime {
    /// The end of a permanent mute or ban.
    pub const FOREVER: Self = Self(u64::MAX);

    /// A time without an offset from UTC is refused, because its zone would be a guess.
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        if text == FOREVER_TEXT {
            return Some(Self::FOREVER);
        }
        match text.parse::<f64>() {
            Ok(number) => Self::of_number(number),
            Err(_) => u64::try_from(text.parse::<jiff::Timestamp>().ok()?.as_millisecond()).ok().map(Self),
        }
    }

    fn of_number(number: f64) -> Option<Self> {
        if !(0.0..YEAR_10_000_MS as f64).contains(&number) {
            return None;
        }
        // Rounding to microseconds first keeps 0.123 from becoming 122 milliseconds.
        let ms = if number < FIRST_MILLISECONDS { (number * 1e6).round() as u64 / 1_000 } else { number as u64 };
        Some(Self(ms))
    }
}

impl Serialize for LineTime {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            ms if ms < YEAR_10_000_MS => serializer.serialize_str(&rfc3339(ms)),
            _ => serializer.serialize_str(FOREVER_TEXT),
        }
    }
}

impl<'de> Deserialize<'de> for LineTime {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(LineTimeVisitor)
    }
}

struct LineTimeVisitor;

impl Visitor<'_> for LineTimeVisitor {
    type Value = LineTime;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a time with its zone, such as 2024-03-01T09:30:00Z, or Unix seconds or milliseconds")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<LineTime, E> {
        LineTime::parse(text).ok_or_else(|| E::invalid_value(Unexpected::Str(text), &self))
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<LineTime, E> {
        LineTime::of_number(number as f64).ok_or_else(|| E::invalid_value(Unexpected::Unsigned(number), &self))
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<LineTime, E> {
        LineTime::of_number(number).ok_or_else(|| E::invalid_value(Unexpected::Float(number), &self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_the_same_however_it_is_written() {
        let written = [
            r#""2024-03-01T09:30:00.123Z""#,
            r#""2024-03-01 10:30:00.123456+01:00""#,
            r#""1709285400.123900""#,
            "1709285400.123",
            "1709285400123",
        ];
        for json in written {
            assert_eq!(serde_json::from_str::<LineTime>(json).unwrap(), LineTime(1_709_285_400_123), "{json}");
        }
        assert_eq!(serde_json::to_string(&LineTime(1_709_285_400_123)).unwrap(), written[0]);
        assert_eq!(serde_json::to_string(&LineTime::FOREVER).unwrap(), r#""forever""#);
        for wrong in [r#""2024-03-01T09:30:00""#, r#""01/03/2024""#, r#""NaN""#, "-1", "1709285400123456", "true"] {
            assert!(serde_json::from_str::<LineTime>(wrong).is_err(), "{wrong}");
        }
    }
}

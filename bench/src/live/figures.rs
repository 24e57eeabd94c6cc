//! The figures of a sale, and their bounds.

use std::fmt;

use serde_json::Value;

/// The highest value that a figure may have, and the exit code above it.
const BOUNDS: [(&str, f64, u8); 10] = [
    ("arrival_log_entries", 0.0, 1),
    ("arrival_chat_ack_p99_ms", 100.0, 1),
    ("offer_p99_ms", 1_000.0, 1),
    ("chat_ack_p99_ms", 100.0, 1),
    ("accepted_above_rate", 0.0, 1),
    ("lost_connections", 0.0, 1),
    ("return_s", 30.0, 1),
    ("incidents", 0.0, 1),
    ("insulted_newcomers", 0.0, 4),
    ("wrong_deliveries", 0.0, 4),
];

#[derive(Debug, Default)]
pub struct LiveFigures {
    rows: Vec<(&'static str, f64)>,
    /// The same figures of NATS, which are not judged.
    pub(super) nats: Option<Box<Self>>,
}

impl LiveFigures {
    pub(super) fn add(&mut self, name: &'static str, value: f64) {
        self.rows.push((name, value));
    }

    pub fn exit_code(&self) -> u8 {
        self.rows.iter().filter_map(|(name, value)| missed(name, *value)).map(|(_, code)| code).max().unwrap_or(0)
    }

    pub fn json(&self) -> Value {
        let own = self.rows.iter().map(|(name, value)| (*name, Value::from(*value)));
        own.chain(self.nats.as_ref().map(|nats| ("nats", nats.json()))).collect()
    }
}

fn missed(name: &str, value: f64) -> Option<(f64, u8)> {
    BOUNDS.iter().find(|(bounded, most, _)| *bounded == name && value > *most).map(|(_, most, code)| (*most, *code))
}

impl fmt::Display for LiveFigures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = |value: f64| if value >= 100.0 { value.round() } else { (value * 100.0).round() / 100.0 };
        write!(f, "{:>36}{}", "Campanile", if self.nats.is_some() { "   NATS core" } else { "" })?;
        for (name, value) in &self.rows {
            write!(f, "\n{name:24}{:12}", number(*value))?;
            if let Some((_, value)) = self.nats.iter().flat_map(|nats| &nats.rows).find(|(other, _)| other == name) {
                write!(f, "{:12}", number(*value))?;
            }
            if let Some((most, _)) = missed(name, *value) {
                write!(f, "   missed: at most {most}")?;
            }
        }
        Ok(())
    }
}

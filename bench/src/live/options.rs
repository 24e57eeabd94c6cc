//! The size of a sale.

use std::time::Duration;

#[derive(Debug, Clone, Copy)]
pub struct SaleOptions {
    pub nodes: u16,
    pub viewers: u32,
    pub arrivals_per_s: f64,
    /// Users who send one message each, all at the same moment.
    pub writers: usize,
    /// The messages a second that the room accepts.
    pub rate: u32,
    /// The seller writes at least this long, and until the last writer has an ack.
    pub duration: Duration,
    pub beside_nats: bool,
}

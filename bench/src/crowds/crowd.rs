//! Results for a community.

use std::fmt;

use serde::Serialize;

#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct CrowdResult {
    pub members: usize,
    /// Seconds to import the users, to invite them, and until the last member had the group in the list.
    pub import_s: f64,
    pub invite_s: f64,
    pub listed_s: f64,
    pub sends: u32,
    /// Median time to the ack, for sends one after the other.
    pub ack_p50_ms: f64,
    /// Per node and send: bytes written to disk, and records.
    pub bytes_per_send: Vec<u64>,
    pub records_per_send: Vec<f64>,
    /// Members whose unread count was checked, before and after a read, and those for whom it was wrong.
    pub sampled: usize,
    pub unread_wrong: usize,
    pub page_p50_ms: f64,
    pub page_p99_ms: f64,
}

impl fmt::Display for CrowdResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { members, import_s, invite_s, listed_s, sends, ack_p50_ms, .. } = self;
        writeln!(
            f,
            "{members} members: imported in {import_s:.1} s, invited in {invite_s:.1} s, listed {listed_s:.1} s later"
        )?;
        writeln!(f, "  {sends} sends, ack p50 {ack_p50_ms:.2} ms; each writes on each node")?;
        for (bytes, records) in self.bytes_per_send.iter().zip(&self.records_per_send) {
            writeln!(f, "    {bytes} bytes, {records:.2} records")?;
        }
        writeln!(f, "  unread count wrong for {} of {} members", self.unread_wrong, self.sampled)?;
        write!(f, "  a page of members: p50 {:.2} ms, p99 {:.2} ms", self.page_p50_ms, self.page_p99_ms)
    }
}

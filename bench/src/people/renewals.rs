//! Renews the keys of all users again and again, while other users send messages.

use std::fmt::{Display, Formatter};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde::Serialize;

use super::sizes::{POLL_INTERVAL, PeopleSizes};
use super::talk::{OngoingTalk, Talked};
use crate::target::ClusterAccess;

/// Pause after each renewal.
const BETWEEN: Duration = Duration::from_secs(3);
/// Time limit until every node seals with a new generation.
const TIMEOUT: Duration = Duration::from_secs(600);

#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Renewals {
    pub accounts: usize,
    pub renewals: u32,
    /// From the request until every node seals with the new generation.
    pub slowest_ms: f64,
    pub before: Talked,
    pub meanwhile: Talked,
}

impl Display for Renewals {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        let Self { accounts, renewals, slowest_ms, before, meanwhile } = self;
        writeln!(
            f,
            "{renewals} new generations of keys, with {accounts} accounts: in use everywhere within {slowest_ms:.0} ms"
        )?;
        write!(f, "  before:    {before}\n  meanwhile: {meanwhile}")
    }
}

pub(super) async fn run(target: &ClusterAccess, sizes: PeopleSizes) -> Result<Renewals> {
    let PeopleSizes { before, accounts, renewals, .. } = sizes;
    let admin = target.admins.first().context("no admin listener is known")?;
    let talk = OngoingTalk::begin(target).await?;
    tokio::time::sleep(before).await;
    let before = talk.noticed();
    let mut slowest = Duration::ZERO;
    for _ in 0..renewals {
        let begun = Instant::now();
        let made = admin.rotate_keys().await?;
        loop {
            let status = admin.keys_status().await?;
            if status.nodes.iter().all(|node| node.generation == Some(made.generation))
                && status.generation == made.generation
            {
                break;
            }
            ensure!(begun.elapsed() < TIMEOUT, "generation {} is not in use everywhere", made.generation);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        slowest = slowest.max(begun.elapsed());
        tokio::time::sleep(BETWEEN).await;
    }
    Ok(Renewals { accounts, renewals, slowest_ms: slowest.as_secs_f64() * 1e3, before, meanwhile: talk.noticed() })
}

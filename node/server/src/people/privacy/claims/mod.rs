//! The promises of the privacy policy, with the features that keep them. A running node checks those that it can check
//! every minute. A broken promise is recorded in the incident log, and raises the signal for rule P02. `campanile
//! policy verify`.

mod people;
mod probe;
mod sockets;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::limits;
use cluster::jobs::{Job, Jobs, QuietShards};
use node_base::clock::unix_ms;
use node_control::claims::{ClaimVerdict, shipped};
use parking_lot::Mutex;

pub use probe::ProbeParts;
use probe::{CheckReader, Evidence};

/// Checks the promises on one node.
#[derive(Clone)]
pub struct ClaimsService {
    probes: Arc<ProbeParts>,
    /// Promises that were broken at the last check. Each is reported once, until it holds again.
    reported: Arc<Mutex<Vec<String>>>,
}

impl ClaimsService {
    pub fn new(probes: ProbeParts) -> Self {
        Self { probes: Arc::new(probes), reported: Arc::default() }
    }

    /// Checks all promises now. Broken ones are recorded.
    pub async fn verify(&self) -> Vec<ClaimVerdict> {
        self.verify_changed(&mut BTreeMap::new(), CheckReader::Person).await
    }

    /// `quiet` has, for each promise, the shards in which it has held. They are skipped until they change.
    async fn verify_changed(
        &self,
        quiet: &mut BTreeMap<String, QuietShards>,
        reader: CheckReader,
    ) -> Vec<ClaimVerdict> {
        let test_login = self.probes.record_test_login().await;
        let newest = self.probes.newest_records().await;
        let mut verdicts = Vec::new();
        for claim in shipped() {
            let quiet = quiet.entry(claim.id.clone()).or_default();
            let Evidence { holds, words: evidence } =
                self.probes.run(claim.probe, &test_login, newest.as_ref(), quiet, reader).await;
            let id = claim.id.clone();
            let promise = claim.promise.clone();
            verdicts.push(ClaimVerdict { claim: id, promise, holds, evidence, at_ms: unix_ms() });
        }
        self.report(&verdicts);
        verdicts
    }

    fn report(&self, verdicts: &[ClaimVerdict]) {
        let mut reported = self.reported.lock();
        for verdict in verdicts {
            let index = reported.iter().position(|claim| *claim == verdict.claim);
            match (verdict.holds, index) {
                (Some(false), None) => {
                    let ClaimVerdict { claim, evidence, .. } = verdict;
                    tracing::error!(
                        event = "claim_false",
                        claim,
                        evidence,
                        "a guarantee of the privacy policy is violated"
                    );
                    self.probes.security.claim_false(claim.clone());
                    reported.push(claim.clone());
                }
                (Some(true) | None, Some(index)) => drop(reported.swap_remove(index)),
                _ => {}
            }
        }
    }

    /// Runs until the node stops.
    pub async fn run(self, jobs: Jobs) {
        let mut timer = jobs.every(Job::PrivacyClaims, Duration::from_millis(limits::CLAIMS_EVERY_MS));
        // The first check is left out, to keep the start of the node fast.
        drop(timer.next().await);
        let mut quiet = BTreeMap::new();
        loop {
            let _round = timer.next().await;
            self.verify_changed(&mut quiet, CheckReader::Monitor).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_claim_says_what_keeps_it_and_which_test_would_fail() {
        let ids: BTreeSet<&str> = shipped().iter().map(|claim| claim.id.as_str()).collect();
        assert!(ids.len() == shipped().len() && ids.len() >= 12);
        for claim in shipped() {
            assert!(!claim.promise.is_empty() && !claim.feature.is_empty() && !claim.tests.is_empty(), "{}", claim.id);
        }
    }
}

//! Decides from a node's symptoms whether it is unfit, and whether it leaves its work to others. Pure.
//!
//! Times are counted in checks. A process that was paused has therefore not been ill for that long.

use std::collections::BTreeMap;

use crate::peer::report::{Unfit, UnfitCause};

/// A symptom that may pass by itself counts once it was seen this often in a row.
pub(super) const PATIENCE: u32 = 4;
/// After a relapse the node must be without symptoms for this many checks. Each further one doubles that.
const FIRST_PROBATION: u32 = 10;
const LONGEST_PROBATION: u32 = 160;
/// After this many checks without a drain, the next one is no relapse.
const FORGIVEN_AFTER: u32 = 600;

/// The majority of the other nodes. Those of which nothing is known may be fine, and count as that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Others {
    Fine,
    /// They have symptoms too, as in a busy cluster.
    Strained,
    /// They are unfit, or their processes have ended.
    NoBetter,
}

#[derive(Debug, Default)]
pub(super) struct Verdict {
    pub(super) unfit: Option<Unfit>,
    pub(super) drains: bool,
    seen: BTreeMap<UnfitCause, u32>,
    /// The checks without symptoms that the present drain, or the next one, needs to end.
    probation: u32,
    /// The checks since the node was unfit, or since its drain has ended.
    calm: u32,
}

impl Verdict {
    pub(super) fn is_strained(&self) -> bool {
        self.unfit.is_some() || !self.seen.is_empty()
    }

    pub(super) fn check(&mut self, symptoms: Vec<Unfit>, others: Others) {
        let seen = |cause| self.seen.get(&cause).map_or(1, |seen| PATIENCE.min(seen + 1));
        self.seen = symptoms.iter().map(|symptom| (symptom.cause, seen(symptom.cause))).collect();
        let counts =
            |symptom: &Unfit| is_certain(symptom.cause) || self.drains || self.seen[&symptom.cause] == PATIENCE;
        let found = symptoms.into_iter().filter(counts).min_by_key(|symptom| symptom.cause);
        let has_successors = others == Others::Fine || self.drains && others == Others::Strained;
        if let Some(unfit) = found {
            let drains = is_certain(unfit.cause) || has_successors;
            self.calm = if drains { 0 } else { self.calm };
            self.set_drains(drains);
            self.unfit = Some(unfit);
            return;
        }
        self.calm = self.calm.saturating_add(1);
        if !self.drains || !has_successors || self.calm > self.probation {
            self.set_drains(false);
            self.unfit = None;
        }
        if self.calm > FORGIVEN_AFTER {
            self.probation = 0;
        }
    }

    fn set_drains(&mut self, drains: bool) {
        if std::mem::replace(&mut self.drains, drains) && !drains {
            self.probation = (2 * self.probation).clamp(FIRST_PROBATION, LONGEST_PROBATION);
        }
    }
}

/// Such a node would show its clients wrong data, which is worse than none.
fn is_certain(cause: UnfitCause) -> bool {
    match cause {
        UnfitCause::OtherHistory | UnfitCause::LostData => true,
        UnfitCause::Disk | UnfitCause::CutOff | UnfitCause::Behind => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns after how many of the checks the node drained.
    fn drained(verdict: &mut Verdict, checks: usize, cause: Option<UnfitCause>, others: Others) -> usize {
        let mut check = || {
            verdict.check(cause.map(|cause| Unfit { cause, what: String::new() }).into_iter().collect(), others);
            verdict.drains
        };
        (0..checks).filter(|_| check()).count()
    }

    #[test]
    fn a_node_drains_only_for_a_lasting_symptom_and_only_if_others_are_better() {
        for cause in UnfitCause::ALL {
            for others in [Others::Fine, Others::Strained, Others::NoBetter] {
                let mut verdict = Verdict::default();
                let expected = match (is_certain(cause), others) {
                    (true, _) => 10,
                    (false, Others::Fine) => 7,
                    (false, _) => 0,
                };
                assert_eq!(drained(&mut verdict, 10, Some(cause), others), expected, "{cause:?}, {others:?}");
                assert_eq!(verdict.unfit.as_ref().map(|unfit| unfit.cause), Some(cause));
                assert_eq!((drained(&mut verdict, 1, None, others), verdict.is_strained()), (0, false));
            }
        }
    }

    #[test]
    fn each_relapse_keeps_a_node_out_for_longer_unless_it_is_needed() {
        let mut verdict = Verdict::default();
        let mut relapse = |calm, others| {
            drained(&mut verdict, 4, Some(UnfitCause::Behind), Others::Fine);
            drained(&mut verdict, calm, None, others)
        };
        assert_eq!([200; 7].map(|calm| relapse(calm, Others::Strained)), [0, 10, 20, 40, 80, 160, 160]);
        assert_eq!(relapse(700, Others::NoBetter), 0);
        assert_eq!(relapse(200, Others::Fine), 0, "it was long ago");
    }
}

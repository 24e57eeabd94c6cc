//! The state of a rule for one key, and the evaluation of its tests.

use chat::limits;

use super::alert::MeasuredTest;
use super::geo::distance_km;
use super::rule::{Learning, RESET, Rule, RuleMeasure, RuleTest};
use super::series::WindowSeries;
use super::signal::{Flag, GeoPoint, SignalFacts};
use super::values::SeenValues;

/// A signal as one rule counts it, from this node or from another node's delta.
#[derive(Debug, Clone, Copy)]
pub(super) struct SignalMark<'a> {
    pub(super) at_ms: u64,
    /// A bit for each match that selects the signal.
    pub(super) hits: u16,
    pub(super) n: u64,
    /// The value of the fact that the rule counts.
    pub(super) value: Option<&'a str>,
    pub(super) facts: &'a SignalFacts,
}

/// Large variants are boxed, because every key has these.
#[derive(Debug, Clone)]
enum TestState {
    Count(WindowSeries),
    Values(SeenValues),
    /// The last value, and when it changed.
    Changes {
        last: Option<Box<str>>,
        changes: WindowSeries,
    },
    /// The time at which the bucket is empty.
    Bucket(u64),
    Ratio {
        part: Box<WindowSeries>,
        whole: Box<WindowSeries>,
    },
    /// For each step, the start of its sequence and the last time of the step.
    Chain(Box<[Option<(u64, u64)>]>),
    Seen {
        progress: LearningProgress,
        values: Vec<Box<str>>,
        hit: bool,
    },
    Travel(Box<Travel>),
    Alive {
        facts: Box<SignalFacts>,
        reported: bool,
    },
}

#[derive(Debug, Clone, Copy, Default)]
struct LearningProgress {
    events: u64,
    first_ms: Option<u64>,
}

impl LearningProgress {
    /// Counts a signal. Returns true if enough was learnt before it.
    fn observe(&mut self, at_ms: u64, learning: Learning) -> bool {
        let first_ms = *self.first_ms.get_or_insert(at_ms);
        let enough = self.events >= learning.events || at_ms.saturating_sub(first_ms) >= learning.for_ms;
        self.events += 1;
        enough
    }
}

#[derive(Debug, Clone)]
pub(super) struct KeyState {
    tests: Box<[TestState]>,
    pub(super) fired_ms: Option<u64>,
    pub(super) repeats: u32,
    last_ms: u64,
    /// The time after the last mark for which the state is kept.
    keep_ms: u64,
}

/// A finding after this time is not a repetition, in milliseconds.
const REPEAT_WINDOW_MS: u64 = 24 * 3_600 * 1_000;

impl KeyState {
    pub(super) fn new(rule: &Rule) -> Self {
        let tests = rule.tests.iter().map(TestState::new).collect();
        Self { tests, fired_ms: None, repeats: 0, last_ms: 0, keep_ms: rule.window_ms.max(rule.cool_down_ms) }
    }

    /// The memory that it needs: 1 for the key, and 1 for each value.
    pub(super) fn weight(&self) -> usize {
        let of_test = |test: &TestState| match test {
            TestState::Count(series) => series.weight() / 4,
            TestState::Values(values) => values.len(),
            TestState::Ratio { part, whole } => (part.weight() + whole.weight()) / 4,
            _ => 0,
        };
        1 + self.tests.iter().map(of_test).sum::<usize>()
    }

    pub(super) fn is_live(&self, now_ms: u64) -> bool {
        self.last_ms.saturating_add(self.keep_ms) > now_ms
    }

    pub(super) fn apply(&mut self, rule: &Rule, mark: &SignalMark<'_>) {
        self.last_ms = self.last_ms.max(mark.at_ms);
        if mark.hits == RESET {
            let kept = (self.fired_ms, self.repeats, self.last_ms);
            *self = Self::new(rule);
            (self.fired_ms, self.repeats, self.last_ms) = kept;
            return;
        }
        for (state, test) in self.tests.iter_mut().zip(&rule.tests) {
            state.apply(rule, test, mark);
        }
    }

    /// The results of the tests, if all of them hold. `mark` is the current one.
    pub(super) fn evaluate(&mut self, rule: &Rule, mark: &SignalMark<'_>) -> Option<Vec<MeasuredTest>> {
        let factor = rule.threshold_factor(mark.facts);
        let now_ms = self.last_ms;
        let mut measured = Vec::with_capacity(self.tests.len());
        for (state, test) in self.tests.iter_mut().zip(&rule.tests) {
            measured.push(state.evaluate(rule, test, now_ms, factor)?);
        }
        Some(measured)
    }

    /// Returns true if an alert is due: there is none within the cool-down. Counts repetitions.
    pub(super) fn fire(&mut self, rule: &Rule, at_ms: u64) -> bool {
        match self.fired_ms {
            Some(before_ms) if at_ms.saturating_sub(before_ms) < rule.cool_down_ms => return false,
            Some(before_ms) if at_ms.saturating_sub(before_ms) < REPEAT_WINDOW_MS.max(2 * rule.cool_down_ms) => {
                self.repeats += 1
            }
            _ => self.repeats = 0,
        }
        self.fired_ms = Some(at_ms);
        true
    }

    /// The values that were counted, sorted.
    pub(super) fn values(&self) -> Vec<String> {
        let counted = self.tests.iter().find_map(|test| match test {
            TestState::Values(values) => Some(values),
            _ => None,
        });
        let names = counted.into_iter().flat_map(SeenValues::iter);
        names.take(limits::DETECT_ALERT_VALUES).map(str::to_owned).collect()
    }

    /// For rules about silence: the facts of a key that has been silent for too long. Returned once.
    pub(super) fn take_silence(&mut self, rule: &Rule, now_ms: u64) -> Option<SignalFacts> {
        let since_ms = self.last_ms;
        self.tests.iter_mut().find_map(|test| match test {
            TestState::Alive { facts, reported } if !*reported && now_ms.saturating_sub(since_ms) > rule.window_ms => {
                *reported = true;
                Some(SignalFacts::clone(facts))
            }
            _ => None,
        })
    }
}

impl TestState {
    fn new(test: &RuleTest) -> Self {
        match &test.measure {
            RuleMeasure::EventCount { .. } => Self::Count(WindowSeries::default()),
            RuleMeasure::ValueCount { .. } => Self::Values(SeenValues::default()),
            RuleMeasure::ValueChanges { .. } => Self::Changes { last: None, changes: WindowSeries::default() },
            RuleMeasure::Bucket { .. } => Self::Bucket(0),
            RuleMeasure::Ratio { .. } => Self::Ratio { part: Box::default(), whole: Box::default() },
            RuleMeasure::Temporal { .. } => Self::Chain(vec![None; test.matches.len()].into()),
            RuleMeasure::FirstSeen { .. } => {
                Self::Seen { progress: LearningProgress::default(), values: Vec::new(), hit: false }
            }
            RuleMeasure::GeoVelocity { .. } => Self::Travel(Box::default()),
            // Silence counts only after a first signal.
            RuleMeasure::Absence => Self::Alive { facts: Box::default(), reported: true },
        }
    }

    fn apply(&mut self, rule: &Rule, test: &RuleTest, mark: &SignalMark<'_>) {
        let hit = |step: u32| mark.hits & (1 << (test.first_bit + step)) != 0;
        let first = hit(0);
        match (self, &test.measure) {
            (Self::Count(series), _) if first => series.add(mark.at_ms, mark.n, rule.window_ms),
            (Self::Values(values), _) if first => {
                if let Some(value) = mark.value {
                    // Twice the threshold is enough to decide.
                    values.record(value, mark.at_ms, 2 * rule.max_values());
                }
            }
            (Self::Changes { last, changes }, _) if first => {
                let Some(value) = mark.value else { return };
                if last.as_deref().is_some_and(|last| last != value) {
                    changes.add(mark.at_ms, 1, rule.window_ms);
                }
                *last = Some(value.into());
            }
            (Self::Bucket(empty_ms), RuleMeasure::Bucket { refill_ms, .. }) if first => {
                *empty_ms = (*empty_ms).max(mark.at_ms).saturating_add(refill_ms.saturating_mul(mark.n));
            }
            (Self::Ratio { part, whole }, _) => {
                if first {
                    part.add(mark.at_ms, mark.n, rule.window_ms);
                }
                if hit(1) {
                    whole.add(mark.at_ms, mark.n, rule.window_ms);
                }
            }
            (Self::Chain(steps), RuleMeasure::Temporal { ordered }) => {
                for step in (0..steps.len()).rev().filter(|step| hit(u32::try_from(*step).unwrap_or(u32::MAX))) {
                    complete_step(steps, step, *ordered, mark.at_ms, rule.window_ms);
                }
            }
            (Self::Seen { progress, values, hit }, RuleMeasure::FirstSeen { learning, .. }) => {
                *hit = false;
                if first && let Some(value) = mark.value {
                    let enough = progress.observe(mark.at_ms, *learning);
                    let known = values.iter().any(|one| **one == *value);
                    *hit = enough && !known;
                    if !known {
                        push_recent(values, value.into());
                    }
                }
            }
            (Self::Travel(travel), RuleMeasure::GeoVelocity { over_kmh, over_km, learning }) => {
                let place = mark.facts.place.filter(|_| first);
                let speed = place.and_then(|place| travel.observe(rule, mark, place, *over_km, *learning));
                travel.hit = speed.filter(|speed| speed > over_kmh);
            }
            (Self::Alive { facts, reported }, _) if first => {
                *reported = false;
                **facts = mark.facts.clone();
            }
            _ => {}
        }
    }

    fn evaluate(&mut self, rule: &Rule, test: &RuleTest, now_ms: u64, factor: u64) -> Option<MeasuredTest> {
        let window_ms = rule.window_ms;
        let (value, threshold, holds) = match (self, &test.measure) {
            (Self::Count(series), RuleMeasure::EventCount { at_least }) => {
                let count = series.count(now_ms, window_ms);
                let wanted = at_least * factor;
                (count as f64, wanted as f64, count >= wanted)
            }
            (Self::Changes { changes, .. }, RuleMeasure::ValueChanges { at_least, .. }) => {
                let count = changes.count(now_ms, window_ms);
                let wanted = at_least * factor;
                (count as f64, wanted as f64, count >= wanted)
            }
            (Self::Values(values), RuleMeasure::ValueCount { at_least, .. }) => {
                let wanted = at_least * factor;
                if values.len() as u64 >= wanted {
                    values.keep_window(now_ms, window_ms);
                }
                (values.len() as f64, wanted as f64, values.len() as u64 >= wanted)
            }
            (Self::Bucket(empty_ms), RuleMeasure::Bucket { capacity, refill_ms }) => {
                let level = empty_ms.saturating_sub(now_ms) as f64 / *refill_ms as f64;
                let wanted = capacity * factor;
                (level, wanted as f64, empty_ms.saturating_sub(now_ms) > refill_ms.saturating_mul(wanted))
            }
            (Self::Ratio { part, whole }, RuleMeasure::Ratio { at_least, below, above }) => {
                let part = part.count(now_ms, window_ms) as f64;
                let whole = whole.count(now_ms, window_ms);
                let share = part / (whole.max(1) as f64);
                let holds = below.is_none_or(|below| share < below) && above.is_none_or(|above| share > above);
                (share, below.or(*above).unwrap_or_default(), holds && whole >= at_least * factor)
            }
            (Self::Chain(steps), RuleMeasure::Temporal { ordered }) => {
                let done = is_complete(steps, *ordered, now_ms, window_ms);
                // The last step counts once. The earlier ones stay, because they may lead to another one: a second
                // account in the same attack.
                match steps.last_mut() {
                    Some(last) if done && *ordered => *last = None,
                    _ if done => steps.fill(None),
                    _ => {}
                }
                (f64::from(u8::from(done)), 1.0, done)
            }
            (Self::Seen { hit, .. }, _) => (f64::from(u8::from(*hit)), 1.0, *hit),
            (Self::Travel(travel), RuleMeasure::GeoVelocity { over_kmh, .. }) => {
                (travel.hit.unwrap_or_default(), *over_kmh, travel.hit.is_some())
            }
            // Silence is checked by the clock, not with a signal.
            _ => return None,
        };
        holds.then(|| MeasuredTest { test: test.measure.name().to_owned(), value, threshold })
    }
}

/// Adds an item, and drops the oldest one if there are too many.
fn push_recent<T>(items: &mut Vec<T>, new: T) {
    if items.len() >= limits::DETECT_SEEN {
        items.remove(0);
    }
    items.reserve_exact(1);
    items.push(new);
}

fn complete_step(steps: &mut [Option<(u64, u64)>], step: usize, ordered: bool, at_ms: u64, window_ms: u64) {
    if !ordered || step == 0 {
        steps[step] = Some((at_ms, at_ms));
        return;
    }
    if let Some((began_ms, before_ms)) = steps[step - 1]
        && before_ms <= at_ms
        && at_ms.saturating_sub(began_ms) < window_ms
    {
        steps[step] = Some((began_ms, at_ms));
    }
}

fn is_complete(steps: &[Option<(u64, u64)>], ordered: bool, now_ms: u64, window_ms: u64) -> bool {
    let fresh =
        |step: &Option<(u64, u64)>| step.is_some_and(|(began_ms, _)| now_ms.saturating_sub(began_ms) < window_ms);
    if ordered { steps.last().is_some_and(fresh) } else { steps.iter().all(fresh) }
}

/// Locations of a user.
#[derive(Debug, Clone, Default)]
struct Travel {
    progress: LearningProgress,
    last: Option<Sighting>,
    /// Networks, each with its location.
    known_locations: Vec<(Option<u32>, GeoPoint)>,
    /// km/h.
    hit: Option<f64>,
}

impl Travel {
    /// The speed in km/h of a suspicious change of location.
    fn observe(
        &mut self,
        rule: &Rule,
        mark: &SignalMark<'_>,
        place: GeoPoint,
        over_km: f64,
        learning: Learning,
    ) -> Option<f64> {
        let enough = self.progress.observe(mark.at_ms, learning);
        let asn = mark.facts.asn;
        let is_same =
            |(network, there): &(Option<u32>, GeoPoint)| *network == asn && distance_km(*there, place) < over_km;
        let is_new_location = !self.known_locations.iter().any(is_same);
        let sighting = Sighting { at_ms: mark.at_ms, place, factor: rule.threshold_factor(mark.facts) };
        let speed = self.last.and_then(|last| last.speed_kmh(sighting, over_km));
        if self.last.is_none_or(|last| last.at_ms <= mark.at_ms) {
            self.last = Some(sighting);
        }
        if is_new_location {
            push_recent(&mut self.known_locations, (asn, place));
        }
        // A known device in a new network is mostly a VPN, not a thief. A new device where the user has been before is
        // mostly the user's.
        speed.filter(|_| enough && is_new_location && !mark.facts.flags.has(Flag::KnownDevice))
    }
}

/// A location, and its reliability: gateways of mobile networks are far from their users.
#[derive(Debug, Clone, Copy)]
struct Sighting {
    at_ms: u64,
    place: GeoPoint,
    /// Factor for the minimum distance.
    factor: u64,
}

impl Sighting {
    /// The speed in km/h between two locations, if they are far enough apart.
    fn speed_kmh(self, to: Self, over_km: f64) -> Option<f64> {
        let km = distance_km(self.place, to.place);
        // Assume at least a second: the clocks of nodes are not more exact.
        let hours = to.at_ms.abs_diff(self.at_ms).max(1_000) as f64 / 3_600_000.0;
        (km > over_km * self.factor.max(to.factor) as f64).then_some(km / hours)
    }
}

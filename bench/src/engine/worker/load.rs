//! Runs a worker's load: its phases, the measured window, and the end.

use std::sync::atomic::Ordering;

use rustix::time::{ClockId, clock_gettime};

use super::LoadWorker;
use super::running::{LoadSnapshot, LoadStage, Paces, RunningLoad};
use crate::engine::load::{Load, LoadPhase};
use crate::engine::outcome::{LoadOutcome, LoadSecond, WorkerLoad};
use crate::engine::pacing::Pacing;
use crate::engine::record::{PhaseLatencies, histogram};
use crate::engine::traffic::LanePace;
use crate::protocol::{DriverRequest, MessageNumber, Protocol};
use crate::workload::Loop;

/// Users to try for a request before it is dropped: some have no connection, or nothing to read.
const TRIES: u64 = 8;
/// However short `--drain` is, a missing delivery is lost only after this long without any.
const SILENCE_US: u64 = 5_000_000;
/// The time for a pong, and for the deliveries of a node that has just resumed.
const PROBE_US: u64 = 3_000_000;

/// CPU time of this thread.
fn cpu_us() -> u64 {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    time.tv_sec as u64 * 1_000_000 + time.tv_nsec as u64 / 1_000
}

/// Well-distributed numbers from a counter (splitmix64, Steele et al. 2014).
fn spread(place: u64) -> u64 {
    let mut z = place.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

impl<P: Protocol> LoadWorker<P> {
    pub(super) fn begin(&mut self, load: Load, begin_us: u64) {
        let from_us = begin_us + load.warmup.as_micros() as u64;
        let until_us = from_us + load.measured.as_micros() as u64;
        self.traffic.record.measure(from_us, until_us);
        self.traffic.last_send_us = until_us + load.drain.as_micros() as u64;
        if load.phases.len() > 1 {
            let empty = |phase: &LoadPhase| (from_us + phase.begin.as_micros() as u64, PhaseLatencies::default());
            self.traffic.record.phases = load.phases.iter().map(empty).collect();
        }
        self.traffic.ack_log = load.log_acks.then(Vec::new);
        let late: Vec<u32> = self.users.iter().copied().filter(|user| *user >= self.setup.first).rev().collect();
        let all_late = self.setup.shape.users.saturating_sub(self.setup.first).max(1);
        let share = late.len() as f64 / f64::from(all_late);
        let logins = load.logins_per_s.filter(|_| !late.is_empty());
        self.running = Some(RunningLoad {
            stage: LoadStage::Waiting,
            begin_us,
            from_us,
            until_us,
            lanes: self.traffic.own_lanes(),
            begun: 0,
            paces: Paces::default(),
            logins: logins.map(|per_s| Pacing::new(from_us, per_s * share)),
            late,
            from: LoadSnapshot::default(),
            until: LoadSnapshot::default(),
            second: LoadSnapshot::default(),
            next_second_us: begin_us + load.first_second().as_micros() as u64,
            backlog_peak: 0,
            drained_us: 0,
            arrivals: 0,
            arrived_us: 0,
            probe: None,
            load,
        });
    }

    fn snapshot(&self, at_us: u64) -> LoadSnapshot {
        LoadSnapshot { at_us, counters: self.traffic.counters, cpu_us: cpu_us() }
    }

    /// Advances the load to its next stage when it is time, and schedules work that is due.
    pub(super) fn pace(&mut self, now_us: u64) {
        let Some(mut running) = self.running.take() else { return };
        if running.stage == LoadStage::Waiting && now_us >= running.begin_us {
            running.stage = LoadStage::WarmUp;
            running.second = self.snapshot(now_us);
        }
        if running.stage == LoadStage::WarmUp && now_us >= running.from_us {
            running.stage = LoadStage::Measuring;
            running.from = self.snapshot(now_us);
            self.lag = histogram();
        }
        if running.stage == LoadStage::Measuring && self.channels.shared.enough.load(Ordering::Relaxed) {
            // A message of this very microsecond may be counted as sent already.
            running.until_us = running.until_us.min(now_us + 1);
            self.traffic.record.measure(running.from_us, running.until_us);
        }
        if matches!(running.stage, LoadStage::WarmUp | LoadStage::Measuring) {
            self.begin_phases(&mut running, now_us);
            let last_us = running.until_us - 1;
            self.schedule_due(&mut running, now_us.min(last_us));
        }
        if running.stage == LoadStage::Measuring && now_us >= running.until_us {
            running.stage = LoadStage::Draining;
            running.until = self.snapshot(now_us);
            self.traffic.close_windows(&running.lanes);
        }
        if running.stage == LoadStage::Draining {
            self.drain(&mut running, now_us);
        }
        self.running = Some(running);
    }

    /// Ends the load once everything has arrived, or nothing arrives any more.
    fn drain(&mut self, running: &mut RunningLoad, now_us: u64) {
        let traffic = &mut self.traffic;
        let drain_us = running.load.drain.as_micros() as u64;
        let arrivals = traffic.counters.acked + traffic.counters.delivered + traffic.finished;
        if std::mem::replace(&mut running.arrivals, arrivals) != arrivals || running.arrived_us == 0 {
            running.arrived_us = now_us;
            running.probe = None;
        }
        let is_skipped = self.channels.shared.skips_drain.load(Ordering::Relaxed);
        traffic.last_send_us = running.until_us + drain_us;
        if is_skipped || now_us >= traffic.last_send_us {
            traffic.drop_backlog();
        }
        let is_silent = now_us >= running.arrived_us + drain_us.max(SILENCE_US);
        let is_complete = traffic.outstanding() == 0 && traffic.backlog() == 0 && self.asked.is_empty();
        if !(is_skipped || is_silent || is_complete) {
            return;
        }
        let are_connected = self.ready as usize + running.late.len() == self.users.len();
        let may_have_lost = is_silent && are_connected && !traffic.has_unanswered() && !is_complete && !is_skipped;
        if may_have_lost && !self.has_probed(running, now_us) {
            return;
        }
        running.stage = LoadStage::Ended;
        running.drained_us = now_us;
        self.traffic.count_losses(may_have_lost && self.asked.is_empty());
        // The window's last second is not over yet, or was not reported yet.
        while running.next_second_us < running.until_us + 1_000_000 {
            self.report_second(running, now_us);
        }
        self.channels.shared.ended.fetch_add(1, Ordering::Release);
    }

    /// A stalled node is silent too, so every connection gets a ping. Returns true once no more answers come.
    fn has_probed(&mut self, running: &mut RunningLoad, now_us: u64) -> bool {
        if running.probe.is_none() {
            for user in self.users.clone() {
                self.ask(user, DriverRequest::Ping, now_us);
            }
        }
        let waiting = self.asked.len();
        match running.probe {
            Some((before, since_us)) if before == waiting => now_us >= since_us + PROBE_US,
            _ => {
                running.probe = Some((waiting, now_us));
                false
            }
        }
    }

    /// Begins the phases that are due.
    fn begin_phases(&mut self, running: &mut RunningLoad, now_us: u64) {
        while let Some(phase) = running.load.phases.get(running.begun).cloned() {
            let begin_us = running.phase_us(&phase);
            if now_us < begin_us {
                return;
            }
            // Work that is due before this moment belongs to the previous phase.
            self.schedule_due(running, begin_us.saturating_sub(1));
            running.begun += 1;
            running.paces = self.paces(running, &phase, begin_us);
            let pace = match phase.pace {
                Some(Loop::Closed { window }) => LanePace::Window(window),
                // A phase without sends still sends messages that wait.
                Some(Loop::Open { .. }) | None => LanePace::Open,
            };
            self.traffic.open_lanes(&running.lanes, pace);
            self.traffic.effects.lanes.extend(&running.lanes);
            if phase.cut > 0.0 {
                self.cut(phase.cut);
            }
        }
    }

    /// This worker's share of a phase.
    fn paces(&self, running: &RunningLoad, phase: &LoadPhase, begin_us: u64) -> Paces {
        let all_lanes = self.setup.shape.lane_users().len().max(1);
        let of_lanes = running.lanes.len() as f64 / all_lanes as f64;
        let of_users = self.users.len() as f64 / f64::from(self.setup.shape.users.max(1));
        let pacing = |per_s: f64| (per_s > 0.0).then(|| Pacing::new(begin_us, per_s));
        let sends = match phase.pace {
            Some(Loop::Open { per_second }) if of_lanes > 0.0 && (per_second > 0.0 || phase.ramp > 0.0) => {
                Some(Pacing::new(begin_us, per_second * of_lanes).with_ramp(running.from_us, phase.ramp * of_lanes))
            }
            Some(Loop::Open { .. } | Loop::Closed { .. }) | None => None,
        };
        Paces {
            sends,
            reads: pacing(phase.reads_per_s * of_users),
            history: pacing(phase.history_per_s * of_users),
            relogins: pacing(phase.relogins_per_s * of_users),
            relogins_from: phase.relogins_from,
        }
    }

    /// Schedules everything that is due by now.
    fn schedule_due(&mut self, running: &mut RunningLoad, now_us: u64) {
        let RunningLoad { paces, lanes, .. } = running;
        if let Some(pacing) = &mut paces.sends {
            while let Some((place, due_us)) = pacing.due(now_us) {
                match &mut self.people {
                    Some(people) => people.begin_message(lanes[spread(place) as usize % lanes.len()], due_us),
                    None => self.traffic.due(lanes[place as usize % lanes.len()], due_us),
                }
            }
        }
        while let Some((place, due_us)) = paces.reads.as_mut().and_then(|pacing| pacing.due(now_us)) {
            self.ask_random_user(place, due_us, |seen| match place % 4 {
                0 => Some(DriverRequest::Conversations),
                _ => seen.map(|(group, seq)| DriverRequest::Read { group, seq }),
            });
        }
        while let Some((place, due_us)) = paces.history.as_mut().and_then(|pacing| pacing.due(now_us)) {
            self.ask_random_user(place, due_us, |seen| seen.map(|(group, _)| DriverRequest::History { group }));
        }
        while let Some((place, due_us)) = paces.relogins.as_mut().and_then(|pacing| pacing.due(now_us)) {
            let among = &self.users[self.users.partition_point(|user| *user < paces.relogins_from)..];
            if let Some(user) = among.get(spread(place) as usize % among.len().max(1)) {
                self.log_in_again(*user, due_us);
            }
        }
    }

    fn ask_random_user(&mut self, place: u64, due_us: u64, what: impl Fn(Option<(u32, u64)>) -> Option<DriverRequest>) {
        for attempt in 0..TRIES {
            let chosen = spread(place * TRIES + attempt);
            let user = self.users[(chosen % self.users.len() as u64) as usize];
            let asked = what(self.traffic.seen(user, chosen >> 32)).is_some_and(|ask| self.ask(user, ask, due_us));
            if asked {
                return;
            }
        }
        self.traffic.error("no client available for the request".to_owned());
    }

    /// The next login that is due, with its due time.
    pub(super) fn due_logins(&mut self) -> Option<(u32, u64)> {
        let now_us = self.clock.now_us();
        let running = self.running.as_mut().filter(|running| running.stage == LoadStage::Measuring)?;
        if running.late.is_empty() {
            return None;
        }
        let (_, due_us) = running.logins.as_mut()?.due(now_us)?;
        Some((running.late.pop()?, due_us))
    }

    /// Reports the second that has passed.
    pub(super) fn progress(&mut self, now_us: u64) {
        let backlog = self.traffic.backlog();
        let Some(mut running) = self.running.take() else { return };
        running.backlog_peak = running.backlog_peak.max(backlog);
        if running.stage > LoadStage::Waiting && running.stage < LoadStage::Ended && now_us >= running.next_second_us {
            self.report_second(&mut running, now_us);
        }
        self.running = Some(running);
    }

    fn report_second(&mut self, running: &mut RunningLoad, now_us: u64) {
        let now = self.snapshot(now_us);
        let second = LoadSecond {
            second: (running.next_second_us as i64 - running.from_us as i64).div_euclid(1_000_000) - 1,
            counters: now.counters.since(&running.second.counters),
            ack: self.traffic.record.second_ack.take(),
            delivery: self.traffic.record.second_delivery.take(),
            connections: self.ready,
            backlog: self.traffic.backlog(),
            cpu_us: now.cpu_us - running.second.cpu_us,
        };
        running.second = now;
        running.next_second_us += 1_000_000;
        // If the receiver is gone or too slow, only the timeline misses this second.
        let _ = self.channels.seconds.try_send(second);
    }

    pub(super) fn outcome(self) -> LoadOutcome {
        let mut traffic = self.traffic;
        let mut lanes = vec![0; self.setup.shape.lane_users().len()];
        let mut refused = 0;
        for lane in traffic.own_lanes() {
            let (taken, not_taken) = traffic.sent(lane);
            lanes[lane as usize] = taken;
            refused += u64::from(not_taken);
        }
        let mut unanswered: Vec<MessageNumber> = Vec::new();
        for user in &self.users {
            unanswered.extend(traffic.unacked(*user));
        }
        let mut outcome = LoadOutcome {
            total: traffic.counters,
            sent: traffic.record.sent,
            expected_deliveries: traffic.record.expected_deliveries,
            latencies: std::mem::take(&mut traffic.record.window),
            phases: traffic.record.phases.into_iter().map(|(_, phase)| phase).collect(),
            broken: traffic.broken,
            violations: traffic.violations,
            errors: traffic.errors,
            unanswered,
            refused,
            lanes,
            foreign: traffic.foreign,
            passed: traffic.passed.into_iter().collect(),
            frames: self.people.map(|people| people.frames).unwrap_or_default(),
            acks: traffic.ack_log.unwrap_or_default(),
            ..LoadOutcome::default()
        };
        if let Some(running) = self.running {
            let measured_us = running.until.at_us.saturating_sub(running.from.at_us);
            outcome.counters = running.until.counters.since(&running.from.counters);
            outcome.measured_us = measured_us;
            outcome.drain_us = running.drained_us.saturating_sub(running.until.at_us);
            outcome.backlog_peak = running.backlog_peak;
            let cpu_us = running.until.cpu_us.saturating_sub(running.from.cpu_us);
            outcome.generator.push(WorkerLoad { cpu_us, measured_us, lag: self.lag });
        }
        outcome
    }
}

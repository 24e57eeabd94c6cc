//! Runs a load in several generator processes, on this machine or on others. Each has a share of the groups, so no
//! clocks are compared. All begin together, and their summaries are merged.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Write};
use std::net::IpAddr;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use super::campanile::ClusterUnderTest;
use super::generator::{GeneratorJob, GeneratorOrder, GeneratorReply, version};
use super::merge::merge;
use super::stage::resident;
use super::summarize::{attach_servers, cost_of_servers, frozen};
use super::watch::POLL_INTERVAL;
use super::{RunError, RunPlan};
use crate::check::replicas;
use crate::engine::Loop;
use crate::interrupt;
use crate::progress::Progress;
use crate::summary::{Summary, SystemInfo};
use crate::target::ClusterAccess;
use crate::usage::{ProcessWatch, UsageSpan};
use crate::workload::{Shape, shares};

/// The time that a generator has to end by itself once its input is closed.
const EXIT_WITHIN: Duration = Duration::from_secs(2);
/// A generator that has sent nothing for this long is lost. It sends a line each second.
const SILENCE: Duration = Duration::from_secs(30);

/// The generator processes of a run.
pub struct Generators {
    /// Shell commands that start this program on other machines. Empty if this machine generates the load.
    pub commands: Vec<String>,
    /// On each machine.
    pub processes: usize,
}

/// The plan for each process.
fn plans(plan: &RunPlan, processes: usize) -> Vec<RunPlan> {
    let lanes = |shape: &Shape| shape.lane_users().len() as f64;
    let all = (lanes(&plan.shape).max(1.0), f64::from(plan.shape.users).max(1.0));
    let part = |shape: Shape| {
        let of_lanes = lanes(&shape) / all.0;
        let of_users = f64::from(shape.users) / all.1;
        let mut load = plan.load.clone();
        for phase in &mut load.phases {
            if let Some(Loop::Open { per_second }) = &mut phase.pace {
                *per_second *= of_lanes;
            }
            phase.ramp *= of_lanes;
            phase.reads_per_s *= of_users;
            phase.history_per_s *= of_users;
            phase.relogins_per_s *= of_users;
        }
        // Generators have no admin token, so the logins create the accounts.
        RunPlan { load, accounts_first: false, first: shape.users, shape, ..plan.clone() }
    };
    shares(&plan.shape, processes).into_iter().map(part).collect()
}

struct GeneratorProcess {
    name: String,
    child: Child,
    /// It has the app's signing key, so it is sent only to a generator of this version, and only through the pipe.
    job: Option<GeneratorJob>,
    /// `None` until its first line: ssh may ask for a password.
    heard: Option<Instant>,
    is_ready: bool,
    has_ended: bool,
}

/// A generator's number and its reply. `None` is the end of its output.
type Heard = (usize, Option<GeneratorReply>);

impl GeneratorProcess {
    fn start(
        number: usize,
        command: Option<&str>,
        job: GeneratorJob,
        replies: SyncSender<Heard>,
    ) -> std::io::Result<Self> {
        // Ctrl-C reaches only this program, which passes it on.
        let script = format!("trap '' INT; {} generator", command.unwrap_or("exec \"$0\""));
        let mut shell = Command::new("sh");
        shell.arg("-c").arg(script).arg(std::env::current_exe()?);
        let mut child = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let output = child.stdout.take().map(BufReader::new);
        std::thread::spawn(move || {
            let lines = output.into_iter().flat_map(|output| output.split(b'\n')).map_while(Result::ok);
            // A login shell may print other lines first.
            let parsed = lines.filter_map(|line| serde_json::from_slice(&line).ok()).map(Some);
            parsed.chain([None]).try_for_each(|reply| replies.send((number, reply))).is_ok()
        });
        let name = format!("generator {}{}", number + 1, command.map(|it| format!(" ({it})")).unwrap_or_default());
        Ok(Self { name, child, job: Some(job), heard: None, is_ready: false, has_ended: false })
    }

    /// A generator that takes no orders has ended, which its output shows.
    fn send(&mut self, order: &GeneratorOrder) {
        if let (Some(input), Ok(line)) = (&mut self.child.stdin, serde_json::to_string(order)) {
            drop(writeln!(input, "{line}"));
        }
    }
}

impl Drop for GeneratorProcess {
    fn drop(&mut self) {
        // The end of its input ends a generator, also behind ssh.
        drop(self.child.stdin.take());
        let deadline = Instant::now() + EXIT_WITHIN;
        while matches!(self.child.try_wait(), Ok(None)) && Instant::now() < deadline {
            std::thread::sleep(POLL_INTERVAL);
        }
        // Both fail only if the process has ended and has been waited for.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// The generators of a run, and what they have reported.
struct GeneratorGroup {
    members: Vec<GeneratorProcess>,
    replies: Receiver<Heard>,
    sources: BTreeSet<IpAddr>,
    summaries: BTreeMap<usize, Summary>,
    failures: Vec<RunError>,
}

impl GeneratorGroup {
    fn send(&mut self, order: &GeneratorOrder) {
        self.members.iter_mut().for_each(|member| member.send(order));
    }

    /// Waits a moment for a reply, and takes it.
    fn poll(&mut self) {
        match self.replies.recv_timeout(POLL_INTERVAL) {
            Ok((number, reply)) => self.take(number, reply),
            Err(_) => {
                let is_silent =
                    |it: &GeneratorProcess| !it.has_ended && it.heard.is_some_and(|at| at.elapsed() > SILENCE);
                if let Some(number) = self.members.iter().position(is_silent) {
                    let reason = format!("no answer for {SILENCE:?}");
                    self.take(number, Some(GeneratorReply::Failed { reason, is_usage: false }));
                }
            }
        }
    }

    fn take(&mut self, number: usize, reply: Option<GeneratorReply>) {
        let Some(member) = self.members.get_mut(number).filter(|member| !member.has_ended) else { return };
        member.heard = Some(Instant::now());
        let (reason, is_usage) = match reply {
            Some(GeneratorReply::Version(theirs)) if theirs == version() => {
                return member.job.take().into_iter().for_each(|job| member.send(&GeneratorOrder::Job(Box::new(job))));
            }
            Some(GeneratorReply::Alive) => return,
            Some(GeneratorReply::Sources(sources)) => return self.sources.extend(sources),
            Some(GeneratorReply::Ready) => return member.is_ready = true,
            Some(GeneratorReply::Done(summary)) => {
                self.summaries.insert(number, *summary);
                return member.has_ended = true;
            }
            Some(GeneratorReply::Version(theirs)) => (format!("it has version {theirs}: install {}", version()), true),
            Some(GeneratorReply::Failed { reason, is_usage }) => (reason, is_usage),
            None if member.job.is_some() => {
                (format!("it did not start. The command must run campanile-bench {}", version()), true)
            }
            None => ("it exited before sending its report".to_owned(), false),
        };
        member.has_ended = true;
        let text = format!("{}: {reason}", member.name);
        self.failures.push(if is_usage { RunError::Usage(text) } else { RunError::Unhealthy(text) });
    }

    fn wait_until_ready(&mut self, plan: &RunPlan) -> Result<(), RunError> {
        while !self.members.iter().all(|member| member.is_ready) {
            self.poll();
            self.failures.pop().map_or(Ok(()), Err)?;
            if interrupt::has_come() {
                return Err(RunError::Unhealthy(interrupt::REASON.to_owned()));
            }
        }
        let unused = plan.sources.iter().find(|source| !self.sources.contains(source));
        unused.map_or(Ok(()), |it| Err(RunError::Usage(format!("--source {it} is not an address of any generator"))))
    }

    /// Monitors the servers until the end of the measured window, and waits for all reports. The failure of one generator
    /// ends the load of the others.
    fn follow(&mut self, mut watch: ProcessWatch, plan: &RunPlan, progress: Progress) -> Vec<UsageSpan> {
        self.send(&GeneratorOrder::Begin);
        let begin = Instant::now();
        let from = begin + plan.load.warmup;
        let mut next_look = begin + plan.load.first_second();
        let mut has_begun = false;
        let mut is_over = false;
        let mut stopped = None;
        while !is_over || self.members.iter().any(|member| !member.has_ended) {
            self.poll();
            let stop = (interrupt::has_come() || !self.failures.is_empty()).then(interrupt::is_urgent);
            if let Some(is_urgent) = stop.filter(|_| stopped != stop) {
                self.send(&GeneratorOrder::Stop { is_urgent });
                stopped = stop;
            }
            let now = Instant::now();
            if !has_begun && now >= from {
                watch.begin();
                interrupt::set_loading(true);
                progress.print_line("the warm-up is over: measuring");
                has_begun = true;
            }
            if has_begun && !is_over && (now >= from + plan.load.measured || stop.is_some()) {
                interrupt::set_loading(false);
                watch.second(now);
                is_over = true;
            }
            if !is_over && now >= next_look {
                watch.second(now);
                next_look += Duration::from_secs(1);
            }
        }
        watch.spans()
    }
}

fn start(
    cluster: &ClusterUnderTest,
    system: &SystemInfo,
    plan: &RunPlan,
    generators: &Generators,
) -> Result<GeneratorGroup, RunError> {
    let options = &cluster.options;
    let machines = generators.commands.len().max(1);
    let plans = plans(plan, machines * generators.processes);
    if plans.len() < machines {
        let groups = plans.len();
        return Err(RunError::Usage(format!("{machines} generators need a group each, but this load has {groups}")));
    }
    let neighbours = plans.len().div_ceil(machines);
    let (sender, replies) = sync_channel(plans.len());
    let mut members = Vec::new();
    for (number, plan) in plans.into_iter().enumerate() {
        let job = GeneratorJob {
            urls: options.urls.clone(),
            ca_pem: String::from_utf8_lossy(&options.ca_pem).into_owned(),
            app_key_pem: options.app_key_pem.clone(),
            app: options.app.clone(),
            system: system.clone(),
            connections_of_machine: plan.shape.users as usize * neighbours,
            plan,
        };
        let command = generators.commands.get(number % machines).map(String::as_str);
        members.push(GeneratorProcess::start(number, command, job, sender.clone())?);
    }
    Ok(GeneratorGroup { members, replies, sources: BTreeSet::new(), summaries: BTreeMap::new(), failures: Vec::new() })
}

/// Runs the plan in several processes at once.
pub fn run(
    cluster: &ClusterUnderTest,
    system: &SystemInfo,
    plan: &RunPlan,
    generators: &Generators,
    progress: Progress,
) -> Result<Summary, RunError> {
    let servers = cluster.servers();
    let before = resident(&servers);
    let mut group = start(cluster, system, plan, generators)?;
    group.wait_until_ready(plan)?;
    let connected = resident(&servers);
    let seconds = (plan.load.warmup + plan.load.measured).as_secs_f64();
    progress.print_line(&format!("{} generators are ready, and the load runs for {seconds} s", group.members.len()));
    let servers = group.follow(ProcessWatch::new(&servers, Instant::now()), plan, progress);
    if group.summaries.is_empty() {
        group.failures.pop().map_or(Ok(()), Err)?;
    }
    let mut summary = merge(group.summaries.into_values().collect())?;
    summary.command = super::summarize::command();
    summary.scenario.parameters = plan.parameters.clone();
    attach_servers(&mut summary, &servers);
    summary.checks.notes.extend(frozen(&servers));
    summary.checks.not_run.extend(group.failures.iter().map(|failure| format!("the share of {failure}")));
    summary.cost = cost_of_servers(&summary, &servers);
    // New accounts would count as the memory of their connections.
    let grown = before.zip(connected).filter(|_| !plan.accounts_first).map(|(one, other)| other.saturating_sub(one));
    summary.cost.rss_bytes_per_connection = grown.map(|bytes| bytes as f64 / summary.counts.connections.max(1) as f64);
    if cluster.options.admins.len() > 1 {
        let target = ClusterAccess::new(cluster.options.clone())?;
        cluster.runtime.block_on(replicas::compare(&target, &mut summary.checks, progress));
    }
    if !summary.checks.not_run.is_empty() {
        summary.exit_code = summary.exit_code.max(3);
    }
    if summary.checks.broken() > 0 {
        summary.exit_code = 4;
    }
    Ok(summary)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::Load;

    #[test]
    fn shares_of_a_load_add_up() {
        let load = Load::steady(Some(Loop::Open { per_second: 900.0 }), Duration::ZERO, Duration::ZERO, Duration::ZERO);
        let parts = plans(&RunPlan::new("group", Shape::groups(3, 4, 2), load), 2);
        let rates: f64 = parts.iter().filter_map(|plan| plan.load.rate()).sum();
        assert_eq!((parts.len(), rates.round()), (2, 900.0));
        assert_eq!(parts.iter().map(|plan| plan.shape.users).sum::<u32>(), 12);
        let text = serde_json::to_string(&parts[0]).unwrap();
        assert_eq!(serde_json::from_str::<RunPlan>(&text).unwrap().shape, parts[0].shape);
    }
}

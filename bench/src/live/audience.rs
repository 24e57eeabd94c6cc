//! All viewers of a run, in as many generator processes as they need, and the cost of serving them.

use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures_util::future::try_join_all;
use serde::Serialize;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

use super::figures::LiveFigures;
use super::generator::{ViewersJob, ViewersOrder};
use super::tally::CrowdTally;
use crate::progress::Progress;
use crate::usage::{ProcessUsage, WatchedProcess};

/// Viewers of one generator or node. Many systems allow few more open files, and Linux finds a free port slowly once
/// half of its 28,000 are connected to one address.
pub const VIEWERS_PER_PROCESS: u32 = 15_000;
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);
/// A system that falls further behind is measured by the messages that it has delivered until then.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(15);
/// A wait fails if it gets no further for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(90);

struct ViewersProcess {
    child: Child,
    tallies: Lines<BufReader<ChildStdout>>,
}

impl ViewersProcess {
    async fn start(job: &ViewersJob) -> Result<Self> {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("live-viewers").stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true);
        let mut child = command.spawn()?;
        let tallies = BufReader::new(child.stdout.take().context("a generator has no output")?).lines();
        let mut process = Self { child, tallies };
        process.send(job).await?;
        Ok(process)
    }

    async fn send(&mut self, line: &impl Serialize) -> Result<()> {
        let input = self.child.stdin.as_mut().context("a generator has no input")?;
        Ok(input.write_all((serde_json::to_string(line)? + "\n").as_bytes()).await?)
    }

    async fn ask(&mut self, order: ViewersOrder) -> Result<CrowdTally> {
        self.send(&order).await?;
        let line = self.tallies.next_line().await?.context("a generator exited early: see its error above")?;
        Ok(serde_json::from_str(&line)?)
    }
}

pub(super) struct LiveAudience {
    /// The generators learn of a change with the next tally.
    pub(super) order: ViewersOrder,
    processes: Vec<ViewersProcess>,
    servers: Vec<WatchedProcess>,
    progress: Progress,
}

/// The state at the beginning of a measurement.
pub(super) struct CostMark {
    pub(super) time: Instant,
    usage: ProcessUsage,
    tally: CrowdTally,
}

impl LiveAudience {
    /// The viewers begin to arrive with the first tally.
    pub(super) async fn start(
        mut job: ViewersJob,
        viewers: u32,
        servers: Vec<WatchedProcess>,
        progress: Progress,
    ) -> Result<Self> {
        let count = viewers.div_ceil(VIEWERS_PER_PROCESS);
        job.arrivals_per_s /= f64::from(count);
        let processes = try_join_all((0..count).map(|_| ViewersProcess::start(&job))).await?;
        Ok(Self { order: ViewersOrder { viewers, recalled: false }, processes, servers, progress })
    }

    pub(super) async fn tally(&mut self) -> Result<CrowdTally> {
        let count = self.processes.len() as u32;
        let shares =
            (0..count).map(|index| ViewersOrder { viewers: (self.order.viewers + index) / count, ..self.order });
        let tallies = self.processes.iter_mut().zip(shares).map(|(process, share)| process.ask(share));
        let mut sum = CrowdTally::default();
        try_join_all(tallies).await?.into_iter().for_each(|tally| sum.add(tally));
        Ok(sum)
    }

    /// Waits until `count` includes all viewers. `state` completes the sentence "all viewers …".
    pub(super) async fn until_all(&mut self, state: &str, count: impl Fn(&CrowdTally) -> u64) -> Result<CrowdTally> {
        let all = u64::from(self.order.viewers);
        let mut most = 0;
        let mut advanced = Instant::now();
        let mut printed = advanced;
        loop {
            let tally = self.tally().await?;
            let counted = count(&tally);
            if counted == all {
                self.progress.print_line(&format!("all {all} viewers {state}"));
                return Ok(tally);
            }
            if counted > most {
                most = counted;
                advanced = Instant::now();
            }
            let line = format!("{counted} of {all} viewers {state}; lost connections: {:?}", tally.losses);
            ensure!(advanced.elapsed() < STALL_TIMEOUT, "only {line}");
            if printed.elapsed() >= PROGRESS_INTERVAL {
                self.progress.print_line(&line);
                printed = Instant::now();
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    fn usage(&self) -> Result<ProcessUsage> {
        let mut sum = ProcessUsage::default();
        for server in &self.servers {
            let usage = server.usage().with_context(|| format!("{} has exited", server.name))?;
            sum.cpu_us += usage.cpu_us;
            sum.resident_bytes += usage.resident_bytes;
        }
        Ok(sum)
    }

    pub(super) async fn mark(&mut self) -> Result<CostMark> {
        Ok(CostMark { time: Instant::now(), usage: self.usage()?, tally: self.tally().await? })
    }

    /// Lets all viewers arrive, and records the cost.
    pub(super) async fn arrive(&mut self, figures: &mut LiveFigures) -> Result<()> {
        let before = self.mark().await?;
        self.until_all("watch", |tally| tally.reached(0)).await?;
        let after = self.usage()?;
        let viewers = f64::from(self.order.viewers);
        let grown_bytes = after.resident_bytes.saturating_sub(before.usage.resident_bytes);
        figures.add("viewers", viewers);
        figures.add("arrival_s", before.time.elapsed().as_secs_f64());
        figures.add("cpu_per_arrival_us", (after.cpu_us - before.usage.cpu_us) as f64 / viewers);
        figures.add("memory_per_viewer_kib", grown_bytes as f64 / 1_024.0 / viewers);
        Ok(())
    }

    /// Waits for the message `last`, and records the cost since `before`. Returns the mean bytes of a delivery.
    pub(super) async fn receive(
        &mut self,
        before: &CostMark,
        last: u64,
        offers: usize,
        figures: &mut LiveFigures,
    ) -> Result<usize> {
        let sent = Instant::now();
        let mut tally = self.tally().await?;
        while tally.reached(last) < u64::from(self.order.viewers) && sent.elapsed() < DRAIN_TIMEOUT {
            tokio::time::sleep(POLL_INTERVAL).await;
            tally = self.tally().await?;
        }
        let after = self.usage()?;
        let deliveries = (tally.deliveries - before.tally.deliveries).max(1) as f64;
        let bytes = (tally.delivered_bytes - before.tally.delivered_bytes) as f64 / deliveries;
        let offered = offers as f64 * f64::from(self.order.viewers);
        figures.add("deliveries", deliveries);
        figures.add("deliveries_per_s", deliveries / before.time.elapsed().as_secs_f64());
        figures.add("bytes_per_delivery", bytes.round());
        figures.add("cpu_per_delivery_us", (after.cpu_us - before.usage.cpu_us) as f64 / deliveries);
        figures.add("memory_mib", (after.resident_bytes >> 20) as f64);
        figures.add("offer_p50_ms", tally.delay_ms(offered * 0.5));
        figures.add("offer_p99_ms", tally.delay_ms(offered * 0.99));
        figures.add("gaps", tally.gaps as f64);
        figures.add("lost_connections", tally.losses.values().sum::<u64>() as f64);
        Ok(bytes.round() as usize)
    }
}

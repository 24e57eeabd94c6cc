//! One generator process, which runs a share of a load. It talks to its coordinator through standard input and output,
//! in lines of JSON, so it needs no port and also works behind ssh.

use std::io::Write;
use std::net::IpAddr;
use std::sync::OnceLock;
use std::time::Duration;

use chat::ids::AppId;
use serde::{Deserialize, Serialize};

use super::campanile::{self, ClusterUnderTest};
use super::summarize::summarize;
use super::watch::Quiet;
use super::{RunError, RunPlan};
use crate::engine::{LoadConnector, sources};
use crate::progress::Progress;
use crate::summary::{Summary, SystemInfo};
use crate::target::{ClusterAccess, TargetOptions};
use crate::{files, interrupt, reach};

/// Increase it when the lines change.
const PROTOCOL: u32 = 1;
const ALIVE_INTERVAL: Duration = Duration::from_secs(1);

static JOB: OnceLock<GeneratorJob> = OnceLock::new();
static BEGUN: OnceLock<()> = OnceLock::new();

#[derive(Serialize, Deserialize)]
pub(super) struct GeneratorJob {
    pub(super) urls: Vec<String>,
    pub(super) ca_pem: String,
    pub(super) app_key_pem: String,
    pub(super) app: AppId,
    pub(super) system: SystemInfo,
    pub(super) plan: RunPlan,
    /// The generators of one machine share its ports.
    pub(super) connections_of_machine: usize,
}

#[derive(Serialize, Deserialize)]
pub(super) enum GeneratorOrder {
    Job(Box<GeneratorJob>),
    Begin,
    Stop { is_urgent: bool },
}

#[derive(Serialize, Deserialize)]
pub(super) enum GeneratorReply {
    /// The first line, in every version.
    Version(String),
    Alive,
    /// Those of the job's source addresses that this machine has.
    Sources(Vec<IpAddr>),
    Ready,
    Done(Box<Summary>),
    Failed {
        reason: String,
        is_usage: bool,
    },
}

pub(super) fn version() -> String {
    format!("{} (level {}, generator protocol {PROTOCOL})", env!("CARGO_PKG_VERSION"), chat::level::NEWEST)
}

/// Ends the process if the coordinator has gone.
fn reply(reply: &GeneratorReply) {
    let mut out = std::io::stdout().lock();
    let line = serde_json::to_string(reply).map_err(std::io::Error::from);
    if line.and_then(|line| writeln!(out, "{line}")).and_then(|()| out.flush()).is_err() {
        std::process::exit(3);
    }
}

/// Ends the process if the coordinator has gone.
fn follow_orders() {
    for line in std::io::stdin().lines().map_while(Result::ok) {
        match serde_json::from_str(&line) {
            Ok(GeneratorOrder::Job(job)) => drop(JOB.set(*job)),
            Ok(GeneratorOrder::Begin) => drop(BEGUN.set(())),
            Ok(GeneratorOrder::Stop { is_urgent }) => interrupt::raise(is_urgent),
            Err(_) => break,
        }
    }
    std::process::exit(3);
}

pub fn serve() {
    reply(&GeneratorReply::Version(version()));
    std::thread::spawn(follow_orders);
    std::thread::spawn(|| {
        loop {
            std::thread::sleep(ALIVE_INTERVAL);
            reply(&GeneratorReply::Alive);
        }
    });
    reply(&match run(JOB.wait()) {
        Ok(summary) => GeneratorReply::Done(Box::new(summary)),
        Err(error) => {
            let is_usage = error.is_usage();
            GeneratorReply::Failed { reason: format!("{:#}", anyhow::Error::from(error)), is_usage }
        }
    });
}

fn run(job: &GeneratorJob) -> Result<Summary, RunError> {
    let mut plan = job.plan.clone();
    files::raise_limit(plan.shape.users).map_err(RunError::Usage)?;
    plan.sources.retain(|source| sources::is_local(*source));
    reply(&GeneratorReply::Sources(plan.sources.clone()));
    let options = TargetOptions {
        urls: job.urls.clone(),
        ca_pem: job.ca_pem.clone().into_bytes(),
        app_key_pem: job.app_key_pem.clone(),
        app: job.app.clone(),
        admins: Vec::new(),
    };
    LoadConnector::new(&options.urls, &options.ca_pem)?.with_sources(&plan.sources, job.connections_of_machine)?;
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    let target = ClusterAccess::new(options.clone())?;
    for node in 0..target.urls.len() {
        if let Err(reach::ReachError::Node(why)) = runtime.block_on(reach::log_in(&target, node, Progress::Silent)) {
            return Err(RunError::Unhealthy(why));
        }
    }
    let gate = || {
        reply(&GeneratorReply::Ready);
        BEGUN.wait();
        Ok(())
    };
    let cluster = ClusterUnderTest { options, processes: Vec::new(), runtime, gate };
    let (measured, ..) = campanile::run(&cluster, &plan, |_| Ok(Quiet), Progress::Silent)?;
    Ok(summarize(&plan, job.system.clone(), 1, measured))
}

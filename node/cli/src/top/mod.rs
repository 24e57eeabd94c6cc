//! `campanile top`: live figures of the cluster.

pub(super) mod answers;
mod look;
pub(super) mod metrics_page;
mod terminal;
mod view;

use std::io;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clap::Args;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};

use super::{Code, CommandFailure, Exit};
use crate::shared::admin::NodesArgs;
use crate::shared::admin::{admin_failure, targets};
use crate::shared::output::print;
use look::{NodeWatch, TopSnapshot};
use terminal::{LiveTerminal, TopKey};
use view::{Change, ScreenLine};

const REFRESH_INTERVAL: Duration = Duration::from_secs(1);
/// Output for scripts is not cut to the width of a window.
const SCRIPT_WIDTH: usize = 120;

#[derive(Debug, Args)]
#[command(after_help = "\
Refreshes each second; q quits. msg/s is the rate of acknowledged messages and other changes, p50 and p99 are their latencies.
lag is the number of log entries that a node's slowest replica is behind. The given node knows the others.

Examples:
  campanile top --dir chat
  campanile top --config chat/node-1/campanile.toml
  campanile top --dir chat --once")]
pub(crate) struct TopArgs {
    #[command(flatten)]
    pub(crate) node: NodesArgs,
    /// Print one table and exit, as without a terminal
    #[arg(long)]
    pub(crate) once: bool,
}

pub(crate) async fn run(args: TopArgs) -> Result<(), CommandFailure> {
    let mut watch = NodeWatch::new(targets(&args.node)?);
    let first = watch.poll().await.map_err(|error| match error {
        Some(error) => admin_failure(&error),
        None => CommandFailure::new(Code::AdminUnreachable, Exit::Unreachable, "no node answers in time")
            .next("check the nodes' logs"),
    })?;
    let terminal = if args.once { None } else { LiveTerminal::open().map_err(|error| no_terminal(&error))? };
    match terminal {
        Some(terminal) => live(terminal, watch, first).await.map_err(|error| no_terminal(&error)),
        None => {
            tokio::time::sleep(REFRESH_INTERVAL).await;
            let now = watch.poll().await.unwrap_or_else(|_| watch.empty_snapshot());
            let lines = lines(Some(&first), &now, SCRIPT_WIDTH);
            print(lines.iter().map(|line| line.text.trim_end()).collect::<Vec<_>>().join("\n"));
            Ok(())
        }
    }
}

fn no_terminal(error: &io::Error) -> CommandFailure {
    CommandFailure::new(Code::Argument, Exit::Failed, "cannot set up this terminal for the live view")
        .because(error)
        .next("campanile top --once prints one table")
}

fn lines(before: Option<&TopSnapshot>, now: &TopSnapshot, width: usize) -> Vec<ScreenLine> {
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    Change { before, now, now_s }.lines(width)
}

async fn live(mut terminal: LiveTerminal, watch: NodeWatch, first: TopSnapshot) -> io::Result<()> {
    let mut ended = signal(SignalKind::terminate())?;
    let mut hung_up = signal(SignalKind::hangup())?;
    let (sender, mut snapshots) = mpsc::channel(1);
    let polling = tokio::spawn(poll_nodes(watch, sender));
    let mut before = None;
    let mut now = first;
    loop {
        terminal.draw(&lines(before.as_ref(), &now, terminal.width()))?;
        tokio::select! {
            snapshot = snapshots.recv() => match snapshot {
                Some(snapshot) => before = Some(std::mem::replace(&mut now, snapshot)),
                None => break,
            },
            key = terminal.next() => if key == TopKey::Quit { break },
            _ = ended.recv() => break,
            _ = hung_up.recv() => break,
        }
    }
    polling.abort();
    Ok(())
}

/// Polls until the receiver is dropped.
async fn poll_nodes(mut watch: NodeWatch, snapshots: mpsc::Sender<TopSnapshot>) {
    let mut clock = interval(REFRESH_INTERVAL);
    clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
    clock.tick().await;
    loop {
        clock.tick().await;
        let snapshot = watch.poll().await.unwrap_or_else(|_| watch.empty_snapshot());
        if snapshots.send(snapshot).await.is_err() {
            return;
        }
    }
}

//! People who type and read. `campanile-bench day` is the whole of it.

use std::time::Duration;

use anyhow::{Result, ensure};
use bench::day::{DayFigures, DayOptions};
use bench::habits::{DayClient, Habits};
use bench::progress::Progress;
use bench::run::RunPlan;
use bench::run::subject::SystemUnderTest;
use bench::run::summarize::summarize;
use bench::spawn::SpawnOptions;

#[test]
fn each_member_gets_each_message_and_each_read_is_answered() -> Result<()> {
    let mut subject = SystemUnderTest::spawn(SpawnOptions { nodes: 1, shards: 2, tls: true }, Progress::Silent)?;
    let habits = Habits { members: 10, looking: 0.5, group_receipts: false, client: DayClient::Page };
    let options = DayOptions { people: 20, rate: 2.0, habits, logins: 1.0, duration: Duration::from_secs(2) };
    let plan = RunPlan { habits: Some(habits), ..RunPlan::new("day", options.shape(), options.load()) };
    let summary = summarize(&plan, subject.described(), 1, subject.run(&plan, None, Progress::Silent)?);
    subject.stop(false, Progress::Silent)?;
    ensure!(summary.exit_code == 0 && summary.counts.errors.is_empty() && summary.counts.reads > 0, "{summary:?}");
    let day = DayFigures::of(options, &summary);
    let counts = [day.log_entries_per_message, day.write_calls_per_message, day.wake_ups_per_message];
    ensure!(counts.iter().all(|count| *count >= Some(1.0)) && day.cpu_ms_per_message > Some(0.0), "{day:?}");
    ensure!(day.frames_by_type["event"] > Some(5.0) && day.frames_by_type["typing"] > Some(1.0), "{day:?}");
    Ok(())
}

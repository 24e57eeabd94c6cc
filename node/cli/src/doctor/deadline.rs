//! Gives each check a deadline, because the faults that the doctor looks for also make checks hang.

use std::time::Duration;

use tokio::sync::oneshot;

use super::finding::Finding;

/// Limit for a check of this machine.
pub(super) const DEADLINE: Duration = Duration::from_secs(10);

/// Returns the problem to report if the check does not end within the limit.
pub(super) async fn within<T>(
    check: &'static str,
    limit: Duration,
    work: impl Future<Output = T>,
) -> Result<T, Finding> {
    tokio::time::timeout(limit, Box::pin(work)).await.map_err(|_| {
        let next = "look for a disk or a service that hangs, and for a frozen file system: dmesg, iostat -x 1";
        Finding::problem(check, format!("the check did not finish within {} s", limit.as_secs()), next)
    })
}

/// The same for a check that reads files. It gets a thread that nobody joins: the runtime would wait for one of its own.
pub(super) async fn on_thread<T: Send + 'static>(
    check: &'static str,
    limit: Duration,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Finding> {
    let (sender, result) = oneshot::channel();
    drop(std::thread::Builder::new().spawn(move || drop(sender.send(work()))));
    within(check, limit, result)
        .await?
        .map_err(|_| Finding::problem(check, "the check could not be run", "check the limit of processes: ulimit -u"))
}

/// The findings of a check, or the one that it did not end.
pub(super) fn or_overdue(result: Result<Vec<Finding>, Finding>) -> Vec<Finding> {
    result.unwrap_or_else(|overdue| vec![overdue])
}

#[cfg(test)]
mod tests {
    use super::super::finding::Severity;
    use super::*;

    #[test]
    fn a_check_that_hangs_is_named_and_does_not_keep_the_runtime() {
        let (_never, hangs) = oneshot::channel::<()>();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let overdue = runtime.block_on(on_thread("disk space", Duration::ZERO, || hangs.blocking_recv())).unwrap_err();
        assert_eq!((overdue.severity, overdue.check), (Severity::Problem, "disk space"));
        assert_eq!(runtime.block_on(on_thread("memory", Duration::from_secs(3_600), || 7)), Ok(7));
        drop(runtime);
    }
}

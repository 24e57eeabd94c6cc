//! A panic ends the node, in every build. Only the optimised one aborts by itself: tests need unwinding, and share the
//! development build with the program.

use std::backtrace::Backtrace;
use std::path::PathBuf;

use super::disk;
use crate::shared::output;

pub(super) fn end_process_on_panic(data_dir: PathBuf) {
    std::panic::set_hook(Box::new(move |panic| {
        if let Some(failure) = disk::explain_panic_of_database(panic, &data_dir) {
            output::eprint(&failure);
            std::process::exit(i32::from(failure.exit as u8));
        }
        // The standard hook would wait for the reader of standard error.
        let thread = std::thread::current();
        let is_asked_for = std::env::var_os("RUST_BACKTRACE").is_some_and(|value| value != "0");
        let stack = if is_asked_for { format!("\n{}", Backtrace::force_capture()) } else { String::new() };
        output::eprint(format!("thread '{}' {panic}{stack}", thread.name().unwrap_or("<unnamed>")));
        std::process::abort();
    }));
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;
    use std::process::Command;

    use rustix::process::{Resource, Rlimit, Signal, setrlimit};

    use super::*;

    const IS_CHILD: &str = "PANICKING_CHILD";

    #[test]
    fn a_panic_in_a_background_task_is_logged_and_ends_the_process() {
        if std::env::var_os(IS_CHILD).is_some() {
            setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) }).unwrap();
            node_base::log_output::start().unwrap();
            end_process_on_panic(PathBuf::new());
            let runtime = tokio::runtime::Runtime::new().unwrap();
            return drop(runtime.block_on(runtime.spawn(async { panic!("a broken invariant") })));
        }
        let mut child = Command::new(std::env::current_exe().unwrap());
        let ended = child.arg("a_panic_in_a_background_task_is_logged").env(IS_CHILD, "1").output().unwrap();
        let log = String::from_utf8_lossy(&ended.stderr);
        assert_eq!(ended.status.signal(), Some(Signal::ABORT.as_raw()), "{log}");
        assert!(log.contains("panicked at") && log.contains("a broken invariant"), "{log}");
    }
}

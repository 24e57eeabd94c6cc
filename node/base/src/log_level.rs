//! The level of the node's own log. Incident response can raise it for a while, only for the node's own modules: they
//! log sessions, users and addresses, never what users write.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use chat::containment::LogPart;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::reload::Handle;

/// The configured level, and the function that changes it. Unset in a program that has another log.
static LOG: OnceLock<LogFilter> = OnceLock::new();

struct LogFilter {
    level: String,
    set: Box<dyn Fn(EnvFilter) + Send + Sync>,
}

/// Remembers the level and the handle of the log, once the log has started.
pub fn init<S: 'static>(level: &str, handle: Handle<EnvFilter, S>) {
    // An error means that the log has ended, so the filter has no effect anyway.
    let set = move |filter| drop(handle.reload(filter));
    // A second start in one process keeps the first log.
    let _ = LOG.set(LogFilter { level: level.to_owned(), set: Box::new(set) });
}

/// Logs these parts at `debug` from now on, and all others at the configured level.
pub fn raise(parts: &BTreeSet<LogPart>) {
    let Some(log) = LOG.get() else { return };
    if let Ok(filter) = EnvFilter::try_new(filter(&log.level, parts)) {
        (log.set)(filter);
    }
}

/// Turns openraft's log off before the replicas stop. It would log an error for each request that finds them stopped.
pub fn silence_raft() {
    if let Some(log) = LOG.get() {
        (log.set)(EnvFilter::new(format!("{},openraft=off", log.level)));
    }
}

fn filter(level: &str, parts: &BTreeSet<LogPart>) -> String {
    let targets = parts.iter().flat_map(|part| match part {
        LogPart::Clients => ["node::clients", "node::net", "node::auth"].as_slice(),
        LogPart::Cluster => &["cluster", "node::operators::nodes", "node::messaging::router", "node::peers"],
        LogPart::Security => &["security", "node::people::containment"],
    });
    targets.fold(level.to_owned(), |filter, target| format!("{filter},{target}=debug"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_say_more_and_the_rest_says_what_it_did() {
        assert_eq!(filter("info", &BTreeSet::new()), "info");
        let raised = filter("warn,cluster=info", &BTreeSet::from([LogPart::Cluster, LogPart::Security]));
        assert!(
            raised.starts_with("warn,cluster=info,cluster=debug,")
                && raised.contains("node::people::containment=debug")
        );
        assert!(EnvFilter::try_new(raised).is_ok());
        // A module that was moved would never be heard of.
        let source = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../server/src");
        for target in
            filter("info", &BTreeSet::from([LogPart::Clients, LogPart::Cluster, LogPart::Security])).split(',')
        {
            let Some(module) = target.strip_prefix("node::").and_then(|target| target.strip_suffix("=debug")) else {
                continue;
            };
            let path = source.join(module.replace("::", "/"));
            // The crates below the server name their targets, which the tests of the source text check.
            assert!(
                matches!(module, "net" | "auth") || path.is_dir() || path.with_extension("rs").is_file(),
                "{target}"
            );
        }
    }
}

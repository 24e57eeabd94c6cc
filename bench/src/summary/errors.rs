//! The keys of `counts.errors` that the generator itself gives, and the remedies for common errors.

pub const TIMEOUT: &str = "timeout";
pub const DELIVERY_TIMEOUT: &str = "delivery timeout";
pub const BACKLOG_FULL: &str = "backlog full";
pub const NOT_SENT: &str = "not sent";

/// Parts of keys, and the explanation for them.
const REMEDIES: [(&[&str], &str); 7] = [
    (
        &["account_muted", "account_locked", "account_read_only", "address_blocked", "challenge_required"],
        "A security playbook has restricted the load's users or address. Set automatic_playbooks = false under \
         [security] during the test.",
    ),
    (
        &["rate_limited"],
        "A rate limit has refused requests. Raise it under [rates], or spread the load over more users.",
    ),
    (
        &["too_many_sessions"],
        "A node has reached its limit of connections. Raise max_connections under [client], or add nodes.",
    ),
    (
        &["overloaded", BACKLOG_FULL, NOT_SENT],
        "The load was higher than the cluster could accept, or the generator was the bottleneck. Lower --rate, or find \
         the limit with the command capacity.",
    ),
    (
        &[TIMEOUT],
        "Some answers or deliveries had not arrived when the wait ended. They may be late, and do not count as lost. \
         Check that all nodes run, and lower the load. Loads that have --drain can wait longer.",
    ),
    (
        &["assign requested address"],
        "The generator had no free local port. Closed connections hold theirs for a minute: wait, or add --source.",
    ),
    (&["storage_full"], "The cluster's disks are full. Free some space on the nodes."),
];

/// Explains the errors with these keys, each cause once.
pub fn remedies<'a>(errors: impl Iterator<Item = &'a String> + Clone) -> impl Iterator<Item = &'static str> {
    let applies = move |parts: &[&str]| errors.clone().any(|error| parts.iter().any(|part| error.contains(part)));
    REMEDIES.into_iter().filter(move |(parts, _)| applies(parts)).map(|(_, remedy)| remedy)
}

//! Disables core dumps. A node's memory holds the keys of all users, for a while also destroyed ones. They must not
//! reach a disk when the node fails.

use rustix::process::{Resource, Rlimit, setrlimit};

/// One byte, not zero: only with this limit does the kernel pass no dump to a collecting program either (core(5)).
const NO_DUMPS: Rlimit = Rlimit { current: Some(1), maximum: Some(1) };

/// Disables core dumps for the rest of the process's life.
pub(super) fn disable() {
    if let Err(error) = setrlimit(Resource::Core, NO_DUMPS) {
        tracing::warn!(event = "core_dumps", %error, "cannot disable core dumps, which write keys to a disk: set LimitCORE=0 in systemd");
    }
}

#[cfg(test)]
mod tests {
    use rustix::process::getrlimit;

    use super::*;

    #[test]
    fn nothing_is_dumped_from_then_on() {
        // Only root may raise a hard limit of zero.
        let was_zero = getrlimit(Resource::Core).maximum == Some(0);
        disable();
        assert!(getrlimit(Resource::Core).current == Some(1) || was_zero);
        let grown = setrlimit(Resource::Core, Rlimit { current: Some(2), maximum: Some(1) });
        assert!(grown.is_err(), "it cannot be undone");
    }
}

//! A user's connection to the system, whether it is open or not.

use crate::engine::connection::LoadConnection;

pub(super) struct UserLink<S> {
    pub(super) connection: Option<LoadConnection>,
    pub(super) session: S,
    /// Start of the current connection attempt.
    pub(super) began_us: u64,
    /// Loss of the last connection.
    pub(super) lost_us: Option<u64>,
    /// The node to connect to. Changes after a failure.
    pub(super) node: usize,
    pub(super) failures: u32,
    pub(super) ready: bool,
    pub(super) dirty: bool,
    /// Logged in before: the next connection resumes from the last positions.
    pub(super) known: bool,
    /// With habits: the last frame, and the last or the planned read.
    pub(super) heard_us: u64,
    pub(super) read_us: u64,
}

impl<S> UserLink<S> {
    pub(super) fn new(session: S, user: u32) -> Self {
        let node = user as usize;
        Self {
            connection: None,
            session,
            began_us: 0,
            lost_us: None,
            node,
            failures: 0,
            ready: false,
            dirty: false,
            known: false,
            heard_us: 0,
            read_us: 0,
        }
    }
}

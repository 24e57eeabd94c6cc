//! Checks a member's view of one group: each message once, in order, nothing else. Pure, with constant memory per
//! member.

/// A system's guarantee about the order in which the members of a group receive its messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemberOrder {
    /// Every event has a number: 1 more than the one before, the same for all members.
    Dense,
    /// Every event has a number, larger than the one before, the same for all members.
    Increasing,
    /// No numbers: only each sender's own order is checked, and that every member received the same sequence.
    Unnumbered,
}

/// Number of broken promises, by kind. All are zero in a run that passes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Broken {
    /// Acked, but not delivered to a member, or not in a history.
    pub lost: u64,
    /// Delivered to a member again.
    pub duplicated: u64,
    /// Delivered to a member out of order.
    pub reordered: u64,
    /// Delivered although never sent, with changed content, or to a user who is not a member.
    pub phantom: u64,
    /// Order numbers that a member never received.
    pub gaps: u64,
    /// Messages whose order number differs between two members, or from their ack.
    pub disagreed: u64,
    /// Other problems, such as invalid responses or different replicas. Each one is described.
    pub other: u64,
}

impl Broken {
    pub fn total(&self) -> u64 {
        let Self { lost, duplicated, reordered, phantom, gaps, disagreed, other } = self;
        lost + duplicated + reordered + phantom + gaps + disagreed + other
    }

    pub fn add(&mut self, more: &Self) {
        self.lost += more.lost;
        self.duplicated += more.duplicated;
        self.reordered += more.reordered;
        self.phantom += more.phantom;
        self.gaps += more.gaps;
        self.disagreed += more.disagreed;
        self.other += more.other;
    }
}

/// A member's position in the order of a group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OrderPosition {
    /// The last order number received. `None` before deliveries began.
    last: Option<u64>,
}

impl OrderPosition {
    pub fn last(self) -> Option<u64> {
        self.last
    }

    /// Called when deliveries begin, or resume after a lost connection.
    pub fn joined(&mut self, after: Option<u64>, broken: &mut Broken) {
        match (self.last, after) {
            (Some(last), Some(after)) if after > last => {
                broken.gaps += after - last;
                self.last = Some(after);
            }
            (Some(_), _) => {}
            (None, after) => self.last = after.or(Some(0)),
        }
    }

    /// Records the order number of an event. Returns false for a duplicate.
    pub fn pass(&mut self, order: MemberOrder, seq: Option<u64>, broken: &mut Broken) -> bool {
        let (Some(seq), false) = (seq, order == MemberOrder::Unnumbered) else { return true };
        // Deliveries may begin with a group's first event, before [`Self::joined`] is called.
        let last = self.last.unwrap_or(seq.saturating_sub(1));
        if seq <= last {
            broken.duplicated += 1;
            return false;
        }
        if order == MemberOrder::Dense {
            broken.gaps += seq - last - 1;
        }
        self.last = Some(seq);
        true
    }
}

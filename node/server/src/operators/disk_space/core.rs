//! Classifies the free space, so that a node at a threshold does not switch back and forth.

use cluster::DiskSpace;
use node_control::volume::{FILES_NEEDED, FreeSpace};

/// The state improves only if the free space exceeds the threshold by one part in this many.
const RECOVERY_MARGIN: u64 = 4;
/// Number of consecutive checks with more space after which the state improves.
const RECOVERY_CHECKS: u32 = 4;
/// Below `stop_below` divided by this, the node accepts no entries of other leaders either.
const FULL_DIVISOR: u64 = 2;

/// Thresholds of free bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SpaceThresholds {
    pub warn_below: u64,
    pub stop_below: u64,
}

impl SpaceThresholds {
    /// The free bytes of the volume. With little room for more files they count as fewer, because a node cannot work
    /// without new files either: [`FILES_NEEDED`] of them are worth as much as `stop_below`.
    pub(super) fn usable_bytes(self, volume: &FreeSpace) -> u64 {
        let worth_of_files = volume.files.map(|files| files.saturating_mul(self.stop_below / FILES_NEEDED));
        volume.bytes.min(worth_of_files.unwrap_or(u64::MAX))
    }

    fn classify(self, free: u64) -> DiskSpace {
        match free {
            full if full < self.stop_below / FULL_DIVISOR => DiskSpace::Full,
            tight if tight < self.stop_below => DiskSpace::Tight,
            low if low < self.warn_below => DiskSpace::Low,
            _ => DiskSpace::Ample,
        }
    }
}

/// The state as of the last check.
#[derive(Debug)]
pub(super) struct SpaceCore {
    thresholds: SpaceThresholds,
    space: DiskSpace,
    /// Number of consecutive checks with clearly more space.
    better_checks: u32,
}

impl SpaceCore {
    pub(super) fn new(thresholds: SpaceThresholds, free: u64) -> Self {
        Self { thresholds, space: thresholds.classify(free), better_checks: 0 }
    }

    pub(super) fn space(&self) -> DiskSpace {
        self.space
    }

    /// Returns the new state if this check changes it. It gets worse at once, and better after several checks.
    pub(super) fn update(&mut self, free: u64) -> Option<DiskSpace> {
        // Less the margin, the free space must still be enough for the better state.
        let cautious = self.thresholds.classify(free - free.div_ceil(RECOVERY_MARGIN + 1));
        let current = self.thresholds.classify(free);
        if current > self.space {
            self.better_checks = 0;
            self.space = current;
            return Some(current);
        }
        self.better_checks = if cautious < self.space { self.better_checks + 1 } else { 0 };
        if self.better_checks < RECOVERY_CHECKS {
            return None;
        }
        self.better_checks = 0;
        self.space = cautious;
        Some(cautious)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const THRESHOLDS: SpaceThresholds = SpaceThresholds { warn_below: 1_000, stop_below: 400 };

    #[test]
    fn a_disk_that_takes_no_more_files_is_full_too() {
        let thresholds = SpaceThresholds { warn_below: 2 << 30, stop_below: 512 << 20 };
        let state = |bytes: u64, files| {
            let volume = FreeSpace { dir: "data".into(), bytes, files };
            thresholds.classify(thresholds.usable_bytes(&volume))
        };
        assert_eq!((state(1 << 40, None), state(1 << 40, Some(100_000))), (DiskSpace::Ample, DiskSpace::Ample));
        assert_eq!((state(1 << 40, Some(3_000)), state(1 << 40, Some(900))), (DiskSpace::Low, DiskSpace::Tight));
        assert_eq!((state(1 << 40, Some(20)), state(1 << 20, Some(100_000))), (DiskSpace::Full, DiskSpace::Full));
    }

    #[test]
    fn less_room_is_noticed_at_once() {
        let mut core = SpaceCore::new(THRESHOLDS, 5_000);
        assert_eq!(core.update(1_000), None);
        assert_eq!(core.update(999), Some(DiskSpace::Low));
        assert_eq!(core.update(300), Some(DiskSpace::Tight));
        assert_eq!(core.update(400), None, "no improvement at the threshold");
        assert_eq!(core.update(199), Some(DiskSpace::Full));
        assert_eq!(core.update(0), None);
        assert_eq!(SpaceCore::new(THRESHOLDS, 399).space(), DiskSpace::Tight, "also at the first check");
    }

    #[test]
    fn more_room_counts_once_it_is_clear_and_lasts() {
        let mut core = SpaceCore::new(THRESHOLDS, 0);
        let update_repeatedly =
            |core: &mut SpaceCore, free: u64, count: u32| (0..count).filter_map(|_| core.update(free)).next_back();
        assert_eq!(update_repeatedly(&mut core, 249, 10), None, "less than a quarter above the threshold");
        assert_eq!(update_repeatedly(&mut core, 260, RECOVERY_CHECKS - 1), None);
        assert_eq!(core.update(210), None, "the count starts again");
        assert_eq!(update_repeatedly(&mut core, 260, RECOVERY_CHECKS - 1), None);
        assert_eq!(core.update(260), Some(DiskSpace::Tight));
        assert_eq!(update_repeatedly(&mut core, 10_000, RECOVERY_CHECKS), Some(DiskSpace::Ample));
        assert_eq!(update_repeatedly(&mut core, 10_000, 10), None);
    }
}

//! Watches the free space of the data directory's volumes. A node that runs out of space hands over its leaderships, and takes
//! them back once there is space again. `core` decides. [`cluster::DiskSpace`] explains the states.

mod core;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use node_control::volume::{FILES_NEEDED, FreeSpace, fullest_volume};
use parking_lot::Mutex;

use self::core::SpaceCore;
use crate::messaging::drain::DrainControl;

pub use self::core::SpaceThresholds;
pub use cluster::DiskSpace;

/// Interval of the check.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Limit for handing over leadership. The balance of leaders moves the rest.
const RESIGN_TIMEOUT: Duration = Duration::from_secs(3);
/// Clients of a node that falls behind reconnect elsewhere, spread over this time.
const RECONNECT_SPREAD: Duration = Duration::from_secs(2);

/// The result of a check: the state, and the fullest volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SpaceReading {
    pub space: DiskSpace,
    pub fullest: FreeSpace,
}

/// Watches the volumes of one data directory. Clones share the result.
#[derive(Clone)]
pub struct DiskSpaceWatch {
    dir: PathBuf,
    thresholds: SpaceThresholds,
    last_reading: Arc<Mutex<SpaceReading>>,
}

impl DiskSpaceWatch {
    /// Checks the directory once.
    pub fn new(dir: &Path, thresholds: SpaceThresholds) -> io::Result<Self> {
        let fullest = fullest_volume(dir)?;
        let space = SpaceCore::new(thresholds, thresholds.usable_bytes(&fullest)).space();
        let last_reading = SpaceReading { space, fullest };
        Ok(Self { dir: dir.to_owned(), thresholds, last_reading: Arc::new(Mutex::new(last_reading)) })
    }

    pub fn last_reading(&self) -> SpaceReading {
        self.last_reading.lock().clone()
    }

    /// The reason why the node should get no clients, if there is one, and what it still does.
    pub fn unready_reason(&self) -> Option<String> {
        let SpaceReading { space, fullest } = self.last_reading();
        let restriction = match space {
            DiskSpace::Ample | DiskSpace::Low => return None,
            DiskSpace::Tight => "it leads no shards and accepts no writes",
            DiskSpace::Full => "it leads no shards and accepts no entries of other leaders",
        };
        let left = match fullest.files.filter(|files| *files < FILES_NEEDED) {
            Some(files) => format!("room for {files} more files, {FILES_NEEDED} needed"),
            None => format!("{} MiB free, {} needed", fullest.bytes >> 20, self.thresholds.stop_below >> 20),
        };
        Some(format!("the disk of {} is nearly full ({left}): {restriction}", fullest.dir.display()))
    }

    /// Runs as long as the node does.
    pub async fn run(self, drain_control: DrainControl) {
        let mut core = SpaceCore::new(self.thresholds, self.thresholds.usable_bytes(&self.last_reading().fullest));
        if core.space() != DiskSpace::Ample {
            self.apply_change(&drain_control, core.space());
        }
        let mut clock = drain_control.cluster.jobs().ticks.every(CHECK_INTERVAL);
        loop {
            clock.tick().await;
            let dir = self.dir.clone();
            // A failing disk may not answer at once.
            let Ok(Ok(fullest)) = tokio::task::spawn_blocking(move || fullest_volume(&dir)).await else { continue };
            let changed = core.update(self.thresholds.usable_bytes(&fullest));
            *self.last_reading.lock() = SpaceReading { space: core.space(), fullest };
            if let Some(space) = changed {
                self.apply_change(&drain_control, space);
            }
            // Clients of a node that accepts no entries miss new events. If all nodes are full, other nodes are no
            // better.
            let elsewhere = !core.space().may_follow() && drain_control.cluster.another_node_leads();
            drain_control.set_behind(elsewhere, RECONNECT_SPREAD);
        }
    }

    fn apply_change(&self, drain_control: &DrainControl, space: DiskSpace) {
        let fullest = self.last_reading().fullest;
        let dir = fullest.dir.display();
        let free_mib = fullest.bytes >> 20;
        match space {
            DiskSpace::Ample => tracing::info!(event = "disk_room", %dir, free_mib, "the disk has enough free space"),
            DiskSpace::Low => tracing::warn!(event = "disk_low", %dir, free_mib, "the disk is filling up"),
            DiskSpace::Tight => {
                tracing::error!(event = "disk_tight", %dir, free_mib, "the disk is nearly full: this node leads no shards")
            }
            DiskSpace::Full => {
                tracing::error!(event = "disk_full", %dir, free_mib, "the disk is full: this node accepts no entries")
            }
        }
        let cluster = drain_control.cluster.clone();
        actix::spawn(async move { cluster.set_room(space, RESIGN_TIMEOUT).await });
    }
}

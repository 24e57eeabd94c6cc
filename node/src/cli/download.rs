//! Files that only their owner may read, received from a node.

use std::path::Path;

use node::admin::AdminError;
use tokio::fs::{File, OpenOptions};

use super::CommandFailure;

/// Creates a file and writes to it what `receive` gets. If that fails, the file is removed: a part of it is useless.
pub(super) async fn download<T>(
    to: &Path,
    receive: impl AsyncFnOnce(&mut File) -> Result<T, AdminError>,
) -> Result<T, CommandFailure> {
    let unwritable = |error: std::io::Error| CommandFailure::unwritable(to, &error);
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(to).await.map_err(unwritable)?;
    let received = match receive(&mut file).await {
        Ok(received) => received,
        Err(error) => {
            drop(std::fs::remove_file(to));
            return Err(error.into());
        }
    };
    file.sync_all().await.map_err(unwritable)?;
    Ok(received)
}

//! An empty file for each attempt that may have a notice's mark, but has sent nothing. Without it, a node that restarts
//! could not tell such a mark from that of a mail which may have arrived. The names identify no recipient, and no backup
//! has them.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use tokio::task::spawn_blocking;

use super::files::{create_private_dir, list};
use super::once::NoticeMark;

pub(super) struct UnsentAttempts {
    pub(super) dir: PathBuf,
}

impl UnsentAttempts {
    pub(super) async fn add(&self, mark: &NoticeMark) {
        self.change(mark, |path| File::create(path).map(drop)).await;
    }

    pub(super) async fn remove(&self, mark: &NoticeMark) {
        self.change(mark, |path| if path.exists() { fs::remove_file(path) } else { Ok(()) }).await;
    }

    pub(super) async fn list(&self) -> Vec<NoticeMark> {
        let paths = self.on_disk(list).await;
        paths.iter().filter_map(|path| NoticeMark::from_file_name(path.file_name()?.to_str()?)).collect()
    }

    async fn change(&self, mark: &NoticeMark, change: fn(&Path) -> io::Result<()>) {
        let name = mark.file_name();
        let change = move |dir: &Path| {
            create_private_dir(dir)?;
            change(&dir.join(name))?;
            File::open(dir)?.sync_all()
        };
        self.on_disk(change).await;
    }

    /// A failing disk must not hold up a notice.
    async fn on_disk<T>(&self, work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static) -> T
    where
        T: Default + Send + 'static,
    {
        let dir = self.dir.clone();
        let result = async { spawn_blocking(move || work(&dir)).await? };
        result.await.unwrap_or_else(|error| {
            let dir = self.dir.display();
            tracing::warn!(%error, %dir, "cannot track the attempts of notices: a restart may lose or repeat one");
            T::default()
        })
    }
}

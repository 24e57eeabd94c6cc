//! A machine joins a cluster and had a node before, for example the one that the package made. Its configuration is put
//! aside, and nothing of it is deleted.

use std::path::{Path, PathBuf};

use node_control::client::AdminClient;
use node_control::exit::removal_mark;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;

use super::admin::client_from_config;
use super::files::load_config;
use crate::{Code, CommandFailure, Exit};

/// The configuration of a node that this machine had before.
pub(crate) struct EarlierNode {
    config: PathBuf,
    aside: PathBuf,
    /// `None` if the configuration cannot be read.
    data_dir: Option<PathBuf>,
}

#[derive(Deserialize)]
struct Users {
    users: Vec<IgnoredAny>,
}

impl EarlierNode {
    /// Fails if the node may still be needed, unless `replace` is set. `None` if there is none.
    pub(crate) async fn set_aside(config: &Path, replace: bool) -> Result<Option<Self>, CommandFailure> {
        if config.symlink_metadata().is_err() {
            return Ok(None);
        }
        if !replace && let Some(reason) = reason_to_stay(config).await? {
            return Err(CommandFailure::new(Code::DirectoryExists, Exit::Failed, reason)
                .detail("nothing was changed")
                .next("--replace moves it aside: its data stays on the disk, but no client reaches it any more"));
        }
        let data_dir = load_config(config).ok().map(|config| config.node.data_dir);
        let aside = free_name(config, "earlier");
        std::fs::rename(config, &aside).map_err(|error| CommandFailure::unwritable(&aside, &error))?;
        Ok(Some(Self { config: config.to_owned(), aside, data_dir }))
    }

    /// The machine did not join: it keeps its node.
    pub(crate) fn bring_back(&self) {
        if self.config.symlink_metadata().is_err() {
            drop(std::fs::rename(&self.aside, &self.config));
        }
    }

    /// Advises no deletion: people may have used the node, and the directories around its data may hold anything.
    pub(crate) fn report(&self) -> String {
        let data = self.data_dir.as_ref().map(|dir| format!(", and its data in {}", dir.display()));
        format!(
            "this machine's earlier node is not used any more: its configuration is kept in {}{}",
            self.aside.display(),
            data.unwrap_or_default()
        )
    }
}

/// The first of `FILE.WORD`, `FILE.WORD-2` and so on that does not exist.
pub(crate) fn free_name(path: &Path, word: &str) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let named = |number: u32| match number {
        1 => path.with_file_name(format!("{name}.{word}")),
        _ => path.with_file_name(format!("{name}.{word}-{number}")),
    };
    (1..).map(named).find(|path| path.symlink_metadata().is_err()).expect("a file system has fewer names")
}

/// The reason why the node may still be needed.
async fn reason_to_stay(path: &Path) -> Result<Option<String>, CommandFailure> {
    let config = load_config(path)?;
    let node = config.node.id;
    if removal_mark(&config.node.data_dir).exists() {
        return Ok(None);
    }
    if config.cluster.joined || config.members().len() > 1 {
        return Ok(Some(format!("this machine is already node {node} of a multi-node cluster")));
    }
    let (_, admin) = client_from_config(path, None)?;
    let unknown = |error: &dyn std::error::Error| {
        let message = "it is not known whether anybody uses this machine's own node: it does not answer";
        CommandFailure::new(Code::AdminUnreachable, Exit::Unreachable, message)
            .because(error)
            .next("start it (sudo systemctl start campanile), or --replace moves it aside regardless of its data")
    };
    let status = admin.status().await.map_err(|error| unknown(&error))?;
    if status.cluster.peers.len() > 1 {
        return Ok(Some("other nodes have joined this machine's node".to_owned()));
    }
    let in_use = has_users(&admin).await?;
    Ok(in_use.then(|| "people have accounts on this machine's own node".to_owned()))
}

async fn has_users(admin: &AdminClient) -> Result<bool, CommandFailure> {
    let apps = admin.list_apps().await?;
    for app in apps {
        let page: Users = admin.list_users(&app.app, &json!({ "limit": 1 })).read_as().await?;
        if !page.users.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_earlier_configuration_goes_aside_and_comes_back() {
        let dir = tempfile::tempdir().unwrap();
        let config = dir.path().join("campanile.toml");
        assert!(EarlierNode::set_aside(&config, false).await.unwrap().is_none());
        std::fs::write(&config, "[cluster]\njoined = true\n").unwrap();
        let refused = EarlierNode::set_aside(&config, false).await.err().unwrap();
        assert!(refused.to_string().contains("--replace") && config.exists(), "{refused}");
        std::fs::write(dir.path().join("campanile.toml.earlier"), "older").unwrap();
        let earlier = EarlierNode::set_aside(&config, true).await.unwrap().unwrap();
        assert!(!config.exists() && dir.path().join("campanile.toml.earlier-2").exists());
        earlier.bring_back();
        assert!(config.exists() && !dir.path().join("campanile.toml.earlier-2").exists());
    }

    #[tokio::test]
    async fn the_report_names_only_what_is_the_nodes_own() {
        let dir = tempfile::tempdir().unwrap();
        let config = dir.path().join("campanile.toml");
        let report = async |text: &str| {
            std::fs::write(&config, text).unwrap();
            EarlierNode::set_aside(&config, true).await.unwrap().unwrap().report()
        };
        let known = report("[node]\ndata_dir = \"/mnt/chat\"\n").await;
        assert!(
            known.ends_with(&format!("kept in {}.earlier, and its data in /mnt/chat", config.display())),
            "{known}"
        );
        let unknown = report("[").await;
        assert!(unknown.ends_with("campanile.toml.earlier-2"), "{unknown}");
    }
}

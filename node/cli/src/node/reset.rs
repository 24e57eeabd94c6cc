//! `campanile node reset`: gives a stopped node an empty data directory, which its peers then fill.
//!
//! The old data moves into a directory within, because the data directory may be a mount point. The identity moves first,
//! so that a node does not start on a part of its data. An interrupted reset can be repeated.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use node_base::clock::unix_ms;
use node_base::config::{NodeConfig, NodeKeys};
use node_base::quoting::shell_quoted;
use node_control::losses::{AcceptedLosses, DueStep};
use serde_json::json;
use storage::Engine;

use super::args::ResetArgs;
use super::loss::require_yes;
use crate::shared::files::{load_config, load_keys};
use crate::shared::output::print_result;
use crate::shared::stopped::StoppedLock;
use crate::{Code, CommandFailure, Exit};

/// Has a directory with the old data of each reset.
const OLD_DATA: &str = "before-reset";
/// These do not depend on the cluster's history.
const STAYING: [&str; 4] = [OLD_DATA, "lock", "acme", "lost+found"];

pub(crate) fn run(args: &ResetArgs) -> Result<(), CommandFailure> {
    let config = load_config(&args.config)?;
    let keys = load_keys(&config)?;
    let node = config.node.id;
    let data_dir = &config.node.data_dir;
    let Some(lock) = StoppedLock::take(data_dir) else {
        let failure = CommandFailure::new(Code::Node, Exit::Failed, format!("node {node} is running"));
        return Err(failure.next("stop the node first"));
    };
    let question = format!(
        "node {node} will begin without data, and fetch that of the other nodes. Messages that only it has are \
         discarded.\n\
         Type yes to reset it: "
    );
    require_yes(args.yes, &question)?;
    let emptied = empty(&config, &keys, &args.config, lock);
    let old_data = emptied.map_err(|error| {
        CommandFailure::new(Code::Node, Exit::Failed, format!("{} was not reset", data_dir.display()))
            .because(&*error)
            .next("check the disk and the directory's owner, and run this command again")
    })?;
    print_result(args.json, &json!({ "node": node, "old_data": old_data }), || {
        format!(
            "node {node} is empty. Its old data is in {}: delete that when you no longer need it\n\
             next: campanile node start --config {}",
            old_data.display(),
            shell_quoted(args.config.display())
        )
    })
}

/// Returns the directory that has the old data.
fn empty(config: &NodeConfig, keys: &NodeKeys, config_file: &Path, lock: StoppedLock) -> anyhow::Result<PathBuf> {
    let data_dir = &config.node.data_dir;
    let old_data = move_aside(config, config_file)?;
    DueStep::epoch(data_dir).set()?;
    DueStep::key_check(data_dir).set()?;
    AcceptedLosses::of(data_dir).add("the node's history, by node reset")?;
    drop(lock);
    Engine::create(&config.storage_options(keys))?;
    Ok(old_data)
}

fn move_aside(config: &NodeConfig, config_file: &Path) -> io::Result<PathBuf> {
    let data_dir = config.node.data_dir.canonicalize()?;
    // An operator may have put these into the data directory.
    let keys = &config.keys;
    let needed = [config_file, &keys.vault, &keys.node_key, &keys.cluster_key, &keys.ca_key];
    let needed: Vec<PathBuf> = needed.into_iter().filter_map(|path| path.canonicalize().ok()).collect();
    let mut names = fs::read_dir(&data_dir)?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<Vec<_>>>()?;
    names.retain(|name| {
        !STAYING.iter().any(|staying| name == staying)
            && !needed.iter().any(|path| path.starts_with(data_dir.join(name)))
    });
    names.sort_by_key(|name| name != "identity.toml");
    let old_data = data_dir.join(OLD_DATA).join(unix_ms().to_string());
    fs::create_dir_all(&old_data)?;
    for name in names {
        fs::rename(data_dir.join(&name), old_data.join(&name))?;
    }
    File::open(&old_data)?.sync_all()?;
    Ok(old_data)
}

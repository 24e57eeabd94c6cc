//! `campanile keys`.

pub(crate) mod args;

use std::path::Path;

use crate::backup::commands::key::load_key;
use crate::backup::commands::note::note_backup;
use crate::shared::admin::client_from_config;
use crate::shared::at::AdminTarget;
use crate::shared::files::{load_config, load_keys};
use crate::shared::output::{confirm, print, table};
use crate::{Code, CommandFailure, Exit};
use args::KeysSubcommand;
use node_control::backups::BackupPart;
use node_control::keys::{Destroy, KeysStatus};

pub(super) async fn run(command: KeysSubcommand) -> Result<(), CommandFailure> {
    match command {
        KeysSubcommand::Status { at } => {
            let status = at.client()?.keys_status().await?;
            at.print(&status, || overview(&status, &at))
        }
        KeysSubcommand::Rotate { at } => {
            let made = at.client()?.rotate_keys().await?;
            at.print(&made, || {
                let next = format!("next: campanile keys status{}", at.options());
                format!("generation {} is used as soon as every node has it\n{next}", made.generation)
            })
        }
        KeysSubcommand::Destroy { at, app, user, yes } => destroy(&at, &Destroy { app, user }, yes).await,
        KeysSubcommand::Copy { config, key, file } => copy(&config, &key, &file).await,
    }
}

fn overview(status: &KeysStatus, at: &AdminTarget) -> String {
    let KeysStatus { generation, newest, destroyed, assurance, unopened, nodes } = status;
    let mut rows = vec![vec!["node".to_owned(), "newest generation".to_owned(), "destroyed".to_owned()]];
    for node in nodes {
        let generation = node.generation.map_or_else(|| "-".to_owned(), |generation| generation.to_string());
        let purged = node.purged.map_or_else(|| "-".to_owned(), |purged| format!("{purged} of {destroyed}"));
        rows.push(vec![node.node.to_string(), generation, purged]);
    }
    let assurance_text = match assurance {
        storage::vault::Assurance::Software => "files are overwritten and removed (assurance: software)",
    };
    let next = match newest == generation {
        true => format!("generation {generation} is in use; campanile keys rotate{} creates a new one", at.options()),
        false => format!("generation {generation} is in use until every node has {newest}"),
    };
    let damage = match unopened {
        0 => String::new(),
        _ => format!(
            "\n{unopened} values could not be decrypted since this node started: see text_unreadable in its log"
        ),
    };
    format!("{}\n\n{assurance_text}{damage}\n{next}", table(&rows))
}

async fn destroy(at: &AdminTarget, wanted: &Destroy, yes: bool) -> Result<(), CommandFailure> {
    let subject = match &wanted.user {
        Some(user) => format!("the data of user {user} of app {}", wanted.app),
        None => format!("the data of all users of app {}", wanted.app),
    };
    let name = wanted.user.as_ref().map_or(wanted.app.as_str(), |user| user.as_str());
    if !yes && !confirm(&format!("{subject} will be permanently unreadable. Type {name} to continue: "), name) {
        let why = "nothing was destroyed: it was not confirmed";
        return Err(CommandFailure::new(Code::Argument, Exit::Usage, why).next("--yes skips the confirmation"));
    }
    let done = at.client()?.call(wanted).await?;
    at.print(&done, || {
        let certificate = done.commitment.as_ref().map_or_else(String::new, |commitment| {
            format!("get the erasure certificate from any node's client listener: GET /v1/erasures/{commitment}\n")
        });
        format!(
            "{subject} is unreadable on every node that has destroyed at least {} keys\n{certificate}\
             next: campanile keys status{}, then campanile keys copy, and destroy older copies",
            done.through,
            at.options()
        )
    })
}

async fn copy(path: &Path, key: &Path, file: &Path) -> Result<(), CommandFailure> {
    let config = load_config(path)?;
    let key = load_key(key)?;
    let keys = load_keys(&config)?;
    let contents = config.vault_contents(&keys).map_err(|error| CommandFailure::of_file(&error))?;
    let saved = key.save_vault(file, &config.cluster.id, &contents);
    saved.map_err(|error| CommandFailure::unwritable(file, &error))?;
    // The node may be stopped: its keys are copied all the same.
    if let Ok((_, admin)) = client_from_config(path, None) {
        note_backup(&admin, [BackupPart::Keys]).await;
    }
    print(format_args!(
        "the keys of cluster {} are in {}: store the file apart from the backups, and destroy older copies",
        config.cluster.id,
        file.display()
    ));
    Ok(())
}

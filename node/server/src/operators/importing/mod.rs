//! The node's side of `campanile import run` (ADR 125). It keeps nothing between requests: the shards know what they
//! have, and every request can be repeated.
//!
//! - `people`: finds and creates accounts, with `notes` of earlier runs. `readers`: compares who can read a group.
//! - `selection`: finds what is new in a part of a conversation, and may come. `items`: seals it for the log.
//! - `late_members`: decides from where on a member reads.

mod items;
mod late_members;
mod notes;
mod people;
mod readers;
mod selection;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use chat::app::AppSettings;
use chat::command::{Command, Outcome};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, ShardId};
use chat::import::{ImportCommand, ImportItem, ImportTally};
use chat::limits;
use cluster::{Cluster, ProposeError};
use futures_util::future::{join_all, try_join_all};
use node_base::apps::quota;
use node_base::operator_error::OperatorRefusal;
use node_control::imports::{FileArrival, HistoryPart, ImportCounts, WantedFiles};
use storage::BodySealer;
use storage::vault::Vault;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};

use self::items::{ItemSealer, PartItems};
pub(crate) use self::people::PersonPlan;
use self::selection::{PartReader, Selection};
use crate::messaging::conversation::{ConversationKey, message_owner};
use crate::messaging::files::FileService;
use crate::messaging::history::{EventEncoder, HistoryError, HistoryReader};
use crate::people::search::UserSearch;

/// While users' messages are refused for overload, an import looks this often whether that is over, and at most this
/// long.
const OVERLOAD_PAUSE: Duration = Duration::from_millis(100);
const OVERLOAD_WAIT: Duration = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);

/// Clones share their state.
#[derive(Clone)]
pub(crate) struct ImportService {
    cluster: Cluster,
    vault: Vault,
    files: FileService,
    user_search: UserSearch,
    /// One command of all imports is in flight, so that messages of users never wait behind several.
    turn: Arc<Semaphore>,
}

/// A read that failed for a moment is worth a repetition.
fn unreadable(error: impl Into<HistoryError>) -> OperatorRefusal {
    let error = error.into();
    let code = if error.is_elsewhere() || error.is_repairable() { ErrorCode::Unavailable } else { ErrorCode::Internal };
    OperatorRefusal::new(code, error.to_string())
}

fn stopping() -> OperatorRefusal {
    OperatorRefusal::new(ErrorCode::Unavailable, "the node is stopping")
}

fn file_refusal(code: ErrorCode) -> OperatorRefusal {
    let message = match code {
        ErrorCode::FilesFull => "the files of the app have reached their limit: raise it with campanile app set",
        ErrorCode::FileTooLarge => "the app does not allow this file",
        ErrorCode::FileNotFound => "the upload of a file is unknown, or not complete",
        _ => "the file cannot be stored",
    };
    OperatorRefusal::new(code, message)
}

impl ImportService {
    pub(crate) fn new(cluster: Cluster, vault: Vault, files: FileService, user_search: UserSearch) -> Self {
        Self { cluster, vault, files, user_search, turn: Arc::new(Semaphore::new(1)) }
    }

    /// Refuses an unknown app.
    fn require_ready(&self, app: &AppId) -> Result<AppSettings, OperatorRefusal> {
        let Some(record) = node_base::apps::record(&self.cluster, app).map_err(unreadable)? else {
            return Err(OperatorRefusal::new(ErrorCode::NoSuchResource, format!("there is no app {app}")));
        };
        Ok(record.settings)
    }

    async fn await_shards(&self, shards: BTreeSet<ShardId>) -> Result<(), ProposeError> {
        try_join_all(shards.into_iter().map(|shard| self.cluster.read_barrier(shard))).await.map(drop)
    }

    /// Writes a part of a file. Without an address it begins the upload of `size` bytes.
    pub(crate) async fn write_file(
        &self,
        app: &AppId,
        (address, size): (Option<String>, u64),
        part: (u64, &[u8]),
    ) -> Result<FileArrival, OperatorRefusal> {
        self.require_ready(app)?;
        let address = match address {
            Some(address) => address,
            None => Box::pin(self.files.begin_import(app, size)).await.map_err(file_refusal)?,
        };
        let offset = Box::pin(self.files.write_import(app, &address, part)).await.map_err(file_refusal)?;
        Ok(FileArrival { address, offset })
    }

    /// Tells which messages would be written, so that no other files are uploaded.
    pub(crate) async fn wanted_files(
        &self,
        key: ConversationKey,
        part: HistoryPart,
    ) -> Result<WantedFiles, OperatorRefusal> {
        self.require_ready(&key.app)?;
        Ok(WantedFiles { messages: self.select(&key, Arc::new(part)).await?.written_messages() })
    }

    /// Adds the lines that are new, in their order.
    pub(crate) async fn write_history(
        &self,
        key: ConversationKey,
        part: HistoryPart,
    ) -> Result<ImportCounts, OperatorRefusal> {
        let settings = self.require_ready(&key.app)?;
        let part = Arc::new(part);
        let selection = self.select(&key, part.clone()).await?;
        self.check_quotas(&key.app, &settings, &selection).await?;
        let (head, head_ms) = selection.head;
        let sealer = ItemSealer {
            owner: message_owner(&self.cluster, &key),
            sealer: BodySealer::new(self.vault.clone()),
            files: self.files.clone(),
            key: key.clone(),
        };
        let sealed = tokio::task::spawn_blocking(move || sealer.seal(&part, selection)).await;
        let PartItems { items, names, mut counts } = sealed.map_err(|_| stopping())?.map_err(file_refusal)?;
        let named = join_all(names.into_iter().map(|(file, name)| self.files.add_name(file, name))).await;
        if named.iter().any(Result::is_err) {
            return Err(file_refusal(ErrorCode::Unavailable));
        }
        let ConversationKey { app, conversation } = key;
        for items in commands(items) {
            let command = ImportCommand::History { conversation: conversation.clone(), head, head_ms, items };
            counts += ImportCounts::from(Box::pin(self.submit(&app, &conversation, command)).await?);
        }
        Ok(counts)
    }

    async fn select(&self, key: &ConversationKey, part: Arc<HistoryPart>) -> Result<Selection, OperatorRefusal> {
        let users = selection::users_of(&key.conversation, &part);
        // An erasure that was acknowledged must be seen.
        let mut shards: BTreeSet<ShardId> = users.iter().map(|user| self.cluster.home_shard(&key.app, user)).collect();
        shards.insert(self.cluster.conversation_shard(&key.app, &key.conversation));
        self.await_shards(shards).await?;
        let encoder = EventEncoder::new(BodySealer::new(self.vault.clone()));
        let vault = self.vault.clone();
        let key = key.clone();
        let read = move |cluster: &Cluster| {
            let history = HistoryReader::new(cluster.clone(), encoder.clone());
            PartReader::new(&history, &vault, &key, &users)?.select(&part)
        };
        self.cluster.reading_all(read).await.ok_or_else(stopping)?.map_err(unreadable)
    }

    async fn check_quotas(
        &self,
        app: &AppId,
        settings: &AppSettings,
        selection: &Selection,
    ) -> Result<(), OperatorRefusal> {
        let exceeded = |what: &str| {
            let message = format!("the app's limit for {what} is reached: raise it with campanile app set");
            Err(OperatorRefusal::new(ErrorCode::LimitReached, message))
        };
        if selection.creates_group() {
            quota::load_remote_counts(&self.cluster, app).await;
            if quota::counts(&self.cluster, app).map_err(unreadable)?.groups >= settings.groups_max {
                return exceeded("groups");
            }
        }
        match selection.new_members() {
            new if new > 0 && selection.members + new > settings.group_members_max => exceeded("members of a group"),
            _ => Ok(()),
        }
    }

    async fn submit(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        command: ImportCommand,
    ) -> Result<ImportTally, OperatorRefusal> {
        let _turn = self.turn.acquire().await.map_err(|_| stopping())?;
        let deadline = Instant::now() + OVERLOAD_WAIT;
        while self.cluster.is_pressed() {
            if Instant::now() >= deadline {
                return Err(ProposeError::Overloaded.into());
            }
            sleep(OVERLOAD_PAUSE).await;
        }
        let shard = self.cluster.conversation_shard(app, conversation);
        match self.cluster.submit(shard, Command::Import { app: app.clone(), command }).await?.outcome {
            Outcome::Applied { seq, .. } => Ok(ImportTally::from_seq(seq)),
            Outcome::Rejected(code) => Err(OperatorRefusal::new(code, "the shard has refused the import")),
        }
    }
}

/// Divides items among commands.
fn commands(items: Vec<ImportItem>) -> Vec<Vec<ImportItem>> {
    let mut commands: Vec<Vec<ImportItem>> = Vec::new();
    let mut bytes = 0;
    for item in items {
        let size = item.size_bound();
        bytes += size;
        match commands.last_mut() {
            Some(last) if last.len() < limits::IMPORT_ITEMS && bytes <= limits::IMPORT_COMMAND_BYTES => last.push(item),
            _ => {
                bytes = size;
                commands.push(vec![item]);
            }
        }
    }
    commands
}

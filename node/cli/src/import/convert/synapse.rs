//! Reads all accounts and rooms of a running Synapse by its admin API.

use std::collections::BTreeMap;

use reqwest::Url;
use serde_json::Value;

use super::args::ConvertMatrixArgs;
use super::attachments::FileSources;
use super::conversion::Conversion;
use super::core::hosts::SourceHosts;
use super::core::json::LooseValue;
use super::core::matrix::{MatrixServer, address};
use super::core::omissions::Omitted;
use super::report::ConversionReport;
use super::source_client::{FetchError, SourceClient};
use crate::{Code, CommandFailure, Exit};

/// Accounts, rooms or events in one answer.
const PAGE: &str = "500";

struct SynapseApi {
    server: Url,
    client: SourceClient,
}

pub(super) async fn convert(args: &ConvertMatrixArgs) -> Result<ConversionReport, CommandFailure> {
    let hosts = SourceHosts::matrix(args.server.clone(), args.downloads.file_host.clone());
    let api = SynapseApi { server: args.server.clone(), client: SourceClient::new(&args.downloads, hosts)? };
    if !api.client.has_token() {
        let message = "the token of a server admin is needed, in --token-file or CAMPANILE_SOURCE_TOKEN";
        return Err(CommandFailure::new(Code::Argument, Exit::Usage, message));
    }
    let mut conversion = Conversion::begin("matrix", &args.output)?;
    let versions = api.client.json(&address(&args.server, &["_matrix", "client", "versions"])).await;
    let mut server = MatrixServer::new(&args.server, &versions.map_err(|error| api.failure("the versions", &error))?);
    let all_accounts = [("deactivated", "true"), ("locked", "true"), ("guests", "false")];
    for user in api.list(["v2", "users"], &all_accounts, "name", "next_token").await?.into_keys() {
        // Only the single account has its mail address.
        let account = api.admin(&["v2", "users", &user], &[]).await.map_err(|error| api.failure(&user, &error))?;
        server.add_user(&account, &mut conversion.draft);
    }
    for (room, entry) in api.list(["v1", "rooms"], &[], "room_id", "next_batch").await? {
        api.read_room(&room, entry["public"].is_true(), &server, &mut conversion).await?;
    }
    let client = Some(&api.client).filter(|_| !args.downloads.no_downloads);
    conversion.finish(FileSources { export: None, client }).await
}

impl SynapseApi {
    async fn admin(&self, path: &[&str], query: &[(&str, &str)]) -> Result<Value, FetchError> {
        let mut url = address(&address(&self.server, &["_synapse", "admin"]), path);
        if !query.is_empty() {
            url.query_pairs_mut().extend_pairs(query);
        }
        self.client.json(&url).await
    }

    /// The entries of all pages of a list, by their ids. `next` is the field with the position of the next page.
    async fn list(
        &self,
        path: [&str; 2],
        filter: &[(&str, &str)],
        id: &str,
        next: &str,
    ) -> Result<BTreeMap<String, Value>, CommandFailure> {
        let mut entries = BTreeMap::new();
        let mut from = "0".to_owned();
        loop {
            let query = [filter, &[("limit", PAGE), ("from", from.as_str())]].concat();
            let page =
                self.admin(&path, &query).await.map_err(|error| self.failure(&format!("the {}", path[1]), &error))?;
            entries.extend(page[path[1]].list().iter().filter_map(|entry| Some((entry[id].id()?, entry.clone()))));
            match page[next].id() {
                Some(position) if position != from => from = position,
                _ => return Ok(entries),
            }
        }
    }

    async fn read_room(
        &self,
        id: &str,
        is_listed: bool,
        server: &MatrixServer,
        conversion: &mut Conversion,
    ) -> Result<(), CommandFailure> {
        let state = match self.admin(&["v1", "rooms", id, "state"], &[]).await {
            Ok(state) => state,
            // The room was deleted meanwhile, or has very many members.
            Err(error @ (FetchError::Missing | FetchError::TooLarge)) => {
                conversion.draft.omit(Omitted::UnsupportedChat, &format!("{id}: {error}"));
                return Ok(());
            }
            Err(error) => return Err(self.failure(id, &error)),
        };
        let Some(mut room) = server.add_room(id, is_listed, state["state"].list(), &mut conversion.draft) else {
            return Ok(());
        };
        let mut from: Option<String> = None;
        loop {
            let mut query = vec![("dir", "f"), ("limit", PAGE)];
            query.extend(from.as_deref().map(|position| ("from", position)));
            let page =
                self.admin(&["v1", "rooms", id, "messages"], &query).await.map_err(|error| self.failure(id, &error))?;
            for event in page["chunk"].list() {
                server.add_event(&mut room, event, &mut conversion.draft);
            }
            conversion.store()?;
            // A page may be empty before the end.
            match page["end"].id() {
                Some(position) if Some(&position) != from.as_ref() => from = Some(position),
                _ => break,
            }
        }
        room.finish(&mut conversion.draft);
        Ok(())
    }

    fn failure(&self, what: &str, error: &FetchError) -> CommandFailure {
        let (exit, next) = match error {
            FetchError::Refused => {
                (Exit::Refused, "give a server admin's token, and an address that allows /_synapse/admin")
            }
            FetchError::Unreachable(_) | FetchError::Failed(_) | FetchError::RateLimited(_) => {
                (Exit::Unreachable, "run the command again when the server answers")
            }
            _ => (
                Exit::Refused,
                "give the address of Synapse itself: a proxy in front of it often hides /_synapse/admin",
            ),
        };
        CommandFailure::new(Code::Import, exit, format!("cannot read {what} from {}", self.server))
            .detail(error)
            .next(next)
    }
}

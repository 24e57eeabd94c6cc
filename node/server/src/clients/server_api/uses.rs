//! Counts the use of API keys for the audit log, with the users whose data the responses show. An endpoint needs no code
//! for that if the user's id is in its response or in its path, or if its path names a message of the user.

use actix_web::HttpRequest;
use chat::app::system_user;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, UserId};
use chat::wire::EventContent;
use node_base::clock::unix_ms;
use node_base::net::http::user_in_path;
use security::backend_reads::{BackendOrigin, BackendReader, BackendReaderKind, BackendUse};
use serde::Deserialize;

use super::call::{ApiCall, blocking};
use super::input::ConversationParameter;
use super::messages::history_problem;
use super::problem::ApiProblem;
use crate::messaging::history::Viewer;

#[derive(Deserialize)]
struct MessageInPath {
    conversation: ConversationParameter,
    seq: u64,
}

impl ApiCall {
    pub(super) fn reader(&self) -> BackendReader {
        BackendReader { kind: BackendReaderKind::ApiKey, app: AppId::clone(&self.app), id: self.key.clone() }
    }

    pub(super) fn count_use(&self, used: BackendUse) {
        self.count_for(self.reader(), used);
    }

    pub(super) fn count_for(&self, reader: BackendReader, used: BackendUse) {
        let origin = || BackendOrigin {
            from: Some(self.from),
            user_agent: self.user_agent.clone(),
            reads_all: self.reads_all.clone(),
        };
        self.services().security.backend_reads().count(reader, used, origin);
    }

    /// Refuses a read that could not be recorded.
    pub(super) fn check_recordable(&self) -> Result<(), ApiProblem> {
        let security = &self.services().security;
        if security.has_failed() {
            return Err(ApiProblem::new(ErrorCode::Unavailable, "the audit log cannot be written, nothing was done"));
        }
        if security.backend_reads().is_behind() {
            return Err(ErrorCode::Overloaded.into());
        }
        Ok(())
    }

    /// Names the user in the path, and the author of the message there. A profile, a poll and a file have no id of theirs.
    pub(super) async fn show_people_of_path(&self, request: &HttpRequest) -> Result<(), ApiProblem> {
        self.show_people(&user_in_path(request));
        if let Ok(MessageInPath { conversation, seq }) = request.match_info().load::<MessageInPath>() {
            let call = self.clone();
            let author = blocking(move || call.author_of(&conversation.0, seq)).await?;
            self.show_people(&author);
        }
        Ok(())
    }

    /// Blocks on storage.
    fn author_of(&self, conversation: &ConversationId, seq: u64) -> Result<Option<UserId>, ApiProblem> {
        let history = &self.services().history;
        let span = history.events(&self.app, conversation, seq, 1, usize::MAX).map_err(history_problem)?;
        let Some(event) = span.events.iter().find(|event| event.seq() == seq) else { return Ok(None) };
        let system = system_user();
        let event = history.encoder().show(event, &Viewer::backend(&system, unix_ms())).map_err(history_problem)?;
        Ok(if let EventContent::Message { from, .. } = event.content { Some(from) } else { None })
    }
}

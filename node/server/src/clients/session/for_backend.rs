//! Does for an app's backend what a user's session does, with the same code, so that both get the same answers.

use std::net::IpAddr;
use std::sync::Arc;

use chat::app::is_system;
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, DeviceId};
use chat::wire::{SignalBody, UnreadCount};
use node_auth::Caller;
use node_base::clock::now_ms;

use super::core::ephemeral::{EphemeralMessage, StreamedText};
use super::ephemeral;
use super::reads::SessionReader;
use crate::clients::services::Services;

/// A user for whom a backend acts.
pub(crate) struct RepresentedUser(SessionReader);

impl RepresentedUser {
    pub(crate) fn new(services: Arc<Services>, caller: Caller, ip: IpAddr) -> Self {
        Self(SessionReader {
            cluster: services.cluster.clone(),
            history: services.history.clone(),
            services,
            caller,
            ip,
            device: Arc::new(DeviceId::new("backend").expect("it is a valid id")),
            platform: "".into(),
            token: None,
            device_flags: Default::default(),
            since_ms: now_ms(),
            with_items: false,
            knows_threads: false,
            item_pages: Arc::default(),
        })
    }

    /// The conversations in which something is unread, and whether the user's list is full.
    pub(crate) async fn unread(self, knows_threads: bool) -> Result<(Vec<UnreadCount>, bool), ErrorCode> {
        SessionReader { knows_threads, ..self.0 }.count_unread().await
    }

    pub(crate) async fn typing(self, conversation: ConversationId) -> Result<(), ErrorCode> {
        self.send(EphemeralMessage::Typing(conversation)).await
    }

    pub(crate) async fn signal(self, conversation: ConversationId, body: SignalBody) -> Result<(), ErrorCode> {
        self.send(EphemeralMessage::Signal(conversation, body)).await
    }

    /// `text` is all of the message so far, so that any node can filter it.
    pub(crate) async fn stream(
        self,
        conversation: ConversationId,
        id: ClientMsgId,
        text: String,
    ) -> Result<(), ErrorCode> {
        let whole = StreamedText { id, offset: 0, text, before: Some(String::new()) };
        self.check_restraint(&EphemeralMessage::Stream(conversation.clone(), whole.clone()))?;
        ephemeral::stream(&self.0, conversation, whole, ephemeral::StreamMode::Replacing).await
    }

    async fn send(self, message: EphemeralMessage) -> Result<(), ErrorCode> {
        self.check_restraint(&message)?;
        ephemeral::send(self.0, message).await
    }

    /// A user's restriction also applies when a backend acts for the user.
    fn check_restraint(&self, message: &EphemeralMessage) -> Result<(), ErrorCode> {
        let SessionReader { services, caller, .. } = &self.0;
        let refusal = message.forbidden_by(&services.containments.restraint(caller, 0));
        refusal.filter(|_| !is_system(&caller.user)).map_or(Ok(()), Err)
    }
}

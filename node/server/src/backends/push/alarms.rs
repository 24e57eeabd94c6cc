//! Alarms: the notices of a user's own reminders and failed scheduled messages. They share a conversation with the
//! app's news, but each has a notification of its own.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::app::is_system;
use chat::ids::{AppId, ClientMsgId, ConversationId, UserId};
use chat::state::query;
use chat::wire::EventContent;
use node_auth::Identity;
use node_base::fresh_read::read_fresh;

use super::audience::{Audience, UnreadMessage};
use crate::backends::app_events::AppEvent;
use crate::people::later::LaterContent;

pub(super) fn may_have_alarms(conversation: &ConversationId) -> bool {
    matches!(conversation, ConversationId::Private(one, other) if is_system(one) || is_system(other))
}

/// Identifies an alarm without revealing it.
pub(super) fn alarm_topic(app: &AppId, user: &UserId, id: ClientMsgId) -> String {
    let hash = blake3::hash(format!("{app}/{user}/{}", id.0).as_bytes());
    URL_SAFE_NO_PAD.encode(&hash.as_bytes()[..18])
}

/// The user and the id of the item, if the event has the form of a notice. A backend can send that form, too.
fn named_item(event: &AppEvent) -> Option<(UserId, ClientMsgId)> {
    let EventContent::Message { from, client_msg_id, mentions, .. } = event.content() else { return None };
    let user = event.conversation().peer_of(from)?;
    (is_system(from) && mentions.users.contains(user)).then(|| (user.clone(), *client_msg_id))
}

impl Audience {
    /// Takes the alarms out of `events`.
    pub(super) async fn take_alarms(
        &self,
        app: &AppId,
        events: &mut Vec<AppEvent>,
    ) -> Result<Vec<UnreadMessage>, String> {
        let mut alarms: Vec<UnreadMessage> = Vec::new();
        for event in events.iter() {
            let Some((user, id)) = named_item(event) else { continue };
            let Some(mut alarm) = UnreadMessage::from_events([event]) else { continue };
            let home = self.cluster.home_shard(app, &user);
            let stored = read_fresh(&self.cluster, home, |view| query::later_item(view, app, &user, id)).await;
            let Some(stored) = stored.map_err(|code| code.name().to_owned())? else { continue };
            // The notice does not have the note, because it would outlive the user's erasure there.
            let content = LaterContent::open(&self.texts, &Identity { app: app.clone(), user }, id, &stored);
            if let Some(note) = content.and_then(LaterContent::into_note) {
                alarm.text = alarm.text.map(|text| format!("{text}: {note}"));
            }
            alarm.later_id = Some(id);
            alarms.push(alarm);
        }
        events.retain(|event| alarms.iter().all(|alarm| alarm.seq != event.seq()));
        Ok(alarms)
    }
}

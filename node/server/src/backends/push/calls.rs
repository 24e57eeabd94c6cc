//! Notifications that ring, and those that end the ringing. They have the form and the topic of a message's, so apps
//! that do not know calls show a line of text.

use std::collections::HashMap;

use chat::call::{CallEnd, CallPhase};
use chat::feed::FeedItem;
use chat::ids::{AppId, ConversationId, DeviceId, UserId};
use chat::limits;
use chat::state::query;
use chat::wire::{EventContent, PushCarrier, ShownCall};
use futures_util::future::join;
use node_base::clock::unix_ms;
use serde_json::{Value, json};
use storage::{StorageError, TextKind};

use super::audience::{Audience, PushRecipient, UnreadMessage};
use super::notification::{CallAlert, Notification, NotificationKind};
use super::sink::PushSink;
use crate::backends::app_events::AppEvent;

/// Decides what the callee's devices are told of a call in this state.
fn alert_for(call: &ShownCall, now_ms: u64) -> Option<CallAlert> {
    let until_ms = call.started_ms + limits::CALL_RING_MS;
    match call.state {
        _ if call.started_ms + limits::PUSH_AGE_MS <= now_ms => None,
        CallPhase::Ringing => (now_ms < until_ms).then_some(CallAlert::Ringing { until_ms }),
        _ if call.reason.is_some_and(CallEnd::is_missed) => Some(CallAlert::Missed),
        // The answer has ended the ringing already.
        CallPhase::Ended if call.answered_ms.is_some() => None,
        _ => Some(CallAlert::Stopped),
    }
}

/// Phones do not wait until their connection has turned out to be asleep. PushKit keeps an app awake, which then learns
/// of the answer by its connection.
fn reaches_connected(alert: CallAlert, carrier: PushCarrier, has_call_token: bool) -> bool {
    carrier != PushCarrier::Web && !(alert == CallAlert::Stopped && has_call_token)
}

impl PushSink {
    /// Takes the calls out of `events`, and notifies their callees.
    pub(super) async fn notify_of_calls(&self, events: &mut Vec<AppEvent>) -> Result<(), String> {
        let calls: Vec<AppEvent> = events.extract_if(.., |event| event.content().call().is_some()).collect();
        for event in &calls {
            let (seq, call) = match event.content() {
                EventContent::CallChanged { target, call } => (*target, *call),
                EventContent::Message { call: Some(call), .. } if call.state == CallPhase::Ringing => {
                    (event.seq(), **call)
                }
                _ => continue,
            };
            if let Some(alert) = alert_for(&call, unix_ms()) {
                let item = FeedItem { conversation: event.conversation().clone(), first: seq, last: seq };
                Box::pin(self.notify_callee(item, call, alert)).await?;
            }
        }
        Ok(())
    }

    /// `item` has the call's message.
    async fn notify_callee(&self, item: FeedItem, call: ShownCall, alert: CallAlert) -> Result<(), String> {
        let inner = &self.notifier.0;
        let callee = inner.audience.callee(&self.app, &item.conversation, item.first).await;
        let Some((mut message, recipient)) = callee.map_err(|error| error.to_string())? else { return Ok(()) };
        let PushRecipient { user, devices } = recipient;
        let tokens = inner.audience.call_tokens(&self.app, &user).await.map_err(|error| error.to_string())?;
        // A call that was recalled, or whose caller is erased, stops ringing without a name.
        let is_shown = self.read_events(&item).await?.iter().any(|event| event.content().call().is_some());
        let alert = if is_shown { alert } else { CallAlert::Stopped };
        let to = (self.app.clone(), user, item.conversation);
        let mut unread = None;
        if alert == CallAlert::Missed {
            // From here on it is an unread message, whose notification goes when it is read or recalled.
            inner.notified.begin(&to, message.seq, true);
            unread = self.notifier.unread(&self.app, &to.1, Some(&to.2)).await;
        }
        let connected = inner.connected.devices_of(&self.app, std::slice::from_ref(&to.1));
        let (connected, origin) = join(connected, self.origin(&message)).await;
        let kind = NotificationKind::Call(alert);
        message.text = Some(if is_shown { call.to_text() } else { kind.text().to_owned() });
        let mut notification = self.notification(&message, &origin, &to.1, unread, kind);
        notification.content["call"] = json!(call);
        if let CallAlert::Ringing { until_ms } = alert {
            notification.content["until_ms"] = json!(until_ms);
        }
        if !is_shown && let Some(content) = notification.content.as_object_mut() {
            content.retain(|field, _| field != "from" && field != "name");
        }
        let Some(notice) = inner.called.begin(&to, message.seq, false) else { return Ok(()) };
        for (device, target) in devices {
            let call_token = tokens.get(&device).cloned();
            let is_connected = connected.get(&to.1).is_some_and(|connected| connected.contains(&device));
            let is_told = !is_connected || reaches_connected(alert, target.carrier, call_token.is_some());
            let notification = Notification { call_token, ..notification.clone() };
            let author = is_shown.then(|| message.from.clone());
            let notifier = self.notifier.clone();
            let to = to.clone();
            let notice = notice.clone();
            let tell = async move {
                if is_told || notifier.turns_out_asleep(&to.0, &to.1, &device).await {
                    notifier.send_to_devices(&to, author.as_ref(), notice, vec![(device, target)], notification).await;
                }
            };
            if is_told {
                tell.await;
            } else if alert != CallAlert::Stopped {
                actix::spawn(tell);
            }
        }
        Ok(())
    }
}

impl Audience {
    /// Returns the call at `seq` as a message without a text, and the devices that it rings. Mutes and quiet hours count
    /// as they were at its start. Reading does not count, because an open window may have nobody in front of it.
    async fn callee(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        seq: u64,
    ) -> Result<Option<(UnreadMessage, PushRecipient)>, StorageError> {
        let app = app.clone();
        let conversation = conversation.clone();
        let read = self.gather(move |audience| {
            let shard = audience.cluster.conversation_shard(&app, &conversation);
            let Some(view) = audience.cluster.view(shard) else { return Ok(None) };
            let Some(call) = query::call(&view, &app, &conversation, seq)? else { return Ok(None) };
            let Some(callee) = conversation.peer_of(&call.caller).cloned() else { return Ok(None) };
            let message = UnreadMessage::removed(conversation.clone(), seq, call.caller, call.progress.started_ms);
            Ok(audience.recipient(&app, &callee, &message)?.map(|recipient| (message, recipient)))
        });
        read.await
    }

    /// Returns the tokens that the user's devices have registered for PushKit.
    async fn call_tokens(&self, app: &AppId, user: &UserId) -> Result<HashMap<DeviceId, String>, StorageError> {
        let read = self.cluster.reading(self.cluster.home_shard(app, user), |view| query::pushes(view, app, user));
        let tokens = read.await.unwrap_or(Ok(Vec::new()))?.into_iter().filter_map(|(device, known)| {
            let opened = self.texts.open(app, user, TextKind::Push(&device), &known.target);
            let target: Value = serde_json::from_str(&opened).ok()?;
            Some((device, target[super::owners::CALL_TOKEN].as_str()?.to_owned()))
        });
        Ok(tokens.collect())
    }

    pub(super) async fn is_ringing(&self, app: &AppId, conversation: &ConversationId, seq: u64) -> bool {
        let shard = self.cluster.conversation_shard(app, conversation);
        let call = self.cluster.reading(shard, |view| query::call(view, app, conversation, seq)).await;
        matches!(call, Some(Ok(Some(call))) if call.progress.phase() == CallPhase::Ringing)
    }
}

#[cfg(test)]
mod tests {
    use chat::call::{CallMode, Seat};
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_call_rings_only_in_its_time_and_stops_once() {
        let ringing = ShownCall::new(CallMode::new(true, false), 0);
        let until_ms = limits::CALL_RING_MS;
        assert_eq!(alert_for(&ringing, 1), Some(CallAlert::Ringing { until_ms }));
        assert_eq!(alert_for(&ringing, until_ms), None);
        let active = ringing.answered(Seat(Uuid::nil()), 1);
        for call in [active, ringing.ended(CallEnd::Declined, 1)] {
            assert_eq!(alert_for(&call, 2), Some(CallAlert::Stopped));
        }
        assert_eq!(alert_for(&active.ended(CallEnd::Completed, 2), 3), None);
        for reason in [CallEnd::Missed, CallEnd::Cancelled, CallEnd::Busy] {
            assert_eq!(alert_for(&ringing.ended(reason, 1), until_ms), Some(CallAlert::Missed));
            assert_eq!(alert_for(&ringing.ended(reason, 1), limits::PUSH_AGE_MS), None);
        }
    }
}

//! Notifications, and their formats for Apple and Google.

use chat::ids::ConversationId;
use chat::wire::PushTarget;
use node_base::clock::unix_ms;
use serde_json::{Value, json};

use super::carriers::{TTL_S, to_base64};

/// A notification for one user.
#[derive(Debug, Clone)]
pub(super) struct Notification {
    /// A notification replaces the previous one with the same topic.
    pub(super) topic: String,
    /// Encrypted for the device, if it has keys.
    pub(super) content: Value,
    /// Shown if the device cannot decrypt the content.
    pub(super) title: String,
    pub(super) badge: Option<u64>,
    /// The conversations with unread messages, if they are known. A browser closes the notifications of others.
    pub(super) unread: Option<Vec<ConversationId>>,
    pub(super) kind: NotificationKind,
    /// The device's token for PushKit, in notifications of calls.
    pub(super) call_token: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NotificationKind {
    /// A new message.
    Message,
    /// Replaces a notification without a sound: its message was edited or removed, and this one is unread.
    Update,
    /// Replaces a notification whose message was recalled. Nothing else is unread in the conversation.
    Recalled,
    /// The same for an expired message.
    Expired,
    /// The message was read on another device: the notification is removed. Never sent to browsers.
    Read,
    Call(CallAlert),
}

/// What a callee's devices are told.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CallAlert {
    Ringing {
        until_ms: u64,
    },
    Missed,
    /// The call was answered, declined or removed.
    Stopped,
}

impl CallAlert {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Ringing { .. } => "ringing",
            Self::Missed => "missed",
            Self::Stopped => "stopped",
        }
    }
}

impl NotificationKind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Message | Self::Update | Self::Call(_) => "message",
            Self::Recalled => "recalled",
            Self::Expired => "expired",
            Self::Read => "read",
        }
    }

    /// The text for devices that cannot decrypt the content.
    pub(super) fn text(self) -> &'static str {
        match self {
            Self::Message | Self::Update => "New message",
            Self::Recalled => "This message was recalled",
            Self::Expired => "This message has expired",
            Self::Read => "",
            Self::Call(CallAlert::Ringing { .. }) => "Incoming call",
            Self::Call(CallAlert::Missed) => "Missed call",
            Self::Call(CallAlert::Stopped) => "The call has stopped ringing",
        }
    }

    pub(super) fn is_call(self) -> bool {
        matches!(self, Self::Call(_))
    }

    /// Returns true for the type `message` without a sound.
    pub(super) fn is_quiet(self) -> bool {
        matches!(self, Self::Update | Self::Call(CallAlert::Stopped))
    }

    pub(super) fn rings_until_ms(self) -> Option<u64> {
        if let Self::Call(CallAlert::Ringing { until_ms }) = self { Some(until_ms) } else { None }
    }

    /// The time for which a carrier keeps the notification for a device that is offline.
    pub(super) fn ttl_s(self) -> u64 {
        self.rings_until_ms().map_or(TTL_S, |until_ms| until_ms.saturating_sub(unix_ms()) / 1_000)
    }
}

/// Apple's part of a notification.
pub(super) fn aps(notification: &Notification) -> Value {
    let kind = notification.kind;
    let mut aps = match kind {
        NotificationKind::Read => json!({ "content-available": 1 }),
        _ => json!({
            "alert": { "title": notification.title, "body": kind.text() },
            "mutable-content": 1, "thread-id": notification.topic,
        }),
    };
    match kind {
        NotificationKind::Message | NotificationKind::Call(CallAlert::Missed) => aps["sound"] = json!("default"),
        NotificationKind::Call(CallAlert::Ringing { .. }) => {
            aps["sound"] = json!("default");
            aps["interruption-level"] = json!("time-sensitive");
        }
        NotificationKind::Read => {}
        // Neither a sound nor a lit screen.
        _ => aps["interruption-level"] = json!("passive"),
    }
    // A push for the background may have nothing else.
    if let Some(badge) = notification.badge.filter(|_| kind != NotificationKind::Read) {
        aps["badge"] = json!(badge);
    }
    aps
}

const FCM_INSTALLATION_ID_CHARS: usize = 22;

/// A message for Firebase. Android shows a `notification` itself, and the app gets the data only when it is tapped. So
/// devices that can decrypt the content get data alone.
pub(super) fn fcm_message(to: &PushTarget, notification: &Notification, sealed: Option<Vec<u8>>) -> Value {
    let Notification { topic, title, kind, .. } = notification;
    let is_read = *kind == NotificationKind::Read;
    let has_keys = sealed.is_some();
    // Apps with Firebase's newer API register an installation id, which is much shorter than any token.
    let target = if to.token.len() == FCM_INSTALLATION_ID_CHARS { "fid" } else { "token" };
    let mut message = json!({
        target: to.token,
        "data": { "type": kind.name(), "topic": topic, "campanile": to_base64(sealed) },
        // Firebase lowers the priority of apps whose urgent messages show nothing.
        "android": {
            "priority": if is_read || *kind == NotificationKind::Call(CallAlert::Stopped) { "NORMAL" } else { "HIGH" },
            "ttl": if is_read { "0s".to_owned() } else { format!("{}s", kind.ttl_s()) },
        },
        // iPhones ignore data in the background, so they get a notification that an extension can change.
        "apns": {
            "headers": {
                "apns-push-type": if is_read { "background" } else { "alert" },
                "apns-priority": if is_read { "5" } else { "10" },
                "apns-collapse-id": topic,
            },
            "payload": { "aps": aps(notification) },
        },
    });
    if let NotificationKind::Call(alert) = kind {
        message["data"]["call"] = json!(alert.name());
    }
    if let Some(until_ms) = kind.rings_until_ms() {
        message["apns"]["headers"]["apns-expiration"] = json!((until_ms / 1_000).to_string());
    }
    if kind.is_quiet() {
        message["data"]["quiet"] = json!("true");
    }
    if is_read {
        message["apns"]["headers"]["apns-expiration"] = json!("0");
    } else if !has_keys {
        message["notification"] = json!({ "title": title, "body": kind.text() });
        message["android"]["notification"] = json!({ "tag": topic });
    }
    message
}

pub(super) fn urgency(kind: NotificationKind) -> &'static str {
    if kind == NotificationKind::Message || kind.is_call() { "high" } else { "normal" }
}

#[cfg(test)]
mod tests {
    use chat::wire::PushCarrier;

    use super::*;

    fn message(kind: NotificationKind, has_keys: bool) -> Value {
        let to = PushTarget { carrier: PushCarrier::Fcm, token: "t".to_owned(), keys: None, quiet: None };
        let title = "Chat".to_owned();
        let notification = Notification {
            topic: "talk".to_owned(),
            content: json!({}),
            title,
            badge: Some(2),
            unread: None,
            kind,
            call_token: None,
        };
        fcm_message(&to, &notification, has_keys.then(|| vec![1]))
    }

    #[test]
    fn android_gives_an_app_that_decrypts_the_message_itself() {
        let sealed = message(NotificationKind::Message, true);
        assert!(sealed.get("notification").is_none() && sealed["android"].get("collapse_key").is_none(), "{sealed}");
        assert_eq!((&sealed["android"]["priority"], &sealed["data"]["type"]), (&json!("HIGH"), &json!("message")));
        // An iPhone that is registered with Firebase needs an alert all the same.
        assert_eq!(sealed["apns"]["payload"]["aps"]["mutable-content"], 1);
        let plain = message(NotificationKind::Recalled, false);
        assert_eq!(plain["notification"]["body"], "This message was recalled");
        assert_eq!(plain["android"]["notification"]["tag"], "talk");
    }

    #[test]
    fn a_message_that_was_read_elsewhere_expires_at_once_and_wakes_no_phone() {
        let read = message(NotificationKind::Read, true);
        assert_eq!((&read["android"]["priority"], &read["android"]["ttl"]), (&json!("NORMAL"), &json!("0s")));
        assert_eq!(read["apns"]["headers"]["apns-expiration"], "0");
        assert_eq!(read["apns"]["payload"]["aps"], json!({ "content-available": 1 }));
        assert!(read.get("notification").is_none());
    }

    #[test]
    fn only_a_new_message_makes_a_sound() {
        for kind in [NotificationKind::Update, NotificationKind::Recalled, NotificationKind::Expired] {
            let aps = message(kind, true)["apns"]["payload"]["aps"].clone();
            assert!(aps.get("sound").is_none() && aps["interruption-level"] == "passive", "{aps}");
        }
        assert_eq!(message(NotificationKind::Message, true)["apns"]["payload"]["aps"]["sound"], "default");
    }
}

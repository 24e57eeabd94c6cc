//! What the app shows. Each watch gets its whole value at once, and again whenever that differs.

use std::collections::BTreeMap;

use campanile_views::{ViewKey, Views};
use protocol::ids::UserId;
use serde_json::{Value, json};

use crate::calls::DeviceCalls;
use crate::error::{ChatError, invalid_input};
use crate::input::{field, text, without_nulls};
use crate::shell::Shell;

/// The id of commands whose result no app waits for.
const UNHEARD: u64 = u64::MAX;
/// Only an app that forgets to end its watches has more.
const WATCHES: usize = 10_000;

enum WatchKey {
    Connection,
    Calls,
    View(ViewKey),
}

struct Watch {
    key: WatchKey,
    /// The command for the views when the watch ends.
    ending: Option<Value>,
    reported: Option<Value>,
}

#[derive(Default)]
pub(crate) struct Watches(BTreeMap<u64, Watch>);

impl Watches {
    pub(crate) fn add(&mut self, id: u64, view: &Value, views: &mut Views, shell: &Shell) -> Result<(), ChatError> {
        self.remove(id, views, shell);
        if self.0.len() >= WATCHES {
            return Err(invalid_input(format!("{WATCHES} views are watched already")));
        }
        let key = key_of(view, views)?;
        let (beginning, ending) = match key {
            WatchKey::View(ViewKey::Messages(_)) => (Some("open"), Some("close")),
            WatchKey::View(ViewKey::Presence(_)) => (Some("watch_presence"), Some("unwatch_presence")),
            WatchKey::View(ViewKey::Profile(_)) => (Some("load_profiles"), None),
            _ => (None, None),
        };
        let command = |kind: &str| {
            let mut command = view.clone();
            command["type"] = json!(kind);
            command["users"] = json!([text(view, "user").trim()]);
            command
        };
        if let Some(kind) = beginning {
            views.command(UNHEARD, serde_json::from_value(command(kind)).map_err(invalid_input)?, shell.wall_ms);
        }
        self.0.insert(id, Watch { key, ending: ending.map(command), reported: None });
        Ok(())
    }

    pub(crate) fn remove(&mut self, id: u64, views: &mut Views, shell: &Shell) {
        if let Some(Ok(command)) = self.0.remove(&id).and_then(|watch| watch.ending).map(serde_json::from_value) {
            views.command(UNHEARD, command, shell.wall_ms);
        }
    }

    /// The views were replaced, so every watch is reported again.
    pub(crate) fn reset(&mut self) {
        for watch in self.0.values_mut() {
            watch.ending = None;
            watch.reported = None;
        }
    }

    pub(crate) fn report(&mut self, views: &mut Views, connection: &Value, calls: &DeviceCalls, shell: &mut Shell) {
        let changed = views.changed();
        for (id, watch) in &mut self.0 {
            let value = match &watch.key {
                WatchKey::Connection => connection.clone(),
                WatchKey::Calls => calls.view(),
                WatchKey::View(key) if watch.reported.is_none() || changed.contains(key) => views.view(key),
                WatchKey::View(_) => continue,
            };
            if watch.reported.as_ref() != Some(&value) {
                shell.effects.push(without_nulls(json!({"type": "view", "id": id, "value": value})));
                watch.reported = Some(value);
            }
        }
    }
}

fn key_of(view: &Value, views: &Views) -> Result<WatchKey, ChatError> {
    let place = || field::<String>(view, "conversation").and_then(|_| Ok(views.place_id(&field(view, "target")?)));
    let user = || field(view, "user").map(|user: UserId| user.to_string());
    Ok(WatchKey::View(match text(view, "type") {
        "connection" => return Ok(WatchKey::Connection),
        "calls" => return Ok(WatchKey::Calls),
        "conversations" => ViewKey::Conversations,
        "conversation" => ViewKey::Conversation(place()?),
        "messages" => ViewKey::Messages(place()?),
        "unread" => ViewKey::Unread,
        "threads" => ViewKey::Threads,
        "profile" => ViewKey::Profile(user()?),
        "presence" => ViewKey::Presence(user()?),
        "blocked" => ViewKey::Blocked,
        "pending_changes" => ViewKey::PendingChanges,
        other => return Err(invalid_input(format!("there is no view {other:?}"))),
    }))
}

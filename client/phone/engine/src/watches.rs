//! What the app shows. Each watch gets its whole value at once, and after each change that value or its differences.

use std::collections::{BTreeMap, BTreeSet};

use campanile_views::{ViewKey, Views};
use protocol::ids::UserId;
use serde_json::{Value, json};

use crate::calls::DeviceCalls;
use crate::differences;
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

/// The loaded messages of a watch. Watches that are asked for in the same words share them, as the listeners of one
/// stream expect.
#[derive(PartialEq)]
struct Range {
    place: String,
    /// The app's.
    name: Option<String>,
    at: Option<u64>,
    at_unread: bool,
}

struct Watch {
    key: WatchKey,
    range: Option<Range>,
    gets_differences: bool,
    /// The command for the views when the watch ends.
    ending: Option<Value>,
    reported: Option<Value>,
}

#[derive(Default)]
pub(crate) struct Watches(BTreeMap<u64, Watch>);

impl Watches {
    pub(crate) fn add(
        &mut self,
        id: u64,
        mut view: Value,
        gets_differences: bool,
        views: &mut Views,
        shell: &Shell,
    ) -> Result<(), ChatError> {
        self.remove(id, views, shell);
        if self.0.len() >= WATCHES {
            return Err(invalid_input(format!("{WATCHES} views are watched already")));
        }
        let mut key = key_of(&view, views)?;
        let mut range = None;
        if let WatchKey::View(ViewKey::Messages(place)) = &mut key {
            let range = range.insert(Range {
                place: place.clone(),
                name: field(&view, "range")?,
                at: field(&view, "at")?,
                at_unread: view["atUnread"] == true,
            });
            let shared = self.ranges().find(|(other, _)| *other == range).map(|(_, id)| id.to_owned());
            // A range that is being watched stays where it is.
            if shared.is_some() {
                view = json!({});
            }
            *place = shared.unwrap_or_else(|| self.free_range(place));
            view["target"] = json!(place);
        }
        let (beginning, ending) = match key {
            WatchKey::View(ViewKey::Messages(_)) => (Some("open"), Some("close")),
            WatchKey::View(ViewKey::Presence(_)) => (Some("watch_presence"), Some("unwatch_presence")),
            WatchKey::View(ViewKey::Profile(_)) => (Some("load_profiles"), None),
            _ => (None, None),
        };
        let command = |kind: &str| {
            let mut command = view.clone();
            command["type"] = json!(kind);
            command["users"] = json!([text(&view, "user").trim()]);
            command
        };
        if let Some(kind) = beginning {
            views.command(UNHEARD, serde_json::from_value(command(kind)).map_err(invalid_input)?, shell.wall_ms);
        }
        self.0.insert(id, Watch { key, range, gets_differences, ending: ending.map(command), reported: None });
        Ok(())
    }

    /// With the ids by which the views know them. The newest is first.
    fn ranges(&self) -> impl Iterator<Item = (&Range, &str)> {
        self.0.values().rev().filter_map(|watch| match (&watch.range, &watch.key) {
            (Some(range), WatchKey::View(ViewKey::Messages(id))) => Some((range, id.as_str())),
            _ => None,
        })
    }

    fn free_range(&self, place: &str) -> String {
        let taken: BTreeSet<&str> = self.ranges().map(|(_, id)| id).collect();
        let mut ids = (0..).map(|number| Views::range_id(place, number));
        ids.find(|id| !taken.contains(id.as_str())).expect("the numbers do not end")
    }

    /// Leads a command to the newest range of its place, which is the screen on top, or to the one that it names.
    /// Returns false if no watch has that name.
    pub(crate) fn aim(&self, command: &mut Value, views: &mut Views, shell: &Shell) -> bool {
        let Ok(place) = field(command, "target").map(|target| views.place_id(&target)) else { return true };
        let name = command["range"].as_str();
        let is_meant = |range: &Range| range.place == place && (name.is_none() || range.name.as_deref() == name);
        let mut meant = self.ranges().filter(|(range, _)| is_meant(range));
        let Some((_, newest)) = meant.next() else { return name.is_none() };
        // Without a name, any screen may have asked for the page, and one more page moves none of them.
        if matches!(text(command, "type"), "load_earlier" | "load_later") {
            let others = meant.filter(|(range, id)| range.name.as_deref() == name && *id != newest);
            for (_, id) in others {
                let same = serde_json::from_value(json!({"type": command["type"], "target": id}));
                views.command(UNHEARD, same.expect("it needs only a target"), shell.wall_ms);
            }
        }
        command["target"] = json!(newest);
        true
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
                let (news, kept) = match watch.reported.as_ref().filter(|_| watch.gets_differences) {
                    Some(old) => differences::between(old, &value),
                    None => (value.clone(), Vec::new()),
                };
                let mut effect = json!({"type": "view", "id": id, "kept": (!kept.is_empty()).then_some(kept)});
                effect["value"] = news;
                shell.effects.push(without_nulls(effect));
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

//! What the service keeps the same on all devices of the user: marks, arrangements, blocked users and the profile.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::Views;
use super::people::Profile;
use crate::json::Fields;

/// The kind of an item, and its conversation.
type ItemKey = (String, String);

fn key_of(item: &Value) -> ItemKey {
    (item.text("item").to_owned(), item.text("conversation").to_owned())
}

#[derive(Default)]
pub(super) struct SyncedItems {
    /// The items are here up to `version`, which is one of this epoch.
    epoch: Option<u64>,
    version: u64,
    /// The marks and arrangements that are here.
    keys: BTreeSet<ItemKey>,
}

impl Views {
    /// Asks what has changed. After a restore from a backup, a version may be that of other changes.
    pub(super) fn sync_items(&mut self) {
        let after = if self.items.epoch == self.epoch { self.items.version } else { 0 };
        self.sync_page(after, self.epoch, BTreeSet::new());
    }

    /// In a listing from the beginning, `gone` has what has not come again.
    fn sync_page(&mut self, after: u64, epoch: Option<u64>, mut gone: BTreeSet<ItemKey>) {
        self.open_syncs += 1;
        let pushed_before = self.pushed_items.len();
        self.ask(json!({"type": "sync", "after": after, "limit": 200, "list": true}), move |views, answer| {
            let mut pushed = views.pushed_items[pushed_before..].to_vec();
            views.open_syncs -= 1;
            if views.open_syncs == 0 {
                views.pushed_items.clear();
            }
            let Ok(answer) = answer else { return };
            // The service forgets old removals.
            if after == 0 || answer.flag("reset") {
                for user in views.people.blocked.clone() {
                    views.set_blocked(&user, false);
                }
                gone.clone_from(&views.items.keys);
            }
            // The answer has all changes up to its version, so an older push would undo one.
            pushed.retain(|item| item.number("version") > answer.number("version"));
            let items = [answer.list("items"), &pushed].concat();
            for item in &items {
                gone.remove(&key_of(item));
            }
            if answer.flag("more") {
                views.take_items(&items);
                return views.sync_page(answer.number("version"), epoch, gone);
            }
            let removals = gone.into_iter().map(|(item, id)| json!({"item": item, "conversation": id}));
            views.take_items(&Vec::from_iter(removals.chain(items)));
            views.items.epoch = epoch;
            views.items.version = answer.number("version");
        });
    }

    pub(super) fn take_items(&mut self, items: &[Value]) {
        let mut missing = BTreeSet::new();
        for item in items {
            if item.has("conversation") {
                self.items.keys.insert(key_of(item));
            }
            match item.text("item") {
                "blocked" => self.set_blocked(item.text("user"), item.number("since_ms") > 0),
                "profile" => self.take_profile(&self.user.clone(), Profile::of(&item["profile"])),
                "arrangement" => {
                    let slot = self.slot(item.text("conversation"));
                    let row = &mut self.update(slot).row;
                    row.arrangement = item.present("arrangement").cloned().unwrap_or(json!({}));
                    // Only the service knows whether those later events are answers.
                    if row.shelf(row.answered) != row.shelf(0) {
                        self.refresh_row(slot);
                    }
                }
                "marks" => {
                    let slot = self.slot(item.text("conversation"));
                    let place = self.update(slot);
                    place.row.pinned = item["marks"].flag("pinned");
                    place.row.marked_unread = item["marks"].flag("unread");
                    place.row.muted_until_ms = item["marks"].number("muted_until_ms");
                    if (place.row.pinned || place.row.marked_unread) && !place.is_listed {
                        missing.insert(place.id.clone());
                    }
                }
                _ => {}
            }
        }
        // Pinned ones belong on top and marked ones look unread, however long nothing has happened in them.
        self.ask_rows(missing);
    }
}

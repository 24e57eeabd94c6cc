//! Names, pictures, who is there and who is writing.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::Views;
use super::place::{Place, Row, Slot};
use super::waiting::Timer;
use crate::command::Target;
use crate::json::{Fields, compact};
use crate::message::{DELETED_USER, Line, Message};
use crate::output::ViewKey;

const REQUEST_USERS: usize = 100;
const PRESENCE_USERS: usize = 500;
const PROFILES: usize = 5_000;
/// Wishes within this time share a request.
const GATHER_MS: u64 = 20;
/// The minimum time between two requests for the profile of a message's author.
const NAME_PAUSE_MS: u64 = 60_000;
/// The service is told of typing once in this time, and a sign of it is shown a little longer.
const TYPING_PAUSE_MS: u64 = 3_000;
const TYPING_SHOWN_MS: u64 = 5_000;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Profile {
    pub(super) name: String,
    pub(super) avatar: String,
    pub(super) fields: Map<String, Value>,
}

impl Profile {
    pub(super) fn of(profile: &Value) -> Self {
        let fields = profile["fields"].as_object().cloned().unwrap_or_default();
        Self { name: profile.text("name").to_owned(), avatar: profile.text("avatar").to_owned(), fields }
    }

    pub(super) fn name_row(&self, row: &mut Row) {
        row.title = Some(self.name.clone()).filter(|name| !name.is_empty());
        row.avatar = Some(self.avatar.clone()).filter(|avatar| !avatar.is_empty());
    }
}

#[derive(Default)]
pub(super) struct People {
    pub(super) profiles: BTreeMap<String, Profile>,
    /// The users of `profiles`, oldest first.
    arrivals: VecDeque<String>,
    /// Whose profile was asked for on this connection.
    asked: BTreeSet<String>,
    wanted: BTreeSet<String>,
    /// How many watch each user's presence.
    watched: BTreeMap<String, usize>,
    subscribed: BTreeSet<String>,
    pub(super) presence: BTreeMap<String, Value>,
    pub(super) blocked: Vec<String>,
}

impl Views {
    pub(super) fn take_profile(&mut self, user: &str, profile: Profile) {
        if let Some(&slot) = self.slots.get(&self.place_id(&Target::User { user: user.to_owned() })) {
            profile.name_row(&mut self.update(slot).row);
        }
        let people = &mut self.people;
        if people.profiles.insert(user.to_owned(), profile).is_none() {
            people.arrivals.push_back(user.to_owned());
        }
        if people.arrivals.len() > PROFILES
            && let Some(oldest) = people.arrivals.pop_front()
        {
            people.profiles.remove(&oldest);
            people.asked.remove(&oldest);
        }
        self.changed.insert(ViewKey::Profile(user.to_owned()));
        self.copy.is_behind = true;
        self.forget_if_erased(user);
    }

    pub(super) fn forget_people(&mut self) {
        self.changed.extend(self.people.arrivals.drain(..).map(ViewKey::Profile).chain([ViewKey::Blocked]));
        self.people.profiles.clear();
        self.people.blocked.clear();
    }

    /// The list brings names.
    pub(super) fn take_name(&mut self, user: &str, name: &str, avatar: &str) {
        let known = self.people.profiles.get(user).cloned().unwrap_or_default();
        if known.name != name || known.avatar != avatar {
            self.take_profile(user, Profile { name: name.to_owned(), avatar: avatar.to_owned(), ..known });
        }
    }

    pub(super) fn want_profiles(&mut self, users: Vec<String>, fresh: bool) {
        for user in BTreeSet::from_iter(users).into_iter().filter(|user| !user.is_empty() && user != DELETED_USER) {
            // A page that was read before the key was destroyed may arrive after the notice.
            self.forget_if_erased(&user);
            if fresh || !self.people.asked.contains(&user) {
                self.people.wanted.insert(user);
            }
        }
        if !self.people.wanted.is_empty() {
            self.after(Timer::Profiles, GATHER_MS, Self::load_profiles);
        }
    }

    pub(super) fn want_people_of(&mut self, slot: Slot) {
        let place = &self.places[slot];
        let mut users: Vec<String> = place.peer.iter().flat_map(|peer| [peer.clone(), self.user.clone()]).collect();
        users.extend(place.lines().iter().flat_map(Line::people));
        users.extend(place.quoted().flat_map(Message::people));
        self.want_profiles(users, false);
    }

    /// No event tells of a changed profile. These are the names that a row shows.
    pub(super) fn renew_names(&mut self, slot: Slot) {
        let Place { peer, row, .. } = self.parent(slot);
        self.want_profiles(peer.iter().chain(&row.others).cloned().collect(), true);
    }

    /// Only in a private conversation: in a group, every member would ask for every author.
    pub(super) fn renew_author(&mut self, slot: Slot, author: &str) {
        if self.places[slot].peer.as_deref() == Some(author) {
            let users = vec![author.to_owned()];
            self.throttled_by(Timer::Name(slot), NAME_PAUSE_MS, |views| views.want_profiles(users, true));
        }
    }

    fn load_profiles(&mut self) {
        if !self.online {
            return;
        }
        let wanted = Vec::from_iter(std::mem::take(&mut self.people.wanted));
        self.people.asked.extend(wanted.clone());
        for users in wanted.chunks(REQUEST_USERS).map(<[String]>::to_vec) {
            self.ask(json!({"type": "profiles", "users": users}), move |views, answer| {
                let Ok(answer) = answer else { return };
                for user in users {
                    let told = answer.list("profiles").iter().find(|one| one["user"] == user).map(Profile::of);
                    // A profile that has lost its last field or its picture is missing in the answer.
                    let name = views.people.profiles.get(&user).map(|known| known.name.clone());
                    if let Some(profile) = told.or(name.map(|name| Profile { name, ..Profile::default() })) {
                        views.take_profile(&user, profile);
                    }
                }
            });
        }
    }

    pub(super) fn set_blocked(&mut self, user: &str, on: bool) {
        self.people.blocked.retain(|one| one != user);
        self.people.blocked.extend(on.then(|| user.to_owned()));
        self.changed.insert(ViewKey::Blocked);
        self.copy.is_behind = true;
    }

    pub(super) fn watch_presence(&mut self, users: Vec<String>, more_viewers: isize) {
        for user in users {
            let viewers = self.people.watched.entry(user).or_default();
            *viewers = viewers.saturating_add_signed(more_viewers);
        }
        self.people.watched.retain(|_, viewers| *viewers > 0);
        self.after(Timer::Presence, GATHER_MS, Self::subscribe);
    }

    /// Tells the service of the difference, so that rows that come and go while scrolling cost little.
    fn subscribe(&mut self) {
        if !self.online {
            return;
        }
        let People { watched, subscribed, presence, .. } = &mut self.people;
        let gone: Vec<String> = subscribed.extract_if(.., |user| !watched.contains_key(user)).collect();
        presence.retain(|user, _| !gone.contains(user));
        self.changed.extend(gone.iter().cloned().map(ViewKey::Presence));
        let missing = watched.keys().filter(|user| !subscribed.contains(*user));
        let new: Vec<String> = missing.take(PRESENCE_USERS - subscribed.len()).cloned().collect();
        subscribed.extend(new.clone());
        for (kind, users) in [("unsubscribe_presence", gone), ("subscribe_presence", new)] {
            for users in users.chunks(REQUEST_USERS) {
                self.ask(json!({"type": kind, "users": users}), |views, answer| {
                    views.take_presence(answer.map_or(&[], |answer| answer.list("users")));
                });
            }
        }
    }

    pub(super) fn take_presence(&mut self, users: &[Value]) {
        for one in users {
            let presence = compact(json!({"state": one["state"], "lastSeen": one["last_seen_ms"]}));
            self.people.presence.insert(one.text("user").to_owned(), presence);
            self.changed.insert(ViewKey::Presence(one.text("user").to_owned()));
        }
    }

    pub(super) fn show_typing(&mut self, slot: Slot, user: String, for_ms: Option<u64>) {
        if for_ms != Some(0) && !self.places[slot].typing.contains(&user) {
            self.update(slot).typing.push(user.clone());
        }
        self.want_profiles(vec![user.clone()], false);
        let timer = Timer::Typing(slot, user.clone());
        self.cancel(&timer);
        self.after(timer, for_ms.unwrap_or(TYPING_SHOWN_MS), move |views| {
            views.update(slot).typing.retain(|name| *name != user)
        });
    }

    pub(super) fn tell_typing(&mut self, slot: Slot) {
        if self.online && self.places[slot].thread.is_none() && !self.is_planned(&Timer::OwnTyping(slot)) {
            self.after(Timer::OwnTyping(slot), TYPING_PAUSE_MS, |_| {});
            self.ask_once(self.request("typing", slot, Value::Null), |_, _| {});
        }
    }

    /// A new connection knows nothing of what the last one was asked.
    pub(super) fn reload_people(&mut self) {
        self.people.subscribed.clear();
        self.subscribe();
        self.people.asked.clear();
        // Profiles also tell who was erased meanwhile, so timelines that nobody watches count too.
        for slot in self.opened.clone() {
            self.want_people_of(slot);
        }
        self.want_profiles(vec![self.user.clone()], false);
    }
}

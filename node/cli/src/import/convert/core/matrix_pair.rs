//! Finds out whether both people in a Matrix room can read all of its messages.
//!
//! A private chat shows everything to both. So a room with messages from before a join or after a departure, which Matrix
//! hides from one of them, must become a group.

use serde_json::Value;

use super::json::LooseValue;

#[derive(Debug)]
pub(super) struct MatrixPair {
    /// The room's present state events.
    state: Vec<Value>,
    people: [Participant; 2],
    /// The room's `history_visibility` at this point of the timeline.
    visibility: String,
}

#[derive(Debug)]
struct Participant {
    id: String,
    /// At this point of the timeline.
    membership: String,
    /// There are messages that this person can read only by joining.
    has_missed: bool,
    /// There are messages that this person can never read.
    is_excluded: bool,
}

impl MatrixPair {
    pub(super) fn new(users: [&str; 2], state: &[Value]) -> Self {
        // A timeline whose beginning was purged lacks the joins.
        let joined = |id: &str| Participant {
            id: id.to_owned(),
            membership: "join".to_owned(),
            has_missed: false,
            is_excluded: false,
        };
        Self { state: state.to_vec(), people: users.map(joined), visibility: "shared".to_owned() }
    }

    pub(super) fn add_state_event(&mut self, event: &Value) {
        let content = &event["content"];
        match event["type"].text() {
            "m.room.create" => self.people.iter_mut().for_each(|person| person.membership.clear()),
            "m.room.history_visibility" => content["history_visibility"].text().clone_into(&mut self.visibility),
            "m.room.member" => {
                for person in self.people.iter_mut().filter(|person| event["state_key"] == person.id) {
                    content["membership"].text().clone_into(&mut person.membership);
                    person.has_missed &= person.membership != "join";
                }
            }
            _ => {}
        }
    }

    pub(super) fn add_message(&mut self) {
        for person in &mut self.people {
            match (self.visibility.as_str(), person.membership.as_str()) {
                ("world_readable", _) | (_, "join") | ("invited", "invite") => {}
                ("joined" | "invited", _) => person.is_excluded = true,
                _ => person.has_missed = true,
            }
        }
    }

    /// Returns the room's state if one of the two cannot read some message, even by accepting an invitation.
    pub(super) fn state_if_unequal(self) -> Option<Vec<Value>> {
        let lacks_some =
            |person: &Participant| person.is_excluded || person.has_missed && person.membership != "invite";
        self.people.iter().any(lacks_some).then_some(self.state)
    }
}

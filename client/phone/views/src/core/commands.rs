//! Leads each command to its topic.

use serde_json::{Value, json};

use super::Views;
use super::place::{Slot, group_of};
use super::timeline::{Goal, Way};
use super::waiting::Answer;
use crate::command::{Target, ViewCommand};
use crate::json::{LARGEST, compact, merged};

fn body_of(text: Option<String>, body: Option<Value>) -> Value {
    body.unwrap_or_else(|| json!({"kind": "text", "text": text.unwrap_or_default()}))
}

impl Views {
    /// Exactly one [`crate::ViewEffect::Settle`] with this `call` follows, now or later.
    pub fn command(&mut self, call: u64, command: ViewCommand, now_ms: u64) {
        use ViewCommand as C;
        self.set_time(now_ms);
        let is_immediate = command.is_immediate();
        match command {
            C::Open { target, at, at_unread } => {
                let goal = at.map(Goal::Seq).or((at_unread == Some(true)).then_some(Goal::Unread));
                self.at(&target, |views, slot| views.open(slot, goal));
            }
            C::Close { target } => self.at(&target, Self::close),
            C::LoadEarlier { target } => self.at(&target, |views, slot| views.load(call, slot, Way::Earlier, None)),
            C::LoadLater { target } => self.at(&target, |views, slot| views.load(call, slot, Way::Later, None)),
            C::LoadLatest { target } => {
                self.at(&target, |views, slot| views.load(call, slot, Way::Around, Some(Goal::End)))
            }
            C::LoadAround { target, seq } => {
                self.at(&target, |views, slot| views.load(call, slot, Way::Around, Some(Goal::Seq(seq))))
            }
            C::LoadMessage { target, seq } => self.at(&target, |views, slot| views.load_message(call, slot, seq)),
            C::LoadMoreConversations => self.load_more_rows(call),
            C::LoadMoreThreads => self.load_more_threads(call),
            C::FollowThread { target, on } => {
                let slot = self.slot_of(&target);
                self.request_change(call, self.request("follow_thread", slot, json!({"on": on.unwrap_or(true)})));
            }
            C::Send { target, text, body, reply_to, mentions, more, upload } => {
                let frame = json!({"body": body_of(text, body), "reply_to": reply_to, "mentions": mentions});
                self.at(&target, |views, slot| views.send(call, slot, merged(frame, more.unwrap_or_default()), upload));
            }
            C::WaitSent { id } => self.wait_sent(call, &id),
            C::Resend { id } => self.resend(call, &id),
            C::Discard { id } => self.discard(call, &id),
            C::WaitAllSent { timeout } => self.wait_all_sent(call, timeout),
            C::Edit { target, seq, text, body, mentions } => {
                let id = self.make_id();
                let fields =
                    json!({"seq": seq, "client_msg_id": id, "body": body_of(text, body), "mentions": mentions});
                self.change(call, "edit", &target, fields);
            }
            C::Recall { target, seq } => self.change(call, "recall", &target, json!({"seq": seq})),
            C::React { target, seq, reaction, on } => {
                self.change(
                    call,
                    "react",
                    &target,
                    json!({"seq": seq, "reaction": reaction, "on": on.unwrap_or(true)}),
                );
            }
            C::Pin { target, seq, on } => {
                self.change(call, "pin", &target, json!({"seq": seq, "on": on.unwrap_or(true)}))
            }
            C::MarkRead { target, seq } => {
                self.at(&target, |views, slot| views.mark_read(slot, seq.unwrap_or(LARGEST)))
            }
            C::Typing { target } => self.at(&target, Self::tell_typing),
            C::Mark { target, pinned, muted_until, unread } => {
                let marks = json!({"pinned": pinned, "muted_until_ms": muted_until, "unread": unread});
                self.change(call, "mark", &target, marks);
            }
            C::WatchPresence { users } => self.watch_presence(users, 1),
            C::UnwatchPresence { users } => self.watch_presence(users, -1),
            C::LoadProfiles { users, fresh } => self.want_profiles(users, fresh.unwrap_or(false)),
            C::SetProfile { name, avatar, fields } => {
                let changes = compact(json!({"name": name, "avatar": avatar, "fields": fields}));
                self.request_change(call, json!({"type": "set_profile", "changes": changes}));
            }
            C::CreateGroup { name, members, options } => {
                let group = self.make_id();
                let frame = json!({"type": "create_group", "group": group, "name": name, "members": members});
                // Any user who knows the id could join a group of the service's default kind.
                let options = merged(json!({"kind": "work"}), options.unwrap_or_default());
                self.request_change(call, merged(options, frame));
            }
            C::Invite { group, users } => {
                self.request_change(call, json!({"type": "invite", "group": group_of(&group), "users": users}));
            }
            C::Leave { group } => self.request_change(call, json!({"type": "leave", "group": group_of(&group)})),
            C::SetPush { push, shared } => {
                let frame = json!({"type": "set_push", "push": push, "shared": shared.filter(|shared| *shared)});
                self.request_change(call, compact(frame));
            }
            C::SetCallPush { token } => {
                self.request_change(call, compact(json!({"type": "set_call_push", "token": token})));
            }
        }
        if is_immediate {
            self.finish(call);
        }
    }

    fn at(&mut self, target: &Target, action: impl FnOnce(&mut Self, Slot)) {
        let slot = self.slot_of(target);
        action(self, slot);
    }

    /// A request about the target's conversation, also if the target is a thread.
    fn change(&mut self, call: u64, kind: &str, target: &Target, fields: Value) {
        let slot = self.slot_of(target);
        self.request_change(call, self.request(kind, self.places[slot].parent, fields));
    }

    /// Ends a command with the result, unless the answer is a refusal.
    pub(super) fn settle_with(&mut self, call: u64, answer: Answer, result: Value) {
        self.settle(call, answer.map(|_| result).map_err(|refusal| refusal.error.clone()));
    }
}

impl ViewCommand {
    /// Returns whether it has no result and cannot fail.
    fn is_immediate(&self) -> bool {
        matches!(
            self,
            Self::Open { .. }
                | Self::Close { .. }
                | Self::MarkRead { .. }
                | Self::Typing { .. }
                | Self::WatchPresence { .. }
                | Self::UnwatchPresence { .. }
                | Self::LoadProfiles { .. }
        )
    }
}

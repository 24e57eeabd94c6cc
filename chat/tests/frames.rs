//! Protects the format of the client protocol against accidental changes: every example frame in `golden/frames` and in
//! the manual is parsed and written again without a difference, and every type of frame has examples in both.

#![expect(clippy::unwrap_used, clippy::panic, reason = "a test stops where it fails")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

use chat::errors::ErrorCode;
use chat::render::parse_frame;
use chat::wire::{ClientFrame, EventContent, Limits, Request, ServerFrame};
use serde_json::Value;

fn crate_dir() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// The name of a request. A new request does not compile until it is listed here and in `REQUESTS`. Long because there
/// are so many.
fn request_name(request: &Request) -> &'static str {
    match request {
        Request::Login { .. } => "login",
        Request::Resume { .. } => "resume",
        Request::Send { .. } => "send",
        Request::CreateGroup { .. } => "create_group",
        Request::Join { .. } => "join",
        Request::Leave { .. } => "leave",
        Request::Invite { .. } => "invite",
        Request::Kick { .. } => "kick",
        Request::SetRole { .. } => "set_role",
        Request::Members { .. } => "members",
        Request::Read { .. } => "read",
        Request::History { .. } => "history",
        Request::Conversations { .. } => "conversations",
        Request::Ping => "ping",
        Request::Logout => "logout",
        Request::Refresh { .. } => "refresh",
        Request::Devices => "devices",
        Request::RevokeLogins { .. } => "revoke_logins",
        Request::Group { .. } => "group",
        Request::ChangeGroup { .. } => "change_group",
        Request::Ban { .. } => "ban",
        Request::Unban { .. } => "unban",
        Request::Mute { .. } => "mute",
        Request::Unmute { .. } => "unmute",
        Request::SetNickname { .. } => "set_nickname",
        Request::AnswerJoin { .. } => "answer_join",
        Request::AddInvite { .. } => "add_invite",
        Request::RevokeInvite { .. } => "revoke_invite",
        Request::Dissolve { .. } => "dissolve",
        Request::JoinRequests { .. } => "join_requests",
        Request::Bans { .. } => "bans",
        Request::SubscribePresence { .. } => "subscribe_presence",
        Request::UnsubscribePresence { .. } => "unsubscribe_presence",
        Request::SetPresence { .. } => "set_presence",
        Request::SetPrivacy { .. } => "set_privacy",
        Request::GetPrivacy => "get_privacy",
        Request::Typing { .. } => "typing",
        Request::Signal { .. } => "signal",
        Request::Edit { .. } => "edit",
        Request::Recall { .. } => "recall",
        Request::React { .. } => "react",
        Request::Pin { .. } => "pin",
        Request::Pins { .. } => "pins",
        Request::MainHistory { .. } => "main_history",
        Request::Thread { .. } => "thread",
        Request::Threads { .. } => "threads",
        Request::FollowThread { .. } => "follow_thread",
        Request::ReadThread { .. } => "read_thread",
        Request::Sync { .. } => "sync",
        Request::SetProfile { .. } => "set_profile",
        Request::Profiles { .. } => "profiles",
        Request::AskContact { .. } => "ask_contact",
        Request::AnswerContact { .. } => "answer_contact",
        Request::RemoveContact { .. } => "remove_contact",
        Request::DescribeContact { .. } => "describe_contact",
        Request::SetSettings { .. } => "set_settings",
        Request::Block { .. } => "block",
        Request::Unblock { .. } => "unblock",
        Request::Mark { .. } => "mark",
        Request::Delivered { .. } => "delivered",
        Request::Readers { .. } => "readers",
        Request::RecentConversations { .. } => "recent_conversations",
        Request::UnreadTotal => "unread_total",
        Request::Stream { .. } => "stream",
        Request::DeleteForMe { .. } => "delete_for_me",
        Request::GetConsent => "get_consent",
        Request::Consent { .. } => "consent",
        Request::WithdrawConsent { .. } => "withdraw_consent",
        Request::AskRight { .. } => "ask_right",
        Request::Rights => "rights",
        Request::Upload { .. } => "upload",
        Request::SetPush { .. } => "set_push",
        Request::Report { .. } => "report",
        Request::Download { .. } => "download",
        Request::ChangePassword { .. } => "change_password",
        Request::AllowDevice { .. } => "allow_device",
        Request::FindPeople { .. } => "find_people",
        Request::Schedule { .. } => "schedule",
        Request::Remind { .. } => "remind",
        Request::WithdrawLater { .. } => "withdraw_later",
        Request::Later { .. } => "later",
        Request::Save { .. } => "save",
        Request::Saved { .. } => "saved",
        Request::Vote { .. } => "vote",
        Request::GetPoll { .. } => "get_poll",
        Request::ClosePoll { .. } => "close_poll",
        Request::Arrange { .. } => "arrange",
        Request::SetFolder { .. } => "set_folder",
        Request::RemoveFolder { .. } => "remove_folder",
        Request::FindGroups { .. } => "find_groups",
        Request::LoginQuestions => "login_questions",
        Request::AnswerLoginQuestion { .. } => "answer_login_question",
        Request::GetAccount => "get_account",
        Request::GetFactors => "get_factors",
        Request::PrepareFactor { .. } => "prepare_factor",
        Request::ChangeFactors { .. } => "change_factors",
        Request::SetMailAddress { .. } => "set_mail_address",
        Request::LinkPreview { .. } => "link_preview",
        Request::Search { .. } => "search",
    }
}

const REQUESTS: &[&str] = &[
    "login",
    "resume",
    "send",
    "create_group",
    "join",
    "leave",
    "invite",
    "kick",
    "set_role",
    "members",
    "read",
    "history",
    "conversations",
    "ping",
    "logout",
    "refresh",
    "devices",
    "revoke_logins",
    "group",
    "change_group",
    "ban",
    "unban",
    "mute",
    "unmute",
    "set_nickname",
    "answer_join",
    "add_invite",
    "revoke_invite",
    "dissolve",
    "join_requests",
    "bans",
    "subscribe_presence",
    "unsubscribe_presence",
    "set_presence",
    "set_privacy",
    "get_privacy",
    "typing",
    "signal",
    "edit",
    "recall",
    "react",
    "pin",
    "pins",
    "main_history",
    "thread",
    "threads",
    "follow_thread",
    "read_thread",
    "sync",
    "set_profile",
    "profiles",
    "ask_contact",
    "answer_contact",
    "remove_contact",
    "describe_contact",
    "set_settings",
    "block",
    "unblock",
    "mark",
    "delivered",
    "readers",
    "recent_conversations",
    "unread_total",
    "stream",
    "delete_for_me",
    "get_consent",
    "consent",
    "withdraw_consent",
    "ask_right",
    "rights",
    "upload",
    "set_push",
    "report",
    "download",
    "change_password",
    "allow_device",
    "find_people",
    "schedule",
    "remind",
    "withdraw_later",
    "later",
    "save",
    "saved",
    "vote",
    "get_poll",
    "close_poll",
    "arrange",
    "set_folder",
    "remove_folder",
    "find_groups",
    "login_questions",
    "answer_login_question",
    "get_account",
    "get_factors",
    "prepare_factor",
    "change_factors",
    "set_mail_address",
    "link_preview",
    "search",
];

fn answer_name(frame: &ServerFrame) -> &'static str {
    match frame {
        ServerFrame::Hello { .. } => "hello",
        ServerFrame::Ack { .. } => "ack",
        ServerFrame::Resumed { .. } => "resumed",
        ServerFrame::Event { event } => match event.content {
            EventContent::Message { .. } => "event: message",
            EventContent::GroupCreated { .. } => "event: group_created",
            EventContent::Joined { .. } => "event: joined",
            EventContent::Left { .. } => "event: left",
            EventContent::Kicked { .. } => "event: kicked",
            EventContent::RoleChanged { .. } => "event: role_changed",
            EventContent::GroupChanged { .. } => "event: group_changed",
            EventContent::Banned { .. } => "event: banned",
            EventContent::Unbanned { .. } => "event: unbanned",
            EventContent::Muted { .. } => "event: muted",
            EventContent::Unmuted { .. } => "event: unmuted",
            EventContent::NicknameChanged { .. } => "event: nickname_changed",
            EventContent::Dissolved { .. } => "event: dissolved",
            EventContent::PollClosed { .. } => "event: poll_closed",
            EventContent::FindableChanged { .. } => "event: findable_changed",
            EventContent::Edited { .. } => "event: edited",
            EventContent::Recalled { .. } => "event: recalled",
            EventContent::Reacted { .. } => "event: reacted",
            EventContent::Pinned { .. } => "event: pinned",
            EventContent::Unpinned { .. } => "event: unpinned",
            EventContent::Hidden => "event: hidden",
            EventContent::Expired { .. } => "event: expired",
            EventContent::Unknown => "event: of a later version",
        },
        ServerFrame::History { .. } => "history",
        ServerFrame::Conversations { .. } => "conversations",
        ServerFrame::Members { .. } => "members",
        ServerFrame::Refreshed { .. } => "refreshed",
        ServerFrame::Devices { .. } => "devices",
        ServerFrame::Done { .. } => "done",
        ServerFrame::Group { .. } => "group",
        ServerFrame::JoinRequests { .. } => "join_requests",
        ServerFrame::Bans { .. } => "bans",
        ServerFrame::JoinAsked { .. } => "join_asked",
        ServerFrame::Pins { .. } => "pins",
        ServerFrame::Thread { .. } => "thread",
        ServerFrame::Threads { .. } => "threads",
        ServerFrame::ThreadMoved { .. } => "thread_moved",
        ServerFrame::ReadMoved { .. } => "read_moved",
        ServerFrame::ConversationAdded { .. } => "conversation_added",
        ServerFrame::ConversationRemoved { .. } => "conversation_removed",
        ServerFrame::MustResync { .. } => "must_resync",
        ServerFrame::Goaway { .. } => "goaway",
        ServerFrame::Pong { .. } => "pong",
        ServerFrame::Presence { .. } => "presence",
        ServerFrame::Privacy { .. } => "privacy",
        ServerFrame::Consent { .. } => "consent",
        ServerFrame::Right { .. } => "right",
        ServerFrame::Rights { .. } => "rights",
        ServerFrame::FileAddress { .. } => "file_address",
        ServerFrame::People { .. } => "people",
        ServerFrame::LaterItem { .. } => "later_item",
        ServerFrame::Later { .. } => "later",
        ServerFrame::LaterChanged => "later_changed",
        ServerFrame::Saved { .. } => "saved",
        ServerFrame::Groups { .. } => "groups",
        ServerFrame::Poll { .. } => "poll",
        ServerFrame::PollChanged { .. } => "poll_changed",
        ServerFrame::LoginQuestions { .. } => "login_questions",
        ServerFrame::Account { .. } => "account",
        ServerFrame::Factors { .. } => "factors",
        ServerFrame::FactorSetup { .. } => "factor_setup",
        ServerFrame::LinkPreview { .. } => "link_preview",
        ServerFrame::SearchResults { .. } => "search_results",
        ServerFrame::Typing { .. } => "typing",
        ServerFrame::Signal { .. } => "signal",
        ServerFrame::Synced { .. } => "synced",
        ServerFrame::ItemsChanged { .. } => "items_changed",
        ServerFrame::Profiles { .. } => "profiles",
        ServerFrame::DeliveredMoved { .. } => "delivered_moved",
        ServerFrame::Readers { .. } => "readers",
        ServerFrame::RecentConversations { .. } => "recent_conversations",
        ServerFrame::UnreadTotal { .. } => "unread_total",
        ServerFrame::Stream { .. } => "stream",
        ServerFrame::DeletedForMe { .. } => "deleted_for_me",
        ServerFrame::Error { .. } => "error",
    }
}

const ANSWERS: &[&str] = &[
    "hello",
    "ack",
    "resumed",
    "event: message",
    "event: group_created",
    "event: joined",
    "event: left",
    "event: kicked",
    "event: role_changed",
    "event: edited",
    "event: recalled",
    "event: reacted",
    "event: pinned",
    "event: unpinned",
    "event: hidden",
    "event: expired",
    "event: group_changed",
    "event: banned",
    "event: unbanned",
    "event: muted",
    "event: unmuted",
    "event: nickname_changed",
    "event: dissolved",
    "history",
    "conversations",
    "members",
    "refreshed",
    "devices",
    "done",
    "group",
    "join_requests",
    "bans",
    "join_asked",
    "pins",
    "thread",
    "threads",
    "thread_moved",
    "read_moved",
    "conversation_added",
    "conversation_removed",
    "must_resync",
    "goaway",
    "pong",
    "presence",
    "privacy",
    "typing",
    "signal",
    "synced",
    "items_changed",
    "profiles",
    "delivered_moved",
    "readers",
    "recent_conversations",
    "unread_total",
    "stream",
    "deleted_for_me",
    "consent",
    "right",
    "rights",
    "file_address",
    "people",
    "later_item",
    "later",
    "later_changed",
    "saved",
    "groups",
    "poll",
    "poll_changed",
    "event: poll_closed",
    "event: findable_changed",
    "login_questions",
    "account",
    "factors",
    "factor_setup",
    "link_preview",
    "search_results",
    "error",
];

/// The types of frames that were found in examples.
#[derive(Default)]
struct Seen {
    requests: BTreeSet<&'static str>,
    answers: BTreeSet<&'static str>,
}

impl Seen {
    /// Frames from clients have an `id`, frames from nodes do not.
    fn example(&mut self, place: &str, text: &str) {
        let json: Value = serde_json::from_str(text).unwrap_or_else(|error| panic!("{place}: {error}"));
        if json.get("id").is_some() {
            let frame = parse_frame(text).unwrap_or_else(|error| panic!("{place}: {error}"));
            let derived: ClientFrame = serde_json::from_str(text).unwrap();
            assert_eq!(frame, derived, "{place}");
            written_alike(place, &json, &serde_json::to_value(&frame).unwrap());
            self.requests.insert(request_name(&frame.request));
        } else {
            let frame: ServerFrame = serde_json::from_str(text).unwrap_or_else(|error| panic!("{place}: {error}"));
            written_alike(place, &json, &serde_json::to_value(&frame).unwrap());
            self.answers.insert(answer_name(&frame));
        }
    }

    fn all(&self) {
        assert_eq!(self.requests, REQUESTS.iter().copied().collect());
        assert_eq!(self.answers, ANSWERS.iter().copied().collect());
    }
}

/// Checks that every field of the example is written again unchanged. Omitted optional fields may be written too.
fn written_alike(place: &str, example: &Value, written: &Value) {
    let (Some(example), Some(written)) = (example.as_object(), written.as_object()) else {
        panic!("{place}: not an object");
    };
    for (field, value) in example {
        assert_eq!(Some(value), written.get(field), "{place}: `{field}`");
    }
    for (field, value) in written.iter().filter(|(field, _)| !example.contains_key(*field)) {
        let empty = value.is_null() || value == 0 || value.as_array().is_some_and(Vec::is_empty);
        assert!(empty, "{place}: `{field}` is missing from the example");
    }
}

#[test]
fn every_golden_frame_reads_and_writes_itself() {
    let mut seen = Seen::default();
    for file in fs::read_dir(crate_dir().join("golden/frames")).unwrap() {
        let path = file.unwrap().path();
        seen.example(&path.display().to_string(), &fs::read_to_string(&path).unwrap());
    }
    seen.all();
}

/// The pages of the manual that describe the protocol, by name.
fn pages() -> BTreeMap<String, String> {
    let dirs = ["build", "reference"].map(|dir| crate_dir().join("../docs").join(dir));
    let files = dirs.iter().flat_map(|dir| fs::read_dir(dir).unwrap()).map(|file| file.unwrap().path());
    let files = files.filter(|path| path.is_file());
    files.map(|path| (path.display().to_string(), fs::read_to_string(&path).unwrap())).collect()
}

fn reference(name: &str) -> String {
    fs::read_to_string(crate_dir().join("../docs/reference").join(name)).unwrap()
}

#[test]
fn every_example_in_the_manual_is_a_frame() {
    let mut seen = Seen::default();
    for (page, text) in pages() {
        for block in text.split("```json\n").skip(1) {
            let example = block.split("```").next().unwrap_or_default();
            seen.example(&format!("{page}: {example}"), example);
        }
    }
    seen.all();
}

#[test]
fn the_manuals_table_of_errors_is_the_catalogue() {
    let stored = reference("errors.md");
    let introduction = stored.lines().take_while(|line| !line.starts_with("| 1")).map(|line| format!("{line}\n"));
    let generated: String = introduction.chain(ErrorCode::ALL.iter().copied().map(error_row)).collect();
    if std::env::var_os("GOLDEN").is_some_and(|value| value == "write") {
        return fs::write(crate_dir().join("../docs/reference/errors.md"), generated).unwrap();
    }
    let difference = generated.lines().zip(stored.lines()).find(|(made, written)| made != written);
    assert!(generated == stored, "errors.md differs from the catalogue (GOLDEN=write updates it): {difference:?}");
}

fn error_row(code: ErrorCode) -> String {
    use ErrorCode as E;
    let effect = format!("{:?}", code.effect()).to_lowercase();
    let retryable = if code.retryable() { "yes" } else { "no" };
    let wait = match code {
        _ if code.usual_wait_ms().is_some() => " ✓ ",
        // These say when their reason ends, if that is known.
        E::Muted | E::Banned | E::SlowMode | E::GroupQuarantined | E::AppFrozen | E::AppReadOnly => " (✓) ",
        E::AccountLocked | E::AccountMuted | E::AccountReadOnly | E::AddressBlocked => " (✓) ",
        _ => " ",
    };
    format!("| {} | `{}` | {retryable} | {effect} |{wait}| {} |\n", code.number(), code.name(), code.meaning())
}

#[test]
fn the_manuals_limits_are_the_ones_of_hello() {
    let document = reference("limits.md");
    let limits = serde_json::to_value(Limits::default()).unwrap();
    for (name, value) in limits.as_object().unwrap() {
        let row = format!("| `{name}` | {value} |");
        assert!(document.lines().any(|line| line.starts_with(&row)), "docs/reference/limits.md has no row {row}");
    }
}

#[test]
fn the_manual_names_every_close_code() {
    use chat::errors::CloseCode;
    let document = reference("close-codes.md");
    let codes = [
        CloseCode::NotWebSocket,
        CloseCode::NotText,
        CloseCode::GoingAway,
        CloseCode::HeartbeatTimeout,
        CloseCode::Overloaded,
        CloseCode::TokenExpired,
        CloseCode::SlowConsumer,
        CloseCode::Internal,
        CloseCode::BadFrames,
        CloseCode::FrameTooLarge,
        CloseCode::LoginTimeout,
        CloseCode::LoginFailed,
        CloseCode::Revoked,
        CloseCode::LoggedOut,
    ];
    for code in codes {
        let row = format!("| {} | ", code as u16);
        assert!(document.lines().any(|line| line.starts_with(&row)), "docs/reference/close-codes.md has no row {row}");
    }
}

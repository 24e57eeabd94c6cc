//! `campanile send` and `tail`.

pub(crate) mod args;
mod login;

use std::io::{self, Read};
use std::path::Path;

use campanile_client::{Client, ClientEvent, RequestError, SendError};
use chat::app::DELETED_USER;
use chat::group::GroupChange;
use chat::ids::{ClientMsgId, ConversationId, GroupId, UserId};
use chat::wire::{Body, ConversationItem, EventContent, Target, WireError, WireEvent};
use serde_json::json;
use uuid::Uuid;

use crate::shared::output::{eprint, print, print_json_line, print_result, without_colours};
use crate::user::import::decode;
use crate::{Code, CommandFailure, Exit};
use args::{SendArgs, TailArgs};

pub(super) async fn send(args: SendArgs) -> Result<(), CommandFailure> {
    let target = match (args.to, args.group) {
        (Some(user), _) => Target::User(user),
        (None, Some(group)) => Target::Group(GroupId(group)),
        (None, None) => return Err(CommandFailure::new(Code::Argument, Exit::Usage, "specify --to or --group")),
    };
    let text = if args.text == "-" { piped_text()? } else { args.text };
    let (client, _events) = login::connect(&args.login).await?;
    let id = ClientMsgId(args.id.unwrap_or_else(Uuid::now_v7));
    let sent = client.send_with_id(target, id, Body::Text { text }).await.map_err(|error| send_failure(&error))?;
    let result = json!({
        "conversation": sent.conversation, "seq": sent.seq, "duplicate": sent.duplicate, "client_msg_id": id
    });
    print_result(args.json, &result, || {
        let suffix = if sent.duplicate { ", by an earlier attempt" } else { "" };
        format!(
            "stored on a majority as message {} of {}{suffix}\n\
             next: campanile tail --help shows how to follow conversations",
            sent.seq, sent.conversation
        )
    })
}

fn piped_text() -> Result<String, CommandFailure> {
    /// More than a message can have in any encoding, so that a longer text is refused and not cut.
    const BYTES: u64 = 1 << 20;
    let mut bytes = Vec::new();
    let read = io::stdin().take(BYTES).read_to_end(&mut bytes);
    read.map_err(|error| CommandFailure::unreadable(Path::new("the standard input"), &error))?;
    Ok(without_colours(&decode(&bytes).text).trim_end().to_owned())
}

fn send_failure(error: &SendError) -> CommandFailure {
    let rejection = |wire: &WireError| CommandFailure {
        number: wire.code,
        exit: if wire.retryable { Exit::Unreachable } else { Exit::Refused },
        message: format!("{}: {}", wire.name, wire.message),
        details: vec![format!("trace {}", wire.trace_id)],
        next: None,
    };
    match error {
        SendError::Rejected { error } => rejection(error),
        SendError::Unknown { client_msg_id, .. } => {
            CommandFailure::new(Code::SendUnknown, Exit::Unknown, error.to_string())
                .next(format!("the same command with --id {} sends it at most once", client_msg_id.0))
        }
        SendError::NotSent { .. } => CommandFailure::new(Code::NotSent, Exit::Unreachable, error.to_string())
            .next("campanile cluster status --help shows how to check the cluster"),
        SendError::TooLarge { .. } => CommandFailure::new(Code::Argument, Exit::Usage, error.to_string()),
    }
}

pub(super) async fn tail(args: TailArgs) -> Result<(), CommandFailure> {
    let (client, mut events) = login::connect(&args.login).await?;
    let conversations = conversations(&client).await.map_err(|error| request_failure(&error))?;
    if !args.json {
        conversations.iter().for_each(|item| print(summary(item)));
    }
    if args.last > 0 {
        for item in &conversations {
            let last = client.events_after(&item.conversation, item.head.saturating_sub(args.last)).await;
            last.map_err(|error| request_failure(&error))?.iter().for_each(|event| show(event, args.json));
        }
    }
    eprint("following; Ctrl-C stops");
    loop {
        tokio::select! {
            event = events.next() => match event {
                None => return Ok(()),
                Some(event) => follow(event, args.json)?,
            },
            _ = tokio::signal::ctrl_c() => {
                // The node notices the end by the closed connection. Nothing is lost if it does not.
                drop(client);
                return Ok(());
            }
        }
    }
}

fn follow(event: ClientEvent, as_json: bool) -> Result<(), CommandFailure> {
    match event {
        ClientEvent::Event(event) => show(&event, as_json),
        ClientEvent::Disconnected { why } => eprint(format_args!("disconnected: {why}; connecting again")),
        ClientEvent::Reconnected => eprint("connected again; nothing was missed"),
        ClientEvent::MustResync { conversation, next_seq, .. } => {
            eprint(format_args!("{conversation} continues at {next_seq}: earlier events were deleted"));
        }
        ClientEvent::Closed { code, why } => {
            let message = format!("the node ended this session with {code}: {why}");
            return Err(CommandFailure::new(Code::Connect, Exit::Refused, message));
        }
        ClientEvent::JoinAsked { group, user, text } => {
            eprint(format_args!("{user} asks to join {}: {text}", ConversationId::from(group)));
        }
        ClientEvent::ReadMoved { .. }
        | ClientEvent::ThreadMoved { .. }
        | ClientEvent::DeliveredMoved { .. }
        | ClientEvent::ItemsChanged { .. }
        | ClientEvent::LaterChanged
        | ClientEvent::DeletedForMe { .. }
        | ClientEvent::Stream { .. }
        | ClientEvent::Presence { .. }
        | ClientEvent::Typing { .. }
        | ClientEvent::Signal { .. }
        | ClientEvent::PollChanged { .. }
        | ClientEvent::ConversationAdded { .. }
        | ClientEvent::ConversationRemoved { .. }
        | ClientEvent::Goaway { .. } => {}
    }
    Ok(())
}

async fn conversations(client: &Client) -> Result<Vec<ConversationItem>, RequestError> {
    let mut all: Vec<ConversationItem> = Vec::new();
    loop {
        let after: Option<ConversationId> = all.last().map(|item| item.conversation.clone());
        let page = client.conversations(after).await?;
        all.extend(page.items);
        if !page.more {
            return Ok(all);
        }
    }
}

fn request_failure(error: &RequestError) -> CommandFailure {
    match error {
        RequestError::Rejected { error, .. } => CommandFailure {
            number: error.code,
            exit: if error.retryable { Exit::Unreachable } else { Exit::Refused },
            message: format!("{}: {}", error.name, error.message),
            details: vec![format!("trace {}", error.trace_id)],
            next: None,
        },
        _ => CommandFailure::new(Code::Connect, Exit::Unreachable, error.to_string()),
    }
}

fn summary(item: &ConversationItem) -> String {
    let name = item.name.as_deref().map(|name| format!(" \"{name}\"")).unwrap_or_default();
    format!("{}{name}: {} events, {} unread", item.conversation, item.head, item.unread)
}

fn show(event: &WireEvent, as_json: bool) {
    if as_json { print_json_line(event) } else { print(line(event)) }
}

fn line(event: &WireEvent) -> String {
    let description = match &event.content {
        EventContent::Message { from, body: Some(body), only_to, .. } if !only_to.is_empty() => {
            let users: Vec<_> = only_to.iter().map(ToString::to_string).collect();
            format!("{} (only to {})", describe_body(from, body), users.join(", "))
        }
        EventContent::Message { from, body: Some(body), .. } => describe_body(from, body),
        EventContent::Message { from, body: None, .. } => format!("-- a message of {from}, which was recalled"),
        EventContent::Edited { target, by, body: Some(body), .. } => {
            format!("-- #{target} is now {}", describe_body(by, body))
        }
        EventContent::Edited { target, by, body: None, .. } => format!("-- {by} edited #{target}, which was recalled"),
        EventContent::Hidden => "-- a message that you cannot read, or that you deleted".to_owned(),
        EventContent::Expired { target } => format!("-- #{target} has expired"),
        EventContent::Recalled { target, by } => format!("-- {by} recalled #{target}"),
        EventContent::Reacted { target, by, reaction, on: true } => {
            format!("-- {by} reacted to #{target}: {reaction}")
        }
        EventContent::Reacted { target, by, reaction, on: false } => {
            format!("-- {by} removed a reaction from #{target}: {reaction}")
        }
        EventContent::Pinned { target, by } => format!("-- {by} pinned #{target}"),
        EventContent::Unpinned { target, by } => format!("-- {by} unpinned #{target}"),
        EventContent::PollClosed { target, counts, .. } => format!("-- poll #{target} has ended: {counts:?}"),
        EventContent::CallChanged { target, call } => match call.reason {
            Some(_) => format!("-- call #{target} has ended: {}", call.to_text()),
            None => format!("-- call #{target} was answered"),
        },
        EventContent::FindableChanged { findable, by } => {
            format!("-- {by} changed the group: {}", describe_change(&GroupChange::Findable(*findable)))
        }
        EventContent::GroupCreated { by, name, members } => {
            format!("-- {by} created \"{name}\" with {} members", members.len() + 1)
        }
        EventContent::Joined { users, by } => {
            let users: Vec<_> = users.iter().map(ToString::to_string).collect();
            format!("-- {} joined, by {by}", users.join(", "))
        }
        EventContent::Left { user } => format!("-- {user} left"),
        EventContent::Kicked { user, by } => format!("-- {by} removed {user}"),
        EventContent::Banned { user, by, .. } => format!("-- {by} banned {user}"),
        EventContent::Unbanned { user, by } => format!("-- {by} lifted the ban of {user}"),
        EventContent::Muted { user, by, .. } => format!("-- {by} muted {user}"),
        EventContent::Unmuted { user, by } => format!("-- {by} unmuted {user}"),
        EventContent::GroupChanged { change, by } => format!("-- {by} changed the group: {}", describe_change(change)),
        EventContent::NicknameChanged { user, nickname: Some(name) } => format!("-- {user} is now called {name}"),
        EventContent::NicknameChanged { user, .. } if user.as_str() == DELETED_USER => {
            format!("-- {user} changed a nickname")
        }
        EventContent::NicknameChanged { user, nickname: None } => format!("-- {user} has no nickname any more"),
        EventContent::Dissolved { by } => format!("-- {by} dissolved the group"),
        EventContent::RoleChanged { user, role, by } => format!("-- {by} made {user} {role:?}"),
        EventContent::Unknown => "-- an event that this version does not know".to_owned(),
    };
    format!("{} #{} {description}", event.conversation, event.seq)
}

fn describe_change(change: &GroupChange) -> String {
    match change {
        GroupChange::Name(name) => format!("its name is {name}"),
        GroupChange::Announcement(text) => format!("its announcement is {}", indent(text)),
        GroupChange::Attribute { key, value } => {
            format!("{key} is {}", value.as_deref().unwrap_or_default())
        }
        GroupChange::Join(mode) => format!("joining is {mode:?}"),
        GroupChange::History(visibility) => format!("members see {visibility:?}"),
        GroupChange::MuteAll(on) => format!("all are muted: {on}"),
        GroupChange::MuteAllForMs(ms) => format!("all are muted for {} s", ms / 1_000),
        GroupChange::Permissions { set, users, .. } => {
            let users: Vec<&str> = users.iter().map(|user| user.as_str()).collect();
            format!("{set} are {}", users.join(", "))
        }
        GroupChange::Findable(on) => format!("users find it by name: {on}"),
        GroupChange::SlowModeMs(ms) => format!("slow mode is {ms} ms"),
        GroupChange::Rights(rights) => {
            format!("{:?}s send, {:?}s invite, {:?}s change it", rights.send, rights.invite, rights.change_info)
        }
    }
}

/// Indents further lines, so that they do not look like other events.
fn indent(text: &str) -> String {
    text.replace('\n', "\n    ")
}

fn describe_body(from: &UserId, body: &Body) -> String {
    match body {
        Body::Text { text } => format!("<{from}> {}", indent(text)),
        Body::Action { text } => format!("* {from} {}", indent(text)),
        Body::Custom { data } => format!("<{from}> [data: {data}]"),
        Body::Location { label, .. } => format!("<{from}> [location: {label}]"),
        Body::Contact { user, name } => format!("<{from}> [contact: {user}, {name}]"),
        Body::Buttons { text, buttons } => {
            let buttons: Vec<String> = buttons.iter().map(|button| format!("[{}]", button.text)).collect();
            format!("<{from}> {} {}", indent(text), buttons.join(" "))
        }
        Body::Pressed { text, .. } => format!("<{from}> [{text}]"),
        Body::Poll(poll) => format!("<{from}> {}", indent(&poll.to_text())),
        Body::Merged { title, items } => format!("<{from}> [{} messages: {title}]", items.len()),
        Body::Image(file) | Body::Audio(file) | Body::Video(file) | Body::File(file) => {
            let text = if file.text.is_empty() { String::new() } else { format!(" {}", indent(&file.text)) };
            format!("<{from}> [{}, {} bytes]{text}", file.name, file.size)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_names_conversation_place_and_author_and_a_text_makes_no_other() {
        let from = UserId::new("alice").unwrap();
        let event = WireEvent {
            conversation: ConversationId::private(from.clone(), UserId::new("bob").unwrap()),
            seq: 4,
            time_ms: 0,
            content: EventContent::message(
                from,
                ClientMsgId(Uuid::nil()),
                Body::Text { text: "hi\n#5 <bob> ho".into() },
            ),
        };
        assert_eq!(line(&event), "p:alice:bob #4 <alice> hi\n    #5 <bob> ho");
    }

    #[test]
    fn an_unknown_outcome_tells_how_to_continue() {
        let failure = send_failure(&SendError::Unknown { client_msg_id: ClientMsgId(Uuid::nil()), last: None });
        assert_eq!(failure.exit, Exit::Unknown);
        assert!(failure.to_string().contains(&format!("--id {}", Uuid::nil())));
    }
}

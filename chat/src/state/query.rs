//! Typed reads of a shard's state, for nodes. They return what has been applied. The caller is responsible for
//! freshness (`read_barrier`).

use crate::command::Owed;
use crate::errors::ErrorCode;
use crate::event::Role;
use crate::group::{GroupSettings, Visibility};
use crate::ids::{AppId, ConversationId, DeviceId, UserId};
use crate::limits;
use crate::retention::Retention;
use crate::sealed::SealedText;
use crate::state::groups::moderation;
use crate::state::key;
use crate::state::record::{
    Account, App, Ban, Conversation, Device, IdWindow, Invite, JoinRequest, LastSeen, Member, Nickname, OutboxHead,
    Privacy, Record,
};
use crate::state::view::{Delta, View};
use crate::wire::Audience;

mod arrangement;
mod audience;
mod authorship;
mod call;
mod directory;
mod erasure;
mod feed;
mod findable;
mod import;
mod incident;
mod later;
mod ledger;
mod list;
mod live;
mod load;
mod login;
mod messages;
mod nodes;
mod poll;
mod privacy;
mod reaction;
mod review;
mod standing;
mod thread;
mod user;

pub(super) use load::load;
use load::{last_part, page_by_user};

pub use arrangement::{arrangement, arrangements};
pub use audience::{audience, hidden_after};
pub use authorship::{count_messages_by, seqs_of_user};
pub use call::{call, calls, calls_due, next_call_due_ms, open_call, open_calls};
pub use directory::{
    DirectoryView, accounts_of_name, app_domains, directory_domains, directory_of_group, indexed_account,
    linked_account, linked_staff, scim_key, scim_keys,
};
pub use erasure::{certificate, conversations_that_know, erasure, erasures, own_erasure};
pub use feed::{account_events, consumer, consumers, feed, feed_head, feed_since, webhook, webhook_options, webhooks};
pub use findable::{findable_names, findable_version, has_asked_to_join, is_findable, public_range};
pub use import::{imported_history, imported_id, imported_person};
pub use incident::{incident, incident_lines, incident_runs, incidents, lowering};
pub use later::{
    api_key_marks, broadcast, broadcast_content, broadcasts, is_work_revoked, later_due, later_due_after, later_item,
    later_items, open_broadcasts, restore_pause,
};
pub use ledger::{LedgerPage, last_erased, ledger, ledger_head, vaults};
pub use list::{
    conversations, crowded_lists, has_left_list, is_crowded, joined_conversations, joining_conversations, listed,
    page_of_list, shown_list, unlisted,
};
pub use live::{is_live_writer, live_room, member_or_newcomer, watched_room};
pub use load::Page;
pub use login::{
    address_holders, address_since_ms, asked_logins, claimed_accounts, device_place, first_password, has_address_index,
    is_address_indexed, is_logged_out, is_unused, kept_login, logged_out_devices, read_privacy, spelled_account,
};
pub use messages::{
    Located, annotation, annotations, count_messages_from, floor, last_message, locate, oldest_seq, pins,
    seq_of_message, was_sent,
};
pub use nodes::{
    builds, cluster_settings, epoch, has_join_token, join_tokens, level, node_certificates, nodes, placements, roster,
    turn,
};
pub use poll::{ballot, open_ballots, poll, polls, polls_due};
pub use privacy::{consent, consent_lines, known_conversations, policies, request, requests, requests_due};
pub use reaction::{reactions, reactors};
pub use review::{
    ReviewPosition, ScannedReviews, StoredReview, filters, held_message, is_held_from_backend, is_reported,
    reported_message, reported_messages, reports_of, reviews, scan_reviews,
};
pub use standing::{member_since_ms, refused_until_ms};
pub use thread::{
    SeqWindow, answer_seqs, followed_threads, last_main_message, last_main_seq, last_thread_run, main_seqs,
    messages_among, news_among, thread, thread_followers, thread_of, threads,
};
pub use user::{
    ItemPages, Items, account_kind, all_items, all_pushes, deleted, expired, has_room_for_item, hidden_read,
    hidden_reads, item, items, mail_address, mail_addresses, mailed_ms, mentions_after, message_mentions, pair,
    push_addresses, push_owners, pushes,
};

pub fn account<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Option<Account>, V::Error> {
    load(view, &key::account(app, user))
}

pub fn device<V: View>(view: &V, app: &AppId, user: &UserId, device: &DeviceId) -> Result<Option<Device>, V::Error> {
    load(view, &key::device(app, user, device))
}

/// The user's devices in byte order of their ids; at most [`crate::limits::USER_DEVICES`].
pub fn devices<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Vec<(DeviceId, Device)>, V::Error> {
    let prefix = key::devices(app, user);
    let records = view.scan(&prefix, None, crate::limits::USER_DEVICES)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        Some((DeviceId::new(last_part(key, &prefix)?).ok()?, Device::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// The time when the user was last online, Unix milliseconds, if known.
pub fn last_seen<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Option<u64>, V::Error> {
    let seen: Option<LastSeen> = load(view, &key::last_seen(app, user))?;
    Ok(seen.map(|seen| seen.at_ms))
}

/// The visibility of the user's presence. The default is everyone, also for unknown users. A user who will be erased is
/// hidden from everyone.
pub fn privacy<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Privacy, V::Error> {
    if erasure(view, app, user)?.is_some() {
        return Ok(Privacy { last_seen: Audience::Nobody, online: Audience::Nobody });
    }
    Ok(load(view, &key::privacy(app, user))?.unwrap_or_default())
}

/// The conversation's record: head, name, number of members, digest.
pub fn conversation<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
) -> Result<Option<Conversation>, V::Error> {
    load(view, &key::conversation(app, conversation))
}

pub fn member<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<Option<Member>, V::Error> {
    load(view, &key::member(app, conversation, user))
}

pub fn role<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<Option<Role>, V::Error> {
    Ok(member(view, app, conversation, user)?.map(|member| member.role))
}

/// The number of events that the member has not read. None for users who are not members.
pub fn unread<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<Option<u64>, V::Error> {
    let Some(member) = member(view, app, conversation, user)? else { return Ok(None) };
    let head = load::<V, Conversation>(view, &key::conversation(app, conversation))?.map_or(0, |c| c.head);
    Ok(Some(member.unread(head, oldest_seq(view, app, conversation)?)))
}

/// Members after `after` in byte order of their ids.
pub fn members<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    after: Option<&UserId>,
    limit: usize,
) -> Result<Page<(UserId, Member)>, V::Error> {
    let after = after.map(|user| key::member(app, conversation, user).into());
    page_by_user(view, &key::members(app, conversation), after, limit)
}

/// Pending join requests after `after`, in byte order of the users' ids.
pub fn join_requests<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    after: Option<&UserId>,
    limit: usize,
) -> Result<Page<(UserId, JoinRequest)>, V::Error> {
    let after = after.map(|user| key::join_request(app, conversation, user));
    page_by_user(view, &key::join_requests(app, conversation), after, limit)
}

/// A user's ban, also one that has expired.
pub fn ban<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<Option<Ban>, V::Error> {
    load(view, &key::ban(app, conversation, user))
}

/// Banned users after `after`, in byte order of their ids. Expired bans are included.
pub fn bans<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    after: Option<&UserId>,
    limit: usize,
) -> Result<Page<(UserId, Ban)>, V::Error> {
    let after = after.map(|user| key::ban(app, conversation, user));
    page_by_user(view, &key::bans(app, conversation), after, limit)
}

/// The settings of a group. None for private conversations.
pub fn group_settings<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
) -> Result<Option<GroupSettings>, V::Error> {
    load(view, &key::group_settings(app, conversation))
}

/// The number of members who receive a signal or stream of the user, or the reason why it is refused, by the rules for
/// messages. With `is_message`, slow mode also applies, and a live room needs no membership.
pub fn count_recipients<V: View>(
    view: &V,
    (app, conversation): (&AppId, &ConversationId),
    user: &UserId,
    is_message: bool,
    now_ms: u64,
) -> Result<Result<u64, ErrorCode>, V::Error> {
    let member = match is_message {
        true => member_or_newcomer(view, (app, conversation), user, now_ms)?,
        false => member(view, app, conversation, user)?.ok_or(ErrorCode::NotAMember),
    };
    let record = self::conversation(view, app, conversation)?;
    let (Ok(member), Some(found)) = (member, record) else { return Ok(member.and(Err(ErrorCode::NotAMember))) };
    let settings = if found.guarded { group_settings(view, app, conversation)? } else { None };
    if let Some(code) = moderation::refusal_to_speak(user, &member, settings.as_ref(), now_ms) {
        return Ok(Err(code));
    }
    let must_wait = |settings| is_message && moderation::is_slowed(user, &member, settings, now_ms);
    Ok(match &settings {
        Some(settings) if settings.dissolved => Err(ErrorCode::GroupDissolved),
        Some(settings) if must_wait(settings) => Err(ErrorCode::SlowMode),
        _ => Ok(found.members),
    })
}

pub fn nickname<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<Option<SealedText>, V::Error> {
    Ok(load::<V, Nickname>(view, &key::nickname(app, conversation, user))?.map(|stored| stored.nickname))
}

/// The first event that the member may read.
pub fn visible_from<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    member: &Member,
) -> Result<u64, V::Error> {
    let oldest = oldest_seq(view, app, conversation)?;
    Ok(if hides_history(view, app, conversation)? { oldest.max(member.joined) } else { oldest })
}

/// Returns true if the members of a group read only from the event that made them members.
pub fn hides_history<V: View>(view: &V, app: &AppId, conversation: &ConversationId) -> Result<bool, V::Error> {
    Ok(matches!(conversation, ConversationId::Group(_))
        && group_settings(view, app, conversation)?.is_some_and(|settings| settings.history == Visibility::SinceJoin))
}

/// The conversation's own retention policy, if it has one.
pub fn conversation_retention<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
) -> Result<Option<Retention>, V::Error> {
    load(view, &key::retention(app, conversation))
}

/// The app's retention policy (metadata shard).
pub fn app_retention<V: View>(view: &V, app: &AppId) -> Result<Retention, V::Error> {
    Ok(load(view, &key::app_retention(app))?.unwrap_or_default())
}

/// The time for which ids of the app's messages are remembered after the messages were deleted, in milliseconds
/// (metadata shard).
pub fn id_window<V: View>(view: &V, app: &AppId) -> Result<u64, V::Error> {
    let on_record: Option<IdWindow> = load(view, &key::id_window(app))?;
    Ok(on_record.map_or(limits::DEDUPE_WINDOW_MS, |record| record.window_ms))
}

/// Items of the outbox with their numbers, oldest first.
pub fn outbox<V: View>(view: &V, limit: usize) -> Result<Vec<(u64, Owed)>, V::Error> {
    let head: OutboxHead = load(view, &key::outbox_head())?.unwrap_or_default();
    let mut items = Vec::new();
    for number in (head.first..head.next).take(limit) {
        let Some(change) = load(view, &key::outbox_item(number))? else { break };
        items.push((number, change));
    }
    Ok(items)
}

/// The invites of a group that have not expired, with the hashes of their codes.
pub fn invites<V: View>(
    view: &V,
    app: &AppId,
    group: &ConversationId,
    now_ms: u64,
) -> Result<Vec<([u8; 32], Invite)>, V::Error> {
    let stored = view.scan(&key::invites(app, group), None, limits::GROUP_INVITES)?;
    let invites = stored.iter().filter_map(|(key, invite)| Some((*key.last_chunk()?, Invite::from_bytes(invite))));
    Ok(invites.filter(|(_, invite)| invite.expires_ms > now_ms).collect())
}

/// The members of a group who came by a grant, or have made invites.
pub fn member_grants<V: View>(
    view: &V,
    app: &AppId,
    group: &ConversationId,
) -> Result<Vec<(UserId, super::record::MemberGrants)>, V::Error> {
    let prefix = key::all_in(app, group, key::Space::MemberGrants);
    let mut all = Vec::new();
    loop {
        let after = all.last().map(|(user, _)| key::member_grants(app, group, user));
        let page = page_by_user(view, &prefix, after, limits::LIST_PAGE)?;
        all.extend(page.items);
        if !page.more {
            return Ok(all);
        }
    }
}

/// The user who made the invite with this code.
pub fn invite_maker<V: View>(
    view: &V,
    app: &AppId,
    group: &ConversationId,
    code: &[u8; 32],
) -> Result<Option<UserId>, V::Error> {
    Ok(load::<V, Invite>(view, &key::invite(app, group, code))?.map(|invite| invite.by))
}

/// Returns true if `delta` changed the outbox. The shard's leader then delivers new items.
pub fn touches_outbox(delta: &Delta) -> bool {
    let head = key::outbox_head();
    delta.writes.iter().any(|(key, _)| *key == head)
}

/// The app (metadata shard).
pub fn app<V: View>(view: &V, app: &AppId) -> Result<Option<App>, V::Error> {
    load(view, &key::app(app))
}

/// All apps (metadata shard), in byte order of their ids.
pub fn apps<V: View>(view: &V, limit: usize) -> Result<Vec<(AppId, App)>, V::Error> {
    let prefix = key::apps();
    let records = view.scan(&prefix, None, limit)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        Some((AppId::new(last_part(key, &prefix)?).ok()?, App::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

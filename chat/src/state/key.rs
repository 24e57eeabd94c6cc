//! Keys of the replicated state.
//!
//! `[len][app][space][len][part]…[last part]`: every key begins with the app, so that a tenant is one range of keys.
//! Keys of the cluster have an empty app. All parts except the last have a length. So the keys below a prefix are in
//! the byte order of their last part, and different keys never have the same bytes.

use bytes::Bytes;

use crate::ids::{AppId, ClientMsgId, ConversationId, DeviceId, NodeId, ShardId, UserId};

mod app;
pub(crate) mod authors;
mod call;
pub(crate) mod directory;
mod disclosure;
mod erasure;
mod factor;
mod feed;
mod findable;
pub(crate) mod hold;
mod import;
mod incident;
pub(crate) mod later;
pub(crate) mod ldap;
mod ledger;
mod list;
mod login;
#[cfg(test)]
mod mangled_tests;
mod notice;
mod poll;
mod privacy;
pub(crate) mod provider;
mod reaction;
mod review;
mod space;
mod staff;
mod thread;
mod user;

pub(crate) use space::{Space, in_declared_space};
use space::{of_app, of_cluster};

pub(crate) use app::{
    account_kind, accounts, api_key, api_keys, app_counts, app_files, app_inbox, app_logo, app_people, app_rules,
    app_team, deactivated, default_people, hook_maker, incoming_hook, invitation, invitations, key_networks, profiles,
    reads_all, waiting_newcomer,
};
pub(crate) use call::{call, call_due, calls, calls_due, calls_due_at, open_call, open_calls, parse_call};
pub(crate) use disclosure::{disclosure, disclosure_head, disclosures, parse_disclosure};
pub(crate) use erasure::{
    certificate, certificate_open, certificates_open, erasure, erasure_due, erasures_due, own_erasure,
};
pub(crate) use factor::{factor_roles, factors, staff_factors};
pub(crate) use feed::{
    account_event, account_events, consumer, consumers, feed_head, feed_page, webhook, webhook_options, webhooks,
};
pub(crate) use findable::{attribute_indexing, findable_group, findable_groups, findable_head, group_by_attribute};
pub(crate) use import::{imported_author, imported_history, imported_id, imported_person};
pub(crate) use incident::{
    incident, incident_head, incident_line, incident_lines, incident_lowering, incident_open, incident_run,
    incident_runs, incidents,
};
pub(crate) use ledger::{
    ledger_entries, ledger_entry, ledger_head, ledger_place, ledger_places, node_vault, node_vaults,
};
pub(crate) use list::{crowded_list, crowded_lists, unlisted};
pub(crate) use login::{
    address_hash, address_holder, address_holders, address_since, app_address_index, app_directory, app_ids,
    app_logins, app_mail_addresses, app_receipts, app_spellings, asked_login, asked_logins, claimed_account,
    claimed_accounts, device_place, first_password, kept_login, kept_logins, logged_out_device, logged_out_devices,
    read_privacy, reset_links, spelling,
};
pub(crate) use notice::notice_holder;
pub(crate) use notice::{draft_part, drafts, mail_address, mail_addresses, mailed, notice, notice_count, notices};
pub(crate) use poll::{ballot, ballots, parse_poll, poll, poll_due, polls, polls_due};
pub(crate) use privacy::{
    consent, consent_line, consent_lines, parse_request_due, policies, request, request_due, requests, requests_due,
};
pub(crate) use reaction::{further_reactions, reactor_page, reactor_pages};
pub(crate) use review::{
    all_held, all_reports, filter, filters, held, held_from_backend, held_from_backend_of, held_of, open_report,
    open_reports, open_reports_in, parse_held, parse_report, parse_review_order, report, reported_in, reported_message,
    reported_messages, reports_of, review_indexing, review_order, review_orders,
};
pub(crate) use space::{ConversationPart, StackKey, conversation_of};
pub(crate) use staff::{
    access_owner, access_owners, all_staff, closed_staff, mute, mutes, retired_root, root_secrets, staff,
    staff_logouts, trial, trials,
};
pub(crate) use thread::{
    SeqOrder, followed_threads, last_thread_run, thread, thread_answer, thread_follower, thread_followers,
    thread_order, thread_run, thread_runs, threads,
};
pub(crate) use user::{
    all_expiring, all_mentioned, app_push, audience, audiences, burning, deleted, expiring, hidden_read, hidden_reads,
    mentioned, mentions_by_message, message_mentions, pair, parse_expiring, push, pushes, user_change, user_changes,
    user_item, user_items, user_items_head, user_items_in_use,
};
pub(crate) use user::{all_pushes, arrangements, folders, parse_user_item, push_addresses, push_owner, push_owners};

/// Slots of one index page.
pub(crate) const PAGE_SLOTS: u64 = 64;

/// The index page of `seq`, and the slot in it. Seqs start at 1.
pub(crate) fn page_of(seq: u64) -> (u64, usize) {
    let slot = seq.saturating_sub(1);
    (slot / PAGE_SLOTS, (slot % PAGE_SLOTS) as usize)
}

pub(crate) fn account(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::Account, &[], user.as_str().as_bytes())
}

pub(crate) fn devices(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::Device, &[user.as_str().as_bytes()], b"")
}

pub(crate) fn device(app: &AppId, user: &UserId, device: &DeviceId) -> Bytes {
    of_app(app, Space::Device, &[user.as_str().as_bytes()], device.as_str().as_bytes())
}

pub(crate) fn last_seen(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::LastSeen, &[], user.as_str().as_bytes())
}

pub(crate) fn privacy(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::Privacy, &[], user.as_str().as_bytes())
}

pub(crate) fn list_head(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::ListHead, &[], user.as_str().as_bytes())
}

pub(crate) fn list_entries(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::ListEntry, &[user.as_str().as_bytes()], b"")
}

pub(crate) fn list_entry(app: &AppId, user: &UserId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::ListEntry, &[user.as_str().as_bytes()], ConversationPart::new(conversation).get())
}

pub(crate) fn list_orders(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::ListOrder, &[user.as_str().as_bytes()], b"")
}

pub(crate) fn list_order(app: &AppId, user: &UserId, order: u64) -> Bytes {
    of_app(app, Space::ListOrder, &[user.as_str().as_bytes()], &order.to_be_bytes())
}

pub(crate) fn conversation(app: &AppId, conversation: &ConversationId) -> StackKey {
    StackKey::of_conversation(app, Space::Conversation, conversation)
}

/// The prefix of the app's groups, without its private conversations.
pub(crate) fn groups(app: &AppId) -> Bytes {
    of_app(app, Space::Conversation, &[], b"g")
}

pub(crate) fn conversations(app: &AppId) -> Bytes {
    of_app(app, Space::Conversation, &[], b"")
}

pub(crate) fn members(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::Member, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn member(app: &AppId, conversation: &ConversationId, user: &UserId) -> StackKey {
    StackKey::in_conversation(app, Space::Member, conversation, &[user.as_str().as_bytes()])
}

pub(crate) fn group_settings(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::GroupSettings, &[], ConversationPart::new(conversation).get())
}

pub(crate) fn user_picture(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::UserPicture, &[], user.as_str().as_bytes())
}

pub(crate) fn group_picture(app: &AppId, group: &ConversationId) -> Bytes {
    of_app(app, Space::GroupPicture, &[], ConversationPart::new(group).get())
}

pub(crate) fn nickname(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::Nickname, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

pub(crate) fn muted_leaver(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::MutedLeaver, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

pub(crate) fn member_grants(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::MemberGrants, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

pub(crate) fn closed_invites(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::ClosedInvites, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

pub(crate) fn live_room(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::LiveRoom, &[], ConversationPart::new(conversation).get())
}

pub(crate) fn live_writer(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::LiveWriter, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

pub(crate) fn bans(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::Ban, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn ban(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::Ban, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

pub(crate) fn join_requests(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::JoinRequest, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn join_request(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::JoinRequest, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

pub(crate) fn invites(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::Invite, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn invite(app: &AppId, conversation: &ConversationId, code: &[u8; 32]) -> Bytes {
    of_app(app, Space::Invite, &[ConversationPart::new(conversation).get()], code)
}

pub(crate) fn index_page(app: &AppId, conversation: &ConversationId, page: u64) -> StackKey {
    StackKey::in_conversation(app, Space::IndexPage, conversation, &[&page.to_be_bytes()])
}

/// The prefix of a conversation's records in a space in which it has many.
pub(crate) fn all_in(app: &AppId, conversation: &ConversationId, space: Space) -> Bytes {
    of_app(app, space, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn inline(app: &AppId, conversation: &ConversationId, seq: u64) -> Bytes {
    of_app(app, Space::Inline, &[ConversationPart::new(conversation).get()], &seq.to_be_bytes())
}

/// The key begins with the time in the id, like that of a page: ids that are forgotten together are stored together.
pub(crate) fn dedupe(app: &AppId, conversation: &ConversationId, author: &UserId, id: ClientMsgId) -> Bytes {
    let rest = [&id.0.as_bytes()[..], author.as_str().as_bytes()].concat();
    of_app(app, Space::Dedupe, &[ConversationPart::new(conversation).get()], &rest)
}

/// The page for ids that an author created within a quarter of a second.
pub(crate) fn dedupe_page(app: &AppId, conversation: &ConversationId, author: &UserId, id: ClientMsgId) -> StackKey {
    dedupe_page_at(app, conversation, author, quarter_second_of(id))
}

/// The page for ids that an author created within four seconds. It is the [`dedupe_page`] of their first quarter of a
/// second, so that all pages are forgotten and counted alike.
pub(crate) fn wide_dedupe_page(
    app: &AppId,
    conversation: &ConversationId,
    author: &UserId,
    id: ClientMsgId,
) -> StackKey {
    const QUARTER_SECONDS: u64 = 16;
    dedupe_page_at(app, conversation, author, quarter_second_of(id) / QUARTER_SECONDS * QUARTER_SECONDS)
}

/// The time in an id, in units of 256 ms. A UUIDv7 begins with six bytes of milliseconds.
fn quarter_second_of(id: ClientMsgId) -> u64 {
    id.0.as_u64_pair().0 >> (8 * (8 - ID_TIME))
}

fn dedupe_page_at(app: &AppId, conversation: &ConversationId, author: &UserId, quarter_second: u64) -> StackKey {
    let time = &quarter_second.to_be_bytes()[8 - ID_TIME..];
    StackKey::in_conversation(app, Space::DedupePage, conversation, &[time, author.as_str().as_bytes()])
}

pub(crate) fn cluster_settings() -> Bytes {
    of_cluster(Space::ClusterSettings, b"")
}

pub(crate) fn loss_epoch() -> Bytes {
    of_cluster(Space::LossEpoch, b"")
}

pub(crate) fn apps() -> Bytes {
    of_cluster(Space::App, b"")
}

pub(crate) fn app(app: &AppId) -> Bytes {
    of_cluster(Space::App, app.as_str().as_bytes())
}

pub(crate) fn outbox_head() -> Bytes {
    of_cluster(Space::OutboxHead, b"")
}

pub(crate) fn outbox_items() -> Bytes {
    of_cluster(Space::OutboxItem, b"")
}

pub(crate) fn outbox_item(number: u64) -> Bytes {
    of_cluster(Space::OutboxItem, &number.to_be_bytes())
}

pub(crate) fn roster() -> Bytes {
    of_cluster(Space::Roster, b"")
}

pub(crate) fn nodes() -> Bytes {
    of_cluster(Space::Node, b"")
}

pub(crate) fn node(node: NodeId) -> Bytes {
    of_cluster(Space::Node, &node.to_be_bytes())
}

pub(crate) fn placements() -> Bytes {
    of_cluster(Space::Placement, b"")
}

pub(crate) fn placement(shard: ShardId) -> Bytes {
    of_cluster(Space::Placement, &shard.0.to_be_bytes())
}

pub(crate) fn join_tokens() -> Bytes {
    of_cluster(Space::JoinToken, b"")
}

pub(crate) fn join_token(secret: &[u8; 32]) -> Bytes {
    of_cluster(Space::JoinToken, secret)
}

pub(crate) fn level() -> Bytes {
    of_cluster(Space::Level, b"")
}

pub(crate) fn builds() -> Bytes {
    of_cluster(Space::Build, b"")
}

pub(crate) fn checkpoints() -> Bytes {
    of_cluster(Space::Checkpoint, b"")
}

pub(crate) fn checkpoint(node: NodeId, log: &str) -> Bytes {
    of_cluster(Space::Checkpoint, &[&node.to_be_bytes(), log.as_bytes()].concat())
}

pub(crate) fn turn() -> Bytes {
    of_cluster(Space::Turn, b"")
}

pub(crate) fn build(node: NodeId) -> Bytes {
    of_cluster(Space::Build, &node.to_be_bytes())
}

pub(crate) fn node_certificates() -> Bytes {
    of_cluster(Space::NodeCertificate, b"")
}

pub(crate) fn node_certificate(node: NodeId) -> Bytes {
    of_cluster(Space::NodeCertificate, &node.to_be_bytes())
}

/// Selects one kind of key for a walk over all apps of a shard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Walk {
    Conversations,
    IndexPages,
    Floors,
    Retentions,
    Preserved,
}

impl Walk {
    fn space(self) -> Space {
        match self {
            Self::Conversations => Space::Conversation,
            Self::IndexPages => Space::IndexPage,
            Self::Floors => Space::Floor,
            Self::Retentions => Space::Retention,
            Self::Preserved => Space::Preserved,
        }
    }

    /// The prefix of this kind of key, in the app of `key`.
    pub(crate) fn prefix(self, key: &[u8]) -> Option<Bytes> {
        let app = app_part(key)?;
        Some([app, &[self.space() as u8]].concat().into())
    }

    /// Returns true if `key` is of this kind.
    pub(crate) fn is_of(self, key: &[u8]) -> bool {
        app_part(key).and_then(|app| key.get(app.len())) == Some(&(self.space() as u8))
    }
}

/// The app in a key, including its length.
fn app_part(key: &[u8]) -> Option<&[u8]> {
    key.get(..1 + usize::from(*key.first()?))
}

/// A key behind all keys of the same app.
pub(crate) fn end_of_app(key: &[u8]) -> Option<Bytes> {
    Some([app_part(key)?, &[u8::MAX]].concat().into())
}

/// The app of a key. None for keys of the cluster.
pub(crate) fn app_of(key: &[u8]) -> Option<AppId> {
    AppId::new(std::str::from_utf8(app_part(key)?.get(1..)?).ok()?).ok()
}

/// The parts of a key, without app and space.
pub(crate) fn rest_of(key: &[u8]) -> Option<&[u8]> {
    key.get(app_part(key)?.len() + 1..)
}

/// Splits the first part from the others.
pub(crate) fn split_part(rest: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = rest.split_first()?;
    rest.split_at_checked(usize::from(*length))
}

/// The key spaces of used message ids, in key order.
pub(crate) const ID_SPACES: [u8; 2] = [OWN_IDS, ID_PAGES];

pub(crate) const ID_PAGES: u8 = Space::DedupePage as u8;

/// Ids with a record of their own.
pub(crate) const OWN_IDS: u8 = Space::Dedupe as u8;

/// Bytes of time in the key of a page of ids. The last one counts quarters of a second in a UUIDv7.
pub(crate) const ID_TIME: usize = 5;

/// The prefix of a conversation's ids in one of [`ID_SPACES`].
pub(crate) fn ids(app: &AppId, conversation: &ConversationId, space: u8) -> Bytes {
    let space = if space == Space::Dedupe as u8 { Space::Dedupe } else { Space::DedupePage };
    of_app(app, space, &[ConversationPart::new(conversation).get()], b"")
}

/// The author in the key of an id record. The key begins with `prefix`, followed by a time or an id.
pub(crate) fn author_of_ids<'a>(key: &'a [u8], prefix: &[u8], space: u8) -> Option<&'a str> {
    let prefix_length = if space == ID_PAGES { ID_TIME } else { 16 };
    std::str::from_utf8(key.get(prefix.len() + prefix_length..)?).ok()
}

/// `what` is an encoded [`crate::containment::Contained`].
pub(crate) fn containment(what: &[u8]) -> Bytes {
    of_cluster(Space::Containment, what)
}

pub(crate) fn containments() -> Bytes {
    of_cluster(Space::Containment, b"")
}

pub(crate) fn containment_count() -> Bytes {
    of_cluster(Space::ContainmentCount, b"")
}

pub(crate) fn floor(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::Floor, &[], ConversationPart::new(conversation).get())
}

pub(crate) fn retention(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::Retention, &[], ConversationPart::new(conversation).get())
}

pub(crate) fn id_window(app: &AppId) -> Bytes {
    of_cluster(Space::IdWindow, app.as_str().as_bytes())
}

pub(crate) fn app_retention(app: &AppId) -> Bytes {
    of_cluster(Space::AppRetention, app.as_str().as_bytes())
}

/// The annotations of a conversation's messages, in the order of their seqs.
pub(crate) fn annotations(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::Annotation, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn annotation(app: &AppId, conversation: &ConversationId, seq: u64) -> Bytes {
    of_app(app, Space::Annotation, &[ConversationPart::new(conversation).get()], &seq.to_be_bytes())
}

/// The seq in an annotation's key that begins with `prefix`.
pub(crate) fn parse_annotation(key: &[u8], prefix: &[u8]) -> Option<u64> {
    key.strip_prefix(prefix)?.try_into().ok().map(u64::from_be_bytes)
}

pub(crate) fn pins(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::Pins, &[], ConversationPart::new(conversation).get())
}

/// The members of all conversations of an app.
pub(crate) fn all_members(app: &AppId) -> Bytes {
    of_app(app, Space::Member, &[], b"")
}

/// The entries of all users' lists of an app.
pub(crate) fn all_list_entries(app: &AppId) -> Bytes {
    of_app(app, Space::ListEntry, &[], b"")
}

/// The conversation and user in a member's key that begins with `prefix`.
pub(crate) fn parse_member(key: &[u8], prefix: &[u8]) -> Option<(ConversationId, UserId)> {
    let (conversation, user) = split_part(key.strip_prefix(prefix)?)?;
    Some((conversation_of(conversation)?, UserId::new(std::str::from_utf8(user).ok()?).ok()?))
}

/// The user in a list entry's key that begins with `prefix`. The conversation is in the value.
pub(crate) fn parse_list_entry(key: &[u8], prefix: &[u8]) -> Option<UserId> {
    let (user, _) = split_part(key.strip_prefix(prefix)?)?;
    UserId::new(std::str::from_utf8(user).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::ids::GroupId;

    fn user(name: &str) -> UserId {
        UserId::new(name).unwrap()
    }

    #[test]
    fn every_key_begins_with_its_app_and_cluster_keys_with_none() {
        let a = AppId::new("a").unwrap();
        let b = AppId::new("ab").unwrap();
        assert!(account(&a, &user("x")).starts_with(&[1, b'a']));
        assert!(account(&b, &user("x")).starts_with(&[2, b'a', b'b']));
        assert!(outbox_item(1).starts_with(&[0]));
    }

    #[test]
    fn a_prefix_covers_its_own_things_and_no_neighbours() {
        let app = AppId::new("main").unwrap();
        let id = DeviceId::new("phone").unwrap();
        assert!(device(&app, &user("al"), &id).starts_with(&devices(&app, &user("al"))));
        assert!(!device(&app, &user("alice"), &id).starts_with(&devices(&app, &user("al"))));
        let short = ConversationId::private(user("a"), user("b"));
        let long = ConversationId::private(user("a"), user("bc"));
        assert!(!member(&app, &long, &user("a")).starts_with(&members(&app, &short)));
    }

    #[test]
    fn members_and_list_entries_are_read_back_from_their_keys() {
        let app = AppId::new("main").unwrap();
        for conversation in
            [ConversationId::private(user("a"), user("bc")), ConversationId::Group(GroupId(Uuid::from_u128(9)))]
        {
            let key = member(&app, &conversation, &user("bc"));
            assert_eq!(parse_member(&key, &all_members(&app)), Some((conversation.clone(), user("bc"))));
            let key = list_entry(&app, &user("bc"), &conversation);
            assert_eq!(parse_list_entry(&key, &all_list_entries(&app)), Some(user("bc")));
        }
    }

    #[test]
    fn conversations_sort_as_their_text_does() {
        let mut all: Vec<ConversationId> = [("a", "b"), ("a", "bc"), ("ab", "c"), ("b", "b")]
            .iter()
            .map(|(a, b)| ConversationId::private(user(a), user(b)))
            .chain([9, 1 << 120].map(|n| ConversationId::Group(GroupId(Uuid::from_u128(n)))))
            .collect();
        let mut by_text = all.clone();
        all.sort_by_key(|c| list_entry(&AppId::new("m").unwrap(), &user("u"), c));
        by_text.sort_by_key(ToString::to_string);
        assert_eq!(all, by_text);
    }

    #[test]
    fn a_conversation_is_read_back_from_a_key() {
        let app = AppId::new("main").unwrap();
        for c in [ConversationId::private(user("a"), user("bc")), ConversationId::Group(GroupId(Uuid::from_u128(7)))] {
            let key = conversation(&app, &c);
            assert_eq!((app_of(&key), rest_of(&key).and_then(conversation_of)), (Some(app.clone()), Some(c.clone())));
            let page = index_page(&app, &c, 3);
            let (part, last) = rest_of(&page).and_then(split_part).unwrap();
            assert_eq!((conversation_of(part), last), (Some(c), 3u64.to_be_bytes().as_slice()));
            assert!(Walk::IndexPages.is_of(&page) && !Walk::Floors.is_of(&page));
            assert!(page[..] < end_of_app(&page).unwrap()[..]);
        }
    }

    #[test]
    fn a_key_on_the_stack_has_room_for_the_longest_ids() {
        let long = |sign: &str| sign.repeat(crate::limits::ID_BYTES);
        let app = AppId::new(long("a")).unwrap();
        let pair = ConversationId::private(user(&long("b")), user(&long("c")));
        let key = dedupe_page(&app, &pair, &user(&long("b")), ClientMsgId(Uuid::max()));
        let prefix = ids(&app, &pair, ID_PAGES);
        assert_eq!(key[..], [&prefix[..], &[0xff; ID_TIME], long("b").as_bytes()].concat());
    }

    #[test]
    fn pages_hold_64_seqs_each() {
        assert_eq!((page_of(1), page_of(64), page_of(65)), ((0, 0), (0, 63), (1, 0)));
    }
}

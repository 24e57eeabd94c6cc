//! The levels from which `apply` decides or writes by a newer rule.
//!
//! The rules before them stay, although no node serves at those levels. The replicas of a stopped cluster stand at different
//! entries, and each applies the rest of its log when it starts. By today's rules they could reach different states, or
//! reject a command that was acknowledged. Each shard's log has the position at which its level rose.

/// The address of an archive remains valid for some time after the download, which may not have succeeded.
pub(crate) const COPIES_COME_AGAIN: u16 = 5;
/// A full page of ids remains while there are ids that are only found through it.
pub(crate) const IDS_OUTLIVE_OTHERS: u16 = 5;
/// A full list does not remove entries on its own. Conversations without recent activity leave it.
pub(crate) const LISTS_KEEP_THE_ACTIVE: u16 = 5;
/// The limit for a reaction is that of the longest emoji.
pub(crate) const LONGER_REACTIONS: u16 = 5;
/// Sending a message only marks messages as read that its author has certainly seen.
pub(crate) const READ_IS_SEEN: u16 = 5;
/// Apps' backends get events about accounts.
pub(crate) const ACCOUNT_EVENTS: u16 = 6;
/// The app itself can edit its messages in groups.
pub(crate) const APP_EDITS_IN_GROUPS: u16 = 6;
/// A new request for a copy of the user's data closes older ones whose copies were never fetched.
pub(crate) const COPIES_ARE_REPLACED: u16 = 6;
/// Events say whose account has changed, and users are found by name.
pub(crate) const DIRECTORY: u16 = 6;
/// A user without a valid invite learns nothing about a group that takes one.
pub(crate) const INVITES_COME_FIRST: u16 = 6;
/// An incident can turn out to be a false alarm at every stage, not only until it is contained.
pub(crate) const LATE_FALSE_ALARMS: u16 = 6;
/// Reactions that do not fit into the record of their message have further records.
pub(crate) const MORE_REACTIONS: u16 = 6;
/// A note to oneself can be recalled at any time. That is how a saved message is removed.
pub(crate) const NOTES_STAY_RECALLABLE: u16 = 6;
/// Members cannot refer to events from before their time, if the group hides those.
pub(crate) const ONLY_VISIBLE_EVENTS: u16 = 6;
/// The limit of a user's reports counts all conversations of the shard, and notes to oneself cannot be reported.
pub(crate) const REPORTS_BY_USER: u16 = 6;
/// Reviews have an index in the order of time.
pub(crate) const REVIEWS_IN_ORDER: u16 = 6;
/// The ids that an author creates within four seconds share a page, while it has room.
pub(crate) const WIDE_ID_PAGES: u16 = 6;
/// An edit can replace mentions, and all whom an answer is meant for follow its thread.
pub(crate) const ADDRESSEES: u16 = 7;
/// Operators decide which identities are one person, and credentials can be replaced.
pub(crate) const IDENTITIES: u16 = 7;
/// An import says who owns a group that came without an owner, which may be nobody.
pub(crate) const IMPORTS_NAME_OWNERS: u16 = 7;
/// Holds, erasures, audit logs and deferred work have the records that their promises need.
pub(crate) const PROMISES: u16 = 7;
/// Invites, and the places of visitors in live rooms, end with the access that they came from.
pub(crate) const ACCESS_ENDS: u16 = 8;
/// The app itself pins messages in groups.
pub(crate) const APP_PINS: u16 = 8;
/// A playbook can take "contained" back.
pub(crate) const CONTAINED_IS_CHECKED: u16 = 8;
/// Accounts are found by a hash of their mail address.
pub(crate) const ADDRESS_INDEX: u16 = 9;
/// Apps choose who adds guests and who sees mail addresses, and staff list users by name.
pub(crate) const COLLEAGUES: u16 = 9;
/// Grants name their makers and end with them, and an erasure's caller names the heirs of groups.
pub(crate) const GRANTS: u16 = 9;
/// A group is created with its settings and needs no owner, and its members can be allowed to pin.
pub(crate) const GROUP_SETUP: u16 = 9;
/// An archived conversation that leaves its list loses its item, and a full account still blocks.
pub(crate) const ITEMS_MAKE_ROOM: u16 = 9;
/// An import can hide earlier messages from a member who joined later.
pub(crate) const LATE_MEMBERS: u16 = 9;
/// A full list grows to [`crate::limits::LIST_CUT_ABOVE`] before it is cut.
pub(crate) const LISTS_HAVE_SLACK: u16 = 9;
/// A logout also ends the push registrations of the installations that the device has replaced.
pub(crate) const REINSTALLED_APPS: u16 = 9;
/// The open reports of an erased user stay, without the user and the reason.
pub(crate) const REPORTS_OUTLAST_REPORTERS: u16 = 9;
/// A profile can be changed in part, and backends learn of new accounts.
pub(crate) const ACCOUNT_SYNC: u16 = 10;
/// An account records since when it has its mail address.
pub(crate) const ADDRESS_TIMES: u16 = 10;
/// Apps have rules for contacts and for keeping messages, and backends make contacts.
pub(crate) const APP_RULES: u16 = 10;
/// Backends find groups by an attribute.
pub(crate) const ATTRIBUTE_INDEX: u16 = 10;
/// Events about a restricted message have its audience, which outlasts a recall.
pub(crate) const AUDIENCES: u16 = 10;
/// An accepted loss begins a new epoch.
pub(crate) const LOSS_EPOCHS: u16 = 10;
/// An edit under a legal hold records the files that it replaces.
pub(crate) const REPLACED_FILES_ARE_PRESERVED: u16 = 10;

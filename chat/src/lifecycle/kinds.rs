//! Kinds of data that share a [`Lifecycle`].

pub use super::AtRestore::{AsItWas, NotRestored, Renewed, Repeat};
pub use super::InBackup::{Absent, WithAuditLogs, WithFiles, WithShard};
pub use super::InCopy::{Impersonal, LeftOut, Part, Partly};
pub use super::InExport::{Carried, Lacks, Rebuilt};
pub use super::Lifecycle;
pub use super::OnErasure::{ByMemberKey, ByOwnRule, ByUserKey, ByUserPrefix, Stays, Unreadable};
pub use super::Remainder::{Content, Nothing, UserId};
pub use super::UnderHold::{Changes, Kept};

const END_LOGINS: &str = "deactivate again the users who were deactivated since the backup, and tell users that \
    passwords, logouts, blocks and bans are as they were then";
const REVOKE: &str =
    "revoke again the API keys, incoming webhooks and staff accounts that were revoked since the backup";
const REMOVE_MEMBERS: &str = "remove again the members, roles and invites that groups have lost since the backup";
const SYNCHRONIZE: &str =
    "let each directory (SCIM, LDAP) synchronize: people who were disabled since the backup can log in";
const CHECK_DEFERRED: &str = "look for scheduled messages and broadcasts that were withdrawn since the backup: \
    campanile deferred list";
const SECRET_VALUES: &str = "Passwords, codes and keys, which would let others in.";
const GROUP_TEXTS: &str = "names, announcements and attributes that the user gave to groups";

/// Counters and positions without a relation to a user.
pub const BOOKKEEPING: Lifecycle = Lifecycle {
    erasure: Stays,
    remains: Nothing,
    hold: Changes,
    copy: Impersonal,
    export: Rebuilt,
    backup: WithShard,
    restore: AsItWas,
};
pub const CLUSTER: Lifecycle = Lifecycle { restore: Renewed, ..BOOKKEEPING };
pub const LEDGER: Lifecycle = Lifecycle { export: Lacks("certificates of erasures"), restore: Renewed, ..BOOKKEEPING };
pub const APP_SETTINGS: Lifecycle = Lifecycle {
    export: Lacks("the app's settings, keys, policies, filters, webhooks and providers"),
    restore: Repeat(
        "repeat the changes of apps' settings, token keys, webhooks, filters and retention since the backup",
    ),
    ..BOOKKEEPING
};
pub const RETENTION: Lifecycle = Lifecycle { remains: UserId, ..APP_SETTINGS };
pub const APP_KEYS: Lifecycle = Lifecycle { restore: Repeat(REVOKE), ..APP_SETTINGS };
pub const INVITATIONS: Lifecycle =
    Lifecycle { export: Lacks("invitations"), restore: Repeat("reissue invitations: all are invalid"), ..BOOKKEEPING };
pub const STAFF: Lifecycle = Lifecycle { export: Lacks("staff accounts"), restore: Repeat(REVOKE), ..BOOKKEEPING };
pub const STAFF_LINKS: Lifecycle =
    Lifecycle { remains: UserId, copy: LeftOut("A staff account of the same person."), ..STAFF };
pub const CASES: Lifecycle = Lifecycle {
    remains: Content("records of incidents, restrictions and disclosures that concern the user, if there are any"),
    copy: LeftOut("Records of security incidents, restrictions and disclosures, if there are any."),
    export: Lacks("incidents, restrictions, legal holds and disclosures"),
    ..BOOKKEEPING
};
pub const PRESERVED: Lifecycle = Lifecycle { erasure: Unreadable, remains: Nothing, hold: Kept, ..CASES };
pub const CONTAINMENTS: Lifecycle = Lifecycle {
    restore: Repeat(
        "place again the legal holds and blocks that were placed since the backup: campanile security blocks",
    ),
    ..CASES
};
/// Changes on their way to another shard, or to the app's backend.
pub const IN_TRANSIT: Lifecycle = Lifecycle {
    remains: UserId,
    copy: LeftOut("Notices of changes for the app's backend, which are kept for four days."),
    ..BOOKKEEPING
};

/// Indexes and counters of one user's records.
pub const USER_INDEX: Lifecycle = BOOKKEEPING.erased(ByUserKey);
pub const ACCOUNT: Lifecycle =
    Lifecycle { copy: Part("profile"), export: Carried, restore: Repeat(END_LOGINS), ..USER_INDEX };
pub const CREDENTIALS: Lifecycle = Lifecycle {
    copy: Partly { part: "profile", left_out: SECRET_VALUES },
    export: Lacks("passwords and second factors"),
    ..ACCOUNT
};
pub const SECRETS: Lifecycle = Lifecycle { copy: LeftOut(SECRET_VALUES), ..CREDENTIALS };
pub const PREFERENCES: Lifecycle = Lifecycle {
    copy: Part("profile"),
    export: Lacks("presence, privacy settings, and marks for staff and bots"),
    restore: Repeat("limit again the accounts that were limited since the backup: campanile user kind"),
    ..USER_INDEX
};
pub const DEVICES: Lifecycle =
    Lifecycle { erasure: ByUserPrefix, copy: Part("devices"), export: Lacks("devices and their logins"), ..ACCOUNT };
pub const PUSH: Lifecycle = Lifecycle { copy: Partly { part: "devices", left_out: SECRET_VALUES }, ..DEVICES };
pub const LOGIN_QUESTIONS: Lifecycle = Lifecycle { copy: LeftOut("Questions about unusual logins."), ..DEVICES };
pub const LISTS: Lifecycle =
    Lifecycle { erasure: ByUserPrefix, remains: UserId, copy: Part("groups"), restore: Renewed, ..BOOKKEEPING };
/// The profile is one of these items. Others have items about the user.
pub const USER_ITEMS: Lifecycle = Lifecycle {
    erasure: ByUserPrefix,
    remains: UserId,
    copy: Part("contacts"),
    export: Lacks("contacts, blocks, drafts, folders and mutes"),
    ..ACCOUNT
};
pub const USER_PICTURES: Lifecycle = Lifecycle { restore: AsItWas, ..ACCOUNT };
pub const GROUP_PICTURES: Lifecycle = Lifecycle { erasure: ByOwnRule, copy: Part("groups"), ..USER_PICTURES };
pub const PAIRS: Lifecycle = USER_ITEMS.erased(ByOwnRule);
pub const CONSENTS: Lifecycle = Lifecycle {
    erasure: ByUserPrefix,
    copy: Part("consents"),
    export: Lacks("consents and data protection requests"),
    restore: Repeat(
        "mark children and restrict processing again, and repeat the withdrawals of consent since the last backup \
         run, and the erasures that had not ended",
    ),
    ..BOOKKEEPING
};
pub const REQUESTS: Lifecycle = Lifecycle { copy: Part("requests"), ..CONSENTS };
pub const DIRECTORY_GROUPS: Lifecycle =
    Lifecycle { export: Lacks("links to directories"), restore: Repeat(SYNCHRONIZE), ..BOOKKEEPING };
pub const DIRECTORY_PEOPLE: Lifecycle = Lifecycle { erasure: ByOwnRule, copy: Part("profile"), ..DIRECTORY_GROUPS };
pub const LATER: Lifecycle = Lifecycle {
    erasure: ByUserPrefix,
    copy: Part("messages"),
    export: Lacks("scheduled messages, reminders and unfinished broadcasts"),
    restore: Repeat(CHECK_DEFERRED),
    ..BOOKKEEPING
};
pub const BROADCASTS: Lifecycle = Lifecycle { erasure: Stays, remains: UserId, copy: Impersonal, ..LATER };

pub const GROUPS: Lifecycle =
    Lifecycle { remains: Content(GROUP_TEXTS), hold: Kept, copy: Part("groups"), export: Carried, ..BOOKKEEPING };
pub const MEMBERS: Lifecycle = Lifecycle {
    erasure: ByOwnRule,
    remains: UserId,
    hold: Changes,
    export: Lacks("read positions, followed threads, and deletions for oneself"),
    restore: Repeat(REMOVE_MEMBERS),
    ..GROUPS
};
pub const LIVE_ROOMS: Lifecycle = Lifecycle {
    export: Lacks("that a group is live, and the members who only wrote in it then"),
    restore: Repeat("end again the live rooms that were ended since the backup"),
    ..BOOKKEEPING
};
pub const LIVE_WRITERS: Lifecycle = Lifecycle { erasure: ByMemberKey, export: LIVE_ROOMS.export, ..MEMBERS };
pub const READING: Lifecycle = Lifecycle {
    erasure: ByMemberKey,
    copy: LeftOut("Marks for mentions, for hidden read receipts, and for deletions on one side."),
    ..MEMBERS
};
/// An erasure does not find the groups that the user never was a member of.
pub const MODERATION: Lifecycle = Lifecycle {
    erasure: ByMemberKey,
    remains: UserId,
    copy: LeftOut("Groups' lists of bans, mutes, invites and requests to join."),
    export: Lacks("invites, requests to join, and mutes of former members"),
    restore: Repeat(REMOVE_MEMBERS),
    ..BOOKKEEPING
};
pub const BANS: Lifecycle = Lifecycle { export: Carried, restore: Repeat(END_LOGINS), ..MODERATION };
pub const REVIEWS: Lifecycle = Lifecycle {
    erasure: ByOwnRule,
    remains: UserId,
    copy: LeftOut("Messages that wait for a moderator, and the reports of others."),
    export: Lacks("reports, and messages that wait for a moderator"),
    ..BOOKKEEPING
};
pub const REPORTS: Lifecycle = Lifecycle { copy: Part("messages"), ..REVIEWS };
/// Sealed with the author's key, and removed with the report.
pub const REPORTED_MESSAGES: Lifecycle = REVIEWS.erased(Unreadable).preserved();

/// The key of a private conversation has both users.
pub const MESSAGE_INDEX: Lifecycle = Lifecycle { remains: UserId, hold: Kept, ..BOOKKEEPING };
pub const MESSAGE_TRACES: Lifecycle = Lifecycle { hold: Changes, ..MESSAGE_INDEX };
pub const ANNOTATIONS: Lifecycle = Lifecycle {
    remains: Content("the user's reactions and counted votes, which are stored with the messages of others"),
    copy: Part("messages"),
    export: Carried,
    ..MESSAGE_INDEX
};
pub const EVENTS: Lifecycle = Lifecycle {
    remains: Content("events in conversations, such as joins, reactions and changes of groups"),
    export: Lacks("events such as joins"),
    ..ANNOTATIONS
};
pub const VOTES: Lifecycle = Lifecycle {
    erasure: ByOwnRule,
    copy: Partly { part: "messages", left_out: "Choices in secret polls, which only the poll shows to the voter." },
    export: Lacks("the voters of secret polls"),
    ..MESSAGE_TRACES
};
pub const CALLS: Lifecycle = Lifecycle {
    remains: Content("the times and lengths of calls, which are also the history of the other user"),
    export: Lacks("calls, except for a line of text for each"),
    ..ANNOTATIONS
};
/// The bodies in the log.
pub const MESSAGES: Lifecycle = Lifecycle {
    erasure: Unreadable,
    remains: Content("messages that others or the app wrote to the user, with their quotations"),
    copy: Part("messages"),
    export: Lacks(
        "earlier versions of messages, messages that expire after reading, and the targets of saved messages",
    ),
    restore: Repeat("recall again the messages that were recalled since the backup"),
    ..MESSAGE_INDEX
};
pub const FILES: Lifecycle = Lifecycle {
    erasure: ByOwnRule,
    copy: Partly { part: "messages", left_out: "Previews of pictures, and files that no message shows now." },
    export: Lacks("files of scheduled messages and of earlier versions"),
    backup: WithFiles,
    restore: AsItWas,
    ..MESSAGES
};

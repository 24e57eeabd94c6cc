//! All limits of Campanile with their units. The assertions at the end keep them consistent. `hello` announces those
//! that clients need. Long because there are so many.

/// Bytes of an app, user or device id.
pub const ID_BYTES: usize = 64;
/// Bytes of a group's or device's display name.
pub const NAME_BYTES: usize = 128;
/// Bytes of a message text.
pub const TEXT_BYTES: usize = 16 * 1024;
/// Bytes of a body that is not a text, as JSON.
pub const BODY_BYTES: usize = 32 * 1024;
/// Bytes of a message's metadata as JSON, and its levels.
pub const METADATA_BYTES: usize = 2 * 1024;
pub const METADATA_DEPTH: usize = 16;
/// Messages in one merged body.
pub const MERGED_ITEMS: usize = 100;
/// Maximum size of a file in bytes: the default of an app, and the highest value that can be set.
pub const FILE_BYTES: u64 = 100 * 1024 * 1024;
pub const FILE_BYTES_MAX: u64 = 16 * 1024 * 1024 * 1024;
/// Total bytes of a user's files, unless the app has another setting.
pub const USER_FILES_BYTES: u64 = 10 * 1024 * 1024 * 1024;
/// A smaller file counts as this many bytes towards the limits of its user and its app, because it takes inodes, too.
pub const FILE_COUNTED_BYTES_MIN: u64 = 64 * 1024;
/// Uploads of one user that no message has yet. An app's backend has no such limit.
pub const USER_UNNAMED_FILES: usize = 100;
/// Files of one message, including thumbnails.
pub const MESSAGE_FILES: usize = 60;
/// Bytes of a file's name, of its preview, and of its address.
pub const FILE_NAME_BYTES: usize = 255;
pub const FILE_PREVIEW_BYTES: usize = 256;
pub const FILE_ADDRESS_BYTES: usize = 640;
/// Bytes of a file part. Each part is sealed separately.
pub const FILE_PART_BYTES: usize = 64 * 1024;
/// The minimum validity of a file's address, which is valid for at most twice as long; and the time after which an
/// uploaded file is deleted if no message has it. In milliseconds.
pub const FILE_ADDRESS_MS: u64 = 10 * 60 * 1_000;
/// The greatest age of the state by which a node allows a download, in milliseconds.
pub const FILE_RIGHTS_AGE_MS: u64 = 5_000;
pub const FILE_UNNAMED_MS: u64 = 24 * 3_600 * 1_000;
/// Copies of a file, if the cluster has enough nodes.
pub const FILE_COPIES: usize = 2;
/// References by messages that are stored in the file's own record; further ones go to a separate list. And references
/// that a node caches, to detect repetitions without reading that list.
pub const FILE_NAMES_INLINE: usize = 32;
pub const FILE_NAMES_CACHED: usize = 200_000;
/// Bytes of one page of that list; and files in one response when nodes compare their files.
pub const FILE_NAMES_PAGE_BYTES: usize = 1024 * 1024;
pub const FILES_PAGE: usize = 20_000;
/// An upload or download without progress is cancelled after this time, in milliseconds.
pub const FILE_STALL_MS: u64 = 30_000;
/// File parts that a node processes at once.
pub const FILE_PARTS_AT_ONCE: usize = 4;
/// Users mentioned by one message.
pub const MENTION_USERS: usize = 50;
/// In groups with more members than this, only the owner and admins may mention all members.
pub const MENTION_ALL_MEMBERS: u64 = 100;
/// The time after sending in which a message can be edited, and recalled by its author, in milliseconds.
pub const EDIT_WINDOW_MS: u64 = 24 * 3_600 * 1_000;
pub const RECALL_WINDOW_MS: u64 = 48 * 3_600 * 1_000;
/// Edits of one message.
pub const EDITS: usize = 20;
/// Bytes of a reaction. The longest emoji, two people with skin tones who kiss, has 35 bytes.
pub const REACTION_BYTES: usize = 64;
/// The limit for reactions before feature level 5.
pub const REACTION_BYTES_ONCE: usize = 32;
/// Different reactions to one message, and the reactions of all users that its own record holds. Before feature level 6
/// it can have no more.
pub const REACTION_KINDS: usize = 20;
pub const REACTIONS: usize = 500;
/// Users that are listed with each reaction to a message.
pub const REACTION_USERS_SHOWN: usize = 5;
/// Records for further users who react to a message, and the users in each.
pub const REACTOR_PAGES: u8 = 64;
pub const REACTOR_PAGE_USERS: usize = 800;
/// Threads that a user follows in one conversation, and in all conversations of one list.
pub const FOLLOWED_THREADS: usize = 200;
pub const LISTED_THREADS: usize = 2_000;
/// Threads in one page of that list.
pub const THREADS_PAGE: usize = 50;
/// Events among which unread messages are counted, in a thread or in the main stream beside threads.
pub const THREAD_UNREAD_EVENTS: usize = 2_000;
/// Pinned messages of one conversation.
pub const PINS: usize = 20;
/// Bytes of one client frame, after reassembly.
pub const FRAME_BYTES: usize = 64 * 1024;
/// Fragments of one client frame.
pub const FRAME_FRAGMENTS: usize = 64;
/// Nesting depth of a client frame's JSON.
pub const FRAME_DEPTH: usize = 32;
/// Levels of a message's body from a backend or an import. serde_json reads 127, and a response adds its own.
pub const BODY_DEPTH: usize = 120;
/// Malformed frames that close a connection.
pub const BAD_FRAMES: u32 = 8;
/// Time from connecting to a successful login, in milliseconds.
pub const LOGIN_TIMEOUT_MS: u64 = 5_000;
/// Interval of the server's WebSocket pings, in milliseconds.
pub const HEARTBEAT_MS: u64 = 20_000;
/// A connection without traffic for this long is considered dead, in milliseconds.
pub const HEARTBEAT_TIMEOUT_MS: u64 = 45_000;
/// Unanswered requests of one connection.
pub const SESSION_IN_FLIGHT: usize = 64;
/// Bytes of a password.
pub const PASSWORD_BYTES_MIN: usize = 8;
pub const PASSWORD_BYTES_MAX: usize = 256;
/// Bytes of the secret with which a device stays logged in.
pub const STAY_SECRET_BYTES: usize = 64;
/// Time without use after which a device is no longer logged in by its secret, in milliseconds (90 days).
pub const STAY_MS: u64 = 90 * 24 * 3_600 * 1_000;
/// Time in which a user must replace the first password, in milliseconds (a week).
pub const FIRST_PASSWORD_MS: u64 = 7 * 24 * 3_600 * 1_000;
/// Time for which the link for a forgotten password works, and the least time between two for one account, in milliseconds.
pub const RESET_LINK_MS: u64 = 30 * 60 * 1_000;
pub const RESET_LINK_PAUSE_MS: u64 = 2 * 60 * 1_000;
/// Such links for one account in 24 hours, and requests for them that a node works on at once.
pub const RESET_LINKS_PER_DAY: usize = 5;
pub const RESET_LINKS_AT_ONCE: usize = 64;
/// Wrong one-time codes in a row that lock an account's codes. The first lock and the longest one, in milliseconds.
pub const FACTOR_TRIES: u32 = 5;
pub const FACTOR_LOCK_MS: u64 = 30_000;
pub const FACTOR_LOCK_MS_MAX: u64 = 24 * 3_600 * 1_000;
/// Time for which a proof of the second factor allows changes of it, and a passkey's challenge lasts, in milliseconds.
pub const FACTOR_FRESH_MS: u64 = 10 * 60 * 1_000;
/// Time for which a staff token works after a proof of the second factor, in milliseconds.
pub const FACTOR_STAFF_MS: u64 = 12 * 3_600 * 1_000;
/// Characters of a code that are read.
pub const FACTOR_CODE_CHARS: usize = 64;
/// Recovery codes and passkeys of one account.
pub const RECOVERY_CODES: usize = 10;
pub const PASSKEYS: usize = 10;
/// Bytes of a passkey's id in base64url (WebAuthn allows 1,023 before encoding), and of its public key.
pub const PASSKEY_ID_BYTES: usize = 1_364;
pub const PASSKEY_KEY_BYTES: usize = 1_100;
/// Questions about unusual acts that are stored for one user. Older ones are deleted.
pub const LOGIN_QUESTIONS: usize = 16;
/// Bytes of a text to find users by, and the users in one answer.
pub const FIND_TEXT_BYTES: usize = 256;
pub const FIND_PEOPLE: usize = 50;
/// Users whose names a node keeps in memory for searches, about 200 bytes each. Larger apps find users by id alone.
pub const FIND_USERS: u64 = 1_000_000;
/// Users from contacts and conversations that a search reads first. It checks further matches against the groups one by one.
pub const FIND_KNOWN: usize = 5_000;
/// Bytes of a text to find messages by.
pub const SEARCH_TEXT_BYTES: usize = 256;
/// Messages in one page of a search: the default and the maximum.
pub const SEARCH_HITS: usize = 20;
pub const SEARCH_HITS_MAX: usize = 50;
/// Marked parts of one message that was found.
pub const SEARCH_MARKS: usize = 32;
/// Conversations of a user that are searched at once, besides those in the user's list.
pub const SEARCH_CONVERSATIONS: usize = 10_000;
/// The time for which a node reads messages for one request, in milliseconds. Then it answers with a cursor.
pub const SEARCH_WORK_MS: u64 = 300;
/// Searches that run or wait on a node: for each of its threads that search, and of one user.
pub const SEARCHES_PER_THREAD: usize = 32;
pub const SEARCHES_PER_USER: usize = 4;
/// Searches of one user on one node per second. The burst is twice that.
pub const SEARCHES_PER_S: u32 = 20;
/// Signatures of messages that no search has used for this time leave the memory, in milliseconds (a week).
pub const SEARCH_KEPT_MS: u64 = 7 * 24 * 3_600 * 1_000;
/// Groups in one answer to a search.
pub const FIND_GROUPS: usize = 50;
/// Groups of one app in one shard that users can find by name.
pub const FINDABLE_GROUPS: usize = 10_000;
/// Groups whose names a node keeps in memory for searches, about 150 bytes each.
pub const FIND_GROUP_NAMES: usize = 500_000;
/// Bytes of an app-signed token.
pub const TOKEN_BYTES: usize = 4 * 1024;
/// Bytes of an app's public key (PEM).
pub const PUBLIC_KEY_BYTES: usize = 4 * 1024;
/// Maximum lifetime of an app-signed token, and the time that it is valid after its end, in seconds.
pub const TOKEN_LIFETIME_S: u64 = 24 * 3_600;
pub const TOKEN_LEEWAY_S: u64 = 60;
/// Tolerance for tokens of a server whose clock is ahead, and the time until a client tries again with a token that is
/// from later than that, in seconds.
pub const TOKEN_AHEAD_S: u64 = 5 * 60;
pub const TOKEN_RETRY_S: u64 = 30;
/// OpenID Connect providers of one app or of the staff, and bytes of all settings of one.
pub const PROVIDERS: usize = 8;
pub const PROVIDER_BYTES: usize = 12 * 1024;
/// Time for a call to a provider or for a key set, in milliseconds, and bytes of the answer.
pub const PROVIDER_DEADLINE_MS: u64 = 5_000;
pub const PROVIDER_ANSWER_BYTES: usize = 256 * 1024;
/// Time after which a key set is fetched again, and the shortest time between two fetches of it, in milliseconds.
pub const KEY_SET_AGE_MS: u64 = 5 * 60 * 1_000;
pub const KEY_SET_INTERVAL_MS: u64 = 1_000;
/// Keys of a key set that are used.
pub const KEY_SET_KEYS: usize = 32;
/// Time for logging in at a provider, and the lifetime of the ticket that results from it, in milliseconds.
pub const PROVIDER_VISIT_MS: u64 = 30 * 60 * 1_000;
pub const TICKET_MS: u64 = 5 * 60 * 1_000;
/// Bytes of such a ticket, and of the address to which the browser returns with it.
pub const TICKET_BYTES: usize = 2 * 1024;
pub const RETURN_ADDRESS_BYTES: usize = 512;
/// Logins of one staff account through a provider, and the lifetime of each, in milliseconds (12 hours).
pub const PROVIDER_STAFF_LOGINS: usize = 16;
pub const PROVIDER_STAFF_LOGIN_MS: u64 = 12 * 3_600 * 1_000;
/// LDAP: servers of one directory, and bytes of its settings.
pub const LDAP_SERVERS: usize = 3;
pub const LDAP_SETTINGS_BYTES: usize = 20 * 1024;
/// LDAP: the time for a connection, for an answer, and for all requests of a login, in milliseconds.
pub const LDAP_CONNECT_MS: u64 = 2_500;
pub const LDAP_ANSWER_MS: u64 = 5_000;
pub const LDAP_LOGIN_MS: u64 = 8_000;
/// LDAP: bytes of an answer, and groups that are read of one person.
pub const LDAP_ANSWER_BYTES: usize = 512 * 1024;
pub const LDAP_GROUPS: u32 = 500;
/// LDAP: logins on one node that wait for directories, and attempts a minute at one name of the staff.
pub const LDAP_LOGINS: usize = 128;
pub const LDAP_STAFF_TRIES_PER_MINUTE: u32 = 5;
/// LDAP: the interval at which a directory is asked who is disabled, in milliseconds, and people in one such search.
pub const LDAP_SYNC_MS: u64 = 15_000;
pub const LDAP_PEOPLE_PER_SEARCH: u32 = 100;
/// LDAP: people whose names and groups are read in one interval.
pub const LDAP_PEOPLE_PER_ROUND: usize = 100;
/// LDAP: if more people than these are missing at once, and they are more than half, an operator has to confirm it.
pub const LDAP_MISSING_PEOPLE: usize = 5;
/// Bytes of a user agent in the security log, after escaping.
pub const USER_AGENT_BYTES: usize = 512;
/// Bytes of the subject of an administrative action in the security log, after escaping.
pub const ACT_SUBJECT_BYTES: usize = 512;

/// Apps of one cluster.
pub const APPS: usize = 256;
/// Public keys of one app's tokens, and keys of its backend.
pub const TOKEN_KEYS: usize = 8;
/// Disclosures that are open or wait for approval.
pub const DISCLOSURES_OPEN: usize = 64;
/// Copies made for one disclosure.
pub const DISCLOSED_COPIES: usize = 32;
/// The time in which copies may be made for a disclosure, and the time for its approval, in milliseconds.
pub const DISCLOSURE_MS_MAX: u64 = 8 * 3_600_000;
pub const DISCLOSURE_AGREE_MS: u64 = 72 * 3_600_000;
/// Disclosures in one response.
pub const DISCLOSURES_SHOWN: usize = 1_000;
/// Clients registered for one app, bytes of one entry, and API keys of one app.
pub const APP_CLIENTS: usize = 32;
pub const APP_CLIENT_BYTES: usize = 256;
pub const API_KEYS: usize = 32;
/// Maximum lifetime of an API key with an expiry date, in milliseconds (ten years).
pub const API_KEY_LIFETIME_MS: u64 = 10 * 365 * 24 * 3_600 * 1_000;
/// Settings of an app in one change.
pub const APP_CHANGES: usize = 16;
/// Users and groups of one app.
pub const APP_USERS: u64 = 100_000_000;
pub const APP_GROUPS: u64 = 10_000_000;
/// Users in one import or list request of an app's backend.
pub const API_USERS: usize = 100;
/// Groups or conversations in one list request of an app's backend.
pub const API_GROUPS: usize = 100;
/// Bytes of the body of a request to the server API.
pub const API_BODY_BYTES: usize = 128 * 1024;
/// Requests per second of one API key on one node, and its burst size, with the default of `[rates] requests_per_api_key`.
pub const API_REQUESTS_PER_S: u32 = 200;
pub const API_BURST: u32 = 400;
/// Deadline for an import of users, in milliseconds. It is shorter than the timeouts of proxies.
pub const IMPORT_TIMEOUT_MS: u64 = 55_000;
/// Concurrent requests to the server API on one node, and concurrent request bodies being read.
pub const API_AT_ONCE: usize = 256;
pub const API_BODIES_AT_ONCE: usize = 512;
/// Requests that wait for events on one node: of all apps, and of one app.
pub const API_WAITING: usize = 4_096;
pub const API_WAITING_PER_APP: usize = 256;
/// The shortest time between two requests of a node to the leader about unknown keys and tokens, in milliseconds.
pub const UNKNOWN_KEY_INTERVAL_MS: u64 = 20;
/// Bytes of the body of an unauthenticated request, and the time to receive the body of any request, in milliseconds.
pub const LOGIN_BODY_BYTES: usize = 16 * 1024;
pub const BODY_TIMEOUT_MS: u64 = 10_000;
/// Unauthenticated connections of one address, to the client listener and to the admin listener. From a quarter of
/// these on, connections are not kept alive.
pub const GUESTS_PER_ADDRESS: usize = 1_024;
pub const ADMIN_GUESTS_PER_ADDRESS: usize = 32;
/// Time limit for a TLS handshake, in milliseconds, and handshakes at once on one thread. One address cannot hold all.
pub const TLS_HANDSHAKE_MS: u64 = 10_000;
pub const TLS_HANDSHAKES: usize = 2 * GUESTS_PER_ADDRESS;

/// Members of one group, and of one community or channel.
pub const GROUP_MEMBERS: usize = 10_000;
pub const COMMUNITY_MEMBERS: usize = 100_000;
/// Admins of one group, its owner included.
pub const GROUP_ADMINS: usize = 50;
/// Sets of permissions of one group, and members of one set.
pub const PERMISSION_SETS: usize = 16;
pub const PERMITTED_USERS: usize = 50;
/// Roles mentioned by one message.
pub const MENTION_ROLES: usize = 4;
/// Bytes of a group's announcement.
pub const ANNOUNCEMENT_BYTES: usize = 4 * 1024;
/// Attributes of one group, and bytes of a key and of a value.
pub const ATTRIBUTES: usize = 16;
pub const ATTRIBUTE_KEY_BYTES: usize = 32;
pub const ATTRIBUTE_VALUE_BYTES: usize = 512;
/// The longest interval between two messages of a member in slow mode, in milliseconds.
pub const SLOW_MODE_MS_MAX: u64 = 24 * 3_600 * 1_000;
/// The longest temporary mute or ban, in milliseconds (ten years).
pub const SENTENCE_MS_MAX: u64 = 10 * 365 * 24 * 3_600 * 1_000;
/// Banned users, pending join requests and valid invites of one group.
pub const GROUP_BANS: usize = 1_000;
pub const GROUP_REQUESTS: usize = 500;
pub const GROUP_INVITES: usize = 50;
/// Bytes of an invite's code. The minimum is long enough not to be guessed.
pub const INVITE_CODE_BYTES_MIN: usize = 22;
pub const INVITE_CODE_BYTES_MAX: usize = 64;
/// Maximum lifetime of an invite, in milliseconds (a year).
pub const INVITE_LIFE_MS_MAX: u64 = 365 * 24 * 3_600 * 1_000;
/// Bytes of the text of a join request.
pub const REQUEST_TEXT_BYTES: usize = 512;
/// Users in one `create_group` or `invite` request.
pub const INVITE_USERS: usize = 500;
/// Conversations that a user's list keeps, and conversations in a client's `resume` request.
pub const USER_CONVERSATIONS: usize = 2_000;
/// A list that grows beyond this is cut to [`USER_CONVERSATIONS`], because choosing what leaves reads all of it.
pub const LIST_CUT_ABOVE: usize = 2_200;
/// Conversations that one `recent_conversations` request names.
pub const ROWS_AT_ONCE: usize = 50;
/// In a group with at most this many members, a row of the list names the others.
pub const ROW_MEMBERS: u64 = 5;
/// Conversations that clients get while the user's list is temporarily longer: the ones that were added last.
pub const LISTED_AT_ONCE: usize = 2_500;
/// A session that follows this many conversations does not add one because its client opened it.
pub const SESSION_CONVERSATIONS: usize = 10_000;
/// Members of one conversation that is not in their full lists.
pub const UNLISTED: usize = 500;
/// A repeated login of a device is not stored within this time, in milliseconds. The list of devices may be this old.
pub const DEVICE_SEEN_MS: u64 = 10 * 60 * 1_000;
/// Items of one user: contacts, blocked users, marks on conversations, and recently removed items.
pub const USER_ITEMS: usize = 10_000;
/// Folders of one user.
pub const FOLDERS: usize = 50;
/// Items in one page of changes, and bytes of them.
pub const ITEMS_PAGE: usize = 200;
/// Fields of a profile, with the limits of a group's attributes; and bytes of the avatar's address.
pub const PROFILE_FIELDS: usize = 16;
pub const PROFILE_AVATAR_BYTES: usize = 512;
/// Bytes and pixels of the picture of a user or a group. Encoded and sealed, it still fits into one log entry.
pub const PICTURE_BYTES: usize = 24 * 1024;
pub const PICTURE_PIXELS: u64 = 512 * 512;
/// Bytes of such a picture as a `data:` URL.
pub const PICTURE_URL_BYTES: usize = PICTURE_BYTES / 3 * 4 + 32;
/// Such pictures that a user can upload in a minute, on each node.
pub const PICTURES_PER_MINUTE: u32 = 10;
/// Users in one `profiles` request.
pub const PROFILES: usize = 100;
/// Checks per request of whether a user whose profile is requested shares a group with the caller.
pub const STRANGER_LOOKS: usize = 2_000;
/// Tags of one contact.
pub const CONTACT_TAGS: usize = 16;
/// Bytes of a draft message.
pub const DRAFT_BYTES: usize = 4 * 1024;
/// Bytes that sealing adds to a text before it is encoded as base64: format, key id, nonce and tag.
pub const TEXT_SEAL_BYTES: usize = 1 + 4 + 24 + 16;
/// Mentions stored for one member, and for all members of a conversation. Older ones no longer count.
pub const MENTIONS_KEPT: usize = 100;
/// Recipients of a message that only some members can read.
pub const TARGET_USERS: usize = 50;
/// Minimum and maximum lifetime of an expiring message, in milliseconds (a second, a year).
pub const EXPIRY_MS_MIN: u64 = 1_000;
pub const EXPIRY_MS_MAX: u64 = 365 * 24 * 3_600 * 1_000;
/// Unread messages of one private conversation that expire when they are read.
pub const BURNING: usize = 200;
/// Expired messages that are removed in one step.
pub const EXPIRE_AT_ONCE: usize = 128;
/// Bytes of a poll's question and of one option, and the options of a poll.
pub const POLL_QUESTION_BYTES: usize = 1_024;
pub const POLL_OPTION_BYTES: usize = 256;
pub const POLL_OPTIONS: usize = 20;
/// Members of a group in which all members receive a poll's counts after every vote.
pub const POLL_LIVE_MEMBERS: u64 = 100;
/// Polls that are ended or cleared in one step, and votes of a removed poll that one command deletes.
pub const POLLS_DUE_AT_ONCE: usize = 16;
pub const BALLOTS_AT_ONCE: usize = 512;
/// Ranges of one conversation that one member has deleted for themselves.
pub const DELETED_RANGES: usize = 500;
/// Members of a group in which all members receive the read and delivery receipts of the others.
pub const RECEIPT_GROUP_MEMBERS: u64 = 100;
/// Members of a conversation whose messages have a list of readers.
pub const READERS_MEMBERS: u64 = 10_000;
/// Devices remembered for one user.
pub const USER_DEVICES: usize = 32;
/// Devices that one user keeps logged out. At the limit, the one that was logged out first can log in again.
pub const LOGGED_OUT_DEVICES: usize = 128;
/// Sessions of one user on one node.
pub const USER_SESSIONS: usize = 16;
/// The same for accounts of staff and bots. Several people or machines may share one.
pub const STAFF_SESSIONS: usize = 256;
/// Conversation actors of one node: this many, or so many for each connection that it may have, if that is more.
pub const NODE_GROUPS: usize = 100_000;
pub const NODE_GROUPS_PER_CONNECTION: usize = 2;
/// Events in one page of history.
pub const HISTORY_PAGE: usize = 200;
/// Bytes of events in one page of history. The page must fit into a frame that the client accepts.
pub const HISTORY_PAGE_BYTES: usize = 512 * 1024;
/// Entries in one page of the conversation or member list.
pub const LIST_PAGE: usize = 500;
/// Conversations for which `resumed` includes the data of a chat list.
pub const RESUMED_ITEMS: usize = 50;
/// Bytes of a frame from server to client; history pages are the largest.
pub const SERVER_FRAME_BYTES: usize = 1024 * 1024;
/// The minimum time for which a `client_msg_id` is remembered, in milliseconds (7 days). It is remembered as long as
/// its message exists, and for this time after retention deleted the message.
pub const DEDUPE_WINDOW_MS: u64 = 7 * 24 * 3_600 * 1_000;
/// The lowest value of that time which an operator can set for an app, in milliseconds (5 minutes). Clients that
/// reconnect later and resend a deleted message create a duplicate.
pub const DEDUPE_WINDOW_MS_MIN: u64 = 5 * 60 * 1_000;

/// Users whose presence one session subscribes to, and users in one request.
pub const PRESENCE_SUBSCRIPTIONS: usize = 500;
pub const PRESENCE_USERS: usize = 100;
/// A user who reconnects within this time does not appear offline to others, in milliseconds.
pub const PRESENCE_FADE_MS: u64 = 5_000;
/// Sessions of an unreachable node count as online for this time, in milliseconds.
pub const PRESENCE_LOST_MS: u64 = 5_000;
/// A node reports changes of one user's presence at most once in this time, in milliseconds.
pub const PRESENCE_REPORT_MS: u64 = 1_000;
/// A presence query between nodes is repeated if it has no response within this time, in milliseconds.
pub const PRESENCE_AGAIN_MS: u64 = 1_000;
/// The time that the response to a subscription waits for users whose presence is still unknown, in milliseconds. They
/// follow later.
pub const PRESENCE_ANSWER_MS: u64 = 8_000;
/// The time when a user was last seen is stored at most once in this time, in milliseconds.
pub const LAST_SEEN_MS: u64 = 60_000;
/// Users in one presence message between nodes.
pub const PRESENCE_PAGE: usize = 256;
/// Unprocessed presence messages from other nodes. If there are more, a node requests the full state again.
pub const PRESENCE_INBOX: usize = 8_192;
/// Members of a group that has typing notifications.
pub const TYPING_GROUP_MEMBERS: u64 = 100;
/// Typing notifications are sent at most once in this time, for each session and conversation, in milliseconds.
pub const TYPING_EVERY_MS: u64 = 3_000;
/// Bytes of a signal's JSON.
pub const SIGNAL_BYTES: usize = 4 * 1024;
/// The time for which a call rings, in milliseconds.
pub const CALL_RING_MS: u64 = 45_000;
/// The interval in which each seat renews an active call, and the time without that after which the call ends. In
/// milliseconds.
pub const CALL_RENEW_MS: u64 = 60_000;
pub const CALL_LEASE_MS: u64 = 150_000;
/// Bytes of the JSON of a signal in a call. A browser's offer for audio and video has about 6 kB.
pub const CALL_SIGNAL_BYTES: usize = 16 * 1024;
/// Calls that one user can start in a minute.
pub const CALL_STARTS_PER_MINUTE: u32 = 10;
/// Seats whose signals one connection receives. A further one replaces the oldest.
pub const SESSION_SEATS: usize = 4;
/// Hexadecimal digits of a PushKit token.
pub const CALL_PUSH_TOKEN_BYTES: usize = 512;
/// Messages that a live room accepts in a second, by default and at most.
pub const LIVE_RATE: u32 = 20;
pub const LIVE_RATE_MAX: u32 = 200;
/// Events of a live room that a new viewer receives.
pub const LIVE_RECENT: usize = 50;
/// The time for which the events of a live room are collected into one frame, in milliseconds.
pub const LIVE_FLUSH_MS: u64 = 250;
/// The interval of the counts of viewers and likes, in milliseconds.
pub const LIVE_COUNTS_MS: u64 = 1_000;
/// Likes of one connection that count in a second.
pub const LIVE_LIKES_PER_S: u32 = 20;
/// Live rooms that one connection watches.
pub const WATCHED_ROOMS: usize = 8;
/// Signals of one session per second.
pub const SIGNALS_PER_S: u32 = 20;

/// Data of one user that is delivered without being stored (typing, signals, streams), for all recipients together, in
/// kibibytes per second. The burst is twice that.
pub const ASIDE_KIB_PER_S: u32 = 16 * 1024;

/// Messages that one session streams at once.
pub const STREAMS: usize = 8;
/// The same for a bot, which answers many users at once.
pub const BOT_STREAMS: usize = 128;
/// Streamed text is delivered at most once in this time for each message, in milliseconds.
pub const STREAM_EVERY_MS: u64 = 100;
/// Bytes of streamed text in one request, and waiting for delivery.
pub const STREAM_BYTES: usize = 4 * 1024;

/// The lowest maximum age and the lowest maximum count of messages that an operator can set for retention. The age is
/// in milliseconds.
pub const RETENTION_AGE_MS_MIN: u64 = 1_000;
pub const RETENTION_COUNT_MIN: u64 = 1;
/// Events that one command may delete from a conversation.
pub const TRIM_EVENTS: u64 = 1_024;
/// Leading zero bits of the proof of work for a login, when one is required: about 250,000 hashes.
pub const CHALLENGE_BITS: u8 = 18;
/// Time limit for the proof of work, in milliseconds.
pub const PROOF_TIMEOUT_MS: u64 = 60_000;
/// The most difficult proof of work that our clients compute: a minute on one core.
pub const CHALLENGE_BITS_MAX: u8 = 26;
/// Bytes of a proof of work.
pub const PROOF_BYTES: usize = 64;
/// Requests per second of a throttled user on one node, for all sessions together.
pub const SLOWED_USER_PER_S: u32 = 1;
/// Connections, logins and requests per second of a throttled network on one node, together.
pub const SLOWED_NET_PER_S: u32 = 5;
/// Active containments in the cluster.
pub const CONTAINMENTS: u32 = 10_000;
/// Expired messages of one app that are kept because of a legal hold.
pub const KEPT_EXPIRED: usize = 10_000;
/// Bytes of a blocked host name.
pub const HOST_BYTES: usize = 253;
/// Containments that one playbook step begins with one command.
pub const CARRIED_AT_ONCE: usize = 64;
/// Expired containments that one command removes.
pub const CONTAINMENTS_SWEPT: usize = 1_000;
/// The longest containment, in milliseconds (90 days). It can be renewed.
pub const CONTAINMENT_MS_MAX: u64 = 90 * 24 * 3_600 * 1_000;
/// The widest networks that can be blocked, as prefix lengths.
pub const BLOCK_PREFIX_V4: u8 = 16;
pub const BLOCK_PREFIX_V6: u8 = 32;
/// Bytes of the reason for an action, and of the name of its initiator.
pub const REASON_BYTES: usize = 256;
/// Pages of message ids that one command reads.
pub const FORGET_PAGES: usize = 256;
/// The window for message ids is divided into this many steps. A conversation stores one time for each.
pub const FORGET_STEPS: u64 = 16;

/// Messages in an actor's mailbox.
pub const SESSION_MAILBOX: usize = 256;
pub const GROUP_MAILBOX: usize = 1_024;
pub const FANOUT_MAILBOX: usize = 4_096;
/// Bytes of committed events that wait for delivery. Beyond that, sessions read from history.
pub const FANOUT_BYTES: usize = 32 * 1024 * 1024;
pub const SECURITY_MAILBOX: usize = 8_192;
pub const PUMP_MAILBOX: usize = 64;
/// Bytes written to a connection and not yet taken by the socket. Beyond that, the session stops pushing.
pub const SESSION_CREDIT_BYTES: usize = 1024 * 1024;
/// A connection that takes no data for this long while data waits is closed, in milliseconds.
pub const SLOW_CONSUMER_MS: u64 = 15_000;
/// Bytes of one read from a client's socket, and reads before the received requests are processed.
pub const READ_BYTES: usize = 16 * 1024;
pub const READS_AT_ONCE: u32 = 2;
/// The time that the node waits for the client to close the connection after the last byte, in milliseconds.
pub const LINGER_MS: u64 = 500;
/// An idle conversation actor stops after this time, in milliseconds.
pub const GROUP_IDLE_MS: u64 = 60_000;

/// Commands in the queue of one shard's proposer.
pub const PROPOSER_QUEUE: usize = 4_096;
/// A shard refuses new messages if every command waited in the proposer's queue for longer than the first value, for as
/// long as the second value, in milliseconds.
pub const SHED_ABOVE_MS: u64 = 1_000;
pub const SHED_AFTER_MS: u64 = 500;
/// A shard also refuses new messages if its queue would take longer than this to empty, in milliseconds: they would
/// time out in it.
pub const SHED_AT_ONCE_MS: u64 = 2_000;
/// The shortest and the longest delay before a retry of a refused message, in milliseconds. Messages that were refused
/// earlier come first.
pub const SHED_RETRY_MIN_MS: u64 = 250;
pub const SHED_RETRY_MAX_MS: u64 = 10_000;
/// The delay before a retry, in milliseconds: after a full queue, without a leader, and after too many requests in
/// flight.
pub const FULL_RETRY_MS: u64 = 200;
pub const LEADER_RETRY_MS: u64 = 500;
/// The delay before a retry while the disks are full, in milliseconds. An operator has to free space first.
pub const STORAGE_FULL_RETRY_MS: u64 = 15_000;
pub const WINDOW_RETRY_MS: u64 = 100;
/// Pages of history and lists that a node reads for clients at once; and the limit while one of its shards refuses new
/// messages.
pub const PAGES_AT_ONCE: usize = 16;
pub const PAGES_AT_ONCE_PRESSED: usize = 2;
/// Pages that wait to be read. Further requests are refused.
pub const PAGES_WAITING: usize = 256;
/// The delay before a retry of a refused page, in milliseconds.
pub const PAGES_RETRY_MS: u64 = 1_000;
/// Commands in one log entry.
pub const ENTRY_COMMANDS: usize = 256;
/// Bytes of one log entry. With its header and seal it is smaller than [`VALUE_BYTES`].
pub const ENTRY_BYTES: usize = 60 * 1024;
/// The time in which a leader without contact to the majority tries to commit an entry before it refuses it, in
/// milliseconds.
pub const LEASE_WAIT_MS: u64 = 1_000;
/// Sessions for which a conversation actor remembers the order of requests. Sessions that were forgotten ask again.
pub const GROUP_TURNS: usize = 4_096;
/// Bytes of one value in storage. sled stores larger pages outside its fsynced files.
pub const VALUE_BYTES: usize = 64 * 1024;
/// Bytes of one frame between nodes.
pub const PEER_FRAME_BYTES: usize = 8 * 1024 * 1024;
/// Messages in the queue of one peer's connection.
pub const PEER_QUEUE: usize = 4_096;
/// Shards of a cluster.
pub const SHARDS_MAX: u16 = 1_024;
pub const SHARDS_DEFAULT: u16 = 16;
/// Nodes of a cluster.
pub const NODES_MAX: usize = 64;
/// Voters of a shard; and nodes of a cluster in which every node has all shards.
pub const VOTERS_MAX: usize = 7;
/// Recent entries that a replica keeps in memory for nodes that switch their subscription to it: their number, and
/// approximate bytes.
pub const STREAM_RECENT_ENTRIES: usize = 4_096;
pub const STREAM_RECENT_BYTES: usize = 2 * 1024 * 1024;
/// Bytes of one read from another node.
pub const REMOTE_READ_BYTES: usize = 512 * 1024;
/// Voters of a shard, unless the operator sets another number.
pub const REPLICAS_DEFAULT: u8 = 3;
/// The longest time for a node's maintenance slot, in milliseconds (6 hours).
pub const TURN_MS_MAX: u64 = 6 * 3_600 * 1_000;
/// Voters of the metadata shard, if the cluster has enough nodes.
pub const META_REPLICAS: u8 = 5;
/// Bytes of a node's description of itself.
pub const NODE_FACTS_BYTES: usize = 1024;
/// Bytes of a node's release name.
pub const VERSION_BYTES: usize = 64;
/// Unused join tokens, and the maximum lifetime of one, in milliseconds (7 days).
pub const JOIN_TOKENS: usize = 64;
pub const JOIN_TOKEN_LIFETIME_MS: u64 = 7 * 24 * 3_600 * 1_000;

/// The largest tolerated difference between clocks, in milliseconds. A node whose clock differs by more from those of
/// most nodes does not lead, delete data or run detection.
pub const CLOCK_APART_MS: u64 = 60_000;
/// For this time after a clock jump, or after a start with a gap since the newest stored time, a node does not delete
/// data that has only now become old enough, in milliseconds (an hour). It ends earlier if other nodes or an operator
/// confirm the time.
pub const CLOCK_SETTLE_MS: u64 = 3_600 * 1_000;
/// A longer gap is reported to operators, and detection is paused until the time is confirmed, in milliseconds (a day).
pub const CLOCK_GAP_MS: u64 = 24 * 3_600 * 1_000;
/// The time that a node waits for the clocks of others after such a gap before it trusts its own, in milliseconds.
pub const CLOCK_HEAR_MS: u64 = 5_000;
/// Interval of the clock comparison between nodes, in milliseconds.
pub const CLOCK_ASK_MS: u64 = 10_000;

/// Deadline of a client's request inside the cluster, in milliseconds. After it the outcome is `unknown`.
pub const REQUEST_TIMEOUT_MS: u64 = 10_000;
/// Interval of the comparison of a shard's replicas, in milliseconds.
pub const VERIFY_EVERY_MS: u64 = 3_600 * 1_000;
/// Interval of the check of all stored records, in milliseconds; and the maximum rate, in bytes per second.
pub const SCRUB_EVERY_MS: u64 = 24 * 3_600 * 1_000;
pub const SCRUB_BYTES_PER_S: u64 = 4 * 1024 * 1024;
/// Bytes of records in one step of that check.
pub const SCRUB_STEP_BYTES: u64 = 256 * 1024;
/// Bytes per second of shards that a node copies to others, unless configured otherwise.
pub const COPY_BYTES_PER_S: u64 = 16 * 1024 * 1024;
/// Damaged records of one replica that wait for repair. Further ones are found again later.
pub const REPAIR_DAMAGES: usize = 1_024;
/// Pieces of a replica's state, each at most 256 KiB, that wait to be sent to a peer.
pub const REPAIR_PARTS: usize = 4;
/// Time limits for reading a piece, and for the start of a copy, in milliseconds.
pub const REPAIR_PART_TIMEOUT_MS: u64 = 10_000;
/// The pause after a failed repair; and the time limit for a repair that a replica needs to continue. In milliseconds.
pub const REPAIR_RETRY_MS: u64 = 1_000;
pub const REPAIR_PATIENCE_MS: u64 = 120_000;
/// Time limit for the digest of a shard's whole state, in milliseconds.
pub const DIGEST_TIMEOUT_MS: u64 = 60_000;
/// Deadline of one request between nodes, in milliseconds.
pub const PEER_TIMEOUT_MS: u64 = 4_000;
/// Concurrent backups of one node, and how long each side waits for the other, in milliseconds.
pub const BACKUPS: usize = 1;
pub const BACKUP_STALL_MS: u64 = 300_000;
/// The longest pause of writes in which a backup cuts all shards, in milliseconds.
pub const BACKUP_PAUSE_MS: u64 = 1_000;
/// The interval at which a backup tells nodes that it still needs its cut, in milliseconds.
pub const BACKUP_RENEW_MS: u64 = 2_000;
/// The time for which a node keeps a replica that was moved away, for nodes that still copy it, in milliseconds.
pub const REMOVED_REPLICA_COPY_MS: u64 = 6 * 60 * 60 * 1_000;
/// Entries of users' lists that one log entry corrects in a restored cluster.
pub const RESTORED_LIST_ENTRIES: usize = 128;
/// Passwords that wait to be hashed, and the time limit for a login that waits, in milliseconds. One is hashed per core
/// at once.
pub const PASSWORD_QUEUE: usize = 256;
pub const PASSWORD_WAIT_MS: u64 = 2_000;
/// The longest delay before a security record is synced, in milliseconds. Records that arrive in that time are synced
/// together.
pub const SECURITY_SYNC_MS: u64 = 10;
/// Security records in one sync.
pub const SECURITY_BATCH: usize = 512;
/// Interval of the signed checkpoints of the audit logs while records are written, in milliseconds.
pub const AUDIT_CHECKPOINT_MS: u64 = 1_000;
/// Bytes of a checkpoint with its cosignatures, and of a log's name, in the cluster's state; and the number of
/// checkpoints after which a newer one is stored there.
pub const AUDIT_CHECKPOINT_BYTES: usize = 4_096;
pub const AUDIT_LOG_NAME_BYTES: usize = 16;
pub const AUDIT_KEPT_EVERY: u64 = 10;
/// Checkpoints of another node's log that a node remembers to compare them with those of other nodes: about a minute.
pub const AUDIT_SIGHTS: usize = 64;
/// Interval of the deletion of expired audit records, in milliseconds. A day's records are deleted within an hour after
/// they expire.
pub const AUDIT_EXPIRE_MS: u64 = 3_600_000;
/// Requests of a session are counted for this time before the count is recorded, in milliseconds.
pub const USAGE_WINDOW_MS: u64 = 300_000;
/// Users that one audit record of a read names. A larger read gets further records.
pub const READ_PEOPLE_PER_RECORD: usize = 512;
/// Users whose data backends have read on a node, and who wait for the audit record. Further reads get `overloaded`.
pub const READ_PEOPLE_WAITING: usize = 65_536;
/// Users of whom a node remembers that a backend's read is recorded. Above that, their next reads are recorded again.
pub const READ_PEOPLE_REMEMBERED: usize = 131_072;
/// Fields of a client's device description. Further ones are dropped.
pub const DEVICE_FEATURES: usize = 64;
/// Syslog export: records in one batch, the time limit for sending it, the pause after it, and the shortest and longest
/// pause between attempts to connect. In milliseconds.
pub const SYSLOG_BATCH: usize = 256;
pub const SYSLOG_DEADLINE_MS: u64 = 10_000;
pub const SYSLOG_SETTLE_MS: u64 = 500;
pub const SYSLOG_RETRY_MS: u64 = 1_000;
pub const SYSLOG_RETRY_MAX_MS: u64 = 60_000;
/// Bytes of a syslog message. Collectors should accept this many (RFC 5425, section 4.3.1).
pub const SYSLOG_MESSAGE_BYTES: usize = 8_192;
/// Refused logins with a record of their own: per address and minute, and in total per day. Others are counted per
/// minute, with this many addresses named.
pub const REFUSALS_PER_MINUTE: u32 = 60;
pub const REFUSALS_PER_DAY: u32 = 100_000;
pub const REFUSALS_NAMED: usize = 10;
/// The newest security records that a node keeps in memory for queries.
pub const SECURITY_TAIL: usize = 1_000;

/// Detection: rules of one table, and keys and counted values that one rule may store, together.
pub const DETECT_RULES: usize = 512;
pub const DETECT_STATE: usize = 400_000;
/// Maximum depth of alerts that trigger further rules.
pub const DETECT_DEPTH: usize = 4;
/// Values named by one alert, for example the accounts that were attacked.
pub const DETECT_ALERT_VALUES: usize = 256;
/// Detection data that a node sends to the coordinator: keys per second, keys waiting to be sent, and marks of each
/// key.
pub const DETECT_DELTA_KEYS: usize = 4_096;
pub const DETECT_DELTA_WAITING: usize = 65_536;
pub const DETECT_DELTA_MARKS: usize = 64;
/// Networks and values that one rule remembers of one key.
pub const DETECT_SEEN: usize = 16;
/// Marks that a node sends per second, for all keys together.
pub const DETECT_DELTA_TOLD: usize = 8_192;
/// Signals received outside the audit logs that wait for detection, and alerts that wait to become incidents.
pub const DETECT_WAITING: usize = 16_384;
pub const ALERTS_WAITING: usize = 1_024;
/// Peer messages about detection that wait to be processed.
pub const WATCH_NOTES: usize = 64;

/// Versions of an app's privacy policy that are stored, and bytes of a policy's URL.
pub const POLICY_DOCUMENTS: usize = 64;
pub const POLICY_URL_BYTES: usize = 512;
/// Bytes of a language tag.
pub const LANGUAGE_BYTES: usize = 16;
/// Changes of a user's consent that are stored.
pub const CONSENT_LINES: u32 = 256;
/// Open data protection requests of a user, all stored ones, and bytes of a request's text.
pub const REQUESTS_OPEN: usize = 8;
pub const REQUESTS: usize = 64;
pub const REQUEST_WORDS_BYTES: usize = 2 * 1024;
/// Steps of one request.
pub const REQUEST_STEPS: usize = 32;
/// Deadlines for a data protection request (30 days), and for the review of an automated decision (a day), in
/// milliseconds.
pub const RIGHT_DUE_MS: u64 = 30 * 24 * 3_600 * 1_000;
pub const REVIEW_DUE_MS: u64 = 24 * 3_600 * 1_000;
/// The time in which an archive can be downloaded, in milliseconds (72 hours).
pub const ARCHIVE_LINK_MS: u64 = 72 * 3_600 * 1_000;
/// The time in which an archive can be downloaded again after it was completely transferred, in milliseconds (an hour).
pub const ARCHIVE_AGAIN_MS: u64 = 3_600 * 1_000;
/// Archives that a node creates at once, which is also the limit of copies for other nodes; how long a part waits for
/// the receiver, in milliseconds; and bytes of a part.
pub const ARCHIVES_AT_ONCE: usize = 2;
pub const ARCHIVE_TAKEN_MS: u64 = 30_000;
pub const ARCHIVE_PART_BYTES: usize = 512 * 1024;
/// A slower receiver does not hold up the creation of its archive, and gets the rest of it afterwards.
pub const ARCHIVE_BYTES_PER_S_MIN: u64 = 1024 * 1024;
/// The time in which users can cancel the erasure of their account, in milliseconds: the maximum that an app can set, and the
/// default.
pub const COOLING_OFF_MS_MAX: u64 = 15 * 24 * 3_600 * 1_000;
pub const COOLING_OFF_MS: u64 = 7 * 24 * 3_600 * 1_000;
/// Records of an erased user that one command removes, and erasures that are processed in one step.
pub const ERASED_AT_ONCE: usize = 512;
pub const ERASURES_AT_ONCE: usize = 128;
/// Key generations named by a certificate, and certificates that wait for a node.
pub const CERTIFIED_GENERATIONS: usize = 64;
pub const CERTIFICATES_OPEN: usize = 4_096;
/// Interval of the check for users to be erased, in milliseconds.
pub const ERASURES_EVERY_MS: u64 = 1_000;
/// Interval of a node's check that the promises of the privacy policy are kept, in milliseconds.
pub const CLAIMS_EVERY_MS: u64 = 60_000;
/// A request for an archive needs a token that is no older than this, in milliseconds, or the password.
pub const STEP_UP_MS: u64 = 5 * 60 * 1_000;

/// Open incidents, and all stored ones. Beyond the first, alerts of a rule join one incident of that rule.
pub const INCIDENTS_OPEN: u64 = 1_000;
pub const INCIDENTS: u64 = 20_000;
/// Lines of one incident's history, and the part of them that alerts may fill.
pub const INCIDENT_LINES: u32 = 2_000;
pub const INCIDENT_ALARM_LINES: u32 = 500;
/// Duties of one incident, and playbook runs for it.
pub const INCIDENT_DUTIES: usize = 32;
pub const INCIDENT_RUNS: usize = 16;
/// Incident commands that a node proposes at once.
pub const INCIDENT_PROPOSALS: usize = 64;
/// Incidents for which one playbook starts automatically within its cool-down, which limits the damage of a faulty
/// rule. Then: steps of one playbook, and approvers and attempts of one step.
pub const PLAYBOOK_STARTS: usize = 50;
pub const PLAYBOOK_STEPS: usize = 64;
pub const PLAYBOOK_APPROVERS: usize = 4;
pub const PLAYBOOK_ATTEMPTS: u8 = 10;
/// The longest time for a step to run, and for its approval, in milliseconds (an hour, 30 days).
pub const PLAYBOOK_TIMEOUT_MS: u64 = 3_600 * 1_000;
pub const PLAYBOOK_GATE_MS: u64 = 30 * 24 * 3_600 * 1_000;
/// Bytes of a draft report, characters of one value in it, and steps of the template engine.
pub const DRAFT_REPORT_BYTES: usize = 256 * 1024;
pub const TEMPLATE_VALUE_CHARS: usize = 8 * 1024;
pub const TEMPLATE_FUEL: u64 = 100_000;
/// Bytes of sealed text in one command, and hashes of evidence.
pub const INCIDENT_TEXT_BYTES: usize = 4 * 1024;
pub const INCIDENT_EVIDENCE: usize = 32;
/// Notices of one incident that are stored as sent or being sent; and parts of its drafts.
pub const INCIDENT_NOTICES: u32 = 4_096;
pub const INCIDENT_DRAFT_PARTS: u32 = 128;
/// Parts of one draft, and bytes of one.
pub const DRAFT_PARTS: u8 = 8;
pub const DRAFT_PART_BYTES: usize = 40 * 1024;
/// Bytes of a user's mail address (RFC 5321, 4.5.3.1.3), and of the sealed address.
pub const ADDRESS_BYTES: usize = 254;
pub const SEALED_ADDRESS_BYTES: usize = 512;

/// Notices: webhooks and mail addresses in one list of the configuration, concurrent playbook steps that send notices,
/// and recipients of one step that are notified at once.
pub const NOTIFY_RECIPIENTS: usize = 16;
pub const NOTIFY_STEPS: usize = 32;
pub const NOTIFY_AT_ONCE: usize = 8;
/// Notices that a node retries for a day.
pub const NOTIFY_LATE: usize = 1_000;
/// Time limits for a mail server to accept the recipient and the mail, for one webhook call and for one step; and the
/// shortest and longest pause between attempts. In milliseconds.
pub const MAIL_RECIPIENT_MS: u64 = 60_000;
pub const MAIL_ANSWER_MS: u64 = 600_000;
pub const WEBHOOK_DEADLINE_MS: u64 = 15_000;
pub const NOTIFY_DEADLINE_MS: u64 = 50_000;
pub const NOTIFY_RETRY_MS: u64 = 250;
pub const NOTIFY_RETRY_MAX_MS: u64 = 8_000;
/// Concurrent searches of audit logs for other nodes, and the time limit for one, in milliseconds.
pub const INQUIRIES: usize = 2;
pub const INQUIRY_DEADLINE_MS: u64 = 20_000;
/// Bytes of an evidence package after decompression.
pub const EVIDENCE_BYTES: u64 = 2 << 30;
/// Recipients that can open one evidence package, besides those that can open all.
pub const EVIDENCE_RECIPIENTS: usize = 16;
/// Records of one log of one node in an evidence package, and in a search that follows related records.
pub const EVIDENCE_RECORDS: usize = 100_000;
pub const PIVOT_RECORDS: usize = 20_000;
/// Bytes of a webhook's response that are read.
pub const WEBHOOK_ANSWER_BYTES: usize = 64 * 1024;

/// Webhooks of one app, bytes of a webhook's URL and of its sealed secret, and event types that one webhook selects.
pub const WEBHOOKS: usize = 16;
pub const WEBHOOK_URL_BYTES: usize = 2 * 1024;
pub const WEBHOOK_SECRET_BYTES: usize = 256;
pub const WEBHOOK_EVENTS: usize = 32;
/// Consumers of an app's events: its webhooks, and backends that poll.
pub const CONSUMERS: usize = WEBHOOKS + 4;
/// Conversations of one shard for which one consumer may be behind while it continues with others.
pub const FEED_BEHIND: usize = 128;
/// The time for which events can be followed, in milliseconds (4 days); and pages of a feed that one command removes.
pub const FEED_KEPT_MS: u64 = 4 * 24 * 3_600 * 1_000;
pub const FEED_FORGET_PAGES: u64 = 256;
/// The time for which delivery of an event to a consumer is retried, and the longest pause between attempts, in milliseconds (3
/// days, 5 minutes).
pub const FOLLOWED_TRIED_MS: u64 = 3 * 24 * 3_600 * 1_000;
pub const FOLLOWED_PAUSE_MS: u64 = 5 * 60 * 1_000;
/// Conversations whose events a node delivers to one consumer at once.
pub const FOLLOWED_AT_ONCE: usize = 32;
/// Events in one response to a backend, and how long a request may wait for an event, in milliseconds.
pub const EVENTS_PAGE: usize = 100;
pub const EVENTS_WAIT_MS: u64 = 60_000;

/// Bytes of a device's push token, of the sealed push target with its keys, and of a carrier's credentials.
pub const PUSH_TOKEN_BYTES: usize = 2 * 1024;
pub const PUSH_SEALED_BYTES: usize = 4 * 1024;
pub const PUSH_CREDENTIALS_BYTES: usize = 8 * 1024;
/// In a group with up to this many members all of them get push notifications. In larger groups only mentioned members
/// do.
pub const PUSH_MEMBERS: u64 = 1_000;
/// The delay of push notifications if the user is online on another device and may read the message there, in
/// milliseconds.
pub const PUSH_READ_MS: u64 = 3_000;
/// The time that a connected device has to show that its app runs, before it is notified too.
pub const PUSH_AWAKE_MS: u64 = 6_000;
/// Notifications that wait to be withdrawn because the message was read on another device.
pub const PUSH_READS: usize = 10_000;
/// The age after which no push notification is sent for a message, and retries end, in milliseconds (an hour).
pub const PUSH_AGE_MS: u64 = 3_600_000;

/// Filters of an app, bytes of one word and of all words, and the time limit for a hook's response, in milliseconds.
pub const FILTERS: usize = 16;
pub const FILTER_WORD_BYTES: usize = 128;
pub const FILTER_BYTES: usize = 32 * 1024;
pub const FILTER_HOOK_MS: u64 = 3_000;
/// Calls that a node makes to one hook at once, and messages of one author that wait for the hook.
pub const FILTER_HOOK_CALLS: usize = 512;
pub const FILTER_HOOK_CALLS_OF_USER: usize = 64;
/// Bytes before a part of a streamed message that filters read with it, because a word or a link can span parts.
pub const FILTER_STREAM_CONTEXT_BYTES: usize = 1024;
/// The delay before a retry of a message that could not be checked, because a hook or a file's node does not answer.
pub const CHECK_RETRY_MS: u64 = 2_000;
/// Bytes of the reason that a hook returns to the sender of a refused message.
pub const REFUSAL_BYTES: usize = 96;
/// Held messages of one user in one conversation, and open reports by one user in one shard; how long they wait for
/// review, in milliseconds (30 days); and entries of one page.
pub const REVIEWS_OF_USER: usize = 100;
pub const REVIEW_KEPT_MS: u64 = 30 * 24 * 3_600_000;
pub const REVIEWS_PAGE: usize = 100;
/// Reviews of one app and shard that are checked for their age in a minute.
pub const REVIEWS_SWEPT: usize = 1_000;
/// Buttons of one message, and bytes of a button's id.
pub const BUTTONS: usize = 24;
pub const BUTTON_ID_BYTES: usize = 256;

/// Staff accounts, their maximum lifetime (a year), and the precision of their last use, in milliseconds.
pub const STAFF: usize = 256;
pub const STAFF_LIFETIME_MS: u64 = 366 * 24 * 3_600 * 1_000;
pub const STAFF_SEEN_MS: u64 = 300_000;
/// Replaced root tokens whose audit records a search for the root account finds.
pub const SEARCHED_ROOT_TOKENS: usize = 256;
/// Closed staff accounts that are remembered.
pub const CLOSED_STAFF: usize = 4_096;
/// Recent logouts of staff at one provider. More than these end all its earlier tickets.
pub const STAFF_LOGOUTS: usize = 256;
/// Previews of links: bytes of an address, bytes that are read of a page, and bytes of a picture.
pub const PREVIEW_URL_BYTES: usize = 2 * 1024;
pub const PREVIEW_PAGE_BYTES: usize = 512 * 1024;
pub const PREVIEW_IMAGE_BYTES: usize = 128 * 1024;
/// Pixels of a preview's picture. A small file can describe a picture that fills a client's memory.
pub const PREVIEW_IMAGE_PIXELS: u64 = 4_000_000;
/// Characters of a preview's title or site, and of its description.
pub const PREVIEW_TITLE_CHARS: usize = 200;
pub const PREVIEW_DESCRIPTION_CHARS: usize = 400;
/// Time for a page and its picture together, in milliseconds, and the redirects of each.
pub const PREVIEW_DEADLINE_MS: u64 = 8_000;
pub const PREVIEW_REDIRECTS: usize = 4;
/// Pages that a node fetches at once, and that it fetches for one user at once and in a minute.
pub const PREVIEWS_AT_ONCE: usize = 32;
pub const PREVIEWS_AT_ONCE_PER_USER: usize = 4;
pub const PREVIEWS_PER_MINUTE: u32 = 30;
/// Requests for previews that wait in one session.
pub const SESSION_PREVIEWS: usize = 32;
/// Bytes of a node's cache of previews. It keeps a preview for an hour, and a failure for a minute.
pub const PREVIEW_CACHE_BYTES: usize = 16 * 1024 * 1024;
pub const PREVIEW_KEPT_MS: u64 = 3_600_000;
pub const PREVIEW_FAILURE_KEPT_MS: u64 = 60_000;

/// Scheduled messages and reminders of one user, and scheduled messages of an app itself.
pub const LATER_ITEMS: u32 = 200;
pub const LATER_ITEMS_OF_APP: u32 = 10_000;
/// Bytes of a scheduled message, or of a broadcast with its filter, as JSON.
pub const LATER_BYTES: usize = 40 * 1024;
/// Bytes of the note of a reminder or a saved message.
pub const LATER_NOTE_BYTES: usize = 512;
/// Items, or saved messages, in one page.
pub const LATER_PAGE: usize = 100;
/// How far ahead an item can be due, in milliseconds (two years).
pub const LATER_AHEAD_MS: u64 = 732 * 24 * 3_600_000;
/// A message that is later than this is not sent, in milliseconds (a day).
pub const LATER_LATE_MS: u64 = 24 * 3_600_000;
/// The time for which a message that is refused for now is tried again, in milliseconds (an hour).
pub const LATER_RETRY_MS: u64 = 3_600_000;
/// The time for which due reminders and failed messages stay, in milliseconds (30 days).
pub const LATER_KEPT_MS: u64 = 30 * 24 * 3_600_000;

/// Broadcasts of one app that run at once, that start in a day, and in one page of their list.
pub const BROADCASTS_OPEN: u32 = 8;
pub const BROADCASTS_PER_DAY: u32 = 100;
pub const BROADCASTS_PAGE: usize = 100;
/// Messages that a broadcast sends in a second, unless the backend sets another rate, and the highest rate.
pub const BROADCAST_PER_S: u32 = 2_000;
pub const BROADCAST_PER_S_MAX: u32 = 10_000;

/// Bytes of one line in a folder with history, and of an id of its source.
pub const IMPORT_LINE_BYTES: usize = 16 * 1024 * 1024;
pub const IMPORT_ID_BYTES: usize = 255;
/// Users in one question about who was erased.
pub const ERASED_QUERY_USERS: usize = 100;

/// Bytes of a subject, a login name or an external id in a directory.
pub const DIRECTORY_NAME_BYTES: usize = 255;
/// Bytes of all attributes of a person in a directory, as JSON.
pub const DIRECTORY_PERSON_BYTES: usize = 16 * 1024;
/// Groups that one login puts a person into.
pub const DIRECTORY_LOGIN_GROUPS: usize = 200;
/// Bytes of the body of a SCIM request. It can list 10,000 members.
pub const SCIM_BODY_BYTES: usize = 1024 * 1024;
/// Resources in one page of a SCIM list.
pub const SCIM_PAGE: usize = 200;
/// Operations of one SCIM patch, and attributes that a request selects.
pub const SCIM_OPERATIONS: usize = 1_000;
/// Values of one list of a person while a SCIM request changes it. Fewer than these fill a stored person.
pub const SCIM_LIST_VALUES: usize = 2_000;
/// The same for the members of a group. A page of groups also ends once it has so many.
pub const SCIM_MEMBERS: usize = 100_000;
/// Steps of one SCIM patch of a person, and of a group. A step compares one short value of a list, or writes one byte.
pub const SCIM_PERSON_STEPS: usize = 200_000;
pub const SCIM_GROUP_STEPS: usize = 20_000_000;
/// Bytes of a SCIM filter or path.
pub const SCIM_FILTER_BYTES: usize = 2_048;

/// Items of one command of an import, and their bytes unless there is only one. Other commands wait for it.
pub const IMPORT_ITEMS: usize = 64;
pub const IMPORT_COMMAND_BYTES: usize = 32 * 1024;
/// Bytes of one request of an import: users, all members of a group, lines of a conversation, or a part of a file.
pub const IMPORT_REQUEST_BYTES: usize = 8 * 1024 * 1024;
/// Places in one conversation at which imports let the time go back. The search and retention do not know further ones.
pub const IMPORT_RUNS: usize = 1_000;

/// Muted detection rules, and the longest mute, in milliseconds (90 days).
pub const RULE_MUTES: usize = 200;
pub const RULE_MUTE_MS_MAX: u64 = 90 * 24 * 3_600 * 1_000;

/// Subjects whose keys one command destroys, and that a node reads from the ledger at once.
pub const LEDGER_SUBJECTS: usize = 1_000;
/// Bytes of user keys in one message between nodes.
pub const VAULT_PART_BYTES: usize = 256 * 1024;
/// Interval of a node's check for keys to destroy or fetch, in milliseconds.
pub const VAULT_LOOK_MS: u64 = 500;

const _: () = {
    assert!(IMPORT_ITEMS <= u8::MAX as usize && IMPORT_COMMAND_BYTES + 1024 < ENTRY_BYTES);
    assert!(IMPORT_RUNS * 27 + 64 < VALUE_BYTES && ENTRY_COMMANDS < 1 << 16);
    assert!(LEDGER_SUBJECTS * 20 + 64 < ENTRY_BYTES && VAULT_PART_BYTES + 1024 < PEER_FRAME_BYTES / 2);
    assert!(
        DRAFT_PART_BYTES + ID_BYTES + 256 < ENTRY_BYTES
            && DRAFT_REPORT_BYTES <= (DRAFT_PARTS as usize - 1) * DRAFT_PART_BYTES
    );
    assert!(INCIDENT_TEXT_BYTES + INCIDENT_EVIDENCE * 32 + 1024 < ENTRY_BYTES);
    assert!(PLAYBOOK_STEPS * (PLAYBOOK_APPROVERS * (ID_BYTES + 4) + 64) + 1024 < VALUE_BYTES, "a run is one value");
    assert!((LATER_BYTES + TEXT_SEAL_BYTES).div_ceil(3) * 4 + 1024 < ENTRY_BYTES, "a sealed item fits one entry");
    assert!(FILTER_BYTES + 1024 <= VALUE_BYTES && REFUSAL_BYTES == 3 * 32);
    assert!(ENTRY_BYTES + 1024 <= VALUE_BYTES && 4 * PUSH_CREDENTIALS_BYTES + 1024 < VALUE_BYTES);
    assert!(FEED_BEHIND * (2 * ID_BYTES + 40) + 512 < ENTRY_BYTES && FOLLOWED_TRIED_MS < FEED_KEPT_MS);
    assert!(TEXT_BYTES * 2 + 4 * ID_BYTES + 512 < ENTRY_BYTES, "one message must fit one entry");
    assert!(
        BODY_BYTES
            + METADATA_BYTES
            + MESSAGE_FILES * 160
            + (MENTION_USERS + TARGET_USERS) * (ID_BYTES + 4)
            + 8 * ID_BYTES
            + 512
            < ENTRY_BYTES
    );
    assert!(FILES_PAGE * 64 < PEER_FRAME_BYTES / 2 && FILE_NAMES_PAGE_BYTES < PEER_FRAME_BYTES / 4);
    assert!(FILE_PARTS_AT_ONCE * FILE_PART_BYTES * 4 < PEER_FRAME_BYTES * 2, "files leave room for everything else");
    let reacting = REACTIONS + REACTION_KINDS * REACTION_USERS_SHOWN;
    assert!(reacting * (ID_BYTES + 1) + REACTION_KINDS * (REACTION_BYTES + 4) + EDITS * 48 + 512 < VALUE_BYTES);
    assert!(REACTOR_PAGE_USERS * (ID_BYTES + 6) + 16 < VALUE_BYTES && REACTION_KINDS <= u32::BITS as usize);
    assert!(REACTOR_PAGES as usize * REACTOR_PAGE_USERS > 4 * GROUP_MEMBERS, "every member can react");
    assert!(INVITE_USERS * (ID_BYTES + 16) < ENTRY_BYTES, "one invite must fit one entry");
    assert!(INVITE_USERS * (ID_BYTES + 8) < FRAME_BYTES, "one invite must fit one frame");
    assert!(UNLISTED * (ID_BYTES + 1) + 16 < VALUE_BYTES);
    assert!((LISTED_AT_ONCE + USER_CONVERSATIONS) * (2 * ID_BYTES + 64) < SERVER_FRAME_BYTES, "one frame names them");
    assert!(TEXT_BYTES * 3 < FRAME_BYTES, "escaped text must fit one frame in ordinary cases");
    assert!(PREVIEW_IMAGE_BYTES * 4 < SERVER_FRAME_BYTES && PREVIEW_DEADLINE_MS < REQUEST_TIMEOUT_MS);
    assert!(HISTORY_PAGE_BYTES * 2 <= SERVER_FRAME_BYTES);
    assert!(
        (SEARCH_CONVERSATIONS + LISTED_AT_ONCE) * (2 * ID_BYTES + 8) < PEER_FRAME_BYTES / 2,
        "one message names them"
    );
    assert!(SEARCHES_PER_THREAD as u64 * SEARCH_WORK_MS < REQUEST_TIMEOUT_MS, "a search that waits gets its turn");
    assert!(PINS * (BODY_BYTES + METADATA_BYTES + 12 * 1024) <= SERVER_FRAME_BYTES, "all pins fit one frame");
    assert!(ENTRY_BYTES < PEER_FRAME_BYTES);
    assert!(LEASE_WAIT_MS < PEER_TIMEOUT_MS, "refused before the request times out");
    assert!(CALL_LEASE_MS > 2 * CALL_RENEW_MS, "a call survives one lost renewal");
    assert!(HEARTBEAT_TIMEOUT_MS > 2 * HEARTBEAT_MS);
    assert!(PRESENCE_USERS <= PRESENCE_SUBSCRIPTIONS && PRESENCE_USERS * (ID_BYTES + 8) < FRAME_BYTES);
    assert!(PRESENCE_LOST_MS < PRESENCE_ANSWER_MS && PRESENCE_ANSWER_MS < REQUEST_TIMEOUT_MS);
    assert!(
        PRESENCE_LOST_MS + PRESENCE_FADE_MS + HEARTBEAT_MS < HEARTBEAT_TIMEOUT_MS,
        "a lost user does not stay online"
    );
    assert!(PRESENCE_PAGE * USER_SESSIONS * (NAME_BYTES + 8) < PEER_FRAME_BYTES / 2, "a page fits a bundle");
    assert!(ITEMS_PAGE * (DRAFT_BYTES + 512) <= SERVER_FRAME_BYTES, "a page of drafts fits one frame");
    assert!(BURNING * (ID_BYTES + 48) + 512 < VALUE_BYTES && DELETED_RANGES * 20 < VALUE_BYTES);
    assert!(SECURITY_SYNC_MS <= 50 && SECURITY_BATCH < SECURITY_MAILBOX);
    assert!(LDAP_SERVERS as u64 * LDAP_CONNECT_MS < LDAP_LOGIN_MS && LDAP_LOGIN_MS < REQUEST_TIMEOUT_MS);
    assert!(REQUEST_TIMEOUT_MS > 2 * PEER_TIMEOUT_MS);
    assert!(2 * BACKUP_PAUSE_MS < PEER_TIMEOUT_MS, "no write fails because of the pause");
    assert!(DEDUPE_WINDOW_MS_MIN > 10 * REQUEST_TIMEOUT_MS, "longer than a request is repeated");
    assert!(DEDUPE_WINDOW_MS_MIN < DEDUPE_WINDOW_MS);
    assert!(SHED_ABOVE_MS + SHED_AFTER_MS < PEER_TIMEOUT_MS, "refused before the commands ahead time out");
    assert!(SHED_ABOVE_MS < SHED_AT_ONCE_MS && 2 * SHED_AT_ONCE_MS <= PEER_TIMEOUT_MS);
    assert!(CLOCK_APART_MS <= TOKEN_LEEWAY_S * 1_000, "nodes whose clocks agree accept the same tokens");
    assert!(TOKEN_LEEWAY_S <= TOKEN_AHEAD_S && TOKEN_RETRY_S < TOKEN_AHEAD_S);
    assert!(CLOCK_HEAR_MS < CLOCK_ASK_MS && CLOCK_ASK_MS < CLOCK_APART_MS && CLOCK_SETTLE_MS < CLOCK_GAP_MS);
    assert!(PAGES_AT_ONCE_PRESSED < PAGES_AT_ONCE && SHED_RETRY_MIN_MS < SHED_RETRY_MAX_MS);
};

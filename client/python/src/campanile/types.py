"""What the server API takes and gives. `just generate` writes this file from docs/openapi.json."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypedDict

# `{"user": "bob"}`, or `{"group": "…"}` with its UUID.
To = Mapping[str, str]


class Due(TypedDict):
    due_ms: int
    """The time by which the request must be answered."""
    request: str
    user: str


class AllDue(TypedDict):
    requests: list[Due]
    """The most urgent first, at most 100."""


class _StepForm(TypedDict):
    state: str
    time_ms: int


class StepForm(_StepForm, total=False):
    reason: str


class _RequestForm(TypedDict):
    due_ms: int
    """The time limit for the response."""
    request: str
    """The id, chosen by the client. A repetition with the same id creates no new request."""
    right: Any
    state: str
    steps: list[StepForm]


class RequestForm(_RequestForm, total=False):
    """A data protection request of a user."""

    keep_until_ms: int
    """The user can cancel the deletion until this time."""


class Answer(RequestForm, total=False):
    archive: str
    """The address from which the user downloads the archive, on any node's client listener."""
    archive_until_ms: int


class _BannedUser(TypedDict):
    by: str
    """The user who set the ban. `system` is the app itself."""
    user: str


class BannedUser(_BannedUser, total=False):
    until_ms: int
    """Missing if it has no end."""


class Bans(TypedDict):
    bans: list[BannedUser]
    more: bool
    """There are more entries after the last one."""


class BroadcastFilter(TypedDict, total=False):
    """The users who get a broadcast. They must fit all of its parts."""

    created_after_ms: int
    """Accounts that were created after this time, in Unix milliseconds."""
    created_before_ms: int
    fields: dict[str, str]
    """Users whose profile has exactly these values in these fields."""
    group: str
    """The members of this group."""
    kinds: list[str]
    """Accounts of one of these kinds: `person`, `staff` or `bot`."""
    seen_after_ms: int
    """Users who logged in, or were online, after this time."""
    seen_before_ms: int
    """Users who have not been seen since this time, or never."""


class _BroadcastProgress(TypedDict):
    accounts: int
    """The number of the app's users at the start."""
    checked: int
    """Accounts that were looked at, whether or not they fit the filter."""
    client_msg_id: str
    """The id of its messages, in events and history."""
    id: str
    refused: int
    """Users for whom the service rejected the message."""
    sent: int
    """Users who have the message."""
    started_ms: int
    state: str
    """`running`, `stopping`, `stopped` or `finished`."""


class BroadcastProgress(_BroadcastProgress, total=False):
    """A broadcast and its progress."""

    duplicate: bool
    """The request changed nothing, because it was made before."""
    ended_ms: int


class BroadcastPage(TypedDict):
    broadcasts: list[BroadcastProgress]
    more: bool
    """There are more broadcasts after the last one."""


class CreatedGroup(TypedDict):
    conversation: str
    duplicate: bool
    """The group existed already."""
    group: str


class _CreatedInvitation(TypedDict):
    expires_ms: int
    invitation: str
    """Its id, which lets nobody in."""
    link: str
    """Only this response has it."""


class CreatedInvitation(_CreatedInvitation, total=False):
    claims: str
    """The address has this imported account, which nobody has used. The person gets it, and it keeps its kind."""
    mail_waits: str
    """Why the mail server has not accepted the mail yet. The node keeps trying."""


class _Device(TypedDict):
    first_seen_ms: int
    id: str
    last_login_ms: int
    """Up to ten minutes old."""
    logged_out: bool
    """The device was logged out as lost, and cannot log in until it is allowed again."""
    name: str
    online: bool
    """The device has a session now."""
    platform: str


class Device(_Device, total=False):
    place: str
    """The city and country of the last login, if they are known."""


class Devices(TypedDict):
    devices: list[Device]


class _Done(TypedDict):
    duplicate: bool
    """Nothing changed, because it was done before."""


class Done(_Done, total=False):
    """The result of a change."""

    seq: int
    """The event's number in the conversation, if the change is an event."""


class _AppEvent(TypedDict):
    data: dict[str, Any]
    """As in docs/reference/events.md. Events of accounts have `user`, `time_ms`, and `device` if there is one."""
    id: str
    """The same whenever the event comes again. The header `webhook-id` of a webhook."""
    timestamp: str
    """When it happened (RFC 3339)."""
    type: str


class AppEvent(_AppEvent, total=False):
    """An event as an app's backend gets it, in the form of Standard Webhooks."""

    from_backend: bool
    """The app's backend sent this message or edit through the server API, as `system` or in the name of a user."""


class _Events(TypedDict):
    cursor: str
    """The position after these events. The same cursor returns the same events again."""
    events: list[AppEvent]
    """The events of each conversation are in order. Messages have their current content."""


class Events(_Events, total=False):
    missed: bool
    """Events after the cursor are deleted, because it is older than four days or from before a restore."""


class _FirstPassword(TypedDict):
    link: str
    """The address of the chat page, with the password behind `#`. The page asks for a new password."""
    mailed: bool
    """The user gets the link by mail."""
    password: str
    until_ms: int
    """The password is valid until this time."""


class FirstPassword(_FirstPassword, total=False):
    """A password that the user has to replace at the next login."""

    mail_problem: str
    """The reason why the link was not sent, if it should have been."""


class Permitted(TypedDict):
    """A set of permissions, and the users who have it."""

    may: list[str]
    users: list[str]


class May(TypedDict):
    """The lowest roles for some actions."""

    change_info: str
    """Changing the name, the announcement and attributes."""
    invite: str
    """Adding users and creating invites."""
    send: str
    """Sending messages."""


class _Group(TypedDict):
    admins: list[str]
    """The owner and the admins."""
    announcement: str
    attributes: dict[str, str]
    created_by: str
    created_ms: int
    dissolved: bool
    findable: bool
    """The owner allows users to find the group by its name."""
    group: str
    history: str
    join: str
    kind: str
    members: int
    members_max: int
    mute_all: bool
    name: str
    permissions: dict[str, Permitted]
    """The sets of permissions that members have beyond their role, by name."""
    rights: May
    """The lowest role that may `send`, `invite`, `change_info`."""
    slow_mode_ms: int


class Group(_Group, total=False):
    directory: str
    """The organization's directory that owns the group's name and members."""
    mute_all_until_ms: int
    """The time when `mute_all` ends."""
    owner: str


class GroupPage(TypedDict):
    groups: list[Group]
    more: bool
    """There are more entries after the last one."""


class History(TypedDict):
    conversation: str
    events: list[dict[str, Any]]
    """As in docs/reference/events.md."""
    head: int
    """The number of the conversation's last event."""
    more: bool
    """There are more events in the requested direction."""
    oldest_seq: int
    """Events below it are deleted."""


class _Problem(TypedDict):
    code: int
    """The number in the error catalogue, docs/reference/errors.md. Its meaning never changes."""
    effect: str
    """What the request did: `none`, `unknown` or `applied`."""
    message: str
    """An explanation for people. Its text may change."""
    name: str
    retryable: bool
    """The same request can succeed later."""
    trace_id: str
    """The id of the request in the node's log. Refusals are logged only at the level `debug`."""


class Problem(_Problem, total=False):
    """The body of every error response."""

    retry_after_ms: int


class _ImportResult(TypedDict):
    created: bool
    """False if the account existed already, or was not created."""
    user: str


class ImportResult(_ImportResult, total=False):
    problem: Problem
    warning: str
    """The account got a mail address that another one has too, so it cannot log in with it. In words for people."""


class Imported(TypedDict):
    results: list[ImportResult]
    """One result for each user, in the order of the request."""


class _ImportedUser(TypedDict):
    user: str


class ImportedUser(_ImportedUser, total=False):
    avatar: str
    """The address of a picture."""
    fields: dict[str, str | None]
    """Fields of the profile that the app defines. In an update, `null` removes a field."""
    kind: str
    """The kind that the account has from its first moment, such as `limited` for a visitor."""
    mail_address: str
    """The address to which the service sends mail."""
    name: str
    """The user's display name."""
    password: str
    """8 to 256 bytes of UTF-8. Without a password, the user logs in with the app's tokens only."""
    password_hash: str
    """The hash of the password from another service, instead of the password: argon2 or scrypt in PHC form, or
    bcrypt."""


class _Member(TypedDict):
    joined: int
    """The seq of the event that made the user a member."""
    role: str
    user: str


class Member(_Member, total=False):
    muted_until_ms: int
    name: str
    """The name in the user's profile."""
    nickname: str


class Members(TypedDict):
    members: list[Member]
    more: bool
    """There are more entries after the last one."""


class OpenInvitation(TypedDict):
    by_mail: bool
    """It is for one mail address."""
    expires_ms: int
    groups: list[str]
    invitation: str
    limited: bool
    made_by: str
    """`root`, `staff NAME` or `API key ID`."""
    name: str
    uses: int
    """The remaining number of uses."""


class OpenInvitations(TypedDict):
    invitations: list[OpenInvitation]


class _PollForm(TypedDict):
    counts: list[int]
    """The number of votes for each option."""
    options: list[str]
    question: str
    version: int
    """Grows with each vote and each change of one."""
    voters: int


class PollForm(_PollForm, total=False):
    """A poll with its counts."""

    closed: bool
    """The poll takes no more votes."""
    ends_ms: int
    """The time when the poll ends."""
    multiple: bool
    """A voter can choose several options."""
    secret: bool
    """Members and backends see the counts, and not who voted."""
    vote_once: bool
    """A vote cannot be changed or taken back."""


class VoteForm(TypedDict):
    """A user's vote in a poll that is not secret."""

    choices: list[int]
    """The chosen options, counted from 0."""
    time_ms: int
    """The time of the vote, or of its last change."""
    user: str


class PollResult(TypedDict):
    more: bool
    """There are more votes after the last one."""
    poll: PollForm
    votes: list[VoteForm]
    """In byte order of the users' ids. Empty if the poll is secret."""


class RelatedUser(TypedDict):
    since_ms: int
    user: str


class RelatedUsers(TypedDict):
    more: bool
    """There are more entries after the last one."""
    users: list[RelatedUser]


class Requests(TypedDict):
    requests: list[RequestForm]


class _Review(TypedDict):
    conversation: str
    cursor: str
    """As `after`, it lists the reviews after this one, even if this one has ended."""
    id: str
    kind: str
    time_ms: int
    """The time since which it waits, Unix milliseconds."""


class Review(_Review, total=False):
    """A message that waits for a decision."""

    author: str
    body: Any
    by: str
    edited: bool
    """The author has edited the reported message, before or after the report."""
    filter: str
    """The filter that holds the message."""
    group_name: str
    """The name of the conversation, if it is a group."""
    recalled: bool
    """The reported message was recalled, has expired, or is deleted."""
    reported_body: Any
    seq: int
    """The number of the reported message in its conversation."""
    text: str
    """The text of the report."""


class Reviews(TypedDict):
    """Reviews, the oldest first."""

    more: bool
    """There are more reviews."""
    reviews: list[Review]


class _Mentioned(TypedDict):
    all: bool
    """All members of the conversation."""
    users: list[str]


class Mentioned(_Mentioned, total=False):
    """The users that a message mentions."""

    roles: list[str]
    """Members with a role: `admin`, which includes the owner, or the name of a set of permissions."""


class _ScheduledMessageForm(TypedDict):
    body: Any
    to: Any


class ScheduledMessageForm(_ScheduledMessageForm, total=False):
    """A message that is sent later. The fields are those of `send`."""

    mentions: Mentioned
    metadata: dict[str, Any]
    reply_to: int
    thread: int


class When(TypedDict, total=False):
    """An instant, or a local time in a zone. Responses always have `at_ms`."""

    at_ms: int
    """Unix milliseconds. A request with `local` and `zone` needs none."""
    local: str
    """A date and time without an offset, such as `2027-03-28T03:00`."""
    zone: str
    """The IANA name of a time zone, such as `Europe/Berlin`."""


class _ScheduledForm(TypedDict):
    from_backend: bool
    """The app's backend has scheduled the message in the user's name."""
    later_id: str
    message: ScheduledMessageForm
    state: str
    when: When


class ScheduledForm(_ScheduledForm, total=False):
    """A scheduled message that is not sent."""

    error: str
    """The name of the error because of which the message was not sent."""


class ScheduledPage(TypedDict):
    items: list[ScheduledForm]
    more: bool
    """There are more messages after the last one."""


class FoundMessage(TypedDict):
    """A message that was found."""

    marks: dict[str, list[list[int]]]
    """The matching parts of the body's texts, by field, such as `text` or `name`. Each is a start and an end in UTF-16
    code units."""
    message: dict[str, Any]
    """As in docs/reference/events.md."""


class _SearchResults(TypedDict):
    hits: list[FoundMessage]
    """The newest first."""
    partial: bool
    """The user has too many conversations to search them all. The others are searched with `conversation`."""


class SearchResults(_SearchResults, total=False):
    cursor: str
    """The search is not finished, even if there are no hits: repeat the request with this cursor."""


class Sent(TypedDict):
    """A message that is committed on the durable disks of a majority."""

    conversation: str
    duplicate: bool
    """The message was sent before. `seq` is that of the first time."""
    seq: int


class _ThreadHistory(TypedDict):
    conversation: str
    count: int
    """The number of all answers."""
    events: list[dict[str, Any]]
    """Answers, oldest first, as in docs/reference/events.md."""
    more: bool
    """There are more answers in the requested direction."""
    thread: int
    """The number of the thread's first message."""


class ThreadHistory(_ThreadHistory, total=False):
    """A thread with a page of its answers."""

    first: dict[str, Any]
    """The first message, unless it is deleted."""


class _UserConversation(TypedDict):
    conversation: str
    head: int
    """The number of the conversation's last event."""
    joined: int
    """The seq of the event that made the user a member."""
    members: int
    read: int
    """The user has read all events up to this one."""


class UserConversation(_UserConversation, total=False):
    """A conversation of a user."""

    name: str
    """The name of the group."""
    returns_after: int
    """The user sees it in the main list again once it has a message after this seq."""
    shelf: str


class UserConversations(TypedDict):
    conversations: list[UserConversation]
    more: bool
    """There are more entries after the last one."""


class UserPasskey(TypedDict):
    created_ms: int
    id: str
    name: str
    origin: str
    """The passkey only works on pages of this origin."""
    used_ms: int
    """The time of its last use, or of its creation."""


class UserFactors(TypedDict):
    code: bool
    """The user has an authenticator app."""
    passkeys: list[UserPasskey]
    recovery_codes: int
    """The number of unused recovery codes."""


class UserGroup(Group):
    """A group of a user."""

    joined: int
    """The seq of the event that made the user a member."""
    role: str
    """The user's role."""


class UserGroups(TypedDict):
    groups: list[UserGroup]
    more: bool
    """There are more entries after the last one."""


class _User(TypedDict):
    active: bool
    """The user can log in."""
    created_ms: int
    has_mail_address: bool
    """The address itself is not returned."""
    has_password: bool
    kind: str
    """`person`, `staff`, `bot`, `limited`, or `webhook` for the author of an incoming webhook."""
    user: str


class User(_User, total=False):
    directory: str
    """The organization's directory that owns the account."""
    last_seen_ms: int
    """The approximate end of the user's last session."""
    name: str
    """The name in the user's profile."""


class UserPage(TypedDict):
    more: bool
    """There are more users after the last one."""
    users: list[User]


class UserProfile(TypedDict):
    """The data that other users see. Texts that are not set are empty."""

    avatar: str
    """The address of a picture."""
    fields: dict[str, str]
    """Fields that the app defines."""
    name: str


class UnreadConversation(TypedDict):
    conversation: str
    head: int
    """The number of the conversation's last event."""
    mentions: int
    unread: int


class UserUnread(TypedDict):
    conversations: int
    """The number of conversations with unread messages."""
    counts: list[UnreadConversation]
    """The conversations with unread messages or mentions."""
    full: bool
    """The user's list is full, so conversations that have left it are not counted."""
    mentions: int
    """Unread messages that mention the user."""
    unread: int
    """Unread messages in all conversations of the user's list, muted ones included."""

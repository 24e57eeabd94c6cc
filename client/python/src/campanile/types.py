"""What the server API takes and gives. A test holds this equal to docs/openapi.json."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypedDict

# `{"user": "bob"}`, or `{"group": "…"}` with its UUID.
To = Mapping[str, str]


class _Mentioned(TypedDict):
    all: bool
    users: list[str]


class Mentioned(_Mentioned, total=False):
    """Whom a message names."""

    roles: list[str]


class Sent(TypedDict):
    """A message that is committed on the durable disks of a majority."""

    conversation: str
    duplicate: bool
    seq: int


class History(TypedDict):
    conversation: str
    events: list[dict[str, Any]]
    head: int
    more: bool
    oldest_seq: int


class _ThreadHistory(TypedDict):
    conversation: str
    count: int
    events: list[dict[str, Any]]
    more: bool
    thread: int


class ThreadHistory(_ThreadHistory, total=False):
    """A thread with a page of its answers. It has no ``first`` message if that is deleted."""

    first: dict[str, Any]


class FoundMessage(TypedDict):
    """A hit of a search. ``marked_parts`` reads its ``marks``."""

    marks: dict[str, list[list[int]]]
    message: dict[str, Any]


class _SearchResults(TypedDict):
    hits: list[FoundMessage]
    partial: bool


class SearchResults(_SearchResults, total=False):
    """``partial`` says that the user has too many conversations to search them all at once."""

    cursor: str


class _PollForm(TypedDict):
    counts: list[int]
    options: list[str]
    question: str
    version: int
    voters: int


class PollForm(_PollForm, total=False):
    """A poll with the number of votes for each option. Flags that are false are missing."""

    closed: bool
    ends_ms: int
    multiple: bool
    secret: bool
    vote_once: bool


class VoteForm(TypedDict):
    choices: list[int]
    time_ms: int
    user: str


class PollResult(TypedDict):
    more: bool
    poll: PollForm
    votes: list[VoteForm]


class When(TypedDict, total=False):
    """``at_ms``, or a ``local`` time in a ``zone``. Answers always have ``at_ms``."""

    at_ms: int
    local: str
    zone: str


class _ScheduledMessageForm(TypedDict):
    body: Any
    to: Any


class ScheduledMessageForm(_ScheduledMessageForm, total=False):
    mentions: Mentioned
    reply_to: int
    thread: int


class _ScheduledForm(TypedDict):
    from_backend: bool
    later_id: str
    message: ScheduledMessageForm
    state: str
    when: When


class ScheduledForm(_ScheduledForm, total=False):
    """A scheduled message that is ``waiting``, is ``sending``, or has ``failed`` with an ``error``."""

    error: str


class ScheduledPage(TypedDict):
    items: list[ScheduledForm]
    more: bool


class BroadcastFilter(TypedDict, total=False):
    """A user has to meet all conditions."""

    created_after_ms: int
    created_before_ms: int
    fields: dict[str, str]
    group: str
    kinds: list[str]
    seen_after_ms: int
    seen_before_ms: int


class _BroadcastProgress(TypedDict):
    accounts: int
    checked: int
    client_msg_id: str
    id: str
    refused: int
    sent: int
    started_ms: int
    state: str


class BroadcastProgress(_BroadcastProgress, total=False):
    """A broadcast that is ``running``, ``stopping``, ``stopped`` or ``finished``."""

    duplicate: bool
    ended_ms: int


class BroadcastPage(TypedDict):
    broadcasts: list[BroadcastProgress]
    more: bool


class _AppEvent(TypedDict):
    data: dict[str, Any]
    id: str
    timestamp: str
    type: str


class AppEvent(_AppEvent, total=False):
    from_backend: bool


class _Events(TypedDict):
    cursor: str
    events: list[AppEvent]


class Events(_Events, total=False):
    missed: bool


class _Review(TypedDict):
    conversation: str
    cursor: str
    id: str
    kind: str
    time_ms: int


class Review(_Review, total=False):
    """A message that a moderator is to review."""

    author: str
    body: Any
    by: str
    filter: str
    seq: int
    text: str


class Reviews(TypedDict):
    """The oldest first."""

    more: bool
    reviews: list[Review]


class _Done(TypedDict):
    duplicate: bool


class Done(_Done, total=False):
    """Something that is done, or was so already."""

    seq: int


class _ImportedUser(TypedDict):
    user: str


class ImportedUser(_ImportedUser, total=False):
    kind: str
    mail_address: str
    name: str
    password: str
    password_hash: str


class _Problem(TypedDict):
    code: int
    effect: str
    message: str
    name: str
    retryable: bool
    trace_id: str


class Problem(_Problem, total=False):
    """Every answer that is no success."""

    retry_after_ms: int


class _ImportResult(TypedDict):
    created: bool
    user: str


class ImportResult(_ImportResult, total=False):
    problem: Problem


class Imported(TypedDict):
    results: list[ImportResult]


class CreatedInvitation(TypedDict):
    expires_ms: int
    invitation: str
    link: str


class OpenInvitation(TypedDict):
    by_mail: bool
    expires_ms: int
    groups: list[str]
    invitation: str
    limited: bool
    name: str
    uses: int


class OpenInvitations(TypedDict):
    invitations: list[OpenInvitation]


class _User(TypedDict):
    active: bool
    created_ms: int
    has_mail_address: bool
    has_password: bool
    kind: str
    user: str


class User(_User, total=False):
    directory: str
    last_seen_ms: int
    name: str


class UserPage(TypedDict):
    more: bool
    users: list[User]


class UserProfile(TypedDict):
    """What others see of a user. Texts that are not set are empty."""

    avatar: str
    fields: dict[str, str]
    name: str


class _FirstPassword(TypedDict):
    link: str
    mailed: bool
    password: str
    until_ms: int


class FirstPassword(_FirstPassword, total=False):
    """A password that the user has to replace at the next login."""

    mail_problem: str


class UserPasskey(TypedDict):
    created_ms: int
    id: str
    name: str
    origin: str
    used_ms: int


class UserFactors(TypedDict):
    code: bool
    passkeys: list[UserPasskey]
    recovery_codes: int


class _Device(TypedDict):
    first_seen_ms: int
    id: str
    last_login_ms: int
    logged_out: bool
    name: str
    online: bool
    platform: str


class Device(_Device, total=False):
    place: str


class Devices(TypedDict):
    devices: list[Device]


class CreatedGroup(TypedDict):
    conversation: str
    duplicate: bool
    group: str


class May(TypedDict):
    """The lowest role that may."""

    change_info: str
    invite: str
    send: str


class Permitted(TypedDict):
    """A set of permissions, and who has it."""

    may: list[str]
    users: list[str]


class _Group(TypedDict):
    admins: list[str]
    announcement: str
    attributes: dict[str, str]
    created_by: str
    created_ms: int
    dissolved: bool
    findable: bool
    group: str
    history: str
    join: str
    kind: str
    members: int
    members_max: int
    mute_all: bool
    name: str
    permissions: dict[str, Permitted]
    rights: May
    slow_mode_ms: int


class Group(_Group, total=False):
    directory: str
    mute_all_until_ms: int
    owner: str


class GroupPage(TypedDict):
    groups: list[Group]
    more: bool


class UserGroup(Group):
    """A group of a user."""

    joined: int
    role: str


class UserGroups(TypedDict):
    groups: list[UserGroup]
    more: bool


class _UserConversation(TypedDict):
    conversation: str
    head: int
    joined: int
    members: int
    read: int


class UserConversation(_UserConversation, total=False):
    """A conversation of a user."""

    name: str
    returns_after: int
    shelf: str


class UserConversations(TypedDict):
    conversations: list[UserConversation]
    more: bool


class _Member(TypedDict):
    joined: int
    role: str
    user: str


class Member(_Member, total=False):
    muted_until_ms: int
    name: str
    nickname: str


class Members(TypedDict):
    members: list[Member]
    more: bool


class _BannedUser(TypedDict):
    by: str
    user: str


class BannedUser(_BannedUser, total=False):
    until_ms: int


class Bans(TypedDict):
    bans: list[BannedUser]
    more: bool


class Due(TypedDict):
    due_ms: int
    request: str
    user: str


class AllDue(TypedDict):
    requests: list[Due]


class _StepForm(TypedDict):
    state: str
    time_ms: int


class StepForm(_StepForm, total=False):
    reason: str


class RequestForm(TypedDict):
    """A request of a user about the user's data."""

    due_ms: int
    request: str
    right: Any
    state: str
    steps: list[StepForm]


class Requests(TypedDict):
    requests: list[RequestForm]


class Answer(RequestForm, total=False):
    """As `RequestForm`, with where the user fetches the copy of the data."""

    archive: str
    archive_until_ms: int

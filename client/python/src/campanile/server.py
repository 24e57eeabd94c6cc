"""The server API: docs/build/backend-api.md."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, cast

from . import types as t
from .api_base import listed, there
from .api_messages import MessageApi
from .ids import new_id

# Users in one request.
_IMPORTED_MAX = 100


class Server(MessageApi):
    """An app's backend, with an API key. Any number of threads may use it at once.

    Fields of bodies and answers are as the service writes them. Every method raises :class:`ServiceError`. Before that
    it waits and repeats what can succeed later, with the same ids. In asyncio, write
    ``await asyncio.to_thread(server.send, …)``.
    """

    def list_reviews(self, *, after: str | None = None, limit: int | None = None) -> t.Reviews:
        """Messages that a filter held, and messages that users reported: the oldest first."""
        return cast(t.Reviews, self.request("GET /reviews", after=after, limit=limit))

    def approve(self, review: str) -> t.Sent:
        """Sends a held message after all. ``review`` is its ``id``."""
        return cast(t.Sent, self.request("POST /reviews/{review}/approve", review=review))

    def dismiss(self, review: str) -> t.Done:
        """Drops a held message, or ends a report."""
        return cast(t.Done, self.request("DELETE /reviews/{review}", review=review))

    def import_users(self, users: Iterable[t.ImportedUser], *, update: bool = False) -> t.Imported:
        """Any number. Check each entry of ``results``.

        ``update`` also gives existing accounts the names, pictures and fields.
        """
        users = list(users)
        results: list[t.ImportResult] = []
        for at in range(0, max(len(users), 1), _IMPORTED_MAX):
            part = users[at : at + _IMPORTED_MAX]
            answer = cast(t.Imported, self.request("POST /users/import", body=there(users=part, update=update or None)))
            results += answer["results"]
        return {"results": results}

    def create_invitation(
        self,
        *,
        name: str = "",
        groups: Sequence[str] = (),
        limited: bool = False,
        mail_address: str | None = None,
        uses: int | None = None,
        lifetime_ms: int | None = None,
    ) -> t.CreatedInvitation:
        """Makes a ``link`` with which people create accounts: by default one, within 7 days. Each call makes another.

        They join ``groups``. With ``mail_address``, the link is mailed there, and works only for that address.
        """
        new = there(name=name, limited=limited, mail_address=mail_address, uses=uses, lifetime_ms=lifetime_ms)
        answer = self.request("POST /invitations", body={**new, "groups": listed("groups", groups)})
        return cast(t.CreatedInvitation, answer)

    def list_invitations(self) -> t.OpenInvitations:
        """Those that can still be used, without their links."""
        return cast(t.OpenInvitations, self.request("GET /invitations"))

    def revoke_invitation(self, invitation: str) -> t.Done:
        """Accounts that it has made stay."""
        return cast(t.Done, self.request("DELETE /invitations/{invitation}", invitation=invitation))

    def list_users(
        self, *, search: str | None = None, after: str | None = None, limit: int | None = None
    ) -> t.UserPage:
        """With ``search``, those whose name, id or mail address fits, the best match first."""
        return cast(t.UserPage, self.request("GET /users", search=search, after=after, limit=limit))

    def get_user(self, user: str | int) -> t.User:
        return cast(t.User, self.request("GET /users/{user}", user=user))

    def deactivate_user(self, user: str | int) -> t.Done:
        """Ends the user's sessions, too."""
        return cast(t.Done, self.request("POST /users/{user}/deactivate", user=user))

    def activate_user(self, user: str | int) -> t.Done:
        return cast(t.Done, self.request("POST /users/{user}/activate", user=user))

    def set_password(self, user: str | int, password: str | None = None) -> t.Done:
        """Without a password the user logs in with tokens only."""
        return cast(t.Done, self.request("PUT /users/{user}/password", user=user, body=there(password=password)))

    def reset_password(self, user: str | int, *, mail: bool = False) -> t.FirstPassword:
        """Sets a random password that the user has to replace, and ends the user's sessions.

        ``mail`` sends the link to the user's mail address.
        """
        answer = self.request("POST /users/{user}/password/reset", user=user, body={"mail": mail})
        return cast(t.FirstPassword, answer)

    def list_factors(self, user: str | int) -> t.UserFactors:
        """The user's authenticator app, passkeys and recovery codes, without their secrets."""
        return cast(t.UserFactors, self.request("GET /users/{user}/factors", user=user))

    def reset_factors(self, user: str | int) -> t.Done:
        """Removes all second factors of a user who has lost them, and ends the user's sessions."""
        return cast(t.Done, self.request("DELETE /users/{user}/factors", user=user))

    def get_profile(self, user: str | int) -> t.UserProfile:
        """What others see of a user."""
        return cast(t.UserProfile, self.request("GET /users/{user}/profile", user=user))

    def set_profile(
        self, user: str | int, *, name: str = "", avatar: str = "", fields: Mapping[str, str] | None = None
    ) -> t.Done:
        """In the place of the profile of before."""
        profile = {"name": name, "avatar": avatar, "fields": dict(fields or {})}
        return cast(t.Done, self.request("PUT /users/{user}/profile", user=user, body=profile))

    def change_profile(
        self,
        user: str | int,
        *,
        name: str | None = None,
        avatar: str | None = None,
        fields: Mapping[str, str | None] | None = None,
    ) -> t.Done:
        """Changes only the parts that it names. ``None`` as the value of a field removes it."""
        parts = there(name=name, avatar=avatar, fields=dict(fields or {}))
        return cast(t.Done, self.request("PATCH /users/{user}/profile", user=user, body=parts))

    def list_contacts(self, user: str | int, *, after: str | None = None, limit: int | None = None) -> t.RelatedUsers:
        return cast(t.RelatedUsers, self.request("GET /users/{user}/contacts", user=user, after=after, limit=limit))

    def add_contact(self, user: str | int, other: str | int) -> t.Done:
        """Makes the two contacts of each other."""
        return cast(t.Done, self.request("PUT /users/{user}/contacts/{other}", user=user, other=other))

    def remove_contact(self, user: str | int, other: str | int) -> t.Done:
        """For both of them."""
        return cast(t.Done, self.request("DELETE /users/{user}/contacts/{other}", user=user, other=other))

    def list_blocks(self, user: str | int, *, after: str | None = None, limit: int | None = None) -> t.RelatedUsers:
        """Those whom the user has blocked."""
        return cast(t.RelatedUsers, self.request("GET /users/{user}/blocks", user=user, after=after, limit=limit))

    def block(self, user: str | int, other: str | int) -> t.Done:
        """No further private message of ``other`` reaches ``user``."""
        return cast(t.Done, self.request("PUT /users/{user}/blocks/{other}", user=user, other=other))

    def unblock(self, user: str | int, other: str | int) -> t.Done:
        return cast(t.Done, self.request("DELETE /users/{user}/blocks/{other}", user=user, other=other))

    def set_kind(self, user: str | int, kind: str) -> t.Done:
        """``person``, ``staff``, ``bot`` or ``limited``."""
        return cast(t.Done, self.request("PUT /users/{user}/kind", user=user, body={"kind": kind}))

    def list_devices(self, user: str | int) -> t.Devices:
        return cast(t.Devices, self.request("GET /users/{user}/devices", user=user))

    def list_user_groups(self, user: str | int, *, after: str | None = None, limit: int | None = None) -> t.UserGroups:
        """Its entries have the user's ``role``."""
        return cast(t.UserGroups, self.request("GET /users/{user}/groups", user=user, after=after, limit=limit))

    def list_user_conversations(
        self, user: str | int, *, after: str | None = None, limit: int | None = None
    ) -> t.UserConversations:
        """Those of the app itself, if the user is ``system``."""
        page = self.request("GET /users/{user}/conversations", user=user, after=after, limit=limit)
        return cast(t.UserConversations, page)

    def set_shelf(self, user: str | int, conversation: str, shelf: str, *, returns_after: int | None = None) -> t.Done:
        """Moves a conversation in the user's list to ``archive``, ``hidden`` or ``main``.

        A message with a higher seq than ``returns_after`` brings it back to ``main``.
        """
        name = "PUT /users/{user}/conversations/{conversation}/shelf"
        body = there(shelf=shelf, returns_after=returns_after)
        return cast(t.Done, self.request(name, user=user, conversation=conversation, body=body))

    def revoke_logins(self, user: str | int, *, device: str | None = None, keep_out: bool = False) -> t.Done:
        """Ends the user's sessions on all devices, or on one.

        ``keep_out`` is for a lost device: it cannot log in until ``allow_device``.
        """
        body = there(device=device, keep_out=keep_out or None)
        return cast(t.Done, self.request("POST /users/{user}/revoke-logins", user=user, body=body))

    def allow_device(self, user: str | int, device: str) -> t.Done:
        """Lets a lost device log in again."""
        return cast(t.Done, self.request("POST /users/{user}/allow-device", user=user, body={"device": device}))

    def create_group(
        self,
        *,
        name: str,
        owner: str | int | None = None,
        members: Sequence[str] | Sequence[int] = (),
        kind: str | None = None,
        group: str | None = None,
        attributes: Mapping[str, str] | None = None,
        rights: Mapping[str, str] | None = None,
        join: str | None = None,
        history: str | None = None,
        findable: bool | None = None,
    ) -> t.CreatedGroup:
        """Give ``group``, a UUID, if you may repeat the call: the group is made once.

        Without an ``owner``, only the backend manages the group. With one, and without a ``kind`` such as ``work``,
        every user who knows the group's id can join and read it.
        """
        new = {
            "group": group or new_id(),
            "name": name,
            "members": listed("members", members),
            **there(owner=owner, kind=kind, join=join, history=history, findable=findable),
            **there(attributes=dict(attributes or {}) or None, rights=dict(rights or {}) or None),
        }
        return cast(t.CreatedGroup, self.request("POST /groups", body=new))

    def list_groups(
        self,
        *,
        attribute: str | None = None,
        value: str | None = None,
        after: str | None = None,
        limit: int | None = None,
    ) -> t.GroupPage:
        """All groups of the app, or those whose ``attribute`` has exactly this ``value``."""
        return cast(
            t.GroupPage, self.request("GET /groups", attribute=attribute, value=value, after=after, limit=limit)
        )

    def get_group(self, group: str) -> t.Group:
        return cast(t.Group, self.request("GET /groups/{group}", group=group))

    def change_group(self, group: str, change: Mapping[str, Any]) -> t.Done:
        """One thing, such as ``{"name": "New"}``."""
        return cast(t.Done, self.request("PATCH /groups/{group}", group=group, body={"change": change}))

    def set_live(self, group: str, *, rate: int | None = None) -> t.Done:
        """Makes an open group a live room, or changes its rate."""
        return cast(t.Done, self.request("PUT /groups/{group}/live", group=group, body={"rate": rate}))

    def end_live(self, group: str) -> t.Done:
        return cast(t.Done, self.request("DELETE /groups/{group}/live", group=group))

    def dissolve_group(self, group: str) -> t.Done:
        return cast(t.Done, self.request("DELETE /groups/{group}", group=group))

    def list_members(self, group: str, *, after: str | None = None, limit: int | None = None) -> t.Members:
        return cast(t.Members, self.request("GET /groups/{group}/members", group=group, after=after, limit=limit))

    def add_members(self, group: str, users: Sequence[str] | Sequence[int]) -> t.Done:
        body = {"users": listed("users", users)}
        return cast(t.Done, self.request("POST /groups/{group}/members", group=group, body=body))

    def remove_member(self, group: str, user: str | int) -> t.Done:
        return cast(t.Done, self.request("DELETE /groups/{group}/members/{user}", group=group, user=user))

    def set_role(self, group: str, user: str | int, role: str) -> t.Done:
        """``member``, ``admin`` or ``owner``."""
        name = "PUT /groups/{group}/members/{user}/role"
        return cast(t.Done, self.request(name, group=group, user=user, body={"role": role}))

    def list_bans(self, group: str, *, after: str | None = None, limit: int | None = None) -> t.Bans:
        return cast(t.Bans, self.request("GET /groups/{group}/bans", group=group, after=after, limit=limit))

    def list_due_requests(self) -> t.AllDue:
        """Requests of all users about their data that wait for an answer."""
        return cast(t.AllDue, self.request("GET /privacy/requests"))

    def list_requests(self, user: str | int) -> t.Requests:
        return cast(t.Requests, self.request("GET /users/{user}/requests", user=user))

    def file_request(self, user: str | int, *, request: str, right: str | Mapping[str, Any]) -> t.Answer:
        """``request`` is a UUID of yours: the same again asks for nothing new."""
        filed = {"request": request, "right": right}
        return cast(t.Answer, self.request("POST /users/{user}/requests", user=user, body=filed))

    def move_request(self, user: str | int, request: str, *, state: str, reason: str = "") -> t.Answer:
        """``verified``, ``running``, ``delivered``, ``refused`` or ``closed``. A refusal needs a reason."""
        name = "PUT /users/{user}/requests/{request}"
        moved = self.request(name, user=user, request=request, body={"state": state, "reason": reason})
        return cast(t.Answer, moved)

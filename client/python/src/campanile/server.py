"""The server API: docs/build/backend-api.md."""

from __future__ import annotations

import os
import random
import re
import ssl
import time
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO, Any, cast, overload
from urllib.parse import quote, urlencode, urlsplit

from . import types as t
from .content import body_of
from .errors import ServiceError
from .events import follow_events
from .exchange import Connections, Exchange
from .file_source import FileSource
from .file_target import Downloaded, Target
from .files import Files, Progress, Thumbnail
from .ids import new_id
from .repeat import is_repeatable, wait_seconds
from .store import FileStore, Store

# The service answers within 14 s, and within 55 s to an import.
_ANSWER_SECONDS_MAX = 20.0
_IMPORT_SECONDS_MAX = 60.0
# Users in one request.
_IMPORTED_MAX = 100
# Requests whose answers are pages, with the field of an entry after which the next page begins.
_PAGED = {
    "GET /users": "user",
    "GET /users/{user}/groups": "group",
    "GET /users/{user}/conversations": "conversation",
    "GET /groups": "group",
    "GET /groups/{group}/members": "user",
    "GET /groups/{group}/bans": "user",
    "GET /conversations/{conversation}/messages": "seq",
    "GET /reviews": "cursor",
}


class Server:
    """An app's backend, with an API key. Any number of threads may use it at once.

    Fields of bodies and answers are as the service writes them. Every method raises :class:`ServiceError`. Before that
    it waits and repeats what can succeed later, with the same ids. In asyncio, write
    ``await asyncio.to_thread(server.send, …)``.
    """

    def __init__(
        self,
        url: str | Sequence[str],
        api_key: str,
        *,
        ca_file: str | None = None,
        give_up_after_seconds: float = 30,
    ) -> None:
        """``url`` is ``https://chat.example.org``, or several nodes' addresses.

        ``ca_file`` is the cluster's ``ca.pem``, if it has certificates of its own.
        """
        self._urls = [_root(one) for one in ([url] if isinstance(url, str) else url)]
        if not self._urls:
            raise ValueError("url: there is none")
        if not isinstance(api_key, str) or not re.fullmatch(r"[\x21-\x7e]+", api_key):
            raise ValueError("api_key: expected cak_…, without spaces or line ends")
        self._turn = 0
        self._give_up_after = give_up_after_seconds
        connections = Connections(ssl.create_default_context(cafile=ca_file))
        self._exchange = Exchange(api_key, connections)
        self._files = Files(self._urls, connections, give_up_after_seconds)

    def request(self, name: str, /, *, body: Any = None, **parameters: Any) -> Any:
        """Any request of the API: ``server.request("PUT /users/{user}/child", user="alice", body={"child": True})``."""
        method, _, template = name.partition(" ")
        path = filled(template, parameters)
        # A request that waits for events says how long, in seconds.
        timeout = _IMPORT_SECONDS_MAX if template == "/users/import" else _ANSWER_SECONDS_MAX
        timeout += float(parameters.get("wait") or 0)
        may_repeat = is_repeatable(method, template, body)
        end = time.monotonic() + self._give_up_after
        attempt, unsure = 1, False
        while True:
            try:
                url = self._urls[self._turn % len(self._urls)]
                return self._exchange.ask(url, method, path, body, timeout)
            except ServiceError as error:
                # What was wanted is so: by others, or by an attempt that got no answer.
                gone = unsure and method == "DELETE" and error.status == 404
                if error.effect == "applied" or gone:
                    return {"duplicate": True}
                unsure = unsure or error.effect == "unknown"
                wait = wait_seconds(error, attempt=attempt, may_repeat=may_repeat, random=random.random())
                # Also if this request ends here: the next one goes to another node.
                self._turn += 1
                if wait is None or time.monotonic() + wait > end:
                    raise
            attempt += 1
            time.sleep(wait)

    def all(self, name: str, /, **parameters: Any) -> Iterator[Any]:
        """All entries of a list, however many pages it has::

        for group in server.all("GET /users/{user}/groups", user="alice"):
            print(group["name"], group["role"])
        """
        if name not in _PAGED:
            raise TypeError(f"{name}: it has no pages")
        return self._entries(name, _PAGED[name], parameters)

    def _entries(self, name: str, field: str, parameters: dict[str, Any]) -> Iterator[Any]:
        more = True
        while more:
            page = self.request(name, **parameters)
            entries = next(value for value in page.values() if isinstance(value, list))
            yield from entries
            more = page["more"] and bool(entries)
            if more:
                parameters = {**parameters, "after": entries[-1][field]}

    def send(
        self,
        to: t.To,
        content: str | Mapping[str, Any] = "",
        *,
        file: FileSource | None = None,
        name: str | None = None,
        thumbnail: Thumbnail = None,
        on_progress: Progress = None,
        from_: str = "system",
        client_msg_id: str | None = None,
        reply_to: int | None = None,
        mentions: t.Mentioned | None = None,
    ) -> t.Sent:
        """Returns once the message is on the disks of a majority: it will not be lost.

        ``to`` is ``{"user": "bob"}`` or ``{"group": "…"}``, and ``content`` a text or another body. ``from_`` is a
        user; ``system`` is the app itself. Give ``client_msg_id``, a UUID, if you may repeat the call: the message is
        sent once.

        ``file`` is a path, bytes or a file object. Its caption is ``content`` then, and ``name`` what it is called if
        it has no name of its own. A picture gets a thumbnail if Pillow is installed. ``thumbnail`` is your own small
        picture instead, or ``False`` for none.
        """
        uploaded = None if file is None else self.upload(file, name=name, thumbnail=thumbnail, on_progress=on_progress)
        message = {
            "from": from_,
            "to": to,
            "client_msg_id": client_msg_id or new_id(),
            "body": body_of(content, uploaded),
            **_there(reply_to=reply_to, mentions=mentions),
        }
        return cast(t.Sent, self.request("POST /messages", body=message))

    def upload(
        self, file: FileSource, *, name: str | None = None, thumbnail: Thumbnail = None, on_progress: Progress = None
    ) -> dict[str, Any]:
        """Brings a file to the service. :meth:`send` does this by itself.

        The result is the body of any number of messages, within a day.
        """

        def begin(size: int) -> str:
            return cast(str, self.request("POST /uploads", body={"size": size})["url"])

        return self._files.upload(file, begin, name=name, thumbnail=thumbnail, on_progress=on_progress)

    @overload
    def download(self, message: Mapping[str, Any], to: None = None, *, on_progress: Progress = None) -> bytes: ...
    @overload
    def download(
        self, message: Mapping[str, Any], to: str | os.PathLike[str], *, on_progress: Progress = None
    ) -> Path: ...
    @overload
    def download(self, message: Mapping[str, Any], to: IO[bytes], *, on_progress: Progress = None) -> None: ...
    def download(self, message: Mapping[str, Any], to: Target = None, *, on_progress: Progress = None) -> Downloaded:
        """Fetches the file of a message, which is as :meth:`history` has it.

        ``to`` is a path, that of a directory with a slash at its end, or a file object. Without it, the bytes are the
        result.
        """

        def locate(file: str) -> str:
            name = "GET /conversations/{conversation}/messages/{seq}/files/{file}"
            place = self.request(name, conversation=message["conversation"], seq=message["seq"], file=file)
            return cast(str, place["url"])

        return self._files.download(message.get("body"), locate, to, on_progress)

    def history(
        self, conversation: str, *, after: int | None = None, before: int | None = None, limit: int | None = None
    ) -> t.History:
        """Events after ``after``, oldest first, or the last ones before ``before``."""
        name = "GET /conversations/{conversation}/messages"
        page = self.request(name, conversation=conversation, after=after, before=before, limit=limit)
        return cast(t.History, page)

    def edit(
        self,
        conversation: str,
        seq: int,
        content: str | Mapping[str, Any] = "",
        *,
        file: FileSource | None = None,
        name: str | None = None,
        thumbnail: Thumbnail = None,
        on_progress: Progress = None,
        by: str | None = None,
        client_msg_id: str | None = None,
    ) -> t.Done:
        """Gives a message another content, within the app's time for edits. Its kind stays as it is.

        ``by`` is the user who wrote the message; the app itself, if it is missing. Give ``client_msg_id``, a UUID and
        another one for each edit, if you may repeat the call. ``file`` is in the place of the message's file.
        """
        uploaded = None if file is None else self.upload(file, name=name, thumbnail=thumbnail, on_progress=on_progress)
        edit = {"client_msg_id": client_msg_id or new_id(), "body": body_of(content, uploaded), **_there(by=by)}
        path = "POST /conversations/{conversation}/messages/{seq}/edit"
        return cast(t.Done, self.request(path, conversation=conversation, seq=seq, body=edit))

    def recall(self, conversation: str, seq: int, *, by: str | None = None) -> t.Done:
        """As the app itself, or with the rights of the user ``by``."""
        name = "POST /conversations/{conversation}/messages/{seq}/recall"
        return cast(t.Done, self.request(name, conversation=conversation, seq=seq, body=_there(by=by)))

    def list_reviews(self, *, after: str | None = None, limit: int | None = None) -> t.Reviews:
        """Messages that a filter held, and messages that users reported: the oldest first."""
        return cast(t.Reviews, self.request("GET /reviews", after=after, limit=limit))

    def approve(self, review: str) -> t.Sent:
        """Sends a held message after all. ``review`` is its ``id``."""
        return cast(t.Sent, self.request("POST /reviews/{review}/approve", review=review))

    def dismiss(self, review: str) -> t.Done:
        """Drops a held message, or ends a report."""
        return cast(t.Done, self.request("DELETE /reviews/{review}", review=review))

    def events(
        self, store: str | os.PathLike[str] | Store, *, types: Sequence[str] | None = None
    ) -> Iterator[t.AppEvent]:
        """Events of the app as they happen, without end.

        ``store`` is a file of its own, or an object like it. It remembers what was processed: after a crash
        or a restart the loop goes on there::

            for event in server.events("events.json"):
                handle(event)

        An event counts as processed when the loop asks for the next one. The one that was in work during a crash comes
        again, with the same ``id``.

        ``types`` selects events, such as ``["message.*", "device.*"]``. Without it, all events of conversations come.
        Events of accounts, ``device.*`` and ``user.*``, must be named.
        """
        if isinstance(types, str):
            raise TypeError("types: expected a list")
        place = FileStore(store) if isinstance(store, (str, os.PathLike)) else store
        selected = ",".join(types) if types else None
        return follow_events(
            lambda **wanted: cast(t.Events, self.request("GET /events", types=selected, **wanted)), place
        )

    def import_users(self, users: Sequence[t.ImportedUser]) -> t.Imported:
        """Any number. Check each entry of ``results``."""
        results: list[t.ImportResult] = []
        for at in range(0, max(len(users), 1), _IMPORTED_MAX):
            part = list(users[at : at + _IMPORTED_MAX])
            answer = cast(t.Imported, self.request("POST /users/import", body={"users": part}))
            results += answer["results"]
        return {"results": results}

    def list_users(
        self, *, search: str | None = None, after: str | None = None, limit: int | None = None
    ) -> t.UserPage:
        """With ``search``, those whose name, id or mail address fits, the best match first."""
        return cast(t.UserPage, self.request("GET /users", search=search, after=after, limit=limit))

    def get_user(self, user: str) -> t.User:
        return cast(t.User, self.request("GET /users/{user}", user=user))

    def deactivate_user(self, user: str) -> t.Done:
        """Ends the user's sessions, too."""
        return cast(t.Done, self.request("POST /users/{user}/deactivate", user=user))

    def activate_user(self, user: str) -> t.Done:
        return cast(t.Done, self.request("POST /users/{user}/activate", user=user))

    def set_password(self, user: str, password: str | None = None) -> t.Done:
        """Without a password the user logs in with tokens only."""
        return cast(t.Done, self.request("PUT /users/{user}/password", user=user, body=_there(password=password)))

    def reset_password(self, user: str, *, mail: bool = False) -> t.FirstPassword:
        """Sets a random password that the user has to replace, and ends the user's sessions.

        ``mail`` sends the link to the user's mail address.
        """
        answer = self.request("POST /users/{user}/password/reset", user=user, body={"mail": mail})
        return cast(t.FirstPassword, answer)

    def get_profile(self, user: str) -> t.UserProfile:
        """What others see of a user."""
        return cast(t.UserProfile, self.request("GET /users/{user}/profile", user=user))

    def set_profile(
        self, user: str, *, name: str = "", avatar: str = "", fields: Mapping[str, str] | None = None
    ) -> t.Done:
        """In the place of the profile of before."""
        profile = {"name": name, "avatar": avatar, "fields": dict(fields or {})}
        return cast(t.Done, self.request("PUT /users/{user}/profile", user=user, body=profile))

    def set_kind(self, user: str, kind: str) -> t.Done:
        """``person``, ``staff`` or ``bot``."""
        return cast(t.Done, self.request("PUT /users/{user}/kind", user=user, body={"kind": kind}))

    def list_devices(self, user: str) -> t.Devices:
        return cast(t.Devices, self.request("GET /users/{user}/devices", user=user))

    def list_user_groups(self, user: str, *, after: str | None = None, limit: int | None = None) -> t.UserGroups:
        """Its entries have the user's ``role``."""
        return cast(t.UserGroups, self.request("GET /users/{user}/groups", user=user, after=after, limit=limit))

    def list_user_conversations(
        self, user: str, *, after: str | None = None, limit: int | None = None
    ) -> t.UserConversations:
        """Those of the app itself, if the user is ``system``."""
        page = self.request("GET /users/{user}/conversations", user=user, after=after, limit=limit)
        return cast(t.UserConversations, page)

    def revoke_logins(self, user: str, *, device: str | None = None, keep_out: bool = False) -> t.Done:
        """Ends the user's sessions on all devices, or on one.

        ``keep_out`` is for a lost device: it cannot log in until ``allow_device``.
        """
        body = _there(device=device, keep_out=keep_out or None)
        return cast(t.Done, self.request("POST /users/{user}/revoke-logins", user=user, body=body))

    def allow_device(self, user: str, device: str) -> t.Done:
        """Lets a lost device log in again."""
        return cast(t.Done, self.request("POST /users/{user}/allow-device", user=user, body={"device": device}))

    def create_group(
        self, *, owner: str, name: str, members: Sequence[str] = (), kind: str | None = None, group: str | None = None
    ) -> t.CreatedGroup:
        """Give ``group``, a UUID, if you may repeat the call: the group is made once."""
        new = {"group": group or new_id(), "owner": owner, "name": name, "members": list(members), **_there(kind=kind)}
        return cast(t.CreatedGroup, self.request("POST /groups", body=new))

    def list_groups(self, *, after: str | None = None, limit: int | None = None) -> t.GroupPage:
        """All groups of the app."""
        return cast(t.GroupPage, self.request("GET /groups", after=after, limit=limit))

    def get_group(self, group: str) -> t.Group:
        return cast(t.Group, self.request("GET /groups/{group}", group=group))

    def change_group(self, group: str, change: Mapping[str, Any]) -> t.Done:
        """One thing, such as ``{"name": "New"}``."""
        return cast(t.Done, self.request("PATCH /groups/{group}", group=group, body={"change": change}))

    def dissolve_group(self, group: str) -> t.Done:
        return cast(t.Done, self.request("DELETE /groups/{group}", group=group))

    def list_members(self, group: str, *, after: str | None = None, limit: int | None = None) -> t.Members:
        return cast(t.Members, self.request("GET /groups/{group}/members", group=group, after=after, limit=limit))

    def add_members(self, group: str, users: Sequence[str]) -> t.Done:
        return cast(t.Done, self.request("POST /groups/{group}/members", group=group, body={"users": list(users)}))

    def remove_member(self, group: str, user: str) -> t.Done:
        return cast(t.Done, self.request("DELETE /groups/{group}/members/{user}", group=group, user=user))

    def set_role(self, group: str, user: str, role: str) -> t.Done:
        """``member``, ``admin`` or ``owner``."""
        name = "PUT /groups/{group}/members/{user}/role"
        return cast(t.Done, self.request(name, group=group, user=user, body={"role": role}))

    def list_bans(self, group: str, *, after: str | None = None, limit: int | None = None) -> t.Bans:
        return cast(t.Bans, self.request("GET /groups/{group}/bans", group=group, after=after, limit=limit))

    def list_due_requests(self) -> t.AllDue:
        """Requests of all users about their data that wait for an answer."""
        return cast(t.AllDue, self.request("GET /privacy/requests"))

    def list_requests(self, user: str) -> t.Requests:
        return cast(t.Requests, self.request("GET /users/{user}/requests", user=user))

    def file_request(self, user: str, *, request: str, right: str | Mapping[str, Any]) -> t.Answer:
        """``request`` is a UUID of yours: the same again asks for nothing new."""
        filed = {"request": request, "right": right}
        return cast(t.Answer, self.request("POST /users/{user}/requests", user=user, body=filed))

    def move_request(self, user: str, request: str, *, state: str, reason: str = "") -> t.Answer:
        """``verified``, ``running``, ``delivered``, ``refused`` or ``closed``. A refusal needs a reason."""
        name = "PUT /users/{user}/requests/{request}"
        moved = self.request(name, user=user, request=request, body={"state": state, "reason": reason})
        return cast(t.Answer, moved)


def _there(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}


def _root(url: str) -> str:
    """The address with ``/v1``, however it was written."""
    address = urlsplit(url)
    if address.scheme not in ("http", "https") or not address.hostname:
        raise ValueError(f"url: expected https://HOST:PORT, not {url!r}")
    return f"{address.scheme}://{address.netloc}{re.sub(r'/(v1/?)?$', '', address.path)}/v1"


def filled(template: str, parameters: Mapping[str, Any]) -> str:
    """Puts parameters into a path, and those that it does not name behind it."""
    names = set(re.findall(r"\{(\w+)\}", template))
    missing = sorted(names - parameters.keys())
    if missing:
        raise TypeError(f"{missing[0]}: it is missing")
    path = re.sub(r"\{(\w+)\}", lambda found: _segment(found[1], parameters[found[1]]), template)
    query = urlencode({name: value for name, value in parameters.items() if name not in names and value is not None})
    return f"{path}?{query}" if query else path


def _segment(name: str, value: Any) -> str:
    """HTTP takes ``.`` and ``..`` out of paths: the API reads ``:.`` and ``:..`` in their place."""
    if not isinstance(value, (str, int)) or value == "":
        raise TypeError(f"{name}: expected an id, not {value!r}")
    text = str(value)
    return f":{text}" if text in (".", "..") else quote(text, safe="", errors="replace")

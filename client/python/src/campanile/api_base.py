"""The part of :class:`Server` that talks to nodes."""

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
from uuid import UUID

from . import types as t
from .errors import ServiceError
from .events import follow_events
from .exchange import Connections, Exchange
from .file_source import FileSource
from .file_target import Downloaded, Target
from .files import Files, Progress, Thumbnail
from .ids import with_ids
from .repeat import is_repeatable, wait_seconds
from .store import FileStore, Store

# The service answers within 14 s, and within 55 s to an import.
_ANSWER_SECONDS_MAX = 20.0
_IMPORT_SECONDS_MAX = 60.0
# Requests whose answers are pages, with the field of an entry after which the next page begins.
_PAGED = {
    "GET /users": "user",
    "GET /users/{user}/groups": "group",
    "GET /users/{user}/conversations": "conversation",
    "GET /users/{user}/contacts": "user",
    "GET /users/{user}/blocks": "user",
    "GET /groups": "group",
    "GET /groups/{group}/members": "user",
    "GET /groups/{group}/bans": "user",
    "GET /conversations/{conversation}/messages": "seq",
    "GET /conversations/{conversation}/main-messages": "seq",
    "GET /conversations/{conversation}/threads/{thread}": "seq",
    "GET /conversations/{conversation}/messages/{seq}/poll": "user",
    "GET /users/{user}/scheduled": "later_id",
    "GET /broadcasts": "id",
    "GET /reviews": "cursor",
}


class ApiBase:
    """Requests with their repeats, pages, files and events."""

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
        urls = [_root(one) for one in ([url] if isinstance(url, str) else url)]
        if not urls:
            raise ValueError("url: there is none")
        if not isinstance(api_key, str) or not re.fullmatch(r"[\x21-\x7e]+", api_key):
            raise ValueError("api_key: expected cak_…, without spaces or line ends")
        self._give_up_after = give_up_after_seconds
        connections = Connections(urls, ssl.create_default_context(cafile=ca_file))
        self._nodes = connections.nodes
        self._exchange = Exchange(api_key, connections)
        self._files = Files(connections, give_up_after_seconds)

    def request(self, name: str, /, *, body: Any = None, **parameters: Any) -> Any:
        """Any request of the API: ``server.request("PUT /users/{user}/child", user="alice", body={"child": True})``."""
        method, _, template = name.partition(" ")
        path = filled(template, with_ids(parameters))
        body = with_ids(body)
        # A request that waits for events says how long, in seconds.
        timeout = _IMPORT_SECONDS_MAX if template == "/users/import" else _ANSWER_SECONDS_MAX
        quiet = float(parameters.get("wait") or 0)
        may_repeat = is_repeatable(method, template, body)
        end = time.monotonic() + self._give_up_after
        attempt, unsure = 1, False
        while True:
            url = self._nodes.current()
            try:
                return self._exchange.ask(url, method, path, body, timeout=timeout + quiet, quiet=quiet)
            except ServiceError as error:
                # What was wanted is so: by others, or by an attempt that got no answer.
                gone = unsure and method == "DELETE" and error.status == 404
                if error.effect == "applied" or gone:
                    return {"duplicate": True}
                unsure = unsure or error.effect == "unknown"
                wait = wait_seconds(error, attempt=attempt, may_repeat=may_repeat, random=random.random())
                if unsure:
                    # The refusal of a later attempt does not tell what an unanswered one did.
                    error.effect = "unknown"
                # Also if this request ends here: the next one goes to another node.
                self._nodes.leave(url)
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
        selected = ",".join(listed("types", types)) if types else None
        return follow_events(
            lambda **wanted: cast(t.Events, self.request("GET /events", types=selected, **wanted)), place
        )


def listed(name: str, values: Sequence[Any]) -> list[Any]:
    """A string is a sequence, too: the user "12" would become the users "1" and "2", who would read the group."""
    if isinstance(values, str) and len(values) > 1:
        raise TypeError(f"{name}: expected a list, such as [{values!r}]")
    return list(values)


def there(**fields: Any) -> dict[str, Any]:
    """The fields that are given."""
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
    if not isinstance(value, (str, int, UUID)) or value == "":
        raise TypeError(f"{name}: expected an id, not {value!r}")
    text = str(value)
    return f":{text}" if text in (".", "..") else quote(text, safe="", errors="replace")

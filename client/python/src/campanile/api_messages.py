"""The part of :class:`Server` for messages."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any, cast

from . import types as t
from .answer import Streamed
from .api_base import ApiBase, listed, there
from .content import body_of, with_checked_recipients
from .file_source import FileSource
from .files import Progress, Thumbnail
from .ids import conversation_id, new_id
from .search import Search
from .streamed import Requests, stream_message


class MessageApi(ApiBase):
    """Sending and reading, search, threads, polls, scheduled messages and broadcasts."""

    def send(
        self,
        to: t.To | Mapping[str, int],
        content: str | Mapping[str, Any] = "",
        *,
        file: FileSource | None = None,
        name: str | None = None,
        thumbnail: Thumbnail = None,
        on_progress: Progress = None,
        from_: str | int = "system",
        client_msg_id: str | None = None,
        reply_to: int | None = None,
        thread: int | None = None,
        mentions: t.Mentioned | None = None,
        only_to: Sequence[str] | Sequence[int] | None = None,
        expires_in_ms: int | None = None,
        burn: bool = False,
        metadata: Mapping[str, Any] | None = None,
    ) -> t.Sent:
        """Returns once the message is on the disks of a majority: it will not be lost.

        ``to`` is ``{"user": "bob"}`` or ``{"group": "…"}``, and ``content`` a text or another body. ``from_`` is a
        user; ``system`` is the app itself. Give ``client_msg_id``, a UUID, if you may repeat the call: the message is
        sent once. ``thread`` is the seq of a thread's first message: this one is an answer in that thread.

        In a group, ``only_to`` names its only readers besides the author. It ends after ``expires_in_ms``, and with
        ``burn`` in a private chat once it is read. ``metadata`` is your own data, up to 2,048 bytes as JSON. All
        readers get it, and edits keep it.

        ``file`` is a path, bytes or a file object. Its caption is ``content`` then, and ``name`` what it is called if
        it has no name of its own. A picture gets a thumbnail if Pillow is installed. ``thumbnail`` is your own small
        picture instead, or ``False`` for none.
        """
        readers = listed("only_to", only_to) if only_to else only_to
        uploaded = None if file is None else self.upload(file, name=name, thumbnail=thumbnail, on_progress=on_progress)
        message = {
            "from": from_,
            "to": to,
            "client_msg_id": client_msg_id or new_id(),
            "body": body_of(content, uploaded),
            **there(reply_to=reply_to, thread=thread, mentions=mentions, metadata=metadata and dict(metadata)),
            **there(only_to=readers, expires_in_ms=expires_in_ms or None, burn=burn or None),
        }
        return cast(t.Sent, self.request("POST /messages", body=with_checked_recipients(message)))

    def stream(
        self,
        to: t.To | Mapping[str, int],
        parts: Iterable[str | None],
        *,
        from_: str | int = "system",
        client_msg_id: str | None = None,
        reply_to: int | None = None,
        mentions: t.Mentioned | None = None,
        metadata: Mapping[str, Any] | None = None,
    ) -> Streamed:
        """Shows a text while it is written, and then sends it. ``parts`` are its pieces, such as a language model's.

        A long one becomes several messages, and an empty one none. All members see the parts, so use :meth:`send` for
        restricted messages and threads. A reply to a restricted message shows no parts, nor does the first message of
        a private conversation.
        """
        conversation = conversation_id(str(from_), to)
        is_shown = not reply_to or "group" not in to or self._is_for_all(conversation, reply_to)
        options: dict[str, Any] = {"from_": from_, "reply_to": reply_to, "mentions": mentions, "metadata": metadata}
        requests = Requests(
            show=lambda id_, text: is_shown and self.show_text(conversation, id_, text, from_=from_),
            send=lambda id_, text: self.send(to, text, client_msg_id=id_, **options)["seq"],
            withdraw=lambda id_: is_shown and self.signal(conversation, {"stop": id_}, from_=from_),
        )
        text, seq = stream_message(parts, str(client_msg_id or new_id()), requests)
        return Streamed(text=text, stopped=False, seq=seq)

    def _is_for_all(self, conversation: str, seq: int) -> bool:
        """A message without a body has lost its ``only_to``."""
        events = self.history(conversation, after=seq - 1, limit=1)["events"]
        return any(event["seq"] == seq and "body" in event and "only_to" not in event for event in events)

    def show_text(self, conversation: str, client_msg_id: str, text: str, *, from_: str | int = "system") -> t.Done:
        """One step of :meth:`stream`: shows the whole text so far. Send the message with the same id afterwards."""
        name = "POST /conversations/{conversation}/stream"
        body = {"from": from_, "client_msg_id": client_msg_id, "text": text}
        return cast(t.Done, self.request(name, conversation=conversation, body=body))

    def typing(self, conversation: str, *, from_: str | int = "system") -> t.Done:
        """Shows ``from_`` as typing. Repeat it every three seconds."""
        name = "POST /conversations/{conversation}/typing"
        return cast(t.Done, self.request(name, conversation=conversation, body={"from": from_}))

    def signal(self, conversation: str, body: str | Mapping[str, Any], *, from_: str | int = "system") -> t.Done:
        """Sends your own data, up to 4,096 bytes as JSON, to the members who are online. It is not stored."""
        name = "POST /conversations/{conversation}/signal"
        signal = {"from": from_, "body": body if isinstance(body, str) else dict(body)}
        return cast(t.Done, self.request(name, conversation=conversation, body=signal))

    def get_unread(self, user: str | int, *, threads: bool = False) -> t.UserUnread:
        """The numbers of unread messages that the user's clients show.

        ``threads`` counts as the chat kit does: without answers in threads.
        """
        counts = self.request("GET /users/{user}/unread", user=user, threads="true" if threads else None)
        return cast(t.UserUnread, counts)

    def history(
        self, conversation: str, *, after: int | None = None, before: int | None = None, limit: int | None = None
    ) -> t.History:
        """Events after ``after``, oldest first, or the last ones before ``before``."""
        name = "GET /conversations/{conversation}/messages"
        page = self.request(name, conversation=conversation, after=after, before=before, limit=limit)
        return cast(t.History, page)

    def main_history(
        self, conversation: str, *, after: int | None = None, before: int | None = None, limit: int | None = None
    ) -> t.History:
        """As :meth:`history`, without the answers in threads."""
        name = "GET /conversations/{conversation}/main-messages"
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
        by: str | int | None = None,
        client_msg_id: str | None = None,
    ) -> t.Done:
        """Gives a message another content, within the app's time for edits. Its kind stays as it is.

        ``by`` is the user who wrote the message; the app itself, if it is missing. Give ``client_msg_id``, a UUID and
        another one for each edit, if you may repeat the call. ``file`` is in the place of the message's file.
        """
        uploaded = None if file is None else self.upload(file, name=name, thumbnail=thumbnail, on_progress=on_progress)
        edit = {"client_msg_id": client_msg_id or new_id(), "body": body_of(content, uploaded), **there(by=by)}
        path = "POST /conversations/{conversation}/messages/{seq}/edit"
        return cast(t.Done, self.request(path, conversation=conversation, seq=seq, body=edit))

    def recall(self, conversation: str, seq: int, *, by: str | int | None = None) -> t.Done:
        """As the app itself, or with the rights of the user ``by``."""
        name = "POST /conversations/{conversation}/messages/{seq}/recall"
        return cast(t.Done, self.request(name, conversation=conversation, seq=seq, body=there(by=by)))

    def react(self, conversation: str, seq: int, reaction: str, *, by: str | int, on: bool = True) -> t.Done:
        """Sets the reaction of the member ``by``, or removes it with ``on=False``."""
        name = "POST /conversations/{conversation}/messages/{seq}/react"
        body = {"by": by, "reaction": reaction, "on": on}
        return cast(t.Done, self.request(name, conversation=conversation, seq=seq, body=body))

    def pin(self, conversation: str, seq: int, *, by: str | int | None = None, on: bool = True) -> t.Done:
        """As the app itself, or with the rights of the user ``by``. ``on=False`` removes the pin."""
        name = "POST /conversations/{conversation}/messages/{seq}/pin"
        return cast(t.Done, self.request(name, conversation=conversation, seq=seq, body=there(by=by, on=on)))

    def mark_read(self, conversation: str, seq: int, *, by: str | int) -> t.Done:
        """The member ``by`` has read all up to this message."""
        name = "POST /conversations/{conversation}/messages/{seq}/read"
        return cast(t.Done, self.request(name, conversation=conversation, seq=seq, body={"by": by}))

    def search(
        self,
        text: str = "",
        *,
        user: str | int | None = None,
        conversation: str | None = None,
        from_: str | int | None = None,
        since_ms: int | None = None,
        before_ms: int | None = None,
        files: bool = False,
        cursor: str | None = None,
        limit: int = 20,
    ) -> t.SearchResults:
        """Finds messages that ``user`` can read, or those of a ``conversation``, the newest first.

        The result has ``limit`` hits, unless there are no more. If it has a ``cursor``, pass that with the same query
        to get the next ones. ``from_`` is the author, and ``files`` selects messages with a file.
        """
        query = there(user=user, conversation=conversation, since_ms=since_ms, before_ms=before_ms)
        search = Search({**query, "text": text, "from": from_, "files": files}, cursor, limit)
        while not search.is_done:
            search.add(self.request("POST /messages/search", body=search.request()))
        return search.results

    def search_all(
        self,
        text: str = "",
        *,
        user: str | int | None = None,
        conversation: str | None = None,
        from_: str | int | None = None,
        since_ms: int | None = None,
        before_ms: int | None = None,
        files: bool = False,
        limit: int | None = None,
    ) -> Iterator[t.FoundMessage]:
        """All hits of a :meth:`search`, however many there are. ``limit`` is the size of one request."""
        query = there(user=user, conversation=conversation, since_ms=since_ms, before_ms=before_ms, limit=limit)
        query = {**query, "text": text, "from": from_, "files": files}
        while True:
            page = cast(t.SearchResults, self.request("POST /messages/search", body=query))
            yield from page["hits"]
            if "cursor" not in page:
                return
            query = {**query, "cursor": page["cursor"]}

    def get_thread(
        self,
        conversation: str,
        thread: int,
        *,
        after: int | None = None,
        before: int | None = None,
        limit: int | None = None,
    ) -> t.ThreadHistory:
        """A thread's first message, and a page of its answers. ``thread`` is the seq of the first message."""
        name = "GET /conversations/{conversation}/threads/{thread}"
        page = self.request(name, conversation=conversation, thread=thread, after=after, before=before, limit=limit)
        return cast(t.ThreadHistory, page)

    def follow_thread(self, conversation: str, thread: int, user: str | int) -> t.Done:
        """The user is notified of the thread's answers from now on."""
        name = "PUT /conversations/{conversation}/threads/{thread}/followers/{user}"
        return cast(t.Done, self.request(name, conversation=conversation, thread=thread, user=user))

    def leave_thread(self, conversation: str, thread: int, user: str | int) -> t.Done:
        name = "DELETE /conversations/{conversation}/threads/{thread}/followers/{user}"
        return cast(t.Done, self.request(name, conversation=conversation, thread=thread, user=user))

    def get_poll(
        self, conversation: str, seq: int, *, after: str | None = None, limit: int | None = None
    ) -> t.PollResult:
        """A poll with its counts, and a page of its votes. A secret poll shows no votes."""
        name = "GET /conversations/{conversation}/messages/{seq}/poll"
        return cast(t.PollResult, self.request(name, conversation=conversation, seq=seq, after=after, limit=limit))

    def close_poll(self, conversation: str, seq: int, *, by: str | int | None = None) -> t.Done:
        """As the app itself, or with the rights of the user ``by``."""
        name = "POST /conversations/{conversation}/messages/{seq}/poll/close"
        return cast(t.Done, self.request(name, conversation=conversation, seq=seq, body=there(by=by)))

    def end_call(self, conversation: str, seq: int) -> t.Done:
        """Ends a call between two users that rings or runs."""
        name = "POST /conversations/{conversation}/messages/{seq}/call/end"
        return cast(t.Done, self.request(name, conversation=conversation, seq=seq))

    def schedule(
        self,
        to: t.To | Mapping[str, int],
        content: str | Mapping[str, Any] = "",
        *,
        when: datetime | t.When,
        file: FileSource | None = None,
        name: str | None = None,
        thumbnail: Thumbnail = None,
        on_progress: Progress = None,
        from_: str | int = "system",
        later_id: str | None = None,
        replace: bool = False,
        reply_to: int | None = None,
        thread: int | None = None,
        mentions: t.Mentioned | None = None,
        metadata: Mapping[str, Any] | None = None,
    ) -> t.ScheduledForm:
        """Has the service :meth:`send` a message later. The result's ``later_id`` becomes its ``client_msg_id``.

        ``when`` is a ``datetime`` with a time zone, or ``{"local": "2027-03-28T09:00", "zone": "Europe/Berlin"}``.

        Give ``later_id``, a UUID, if you may repeat the call: the message is scheduled once. With ``replace``, the
        call changes that waiting message. Give all its fields again.
        """
        time = _time_of(when)
        uploaded = None if file is None else self.upload(file, name=name, thumbnail=thumbnail, on_progress=on_progress)
        message = {
            "to": to,
            "body": body_of(content, uploaded),
            "when": time,
            **there(replace=replace or None, reply_to=reply_to, thread=thread, mentions=mentions),
            **there(metadata=metadata and dict(metadata)),
        }
        path = "PUT /users/{user}/scheduled/{later_id}"
        return cast(t.ScheduledForm, self.request(path, user=from_, later_id=later_id or new_id(), body=message))

    def list_scheduled(
        self, *, from_: str | int = "system", after: str | None = None, limit: int | None = None
    ) -> t.ScheduledPage:
        """Messages of ``from_`` that a backend scheduled, and that wait or failed."""
        return cast(t.ScheduledPage, self.request("GET /users/{user}/scheduled", user=from_, after=after, limit=limit))

    def withdraw_scheduled(self, later_id: str, *, from_: str | int = "system") -> t.Done:
        """Removes a scheduled message of ``from_``. Raises ``too_late`` if it is sent, or was withdrawn before."""
        return cast(t.Done, self.request("DELETE /users/{user}/scheduled/{later_id}", user=from_, later_id=later_id))

    def broadcast(
        self,
        content: str | Mapping[str, Any] = "",
        *,
        file: FileSource | None = None,
        name: str | None = None,
        thumbnail: Thumbnail = None,
        on_progress: Progress = None,
        id_: str | None = None,
        filter_: t.BroadcastFilter | None = None,
        per_second: int | None = None,
        metadata: Mapping[str, Any] | None = None,
    ) -> t.BroadcastProgress:
        """Begins to send a message of the app to all its users, or to those that ``filter_`` selects.

        Give ``id_``, a UUID, if you may repeat the call, however much later: no user gets the message twice.
        :meth:`get_broadcast` tells the progress.
        """
        uploaded = None if file is None else self.upload(file, name=name, thumbnail=thumbnail, on_progress=on_progress)
        new = there(id=id_ or new_id(), body=body_of(content, uploaded), filter=filter_, per_second=per_second)
        new |= there(metadata=metadata and dict(metadata))
        return cast(t.BroadcastProgress, self.request("POST /broadcasts", body=new))

    def get_broadcast(self, id_: str) -> t.BroadcastProgress:
        return cast(t.BroadcastProgress, self.request("GET /broadcasts/{broadcast}", broadcast=id_))

    def list_broadcasts(self, *, after: str | None = None, limit: int | None = None) -> t.BroadcastPage:
        return cast(t.BroadcastPage, self.request("GET /broadcasts", after=after, limit=limit))

    def stop_broadcast(self, id_: str) -> t.BroadcastProgress:
        """It cannot be continued. Messages that are sent stay."""
        return cast(t.BroadcastProgress, self.request("POST /broadcasts/{broadcast}/stop", broadcast=id_))


def _time_of(when: datetime | t.When) -> t.When:
    if isinstance(when, dict):
        return when
    if not isinstance(when, datetime):
        raise TypeError(f"when: expected a datetime, or local and zone, not {when!r}")
    if when.utcoffset() is None:
        # It would be read in the zone of whichever machine runs this.
        raise ValueError("when: the datetime has no time zone")
    return {"at_ms": round(when.timestamp() * 1_000)}

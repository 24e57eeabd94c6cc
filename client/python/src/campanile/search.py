"""The search in messages: docs/build/search.md."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .types import FoundMessage, SearchResults


class Search:
    """Collects ``limit`` hits.

    A node works on a search for a short time, and then answers with what it has: a page with a cursor can be short or
    empty.
    """

    def __init__(self, query: Mapping[str, Any], cursor: str | None, limit: int) -> None:
        self._query = query
        self._cursor = cursor
        self._limit = limit
        self.results: SearchResults = {"hits": [], "partial": False}
        self.is_done = False

    def request(self) -> dict[str, Any]:
        """The fields of the next request."""
        fields = {**self._query, "cursor": self._cursor, "limit": self._limit - len(self.results["hits"])}
        return {name: value for name, value in fields.items() if value is not None}

    def add(self, page: Mapping[str, Any]) -> None:
        self.results["hits"] += page["hits"]
        self.results["partial"] |= page.get("partial", False)
        self._cursor = page.get("cursor")
        self.is_done = self._cursor is None or len(self.results["hits"]) >= self._limit
        if self.is_done and self._cursor is not None:
            self.results["cursor"] = self._cursor


def marked_parts(hit: FoundMessage, field: str = "text") -> list[tuple[str, bool]]:
    """A text of a hit in parts, each with whether it matched. There are none if the body lacks the text.

    ``field`` is a key as in the hit's ``marks``, such as ``name`` or ``items.0.body.text``. The marks themselves count
    UTF-16 code units, so they are no indexes of a ``str`` that has an emoji.
    """
    text: Any = hit["message"]["body"]
    try:
        for name in field.split("."):
            text = text[int(name) if isinstance(text, list) else name]
    except LookupError:
        return []
    units = text.encode("utf-16-le")
    edges = [0, *(2 * edge for mark in hit["marks"].get(field, []) for edge in mark), len(units)]
    parts = [units[start:end].decode("utf-16-le") for start, end in zip(edges, edges[1:])]
    return [(part, number % 2 == 1) for number, part in enumerate(parts) if part]

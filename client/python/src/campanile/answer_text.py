"""Makes a model's output fit into frames and messages."""

from __future__ import annotations

import re
import unicodedata

_TEXT_BYTES = 16_384
_CLOSING_FENCE = "\n```"
_FILLERS = re.compile("[\u034f\u115f\u1160\u17b4\u17b5\u180b-\u180f\u2800\u3164\ufe00-\ufe0f\uffa0]")


def without_controls(text: str) -> str:
    """The service refuses control characters other than newline and tab, and UTF-8 has no surrogates."""
    return re.sub(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\ud800-\udfff]", "", text)


def is_blank(text: str) -> bool:
    """The service refuses a message without a visible character."""
    return all(one.isspace() or unicodedata.category(one) == "Cf" or _FILLERS.match(one) for one in text)


def prefix(text: str, size: int) -> str:
    """The whole characters that fit into so many bytes of UTF-8."""
    return text[:size].encode()[:size].decode(errors="ignore")


def overflow(text: str) -> tuple[str, str] | None:
    """Cuts a text that is too long into one message and the rest: at a paragraph, a line or a word if there is one."""
    if len(text.encode()) <= _TEXT_BYTES:
        return None
    most = prefix(text, _TEXT_BYTES - len(_CLOSING_FENCE))
    gap = next((one for one in ("\n\n", "\n", " ") if most.rfind(one) > len(most) / 2), "")
    full = most[: most.rfind(gap)]
    rest = text[len(full) + len(gap) :]
    fences = re.findall(r"^```[^`\n]{0,40}$", full, re.MULTILINE)
    return (full + _CLOSING_FENCE, f"{fences[-1]}\n{rest}") if len(fences) % 2 else (full, rest)

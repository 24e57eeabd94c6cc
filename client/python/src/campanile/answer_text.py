"""Makes a model's output fit into frames and messages."""

from __future__ import annotations

import re
import unicodedata

_TEXT_BYTES = 16_384
# A cut leaves room to close a block of code.
_CUT_BYTES = _TEXT_BYTES - len("\n````")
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
    most = prefix(text, _CUT_BYTES)
    gap = next((one for one in ("\n\n", "\n", " ") if most.rfind(one) > len(most) / 2), "")
    full = most[: most.rfind(gap)]
    rest = text[len(full) + len(gap) :]
    fence, language = _open_block(full)
    return with_code_closed(full), (f"{fence}{language}\n{rest}" if fence else rest)


def with_code_closed(text: str) -> str:
    """Readers show code without its closing fence as prose."""
    fence, _ = _open_block(text)
    return f"{text}\n{fence}" if fence and len(text.encode()) <= _CUT_BYTES else text


def _open_block(text: str) -> tuple[str, str]:
    """The fence and language of unfinished code. Fences are indented in lists, and longer around other fences."""
    block = ("", "")
    for fence, language in re.findall(r"^[ \t]*(`{3,4})([^`\n]{0,40})$", text, re.MULTILINE):
        if not block[0]:
            block = (fence, language)
        elif len(fence) >= len(block[0]) and not language.strip():
            block = ("", "")
    return block

"""What files are called, and what they are by that."""

from __future__ import annotations

import mimetypes
import re
import unicodedata

# What browsers show by themselves: the service gives them these as they are, and all others to save.
_SHOWN = {
    "image/avif": "avif",
    "image/bmp": "bmp",
    "image/gif": "gif",
    "image/jpeg": "jpg jpeg jpe jfif",
    "image/png": "png",
    "image/webp": "webp",
    "audio/aac": "aac",
    "audio/flac": "flac",
    "audio/mp4": "m4a",
    "audio/mpeg": "mp3",
    "audio/ogg": "ogg oga opus",
    "audio/wav": "wav",
    "audio/webm": "weba",
    "video/mp4": "mp4 m4v",
    "video/ogg": "ogv",
    "video/quicktime": "mov qt",
    "video/webm": "webm",
    "video/x-matroska": "mkv",
}
_TYPES = {ending: kind for kind, endings in _SHOWN.items() for ending in endings.split()}
_PACKED = {"gzip": "application/gzip", "bzip2": "application/x-bzip2", "xz": "application/x-xz"}

# What the service takes.
_NAME_BYTES = 255


def type_of(name: str) -> str:
    """The MIME type, by how the name ends."""
    known = _TYPES.get(name.rpartition(".")[2].lower()) if "." in name else None
    if known:
        return known
    # With a scheme's colon, the name would be taken for an address.
    kind, packed = mimetypes.guess_type(name.replace(":", "_"))
    return _PACKED.get(packed, "application/octet-stream") if packed else kind or "application/octet-stream"


def kind_of(media_type: str) -> str:
    """``image``, ``audio``, ``video`` or ``file``."""
    return media_type.partition("/")[0] if media_type in _SHOWN else "file"


def fitting_name(name: str) -> str:
    """One visible line that the service takes. A long name loses its middle: its end says what kind of file it is."""
    line = "".join(" " if unicodedata.category(letter) == "Cc" else letter for letter in name).strip() or "file"
    if _length(line) <= _NAME_BYTES:
        return line
    found = re.search(r"\.\w{1,10}$", line, re.ASCII)
    ending = found[0] if found else ""
    start = line[:_NAME_BYTES]
    while _length(start + "…" + ending) > _NAME_BYTES:
        start = start[:-1]
    return start + "…" + ending


def _length(text: str) -> int:
    return len(text.encode(errors="replace"))


def safe_name(name: str) -> str:
    """The name that a user gave a file, as one that stays in its directory and is good on any system."""
    last = re.split(r"[/\\]", name.rstrip("/\\"))[-1]
    # Characters that Windows refuses or that are invisible, such as those that turn the direction of a text.
    hidden = ("Cc", "Cf", "Cs")
    plain = "".join("_" if one in '<>:"|?*' or unicodedata.category(one) in hidden else one for one in last)
    plain = re.sub(r"^[.\s]+|[.\s]+$", "", plain)
    is_device = re.match(r"(con|prn|aux|nul|com\d|lpt\d)(\.|$)", plain, re.IGNORECASE)
    return fitting_name(f"_{plain}" if is_device else plain)

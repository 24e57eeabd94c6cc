"""Thumbnails and blurred previews of pictures, made by Pillow if it is installed."""

from __future__ import annotations

import io
from collections.abc import Mapping
from typing import NamedTuple

from .file_source import Source
from .thumbhash import thumbhash

# As in the web client, so that all pictures of a conversation look alike.
_THUMBNAIL_PX = 480
# A preview has at most 7 waves across. More pixels would only cost time.
_PREVIEW_PX = 32
# Files below this need no smaller one beside them.
_SMALL_BYTES = 50_000
# The picture is in memory meanwhile, and so are its pixels.
_BYTES_MAX = 32 * 1024 * 1024
_PIXELS_MAX = 50_000_000
# Pillow reads many more, and some of them by running other programs.
_FORMATS = ("JPEG", "PNG", "GIF", "WEBP")


class SmallVersions(NamedTuple):
    preview: str | None = None
    thumbnail: bytes | None = None


def small_versions(source: Source, size: Mapping[str, int]) -> SmallVersions:
    """Nothing without Pillow, or if it cannot read the picture: the message is sent all the same."""
    if not size or size["width"] * size["height"] > _PIXELS_MAX or source.size > _BYTES_MAX:
        return SmallVersions()
    try:
        return _reduce(source)
    except Exception:  # Pillow has no common class for its errors. A changed file is noticed by the upload.
        return SmallVersions()


def _reduce(source: Source) -> SmallVersions:
    from PIL import Image, ImageOps  # noqa: PLC0415

    with Image.open(io.BytesIO(source.read(0, source.size)), formats=_FORMATS) as picture:
        # One that moves is shown itself. The further pictures in a camera's JPEG are no frames.
        moves = picture.format != "MPO" and getattr(picture, "is_animated", False)
        colours = picture.info.get("icc_profile") if picture.mode in ("RGB", "RGBA") else None
        # A JPEG is decoded at a fraction of its size.
        picture.draft(None, (2 * _THUMBNAIL_PX, 2 * _THUMBNAIL_PX))
        upright = ImageOps.exif_transpose(picture) or picture
        if upright.mode.startswith("I"):  # Grey in 16 bits would be cut off at 255.
            upright = upright.convert("I").point(lambda value: value * (1 / 256))
        small = upright.convert("RGBA")
    small.thumbnail((_THUMBNAIL_PX, _THUMBNAIL_PX))
    small.info = {}  # Nothing of the camera's metadata is written.
    tiny = small.copy()
    tiny.thumbnail((_PREVIEW_PX, _PREVIEW_PX))
    preview = thumbhash(tiny.width, tiny.height, tiny.tobytes())
    if moves or source.size <= _SMALL_BYTES:
        return SmallVersions(preview)
    written = io.BytesIO()
    is_opaque = set(small.getchannel("A").tobytes()) == {255}
    if is_opaque:
        small.convert("RGB").save(written, "JPEG", quality=80, icc_profile=colours)
    else:
        small.save(written, "WEBP", quality=80, icc_profile=colours)
    return SmallVersions(preview, written.getvalue() if written.tell() < source.size / 2 else None)

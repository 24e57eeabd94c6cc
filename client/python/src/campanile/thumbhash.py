"""A picture's colours and shape in some 25 bytes, as https://evanw.github.io/thumbhash/ describes them."""

from __future__ import annotations

import base64
import math
from collections.abc import Sequence
from typing import NamedTuple


class _Waves(NamedTuple):
    mean: float
    heights: list[float]
    highest: float


def thumbhash(width: int, height: int, rgba: bytes) -> str:
    """In base64, of a picture that is at most 100 pixels wide and high."""
    alpha = [value / 255 for value in rgba[3::4]]
    red, green, blue = (_on_its_mean(rgba[channel::4], alpha) for channel in range(3))
    has_alpha = min(alpha) < 1
    longer = 5 if has_alpha else 7
    across, down = (max(1, _rounded(longer * side / max(width, height))) for side in (width, height))

    light = _waves([sum(pixel) / 3 for pixel in zip(red, green, blue)], width, max(3, across), max(3, down))
    yellow_blue = _waves([(r + g) / 2 - b for r, g, b in zip(red, green, blue)], width, 3, 3)
    red_green = _waves([r - g for r, g in zip(red, green)], width, 3, 3)
    channels = [light, yellow_blue, red_green]

    is_wide = width > height
    colour = _in_bits(light.mean, 6) | _signed(yellow_blue.mean) << 6 | _signed(red_green.mean) << 12
    head = colour | _in_bits(light.highest, 5) << 18 | has_alpha << 23
    scales = _in_bits(yellow_blue.highest, 6) << 3 | _in_bits(red_green.highest, 6) << 9
    shape = (down if is_wide else across) | scales | is_wide << 15
    written = bytearray(head.to_bytes(3, "little") + shape.to_bytes(2, "little"))
    if has_alpha:
        clear = _waves(alpha, width, 5, 5)
        written.append(_in_bits(clear.mean, 4) | _in_bits(clear.highest, 4) << 4)
        channels.append(clear)
    heights = [
        _in_bits(0.5 + one / waves.highest / 2, 4) if waves.highest else 0
        for waves in channels
        for one in waves.heights
    ]
    written.extend(low | high << 4 for low, high in zip(heights[::2], [*heights[1::2], 0]))
    return base64.b64encode(written).decode()


def _on_its_mean(channel: bytes, alpha: Sequence[float]) -> list[float]:
    """From 0 to 1. Where the picture is clear, its mean colour shows."""
    mean = sum(value * part for value, part in zip(channel, alpha)) / (sum(alpha) or 1)
    return [(mean * (1 - part) + value * part) / 255 for value, part in zip(channel, alpha)]


def _waves(channel: Sequence[float], width: int, columns: int, rows: int) -> _Waves:
    """How high the first waves of a channel are: a discrete cosine transform."""
    height = len(channel) // width
    heights = []
    for y in range(rows):
        down = [math.cos(math.pi / height * y * (row + 0.5)) for row in range(height)]
        for x in range(math.ceil(columns * (rows - y) / rows)):
            across = [math.cos(math.pi / width * x * (column + 0.5)) for column in range(width)]
            total = sum(value * across[at % width] * down[at // width] for at, value in enumerate(channel))
            heights.append(total / len(channel))
    return _Waves(heights[0], heights[1:], max(map(abs, heights[1:])))


def _rounded(value: float) -> int:
    """Halves go up. ``round`` takes the even neighbour."""
    return math.floor(value + 0.5)


def _in_bits(part: float, bits: int) -> int:
    """From 0 to 1, in so many bits."""
    return _rounded(min(max(part, 0), 1) * ((1 << bits) - 1))


def _signed(value: float) -> int:
    """From -1 to 1, in six bits."""
    return _in_bits((value + 1) / 2, 6)

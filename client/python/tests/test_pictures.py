from __future__ import annotations

import io
import os
import sys
import unittest
import uuid
from typing import Any
from unittest import mock

from node import Node
from PIL import Image

from campanile import Server
from campanile.file_source import Source
from campanile.picture_size import picture_size
from campanile.small_versions import SmallVersions, small_versions
from campanile.thumbhash import thumbhash

BOB = {"user": "bob"}
MAKE = 0x010F
ORIENTATION = 0x0112


def noise(mode: str, width: int = 1200, height: int = 600) -> Image.Image:
    return Image.frombytes(mode, (width, height), os.urandom(4 * width * height))


def written(picture: Image.Image, kind: str, **more: Any) -> bytes:
    file = io.BytesIO()
    picture.save(file, kind, **more)
    return file.getvalue()


def photo() -> bytes:
    """Of a camera that was held upright."""
    exif = Image.Exif()
    exif.update({MAKE: "Secretcam", ORIENTATION: 6})
    return written(noise("RGB"), "JPEG", exif=exif)


def reduced(content: bytes) -> SmallVersions:
    return small_versions(Source(io.BytesIO(content), "picture"), picture_size(content))


class Reduced(unittest.TestCase):
    def test_previews_are_those_of_the_web_client(self) -> None:
        def pixels(count: int, *, opaque: bool) -> bytes:
            values = ((at * at * 7 + at // 4 * 3) % 251 for at in range(4 * count))
            return bytes(255 if opaque and at % 4 == 3 else value for at, value in enumerate(values))

        self.assertEqual(thumbhash(24, 16, pixels(24 * 16, opaque=True)), "3/cBDYJ5m2RWonZotglneUf2h3YG")
        self.assertEqual(thumbhash(10, 20, pixels(10 * 20, opaque=False)), "3/eBCwIIoEWXqHg2iFAvZncVe6hghEs=")

    def test_clear_places_stay_clear_and_grey_stays_grey(self) -> None:
        clear = reduced(written(noise("RGBA"), "PNG", compress_level=0)).thumbnail or b""
        self.assertEqual(Image.open(io.BytesIO(clear)).mode, "RGBA")
        grey = reduced(written(noise("I;16"), "PNG", compress_level=0)).thumbnail or b""
        shades = Image.open(io.BytesIO(grey)).tobytes()
        self.assertAlmostEqual(sum(shades) / len(shades), 128, delta=5)

    def test_small_and_moving_pictures_get_a_preview_alone_and_damaged_ones_nothing(self) -> None:
        moving = written(noise("P"), "GIF", save_all=True, append_images=[noise("P")])
        for content in [written(noise("RGB", 40, 20), "PNG"), moving]:
            made = reduced(content)
            self.assertEqual((bool(made.preview), made.thumbnail), (True, None))
        self.assertEqual(reduced(photo()[:100_000]), SmallVersions())


class Sent(unittest.TestCase):
    def test_a_picture_gets_small_versions_and_a_repeated_send_is_still_one_message(self) -> None:
        node = Node()
        self.addCleanup(node.stop)
        server = Server(node.told["api"], node.told["api_key"])
        content = photo()

        def send(**more: Any) -> Any:
            sent = server.send(BOB, file=content, name="chair.jpg", **more)
            events = server.history(sent["conversation"], after=sent["seq"] - 1)["events"]
            return {**events[0], "duplicate": sent["duplicate"]}

        def thumbnail_of(message: Any) -> bytes:
            # A body has no size of its thumbnail: the first answer brings all of it.
            return server.download({**message, "body": {"file": message["body"]["thumbnail"], "name": "", "size": 1}})

        once = str(uuid.uuid4())
        message = send(client_msg_id=once)
        small = thumbnail_of(message)
        self.assertEqual(Image.open(io.BytesIO(small)).size, (240, 480))
        self.assertNotIn(b"Secretcam", small)
        self.assertIn("preview", message["body"])
        self.assertEqual(server.download(message), content)
        self.assertEqual(send(client_msg_id=once), {**message, "duplicate": True})
        self.assertEqual(thumbnail_of(send(thumbnail=small)), small)
        self.assertNotIn("thumbnail", send(thumbnail=False)["body"])
        with mock.patch.dict(sys.modules, {"PIL": None}):
            self.assertNotIn("thumbnail", send()["body"])
            self.assertEqual(send(client_msg_id=once), {**message, "duplicate": True})

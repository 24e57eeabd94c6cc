"""Mangled names, pictures and webhooks. CAMPANILE_CASES is the number of cases, and CAMPANILE_SEED the first seed."""

from __future__ import annotations

import base64
import hmac
import os
import random
import runpy
import unittest
from collections.abc import Iterator
from pathlib import Path

# The modules are loaded one by one, so that `just fuzz` needs none of the package's dependencies.
SOURCE = Path(__file__).resolve().parents[1] / "src" / "campanile"


def mangled(examples: list[bytes]) -> Iterator[tuple[int, bytes]]:
    """Yields each example as it is, with seed 0, and then its modifications."""
    yield from ((0, example) for example in examples)
    first = int(os.environ.get("CAMPANILE_SEED", "1"))
    for seed in range(first, first + int(os.environ.get("CAMPANILE_CASES", "1500"))):
        chance = random.Random(seed)
        data = chance.choice(examples)
        for _ in range(chance.randrange(5)):
            at = chance.randint(0, len(data))
            part = chance.choice([b"", chance.randbytes(1), chance.choice(examples)[: chance.randrange(16)]])
            data = data[:at] + part + data[at + chance.choice([0, 1, 4, len(data)]) :]
        yield seed, data


class Mangled(unittest.TestCase):
    def test_a_name_stays_in_its_directory_and_is_neither_hidden_nor_a_device(self) -> None:
        safe_name = runpy.run_path(str(SOURCE / "file_names.py"))["safe_name"]
        self.assertEqual(safe_name("photo.jpg"), "photo.jpg")
        names = ["photo.jpg", "../a\\con.txt", "\u00a0..\u3000", "\u00a0.bashrc", "猫" * 84 + ".jpg"]
        for seed, data in mangled([name.encode() for name in names]):
            with self.subTest(CAMPANILE_SEED=seed):
                name = safe_name(data.decode(errors="surrogateescape"))
                self.assertNotRegex(name, r"^$|^\.|^con(\.|$)|[/\\:\x00-\x1f]")
                self.assertLessEqual(len(name.encode()), 255)

    def test_a_picture_has_two_sides_or_none(self) -> None:
        picture_size = runpy.run_path(str(SOURCE / "picture_size.py"))["picture_size"]
        pictures = [
            b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0P\0\0\0<",
            b"GIF89aP\0<\0",
            b"RIFF\0\0\0\0WEBPVP8X\n\0\0\0\0\0\0\0O\0\0;\0\0",
            b"\xff\xd8\xff\xe1\0\x1cExif\0\0MM\0*\0\0\0\b\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\xff\xc0\0\b\b\0P\0<",
        ]
        for seed, data in mangled(pictures):
            with self.subTest(CAMPANILE_SEED=seed):
                size = picture_size(data)
                self.assertTrue(size == {} or min(size["width"], size["height"]) > 0)
                self.assertTrue(data not in pictures or size == {"width": 80, "height": 60})

    def test_a_webhook_is_refused_or_says_the_same(self) -> None:
        webhooks = runpy.run_path(str(SOURCE / "webhooks.py"))
        key = bytes(24)
        intact = b"a\n7\nv1," + base64.b64encode(hmac.digest(key, b"a.7.[1]", "sha256")) + b" v2,b\n[1]"
        for seed, data in mangled([intact]):
            with self.subTest(CAMPANILE_SEED=seed):
                # aiohttp decodes headers in this way.
                name, when, signature, body, *_ = (data + b"\n\n\n").decode(errors="surrogateescape").split("\n")
                headers = {"webhook-id": name, "webhook-timestamp": when, "webhook-signature": signature}
                try:
                    verified = webhooks["verify_webhook"](base64.b64encode(key).decode(), headers, body, now=7)
                except webhooks["WebhookError"]:
                    self.assertNotEqual(data, intact)
                else:
                    self.assertEqual(verified, ("a", 7, [1]))


if __name__ == "__main__":
    unittest.main(failfast=True)

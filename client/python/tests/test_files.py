from __future__ import annotations

import asyncio
import hashlib
import io
import os
import subprocess
import sys
import tempfile
import threading
import unittest
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

from node import PROGRAM, Node, Way, until

from campanile import Bot, Message, Server, ServiceError
from campanile.file_names import fitting_name, kind_of, safe_name, type_of
from campanile.picture_size import picture_size

MIB = 1024 * 1024
BOB = {"user": "bob"}


def digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


class Files(unittest.TestCase):
    """Over TLS, with a certificate of the cluster's own."""

    node: Node
    server: Server
    directory: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = Node("--tls")
        cls.addClassCleanup(cls.node.stop)
        cls.server = cls.server_at(cls.node.told["api"])
        directory = tempfile.TemporaryDirectory()
        cls.addClassCleanup(directory.cleanup)
        cls.directory = Path(directory.name)

    @classmethod
    def server_at(cls, url: str) -> Server:
        return Server(url, cls.node.told["api_key"], ca_file=cls.node.told["ca"])

    def sent(self, sent: Any) -> dict[str, Any]:
        """What is in the message that was just sent."""
        return self.server.history(sent["conversation"], after=sent["seq"] - 1, limit=1)["events"][0]

    def test_a_file_arrives_as_it_was_from_a_path_bytes_or_a_file_object(self) -> None:
        content = os.urandom(MIB + 7)
        path = self.directory / "cat.JPG"
        path.write_bytes(content)
        reading, writing = os.pipe()

        def write() -> None:
            with os.fdopen(writing, "wb") as end:
                end.write(content)

        threading.Thread(target=write, daemon=True).start()
        with path.open("rb") as opened, os.fdopen(reading, "rb") as pipe:
            sources: list[tuple[Any, str | None, str, str]] = [
                (path, None, "cat.JPG", "image"),
                (str(path), '猫 "it\'s".pdf', '猫 "it\'s".pdf', "file"),
                (opened, None, "cat.JPG", "image"),
                (pipe, "a.mp3", "a.mp3", "audio"),
                (content, "a.mp4", "a.mp4", "video"),
            ]
            for file, name, called, kind in sources:
                message = self.sent(self.server.send(BOB, "Look", file=file, name=name))
                body = message["body"]
                self.assertEqual((body["kind"], body["name"], body["text"]), (kind, called, "Look"))
                self.assertEqual(digest(self.server.download(message)), digest(content))
        empty = self.sent(self.server.send(BOB, {"text": "Nothing"}, file=b"", name="empty.png"))
        self.assertEqual((empty["body"]["text"], self.server.download(empty)), ("Nothing", b""))
        picture = self.sent(self.server.send(BOB, file=b"GIF89a\2\0\1\0", name="a.gif"))
        self.assertEqual((picture["body"]["width"], picture["body"]["height"]), (2, 1))

    def test_one_upload_is_for_many_messages_and_such_a_message_can_be_sent_again(self) -> None:
        body, own = self.server.upload(b"news", name="news.txt"), str(uuid.uuid4())
        first = self.server.send(BOB, {**body, "text": "Hi"}, client_msg_id=own)
        again = self.server.send(BOB, {**body, "text": "Hi"}, client_msg_id=own)
        self.assertEqual(again, {**first, "duplicate": True})
        other = self.sent(self.server.send({"user": "alice"}, body, from_="bob"))
        self.assertEqual(self.server.download(other), b"news")

    def test_files_are_saved_at_a_path_in_a_directory_or_to_a_file_object(self) -> None:
        inbox = self.directory / "new" / "inbox"
        message = self.sent(self.server.send(BOB, file=b"new", name="../../a:b.txt"))
        self.assertEqual(self.server.download(message, f"{inbox}/"), inbox / "a_b.txt")
        self.assertEqual(self.server.download(message, inbox / "mine"), inbox / "mine")
        self.assertEqual(self.server.download(message, inbox), inbox / "a_b (2).txt")
        memory = io.BytesIO()
        self.server.download(message, memory)
        self.assertEqual(memory.getvalue(), b"new")
        self.server.recall(message["conversation"], message["seq"])
        with self.assertRaisesRegex(ServiceError, "file_not_found"):
            self.server.download(message, inbox)
        self.assertEqual(sorted(path.name for path in inbox.iterdir()), ["a_b (2).txt", "a_b.txt", "mine"])

    def test_a_broken_line_goes_on_where_it_stopped(self) -> None:
        content = os.urandom(9 * MIB)
        way = Way(self.node.told["api"], 5 * MIB // 2)
        self.addCleanup(way.close)
        progress: list[tuple[int, int]] = []

        def on_progress(done: int, size: int) -> None:
            progress.append((done, size))

        server = self.server_at(way.url)
        message = self.sent(server.send(BOB, file=content, name="film.mp4", on_progress=on_progress))
        self.assertGreaterEqual(way.breaks, 3)
        self.assertEqual((progress[-1], progress), ((len(content), len(content)), sorted(progress)))
        way.breaks = 0
        self.assertEqual(digest(server.download(message, on_progress=on_progress)), digest(content))
        self.assertGreaterEqual(way.breaks, 3)
        self.assertEqual(progress[-1], (len(content), len(content)))

    def test_a_large_file_takes_little_memory(self) -> None:
        path = self.directory / "large.bin"
        path.touch()
        os.truncate(path, 48 * MIB)
        program = """
import resource, sys
from campanile import Server
url, key, ca, path = sys.argv[1:]
server = Server(url, key, ca_file=ca)
before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
sent = server.send({"user": "bob"}, file=path)
[message] = server.history(sent["conversation"], after=sent["seq"] - 1, limit=1)["events"]
server.download(message, path + ".back")
print(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before)
"""
        told = self.node.told
        command = [sys.executable, "-c", program, told["api"], told["api_key"], told["ca"], str(path)]
        more = int(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)
        self.assertEqual(digest(Path(f"{path}.back").read_bytes()), digest(path.read_bytes()))
        self.assertLess(more, 24 * 1024, "KiB more than before")

    def test_what_cannot_be_sent_is_told(self) -> None:
        path = self.directory / "growing.log"
        path.write_bytes(os.urandom(5 * MIB))

        def grow(*_: int) -> None:
            with path.open("ab") as file:
                file.write(b"more")

        with self.assertRaisesRegex(ServiceError, "file_changed: growing.log was changed while it was sent"):
            self.server.send(BOB, file=path, on_progress=grow)
        os.truncate(path, 101 * MIB)
        with self.assertRaisesRegex(ServiceError, "file_too_large"):
            self.server.send(BOB, file=path)
        with self.assertRaises(FileNotFoundError):
            self.server.send(BOB, file="nowhere")
        with self.assertRaises(IsADirectoryError):
            self.server.send(BOB, file=self.directory)
        wrong: list[tuple[dict[str, Any], str]] = [
            ({"file": b"a"}, "name: "),
            ({"file": 7}, "file: expected"),
            ({"file": io.StringIO("a"), "name": "a"}, "open for bytes"),
            # A bot that passes on what a user wrote does not send the backend's own files with it.
            ({"content": {"file": str(path)}}, "an argument of its own"),
        ]
        for arguments, told in wrong:
            with self.subTest(told), self.assertRaisesRegex(TypeError, told):
                self.server.send(BOB, **arguments)
        with self.assertRaisesRegex(ServiceError, "file_not_found"):
            self.server.send(BOB, {"kind": "file", "file": str(path), "name": "a", "type": "a/b"})
        with self.assertRaisesRegex(TypeError, "has no file"):
            self.server.download(self.sent(self.server.send(BOB, "hi")))

    def test_no_room_for_more_files_is_told(self) -> None:
        def limit(size: str) -> None:
            command = [PROGRAM, "app", "set", "--config", self.node.told["config"], "main", "--files-of-app", size]
            subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

        limit("1 MiB")
        self.addCleanup(limit, "0 B")
        with self.assertRaisesRegex(ServiceError, "files_full"):
            self.server.upload(bytes(MIB + 1), name="a.bin")

    def run_bot(self, handler: Callable[[Bot, Message], Any], story: Callable[[], None]) -> None:
        """Runs a bot while ``story`` is told."""
        told = self.node.told
        store = self.directory / f"{uuid.uuid4()}.json"
        key = Path(told["token_key_file"]).read_text()
        bot = Bot(told["client"], "helper", key=key, store=store, ca_file=told["ca"])

        @bot.on_message
        async def handle(message: Message) -> None:
            await handler(bot, message)

        thread = threading.Thread(target=bot.run)
        thread.start()
        try:
            until(store.exists, "the first start")
            story()
        finally:
            bot.stop()
            thread.join()

    def test_a_bot_gets_files_and_answers_with_some(self) -> None:
        progress: list[tuple[int, int]] = []

        def on_progress(done: int, size: int) -> None:
            asyncio.get_running_loop()  # It runs in the bot's.
            progress.append((done, size))

        async def answer(bot: Bot, message: Message) -> None:
            assert message.file is not None
            content = await message.download(on_progress=on_progress)
            await message.reply("Backwards", file=content[::-1], name=f"re-{message.file['name']}")
            await bot.send({"user": "alice"}, file=await message.download(self.directory))

        def story() -> None:
            self.server.send({"user": "helper"}, from_="bob", file=b"abc", name="a.txt")
            [done] = until(lambda: self.messages("p:alice:helper"), "the second message")
            self.assertEqual((done["body"]["name"], self.server.download(done)), ("a.txt", b"abc"))
            reply = self.messages("p:bob:helper")[-1]
            self.assertEqual((reply["body"]["name"], reply["body"]["text"]), ("re-a.txt", "Backwards"))
            self.assertEqual((reply["reply_to"], self.server.download(reply)), (1, b"cba"))

        self.run_bot(answer, story)
        self.assertEqual(progress, [(3, 3)])

    def messages(self, conversation: str) -> list[dict[str, Any]]:
        try:
            return self.server.history(conversation)["events"]
        except ServiceError as error:
            self.assertEqual(error.name, "not_a_member")
            return []


class Pictures(unittest.TestCase):
    def test_a_pictures_size_is_known_by_its_first_bytes_as_people_see_it(self) -> None:
        heads = {
            "png": "89504e470d0a1a0a0000000d494844520000012d00000061",
            "gif": "4749463837612d016100",
            "webp, with losses": "524946468e000000574542505650382082000000b00a009d012a2d016100",
            "webp, without": "5249464622000000574542505650384c150000002f2c011800",
            "webp, with more": "52494646b200000057454250565038580a000000080000002c0100600000",
            "jpeg": "ffd8ffe000044a46ffc20011080061012d",
            # 6: the camera was turned by a quarter.
            "jpeg, turned": (
                "ffd8ffe1002245786966000049492a0008000000010012010300010000000600000000000000ffc0001108012d0061"
            ),
        }
        for kind, head in heads.items():
            content = bytes.fromhex(head)
            self.assertEqual(picture_size(content), {"width": 301, "height": 97}, kind)
            for length in range(len(content)):
                self.assertEqual(picture_size(content[:length]), {}, kind)
        self.assertEqual(picture_size(b"<svg/>"), {})


class Names(unittest.TestCase):
    def test_a_file_is_shown_as_what_its_name_says_if_browsers_can_show_that(self) -> None:
        known = {
            "a.JPEG": "image",
            "a.b.webm": "video",
            "a.opus": "audio",
            "a.heic": "file",
            "a.svg": "file",
            "a": "file",
        }
        for name, kind in known.items():
            self.assertEqual(kind_of(type_of(name)), kind, name)
        self.assertEqual((type_of("a.tar.gz"), type_of("jpg")), ("application/gzip", "application/octet-stream"))
        self.assertEqual(type_of("data:text/html,a.pdf"), "application/pdf")

    def test_a_name_is_a_line_of_at_most_255_bytes_and_keeps_its_end(self) -> None:
        self.assertEqual((fitting_name("a\nb.txt"), fitting_name(" \t")), ("a b.txt", "file"))
        long = fitting_name("猫" * 200 + ".jpg")
        self.assertTrue(long.endswith("猫….jpg") and len(long.encode()) <= 255, long)

    def test_what_a_user_named_stays_in_its_directory(self) -> None:
        names = {
            "../../etc/passwd": "passwd",
            "..\\..\\boot.ini": "boot.ini",
            "/": "file",
            "..": "file",
            ".bashrc": "bashrc",
            "con.txt": "_con.txt",
            "a\u202egpj.exe": "a_gpj.exe",
            "猫 'x'.jpg": "猫 'x'.jpg",
            'a"b:c?.pdf. ': "a_b_c_.pdf",
        }
        for name, safe in names.items():
            self.assertEqual(safe_name(name), safe)

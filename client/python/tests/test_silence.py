"""Silent, slow and leaving nodes, which are played here."""

from __future__ import annotations

import asyncio
import contextlib
import json
import ssl
import threading
import unittest
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from websockets.asyncio.server import ServerConnection, serve
from websockets.exceptions import ConnectionClosed

from campanile import Server, ServiceError
from campanile.connection import Connection, Frame
from campanile.link import Link
from campanile.patience import Patience, Silence

CASES = json.loads((Path(__file__).parents[2] / "js/test/patience.json").read_text())["cases"]


def after(silences: int, addresses: int = 3) -> tuple[Patience, Silence]:
    patience = Patience(addresses)
    for _ in range(silences):
        patience.ran_out()
    return patience, Silence(patience, 0)


class Waits(unittest.TestCase):
    def test_they_are_those_of_all_clients(self) -> None:
        for case in CASES:
            patience, silence = after(case["silences"], case["addresses"])
            # This client sees the node's own ping after 20 s, and gives that 5 s more.
            self.assertEqual(silence.look_at(0), case["idle_ms"] / 1_000 if case["idle_ms"] < 20_000 else 25)
            pinged_at = silence.look_at(1)
            self.assertEqual(silence.check(pinged_at, 1), "ping")
            waits = [pinged_at, silence.look_at(1) - pinged_at, patience.open_seconds()]
            self.assertEqual(
                [round(1_000 * one) for one in waits], [case[f"{one}_ms"] for one in ("answer", "pong", "open")]
            )
            self.assertEqual(silence.check(silence.look_at(1), 1), "leave")

    def test_a_slow_request_stays_on_a_node_that_answers_pings(self) -> None:
        _, silence = after(0)
        for now in (2, 4, 6, 8):
            self.assertEqual(silence.check(now, 100), "ping")
            silence.heard(now)
        self.assertEqual(silence.look_at(0), 8 + 4)

    def test_a_large_request_gets_time_to_travel(self) -> None:
        _, silence = after(0)
        self.assertEqual([silence.check(now, 48_000) for now in (2, 6.9, 7)], ["ping", "wait", "leave"])

    def test_a_program_that_stood_still_reads_before_it_gives_up_but_only_once(self) -> None:
        _, silence = after(0)
        self.assertEqual([silence.check(now, 100) for now in (2, 60, 120)], ["ping", "wait", "leave"])

    def test_longer_waits_last_while_they_are_needed(self) -> None:
        for pong_at, seconds in ((25.1, 2), (28, 4)):
            patience, silence = after(2)
            silence.check(25, 0)
            silence.heard(pong_at)
            self.assertEqual(patience.answer_seconds(), seconds)


class Sockets(unittest.IsolatedAsyncioTestCase):
    async def answering_node(self, *fates: str) -> int:
        """Each fate is a node that meets a request so. Returns the place of the one that answers."""

        async def talk(socket: ServerConnection) -> None:
            place = ports.index(socket.local_address[1])
            sockets.append(socket)
            async for text in socket:
                frame = json.loads(text)
                if fates[place] == f"silent at {frame['type']}":
                    socket.transport.pause_reading()
                elif fates[place] == "goaway" and frame["type"] == "send":
                    await socket.send('{"type":"goaway","reconnect_after_ms":0}')
                else:
                    await socket.send(json.dumps({"type": "done", "re": frame["id"], "time_ms": 0, "place": place}))

        async def talk_until_cut(socket: ServerConnection) -> None:
            with contextlib.suppress(ConnectionClosed):
                await talk(socket)

        async def login() -> Frame:
            return {"type": "login"}

        async def resume(_connection: Connection, _hello: Frame) -> None:
            pass

        sockets: list[ServerConnection] = []
        async with contextlib.AsyncExitStack() as stack:
            nodes = [await stack.enter_async_context(serve(talk_until_cut, "127.0.0.1", 0)) for _ in fates]
            ports = [next(iter(node.sockets)).getsockname()[1] for node in nodes]
            urls = [f"ws://127.0.0.1:{port}" for port in ports]
            link = Link(urls, ssl.create_default_context(), login, resume, lambda _: None, user="echo")
            running = asyncio.create_task(link.run())
            try:
                return int((await asyncio.wait_for(link.request({"type": "send"}), 180))["place"])
            finally:
                running.cancel()
                await asyncio.wait([running])
                for socket in sockets:
                    socket.transport.abort()

    async def test_a_request_goes_on_to_a_node_that_was_not_tried_yet(self) -> None:
        stories = [
            ("goaway", "goaway", "answers"),
            ("silent at login", "answers"),
            ("goaway", "silent at send", "answers"),
        ]
        with self.assertLogs("campanile", "WARNING"):
            places = await asyncio.gather(*(self.answering_node(*fates) for fates in stories))
        self.assertEqual(places, [2, 1, 2])


class Http(unittest.TestCase):
    def setUp(self) -> None:
        self.released = threading.Event()
        self.addCleanup(self.released.set)

    def play(self, answer: Callable[[str], tuple[int, str] | None]) -> str:
        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                if answered := answer(self.path):
                    self.wfile.write(f"HTTP/1.0 {answered[0]} -\r\n\r\n{answered[1]}".encode())

            def do_HEAD(self) -> None:
                self.do_GET()

        node = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=node.serve_forever, daemon=True).start()
        self.addCleanup(node.server_close)
        self.addCleanup(node.shutdown)
        return f"http://127.0.0.1:{node.server_port}"

    def test_a_request_leaves_a_silent_node_and_no_refusal_leads_back_to_it(self) -> None:
        heard: list[str] = []

        def silent(path: str) -> None:
            heard.append(path)
            self.released.wait()

        def healthy(path: str) -> tuple[int, str]:
            return (404, '{"name":"user_not_found"}') if path.endswith("nobody") else (200, "{}")

        server = Server([self.play(silent), self.play(healthy)], "cak_test", give_up_after_seconds=180)
        server.get_user("alice")
        with self.assertRaisesRegex(ServiceError, "user_not_found"):
            server.get_user("nobody")
        server.get_user("bob")
        self.assertEqual(heard, ["/v1/users/alice", "/readyz"])

    def test_a_slow_request_stays_on_a_node_that_shows_any_sign_of_life(self) -> None:
        checks: list[str] = []

        def slow(path: str) -> tuple[int, str]:
            if path != "/readyz":
                self.released.wait()
                return 200, '{"user":"slow"}'
            checks.append(path)
            if len(checks) == 2:
                self.released.set()
            return 503, ""

        server = Server([self.play(slow), self.play(lambda _: (200, '{"user":"other"}'))], "cak_test")
        self.assertEqual(server.get_user("alice")["user"], "slow")

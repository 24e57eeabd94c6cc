from __future__ import annotations

import json
import pickle
import socket
import tempfile
import threading
import unittest
import uuid
from collections.abc import Callable
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from campanile import Server, ServiceError, marked_parts

UNAVAILABLE = {"status": 503, "name": "unavailable", "retryable": True, "effect": "none", "retry_after_ms": 1}
GONE = {"status": 404, "name": "user_not_found", "retryable": False, "effect": "none"}


class Service:
    """Gives these answers, one after the other; ``None`` cuts the connection. What it was asked is in ``asked``."""

    def __init__(self, test: unittest.TestCase, *answers: dict[str, Any] | None) -> None:
        waiting = list(answers)
        self.asked: list[tuple[str, Any]] = []
        self.connections: set[Any] = set()
        service = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def answer(self) -> None:
                service.connections.add(self.client_address)
                content = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                service.asked.append((f"{self.command} {self.path}", json.loads(content) if content else None))
                answer = waiting.pop(0)
                if answer is None:
                    self.close_connection = True
                    return
                text = answer.get("text", json.dumps(answer)).encode()
                self.send_response(answer.get("status", 200))
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            do_GET = do_POST = do_PUT = do_DELETE = answer  # noqa: N815

            def log_message(self, *_: Any) -> None:
                pass

        http = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        http.daemon_threads = True
        threading.Thread(target=http.serve_forever, kwargs={"poll_interval": 0.01}).start()
        test.addCleanup(http.server_close)
        test.addCleanup(http.shutdown)
        self.url = f"http://127.0.0.1:{http.server_port}"
        self.server = Server(self.url, "cak_1")


class Servers(unittest.TestCase):
    def test_a_message_is_sent_again_with_the_same_id_over_a_connection_that_stays_open(self) -> None:
        service = Service(self, UNAVAILABLE, None, {"seq": 1}, {"seq": 2})
        self.assertEqual(service.server.send({"user": "bob"}, "hi"), {"seq": 1})
        self.assertEqual(service.server.send({"user": "bob"}, "again"), {"seq": 2})
        ids = [body["client_msg_id"] for _, body in service.asked]
        self.assertEqual((len(set(ids[:3])), len(set(ids)), uuid.UUID(ids[0]).version), (1, 2, 7))
        self.assertEqual(len(service.connections), 2)

    def test_what_may_have_been_done_is_not_repeated_if_that_has_another_effect(self) -> None:
        service = Service(self, UNAVAILABLE, None)
        with self.assertRaises(ServiceError) as raised:
            service.server.revoke_logins("alice")
        self.assertEqual((raised.exception.name, raised.exception.effect), ("connection_lost", "unknown"))
        self.assertEqual(len(service.asked), 2)

    def test_what_is_so_already_is_no_error(self) -> None:
        already = {"status": 409, "name": "already_member", "effect": "applied", "retryable": False}
        server = Service(self, None, GONE, already, GONE).server
        self.assertEqual(server.remove_member("g", "bob"), {"duplicate": True})
        self.assertEqual(server.add_members("g", ["bob"]), {"duplicate": True})
        with self.assertRaisesRegex(ServiceError, "user_not_found"):
            server.remove_member("g", "bob")

    def test_a_refusal_has_a_name_a_code_and_a_sentence(self) -> None:
        refusal = {"name": "missing_scope", "code": 1515, "message": "the API key is not good for groups:read"}
        others = [{"status": 404, "text": "<h1>Not found</h1>"}, {"status": 404, "message": "?"}]
        server = Service(self, {**refusal, "status": 403}, *others).server
        with self.assertRaises(ServiceError) as raised:
            server.get_group("g")
        error = raised.exception
        self.assertEqual({"name": error.name, "code": error.code, "message": error.message}, refusal)
        self.assertEqual((str(error), error.status), ("missing_scope: the API key is not good for groups:read", 403))
        for reason in ("HTTP 404.* no JSON", "HTTP 404.* not of a node"):
            with self.assertRaisesRegex(ServiceError, reason):
                server.get_group("g")

    def test_while_a_proxy_reaches_no_node_requests_are_repeated_that_may_be(self) -> None:
        away = [{"status": 502, "text": "<h1>Bad gateway</h1>"}, {"status": 503, "message": "no healthy upstream"}]
        service = Service(self, *away, {"name": "Team"}, away[0])
        self.assertEqual(service.server.get_group("g"), {"name": "Team"})
        with self.assertRaisesRegex(ServiceError, "HTTP 502"):
            service.server.revoke_logins("alice")
        self.assertEqual(len(service.asked), 4)

    def test_all_entries_of_a_list_come_however_many_pages_it_has(self) -> None:
        first = {"groups": [{"group": "g1"}, {"group": "g2"}], "more": True}
        service = Service(self, first, {"groups": [{"group": "g3"}], "more": False})
        groups = service.server.all("GET /users/{user}/groups", user="alice", limit=2)
        self.assertEqual([group["group"] for group in groups], ["g1", "g2", "g3"])
        self.assertEqual(service.asked[1][0], "GET /v1/users/alice/groups?limit=2&after=g2")
        with self.assertRaisesRegex(TypeError, "GET /app: it has no pages"):
            service.server.all("GET /app")

    def test_a_search_goes_on_over_empty_pages_and_lost_answers(self) -> None:
        pages: list[Any] = [{"hits": [], "cursor": "a"}, None, {"hits": [1], "cursor": "a", "partial": True}]
        pages += [{"hits": [2, 3], "cursor": "b"}, {"hits": []}]
        service = Service(self, *pages, *pages)
        server = service.server
        self.assertEqual(server.search("47", user="desk", limit=3), {"hits": [1, 2, 3], "cursor": "b", "partial": True})
        self.assertEqual(service.asked[3][1], {"user": "desk", "text": "47", "files": False, "cursor": "a", "limit": 2})
        self.assertEqual(server.search("47", user="desk", cursor="b"), {"hits": [], "partial": False})
        self.assertEqual(list(server.search_all("47", user="desk")), [1, 2, 3])

    def test_the_marks_of_a_hit_are_found_behind_an_emoji_and_in_merged_messages(self) -> None:
        body = {"title": "Prices", "items": [{"body": {"text": "March 🎉 list"}}]}
        hit: Any = {"message": {"body": body}, "marks": {"items.0.body.text": [[0, 3], [9, 13]]}}
        self.assertEqual(marked_parts(hit, "items.0.body.text"), [("Mar", True), ("ch 🎉 ", False), ("list", True)])
        self.assertEqual((marked_parts(hit, "title"), marked_parts(hit)), ([("Prices", False)], []))

    def test_broadcasts_scheduled_messages_and_the_end_of_a_poll_are_repeated_unchanged(self) -> None:
        calls: list[Callable[[Server], object]] = [
            lambda server: server.broadcast("Sale!"),
            lambda server: server.stop_broadcast("b"),
            lambda server: server.schedule({"user": "bob"}, "hi", when={"at_ms": 5_000}),
            lambda server: server.close_poll("g:1", 2),
            lambda server: server.end_call("p:a:b", 2),
        ]
        for call in calls:
            service = Service(self, None, {})
            call(service.server)
            self.assertEqual(service.asked[1], service.asked[0])

    def test_a_refusal_after_a_lost_answer_does_not_say_that_nothing_was_done(self) -> None:
        too_late = {"status": 409, "name": "too_late", "effect": "none", "retryable": False}
        server = Service(self, too_late, None, too_late).server
        for effect in ("none", "unknown"):
            with self.assertRaisesRegex(ServiceError, "too_late") as raised:
                server.withdraw_scheduled("u1")
            self.assertEqual(raised.exception.effect, effect)

    def test_a_time_needs_its_zone(self) -> None:
        service = Service(self, {})
        when = datetime(1970, 1, 1, 2, 0, 5)
        with self.assertRaisesRegex(ValueError, "no time zone"):
            service.server.schedule({"user": "bob"}, "hi", when=when)
        service.server.schedule({"user": "bob"}, "hi", when=when.replace(tzinfo=timezone(timedelta(hours=2))))
        self.assertEqual([body["when"] for _, body in service.asked], [{"at_ms": 5_000}])

    def test_any_id_is_one_part_of_a_path_and_half_of_a_character_is_no_error(self) -> None:
        service = Service(self, {}, {}, {}, {}, {})
        service.server.get_user(".")
        service.server.get_user("..")
        service.server.get_user("a/b?c\ud83d")
        service.server.history("p:..:bob", after=0)
        service.server.send({"user": "bob"}, "cut \ud83d, whole \ud83d\ude00")
        self.assertEqual(
            [line for line, _ in service.asked],
            [
                "GET /v1/users/:.",
                "GET /v1/users/:..",
                "GET /v1/users/a%2Fb%3Fc%3F",
                "GET /v1/conversations/p%3A..%3Abob/messages?after=0",
                "POST /v1/messages",
            ],
        )
        self.assertEqual(service.asked[4][1]["body"]["text"], "cut \ufffd, whole 😀")
        wrong: list[Any] = ["", None, {}]
        for user in wrong:
            with self.subTest(user), self.assertRaisesRegex(TypeError, "user: "):
                service.server.get_user(user)

    def test_each_event_is_processed_once_though_the_process_ends_in_the_middle_of_a_page(self) -> None:
        def page(*numbers: int) -> dict[str, Any]:
            return {"events": [{"id": f"evt_{number}"} for number in numbers], "cursor": str(max(numbers, default=0))}

        service = Service(self, page(), page(1, 2), None, page(3, 4), page(3, 4), page(5))
        with tempfile.TemporaryDirectory() as folder:
            store = Path(folder, "events.json")
            done = []
            for event in service.server.events(store):
                if event["id"] == "evt_4":
                    break  # The process ends while it handles this one.
                done.append(event["id"])
            for event in service.server.events(store):
                done.append(event["id"])
                if event["id"] == "evt_5":
                    break
        self.assertEqual(done, [f"evt_{number}" for number in range(1, 6)])
        self.assertEqual(service.asked[1][0], "GET /v1/events?after=0&wait=30")

    def test_any_number_of_users_is_imported(self) -> None:
        service = Service(self, *({"results": [{"created": True}] * size} for size in (100, 100, 50)))
        users: Any = [{"user": f"user-{number}"} for number in range(250)]
        self.assertEqual(len(service.server.import_users(users)["results"]), 250)
        self.assertEqual(len(service.asked[2][1]["users"]), 50)

    def test_several_addresses_are_tried_in_turn(self) -> None:
        service = Service(self, {"users": []})
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            unreachable = f"http://127.0.0.1:{closed.getsockname()[1]}"
        server = Server([f"{unreachable}/v1/", f"{service.url}/v1"], "cak_1")
        self.assertEqual(server.list_users(limit=3), {"users": []})
        self.assertEqual(service.asked, [("GET /v1/users?limit=3", None)])
        with self.assertRaises(ServiceError) as raised:
            Server(unreachable, "cak_1", give_up_after_seconds=0).list_users()
        self.assertEqual((raised.exception.name, raised.exception.effect), ("connection_failed", "none"))

    def test_an_error_reaches_another_process(self) -> None:
        error = ServiceError({**UNAVAILABLE, "message": "no leader"}, 503)
        copy = pickle.loads(pickle.dumps(error))
        self.assertEqual((str(copy), vars(copy)), (str(error), vars(error)))

    def test_uuids_and_generators_are_taken(self) -> None:
        service = Service(self, {"seq": 1}, {"results": []})
        key: Any = uuid.uuid4()
        service.server.add_members(key, [key])
        service.server.import_users({"user": user} for user in ["bob"])
        self.assertEqual(service.asked[0], (f"POST /v1/groups/{key}/members", {"users": [str(key)]}))
        self.assertEqual(service.asked[1][1], {"users": [{"user": "bob"}]})

    def test_an_id_is_not_split_into_users(self) -> None:
        server = Service(self).server
        with self.assertRaisesRegex(TypeError, "users: expected a list"):
            server.add_members("group", "12")
        with self.assertRaisesRegex(TypeError, "members: expected a list"):
            server.create_group(owner="alice", name="Order", members="12")

    def test_a_wrong_address_or_key_is_told_at_once(self) -> None:
        with self.assertRaisesRegex(ValueError, "expected https:"):
            Server("chat.example.org", "cak_1")
        with self.assertRaisesRegex(ValueError, "without spaces"):
            Server("https://chat.example.org", "cak_1\n")

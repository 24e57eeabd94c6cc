from __future__ import annotations

import json
import ssl
import unittest
import urllib.request
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from urllib.error import HTTPError

from node import Node

from campanile import Server, ServiceError, sign_token


class Api(unittest.TestCase):
    """Over TLS, with a certificate of the cluster's own."""

    node: Node
    server: Server

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = Node("--tls")
        cls.addClassCleanup(cls.node.stop)
        cls.server = Server(cls.node.told["api"], cls.node.told["api_key"], ca_file=cls.node.told["ca"])

    def test_users(self) -> None:
        server = self.server
        results = server.import_users([{"user": "carol"}, {"user": "dave", "password": "short"}])["results"]
        self.assertEqual((results[0]["created"], results[1]["problem"]["name"]), (True, "invalid_field"))
        self.assertEqual(server.get_profile("carol"), {"name": "", "avatar": "", "fields": {}})
        server.set_profile("carol", name="Carol", fields={"title": "Ringer"})
        self.assertEqual(server.get_profile("carol"), {"name": "Carol", "avatar": "", "fields": {"title": "Ringer"}})
        server.set_kind("carol", "bot")
        server.set_password("carol", "battery staple")
        server.deactivate_user("carol")
        carol = server.get_user("carol")
        self.assertEqual((carol["kind"], carol["active"], carol["has_password"]), ("bot", False, True))
        server.activate_user("carol")
        self.assertEqual(server.list_factors("carol"), {"code": False, "recovery_codes": 0, "passkeys": []})
        self.assertTrue(server.reset_factors("carol")["duplicate"])
        server.revoke_logins("carol", device="phone")
        self.assertEqual(server.list_devices("carol"), {"devices": []})
        self.assertEqual([user["user"] for user in server.list_users(after="bob")["users"]], ["carol"])
        with self.assertRaises(ServiceError) as raised:
            server.get_user("..")
        self.assertEqual((raised.exception.name, raised.exception.code), ("user_not_found", 1303))

    def test_messages(self) -> None:
        server, own = self.server, str(uuid.uuid4())
        sent = server.send({"user": "bob"}, "hi \ud83d", from_="alice", client_msg_id=own)
        again = server.send({"user": "bob"}, "hi \ufffd", from_="alice", client_msg_id=own)
        self.assertEqual(again, {**sent, "duplicate": True})
        with self.assertRaisesRegex(ServiceError, "id_conflict"):
            server.send({"user": "bob"}, "other", from_="alice", client_msg_id=own)
        place = {"kind": "location", "latitude": 1.0, "longitude": 2.0, "label": "here"}
        mentions: Any = {"users": ["bob"], "all": False}
        server.send({"user": "bob"}, place, from_="alice", reply_to=sent["seq"], mentions=mentions)
        server.recall(sent["conversation"], sent["seq"], by="alice")
        first, second = server.history(sent["conversation"], after=0, limit=2)["events"]
        self.assertEqual((first["recalled"], second["body"]), ({"by": "alice"}, place))

    def test_a_backend_reacts_pins_marks_as_read_and_restricts_a_message(self) -> None:
        server = self.server
        to = {"group": server.create_group(owner="alice", name="Desk", members=["bob"])["group"]}

        def event_at(sent: Any) -> dict[str, Any]:
            return server.history(sent["conversation"], after=sent["seq"] - 1)["events"][0]

        sent = server.send(to, "Done")
        for on in (True, False):
            server.react(sent["conversation"], sent["seq"], "👍", by="bob", on=on)
            server.pin(sent["conversation"], sent["seq"], by="alice", on=on)
            self.assertEqual(["reactions" in event_at(sent), "pinned" in event_at(sent)], [on, on])
        self.assertEqual(server.mark_read(sent["conversation"], sent["seq"], by="bob")["seq"], sent["seq"])
        code = event_at(server.send(to, "4711", only_to=["bob"], expires_in_ms=600_000))
        self.assertEqual((code["only_to"], code["expires_ms"] - code["time_ms"]), (["bob"], 600_000))
        self.assertTrue(event_at(server.send({"user": "bob"}, "4711", burn=True))["burn"])
        with self.assertRaisesRegex(TypeError, "only_to"):
            server.send(to, "4711", only_to="bob")

    def test_invitations_and_limited_accounts(self) -> None:
        server = self.server
        invitation = server.create_invitation(name="Clients", limited=True, uses=2)["invitation"]
        (one,) = server.list_invitations()["invitations"]
        self.assertEqual((one["invitation"], one["limited"], one["uses"]), (invitation, True, 2))
        server.revoke_invitation(invitation)
        self.assertEqual(server.list_invitations(), {"invitations": []})
        server.import_users([{"user": "abroad", "kind": "limited"}])
        self.assertEqual(server.get_user("abroad")["kind"], "limited")

    def test_an_edited_message_has_its_new_content(self) -> None:
        server = self.server
        group = server.create_group(owner="alice", name="Builds", members=["bob"])["group"]
        sent = server.send({"group": group}, "running")
        server.edit(sent["conversation"], sent["seq"], "done")
        event = server.history(sent["conversation"], after=sent["seq"] - 1, limit=1)["events"][0]
        self.assertEqual(event["body"]["text"], "done")
        with self.assertRaisesRegex(ServiceError, "set `by`"):
            server.edit(sent["conversation"], sent["seq"], "done", by="alice")

    def test_the_groups_of_an_employee_who_leaves_are_handed_over(self) -> None:
        server = self.server
        server.import_users([{"user": "anna"}])
        for number in range(3):
            server.create_group(owner="anna", name=f"Project {number}")
        server.deactivate_user("anna")
        for group in server.all("GET /users/{user}/groups", user="anna", limit=2):
            server.add_members(group["group"], ["bob"])
            server.set_role(group["group"], "bob", "owner")
            server.remove_member(group["group"], "anna")
        self.assertEqual(server.list_user_groups("anna"), {"groups": [], "more": False})
        groups = [group for group in server.all("GET /groups") if group["created_by"] == "anna"]
        self.assertEqual([group["owner"] for group in groups], ["bob"] * 3)
        private = server.send({"user": "bob"}, "hi", from_="alice")["conversation"]
        self.assertIn(private, [one["conversation"] for one in server.list_user_conversations("bob")["conversations"]])

    def test_groups(self) -> None:
        server = self.server
        group = server.create_group(owner="alice", name="Team", members=["bob"])["group"]
        server.set_role(group, "bob", "admin")
        server.change_group(group, {"name": "The team"})
        self.assertEqual(server.get_group(group)["admins"], ["alice", "bob"])
        server.request("PUT /groups/{group}/mutes/{user}", group=group, user="bob", body={"duration_ms": 60_000})
        self.assertEqual(server.list_bans(group), {"bans": [], "more": False})
        self.assertIn(group, [one["group"] for one in server.list_groups()["groups"]])
        server.remove_member(group, "bob")
        self.assertEqual([member["user"] for member in server.list_members(group)["members"]], ["alice"])
        server.set_live(group)
        self.assertEqual(server.get_group(group)["attributes"], {"@live": "20"})
        server.end_live(group)
        self.assertEqual(server.get_group(group)["attributes"], {})
        server.dissolve_group(group)
        self.assertTrue(server.get_group(group)["dissolved"])

    def test_requests_about_personal_data(self) -> None:
        server, request = self.server, str(uuid.uuid4())
        server.file_request("alice", request=request, right={"review": "locked on Monday"})
        self.assertEqual([due["request"] for due in server.list_due_requests()["requests"]], [request])
        server.move_request("alice", request, state="verified")
        server.move_request("alice", request, state="refused", reason="the lock was right")
        self.assertEqual(server.list_requests("alice")["requests"][0]["state"], "refused")

    def test_threads_share_a_server(self) -> None:
        with ThreadPoolExecutor(8) as pool:
            users = list(pool.map(lambda _: self.server.get_user("alice")["user"], range(100)))
        self.assertEqual(users, ["alice"] * 100)

    def test_an_unknown_certificate_is_told(self) -> None:
        server = Server(self.node.told["api"], self.node.told["api_key"])
        with self.assertRaisesRegex(ServiceError, "set ca_file to the cluster's ca.pem"):
            server.get_user("alice")

    def test_a_token_logs_in_and_one_for_another_app_does_not(self) -> None:
        key = Path(self.node.told["token_key_file"]).read_text().replace("\n", "\r\n")
        tls = ssl.create_default_context(cafile=self.node.told["ca"])
        refusals = []
        for app in ("other", self.node.told["app"]):
            body = json.dumps({"auth": {"token": sign_token(key=key, app=app, user="alice")}}).encode()
            headers = {"Content-Type": "application/json"}
            request = urllib.request.Request(f"{self.node.told['api']}/account/keep", body, headers)
            try:
                with urllib.request.urlopen(request, context=tls) as answer:
                    refusals.append(json.load(answer).get("name"))
            except HTTPError as error:
                with error:
                    refusals.append(json.load(error)["name"])
        self.assertEqual(refusals[0], "bad_credentials")
        self.assertNotEqual(refusals[1], "bad_credentials")

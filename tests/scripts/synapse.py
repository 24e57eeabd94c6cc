"""Runs a Synapse on loopback, without federation and key servers, and fills it with a small history.

Usage: synapse.py FOLDER PORT. The history is ready when the script prints an admin's token. The server ends with the
script's standard input.
"""

import hashlib
import hmac
import json
import secrets
import subprocess
import sys
import time
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any

SERVER = "example.org"
CLIENT = "/_matrix/client/v3"
SECRET = secrets.token_hex()
FOLDER = Path(sys.argv[1])
PORT = int(sys.argv[2])
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def call(method: str, path: str, body: object = None, token: str = "") -> Any:
    data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    headers = {"authorization": f"Bearer {token}"} if token else {}
    with DIRECT.open(urllib.request.Request(f"http://127.0.0.1:{PORT}{path}", data, headers, method=method)) as answer:
        return json.load(answer)


def start() -> subprocess.Popen[bytes]:
    unlimited = {"per_second": 1000, "burst_count": 1000}
    listener = {"port": PORT, "bind_addresses": ["127.0.0.1"], "type": "http", "resources": [{"names": ["client"]}]}
    config = {
        "server_name": SERVER,
        "report_stats": False,
        "listeners": [listener],
        "federation_domain_whitelist": [],
        "send_federation": False,
        "trusted_key_servers": [],
        "database": {"name": "sqlite3", "args": {"database": ":memory:"}},
        "media_store_path": str(FOLDER / "media"),
        "signing_key": f"ed25519 a_test {secrets.token_hex(32)[:43]}",
        "macaroon_secret_key": SECRET,
        "registration_shared_secret": SECRET,
        "bcrypt_rounds": 4,
        "rc_message": unlimited,
        "rc_room_creation": unlimited,
    }
    (FOLDER / "homeserver.yaml").write_text(json.dumps(config))
    with (FOLDER / "synapse.log").open("wb") as log:
        command = [sys.executable, "-m", "synapse.app.homeserver", "--config-path", "homeserver.yaml"]
        return subprocess.Popen(command, cwd=FOLDER, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def wait_for(server: subprocess.Popen[bytes]) -> None:
    deadline = time.monotonic() + 180
    while server.poll() is None and time.monotonic() < deadline:
        try:
            call("GET", "/_matrix/client/versions")
            return
        except OSError:
            time.sleep(0.2)
    raise RuntimeError(f"Synapse does not start: {(FOLDER / 'synapse.log').read_text()}")


def register(user: str, name: str, is_admin: bool = False) -> str:
    nonce = call("GET", "/_synapse/admin/v1/register")["nonce"]
    signed = "\0".join([nonce, user, SECRET, "admin" if is_admin else "notadmin"])
    mac = hmac.new(SECRET.encode(), signed.encode(), hashlib.sha1).hexdigest()
    body = {"nonce": nonce, "username": user, "displayname": name, "password": SECRET, "admin": is_admin, "mac": mac}
    return str(call("POST", "/_synapse/admin/v1/register", body)["access_token"])


class Room:
    def __init__(self, owner: str, members: dict[str, str], **settings: object) -> None:
        invited = [f"@{user}:{SERVER}" for user in members]
        room = call("POST", f"{CLIENT}/createRoom", {"invite": invited, **settings}, owner)["room_id"]
        self.path = f"{CLIENT}/rooms/{urllib.parse.quote(room)}"
        for token in members.values():
            call("POST", f"{self.path}/join", {}, token)

    def send(self, token: str, content: dict[str, Any], kind: str = "m.room.message") -> str:
        return str(call("PUT", f"{self.path}/send/{kind}/{secrets.token_hex(8)}", content, token)["event_id"])

    def say(self, token: str, text: str, more: dict[str, Any] | None = None) -> str:
        return self.send(token, {"msgtype": "m.text", "body": text, **(more or {})})

    def edit(self, token: str, event: str, text: str) -> str:
        relation = {"rel_type": "m.replace", "event_id": event}
        new = {"msgtype": "m.text", "body": text}
        return self.say(token, f"* {text}", {"m.relates_to": relation, "m.new_content": new})

    def react(self, token: str, event: str, key: str) -> str:
        relation = {"rel_type": "m.annotation", "event_id": event, "key": key}
        return self.send(token, {"m.relates_to": relation}, "m.reaction")

    def redact(self, token: str, event: str) -> None:
        call("PUT", f"{self.path}/redact/{urllib.parse.quote(event)}/{secrets.token_hex(8)}", {}, token)


def fill() -> str:
    admin = register("admin", "Admin", is_admin=True)
    anna = register("anna", "Anna Schmidt")
    ben = register("ben", "Ben Okafor")
    dora = register("dora", "Dora Kiss")
    emil = register("emil", "Emil Roth")
    address = {"threepids": [{"medium": "email", "address": "anna@example.org"}]}
    call("PUT", f"/_synapse/admin/v2/users/@anna:{SERVER}", address, admin)

    room = Room(anna, {"ben": ben, "dora": dora, "emil": emil}, name="General", topic="News", preset="public_chat")
    question = room.say(ben, "Where is the stopcok?")
    room.edit(ben, question, "Where is the stopcock?")
    room.edit(dora, question, "An edit of another user")
    room.redact(ben, room.edit(ben, question, "An edit that was redacted"))
    media = call("POST", "/_matrix/media/v3/upload?filename=valve.png", b"a picture", anna)["content_uri"]
    fallback = {"is_falling_back": True, "m.in_reply_to": {"event_id": question}}
    picture = {"msgtype": "m.image", "url": media, "filename": "valve.png", "info": {"mimetype": "image/png"}}
    room.say(anna, "Here", {**picture, "m.relates_to": {"rel_type": "m.thread", "event_id": question, **fallback}})
    reply = {"m.relates_to": {"m.in_reply_to": {"event_id": question}}, "m.mentions": {"user_ids": [f"@ben:{SERVER}"]}}
    room.say(dora, f"> <@ben:{SERVER}> Where is the stopcock?\n\nAsk Anna", reply)
    room.react(anna, question, "👍")
    room.redact(dora, room.react(dora, question, "👎"))
    room.redact(anna, room.say(anna, "A message that was redacted"))
    room.say(emil, "A message of an erased user")
    call("PUT", f"{room.path}/state/m.room.pinned_events", {"pinned": [question]}, anna)

    Room(anna, {"ben": ben}, preset="trusted_private_chat", is_direct=True).say(ben, "Lunch?")
    encryption = [{"type": "m.room.encryption", "content": {"algorithm": "m.megolm.v1.aes-sha2"}}]
    secret = Room(anna, {}, name="Board", preset="private_chat", initial_state=encryption)
    secret.send(anna, {"algorithm": "m.megolm.v1.aes-sha2", "ciphertext": "AwgA"}, "m.room.encrypted")

    call("POST", f"/_synapse/admin/v1/deactivate/@dora:{SERVER}", {"erase": False}, admin)
    call("POST", f"/_synapse/admin/v1/deactivate/@emil:{SERVER}", {"erase": True}, admin)
    return admin


def main() -> None:
    server = start()
    try:
        wait_for(server)
        print(fill(), flush=True)
        sys.stdin.read()
    finally:
        server.terminate()
        server.wait()


if __name__ == "__main__":
    main()

from __future__ import annotations

import json
import subprocess
import threading
import unittest
from http.server import BaseHTTPRequestHandler, HTTPServer

from node import PROGRAM, Node, until
from standardwebhooks import Webhook

from campanile import Server, verify_webhook


class Hooks(unittest.TestCase):
    def test_the_standards_own_library_accepts_what_a_node_sends(self) -> None:
        calls: list[tuple[dict[str, str], bytes]] = []

        class Receiver(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["content-length"]))
                calls.append((dict(self.headers), body))
                self.send_response(204)
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass

        receiver = HTTPServer(("127.0.0.1", 0), Receiver)
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        self.addCleanup(receiver.shutdown)
        node = Node()
        self.addCleanup(node.stop)
        url = f"http://127.0.0.1:{receiver.server_port}/chat"
        command = [PROGRAM, "hooks", "add", "--config", node.told["config"], "--json", node.told["app"], "orders", url]
        command.append("--own-messages")
        made = json.loads(subprocess.run(command, check=True, capture_output=True).stdout)
        Server(node.told["api"], node.told["api_key"]).send({"user": "bob"}, "Your order is on its way")
        until(lambda: calls, "the webhook is called")
        headers, body = calls[0]
        event = Webhook(made["secret"]).verify(body, {name.lower(): value for name, value in headers.items()})
        self.assertEqual(event["type"], "message.sent")
        self.assertNotIn("body", event["data"])
        self.assertEqual(verify_webhook(made["secret"], headers, body).payload, event)

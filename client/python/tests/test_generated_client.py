"""A client that openapi-python-client generates from docs/openapi.json, with a real node."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from node import Node

ROOT = Path(__file__).resolve().parents[3]
TOOLS = ROOT / "target" / "tools" / "generator" / "bin"

PROGRAM = """
import sys
from uuid import uuid4

from generated import AuthenticatedClient, models as m
from generated.api.events import events
from generated.api.messages import edit_message, history, send_message

client = AuthenticatedClient(sys.argv[1], sys.argv[2])


def text(words):
    return m.TextContent(kind=m.TextContentKind.TEXT, text=words)


cursor = events.sync(client=client).cursor
metadata = m.Metadata.from_dict({"order": 7})
new = m.NewMessage(from_="alice", to=m.ToUser("bob"), client_msg_id=uuid4(), body=text("first"), metadata=metadata)
sent = send_message.sync(client=client, body=new)
edit = m.Edit(by="alice", client_msg_id=uuid4(), body=text("second"))
edit_message.sync(sent.conversation, sent.seq, client=client, body=edit)

message, edited = history.sync(sent.conversation, client=client).events
assert type(message) is m.MessageEvent and type(edited) is m.EditedEvent, (message, edited)
assert (message.body, message.metadata, edited.target) == (text("second"), metadata, sent.seq), message
first = events.sync(client=client, after=cursor, wait=30).events[0]
assert type(first.data) is m.MessageEvent, first
"""


class GeneratedClient(unittest.TestCase):
    def run_tool(self, directory: str, *arguments: str) -> None:
        # The generator formats its code with the ruff beside it.
        environment = {**os.environ, "PATH": f"{TOOLS}{os.pathsep}{os.environ['PATH']}"}
        command = [str(TOOLS / "python"), *arguments]
        done = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_it_is_generated_without_warnings_and_sends_edits_and_reads_typed_events(self) -> None:
        node = Node()
        self.addCleanup(node.stop)
        with tempfile.TemporaryDirectory() as directory:
            options = ["--meta", "none", "--output-path", "generated", "--fail-on-warning"]
            description = str(ROOT / "docs" / "openapi.json")
            self.run_tool(directory, "-m", "openapi_python_client", "generate", "--path", description, *options)
            self.run_tool(directory, "-c", PROGRAM, node.told["api"], node.told["api_key"])

"""A slip in the recipients never reaches everybody."""

from __future__ import annotations

import unittest
from unittest.mock import patch

from campanile import Server
from campanile.content import with_checked_recipients

SERVER = Server("http://127.0.0.1:1", "cak_1")


class Recipients(unittest.TestCase):
    def test_send_passes_an_empty_list_on_with_a_warning(self) -> None:
        with patch.object(SERVER, "request") as request, self.assertLogs("campanile", "WARNING"):
            SERVER.send({"group": "ward"}, "note", only_to=[])
            SERVER.send({"group": "ward"}, "note")
        self.assertEqual([call.kwargs["body"].get("only_to") for call in request.call_args_list], [[], None])

    def test_misplaced_recipients_are_refused(self) -> None:
        with self.assertRaisesRegex(TypeError, "only_to"):
            SERVER.send({"group": "ward"}, {"kind": "text", "text": "note", "only_to": ["bob"]})
        with self.assertRaisesRegex(TypeError, "only_to"):
            with_checked_recipients({"onlyTo": ["bob"]})
        with self.assertRaisesRegex(TypeError, "only_to"):
            with_checked_recipients({"more": {"only_to": ["bob"]}})

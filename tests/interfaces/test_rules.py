"""The comparison can fail: small changes of a schema and of a command, with what each must report."""

import unittest
from collections.abc import Iterable
from typing import Any

from commands import arguments
from facts import Fact, breaks, from_lines, to_lines, with_beginnings
from schemas import Document

TEXT = {"type": "string"}


def broken(released: Iterable[Fact], today: Iterable[Fact]) -> list[str]:
    stored = from_lines(to_lines(with_beginnings(released)))
    return [finding.split(":")[0] for finding in breaks(with_beginnings(stored), with_beginnings(today))]


def record(*required: str, **properties: Any) -> Any:
    return {"properties": properties, "required": required}


class Rules(unittest.TestCase):
    def test_a_change_of_a_schema_counts_by_its_direction(self) -> None:
        shape = Document("../../docs/openapi.json").shape
        released = record("a", a=TEXT, b=TEXT)
        for today, if_sent, if_received in [
            (record("a", a=TEXT), [".b"], [".b"]),
            (record("a", a=TEXT, b={"type": "integer"}), [".b > string"], [".b > string", ".b > integer"]),
            (record("a", a=TEXT, b={"type": ["string", "integer"]}), [], [".b > integer"]),
            ({**released, "additionalProperties": False}, ["no other fields"], []),
            (record("a", a=TEXT, b={"type": ["string", "null"]}), [], [".b > null"]),
            (record("a", "b", "c", a=TEXT, b=TEXT, c=TEXT), [".b", ".c"], []),
            (record(a=TEXT, b=TEXT), [], [".a > always"]),
            (record("a", a=TEXT, b=TEXT, c=record("d", d=TEXT)), [], []),
        ]:
            for sent, expected in [(True, if_sent), (False, if_received)]:
                with self.subTest(today=today, sent=sent):
                    self.assertEqual(broken(shape(released, sent=sent), shape(today, sent=sent)), expected)

    def test_a_command_may_only_gain_what_is_optional(self) -> None:
        released = "Usage: send [OPTIONS]\n  [TEXT]\n  -f, --form <FORM>  [possible values: a, b]\n      --yes\n"
        for old, new, expected in [
            ("--yes", "--sure", ["--yes"]),
            ("--yes", "--yes <WHY>", ["--yes > switch"]),
            ("--yes", "--yes\n      --quiet", []),
            ("-f,", "   ", ["--form > -f"]),
            ("a, b", "a, c", ["--form > =b"]),
            ("[TEXT]", "<TEXT>", ["argument 1"]),
            ("[OPTIONS]", "--form <FORM>", ["--form"]),
        ]:
            with self.subTest(new):
                self.assertEqual(broken(arguments(released), arguments(released.replace(old, new))), expected)

"""Writes src/campanile/types.py from docs/openapi.json."""

import json
import re
import textwrap
from pathlib import Path
from typing import Any

PACKAGE = Path(__file__).resolve().parents[1]
TARGET = PACKAGE / "src" / "campanile" / "types.py"
DESCRIPTION = json.loads((PACKAGE.parents[1] / "docs" / "openapi.json").read_text(encoding="utf-8"))
SCHEMAS: dict[str, dict[str, Any]] = DESCRIPTION["components"]["schemas"]
PLAIN = {"string": "str", "integer": "int", "boolean": "bool"}
# Programs read any field of an event without narrowing it first.
SCHEMAS |= {name: {"type": "object"} for name in ["ConversationEvent", "AppEventData"]}

# These schemas become public classes, and so do all that they contain.
ROOTS = """
    AllDue Answer Bans BroadcastFilter BroadcastPage CreatedGroup CreatedInvitation Devices Done Events FirstPassword
    GroupPage History Imported ImportedUser Members OpenInvitations PollResult RelatedUsers Requests Reviews
    ScheduledPage SearchResults Sent ThreadHistory UserConversations UserFactors UserGroups UserPage UserProfile
    UserUnread
"""

HEADER = '''"""What the server API takes and gives. `just generate` writes this file from docs/openapi.json."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypedDict

# `{"user": "bob"}`, or `{"group": "…"}` with its UUID.
To = Mapping[str, str]'''


def annotation(schema: dict[str, Any], classes: dict[str, str]) -> str:
    """Returns a schema's type, and adds the classes that it names. What may be `null` is left out in answers."""
    if "$ref" in schema:
        name: str = schema["$ref"].rpartition("/")[2]
        if not {"properties", "allOf"} & SCHEMAS[name].keys():
            return annotation(SCHEMAS[name], classes)
        add_class(name, classes)
        return name
    if "oneOf" in schema:
        choices = [choice for choice in schema["oneOf"] if choice.get("type") != "null"]
        return annotation(choices[0], classes) if len(choices) == 1 else "Any"
    kind = schema["type"][0] if isinstance(schema["type"], list) else schema["type"]
    if kind == "array":
        return f"list[{annotation(schema['items'], classes)}]"
    if kind == "object":
        values = schema.get("additionalProperties")
        # Among the values of a map, `null` removes an entry.
        or_none = " | None" if values and "null" in values.get("type", []) else ""
        return f"dict[str, {annotation(values, classes) if values else 'Any'}{or_none}]"
    return PLAIN[kind]


def docstring(schema: dict[str, Any]) -> list[str]:
    text = re.sub(r"\s+", " ", schema.get("description", ""))
    return textwrap.wrap(f'"""{text}"""', 116) if text else []


def add_class(name: str, classes: dict[str, str]) -> None:
    def declare(name: str, bases: str, lines: list[str]) -> None:
        classes[name] = f"class {name}({bases}):\n" + textwrap.indent("\n".join(lines), "    ")

    *parents, own = SCHEMAS[name].get("allOf", [SCHEMAS[name]])
    bases = ", ".join(annotation(parent, classes) for parent in parents) or "TypedDict"
    required: list[str] = []
    optional: list[str] = []
    for field, schema in own["properties"].items():
        lines = required if field in own.get("required", []) else optional
        lines += [f"{field}: {annotation(schema, classes)}", *docstring(schema)]
    # Python 3.9 has no `NotRequired`, so the required fields get a class of their own.
    if required and optional:
        declare(f"_{name}", bases, required)
        bases = f"_{name}"
    summary = docstring(SCHEMAS[name])
    if summary:
        summary.append("")
    declare(name, f"{bases}, total=False" if optional else bases, summary + (optional or required))


def source() -> str:
    classes: dict[str, str] = {}
    for name in ROOTS.split():
        add_class(name, classes)
    return "\n\n\n".join([HEADER, *classes.values()]) + "\n"


if __name__ == "__main__":
    TARGET.write_text(source(), encoding="utf-8")

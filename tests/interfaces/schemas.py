"""The interfaces that JSON Schema describes. What programs send may get looser, and what they receive stricter."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from facts import ALWAYS, Fact, below


class Document:
    def __init__(self, path: str) -> None:
        self.root = json.loads(Path(path).read_text())
        self._references: list[tuple[str, bool]] = []

    def shape(self, schema: Any, *, sent: bool) -> Iterator[Fact]:
        if isinstance(schema, bool):
            return
        if reference := schema.get("$ref"):
            yield (reference.split("/")[-1],)
            if reference.startswith("#") and (reference, sent) not in self._references:
                self._references.append((reference, sent))
        yield from _types(schema, sent=sent)
        for name, field in schema.get("properties", {}).items():
            is_required = name in schema.get("required", [])
            yield from below(f".{name}", self.shape(field, sent=sent), required=is_required and sent)
            if is_required and not sent:
                yield (f".{name}", ALWAYS)
        for key, word in [("items", "array"), ("additionalProperties", "object")]:
            if schema.get(key):
                yield from below(word, self.shape(schema[key], sent=sent))
        if "x-result" in schema:
            yield from below("result", self.shape(schema["x-result"], sent=False))
        for part in schema.get("allOf", []):
            yield from self.shape(part, sent=sent)
        for variant in map(self._variant, schema.get("oneOf", []) + schema.get("anyOf", [])):
            facts = self.shape(variant, sent=sent)
            yield from below(f"with {tag}", facts) if (tag := _tag(variant)) else facts

    def _resolved(self, reference: str) -> Any:
        schema = self.root
        for step in reference.split("/")[1:]:
            schema = schema[step]
        return schema

    def _variant(self, variant: Any) -> Any:
        """A variant with a title is the same to programs whether it stands in its union or has a schema of its own."""
        reference = variant.get("$ref", "")
        named = self._resolved(reference) if reference.startswith("#") else {}
        return named if "title" in named else variant

    def referenced(self) -> Iterator[Fact]:
        # The list grows while it is read.
        for reference, sent in self._references:
            name, schema = reference.split("/")[-1], self._resolved(reference)
            yield from below(f"{name}, {'sent' if sent else 'received'}", self.shape(schema, sent=sent))


def _types(schema: Any, *, sent: bool) -> Iterator[Fact]:
    types = schema.get("type", [])
    values = _values(schema)
    for word in values or ([types] if isinstance(types, str) else types):
        if word != "object" or "properties" not in schema:
            # Programs expect further values of a list, but no further types.
            yield from below(word, required=not sent and (word == "null" or not values))
    if sent and schema.get("additionalProperties") is False:
        yield from below("no other fields", required=True)


def _values(schema: Any) -> list[str]:
    if isinstance(schema, bool):
        return []
    return [json.dumps(value) for value in ([schema["const"]] if "const" in schema else schema.get("enum", []))]


def _tag(variant: Any) -> str:
    """What tells an object from the other variants, wherever it stands among them."""
    constants = [values[0] for values in map(_values, variant.get("properties", {}).values()) if len(values) == 1]
    return " ".join(sorted(constants or variant.get("required") or filter(None, map(_tag, variant.get("allOf", [])))))


def openapi() -> Iterator[Fact]:
    document = Document("docs/openapi.json")
    yield from ((f"server {server['url']}",) for server in document.root["servers"])
    for name, scheme in document.root["components"]["securitySchemes"].items():
        yield (f"security {name}", scheme["type"], scheme["scheme"])
    for path, methods in document.root["paths"].items():
        for method, operation in methods.items():
            yield from below(f"{method.upper()} {path}", _operation(document, operation))
    yield from document.referenced()


def _operation(document: Document, operation: Any) -> Iterator[Fact]:
    if "operationId" in operation:
        yield (operation["operationId"],)
    for one in operation.get("parameters", []):
        shape = document.shape(one["schema"], sent=True)
        yield from below(f"{one['in']} {one['name']}", shape, required=one.get("required", False))
    body = operation.get("requestBody", {})
    for media, content in body.get("content", {}).items():
        shape = document.shape(content["schema"], sent=True)
        yield from below(f"body {media}", shape, required=body.get("required", False))
    for status, response in operation["responses"].items():
        for content in response.get("content", {}).values():
            yield from below(status, document.shape(content["schema"], sent=False))


def asyncapi() -> Iterator[Fact]:
    document = Document("docs/asyncapi.json")
    for channel in document.root["channels"].values():
        yield (channel["address"],)
    for name, message in document.root["components"]["messages"].items():
        yield from below(name, document.shape(message["payload"], sent=name.startswith("ask_")))
    yield from document.referenced()


def c_json() -> Iterator[Fact]:
    document = Document("client/phone/interface.json")
    for name in ["OpenOptions", "StepInput", "Call", "StepOutput"]:
        yield from document.shape({"$ref": f"#/$defs/{name}"}, sent=name != "StepOutput")
    yield from document.referenced()

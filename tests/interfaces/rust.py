"""The Rust client and all that it re-exports, from the JSON that `tests/parts/interfaces compile` has rustdoc write."""

import json
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from facts import Fact, below

CRATES = ["campanile_client", "campanile_core", "chat", "protocol"]
#: Programs cannot name these, or they follow from private fields and hardly any program needs them.
UNLISTED_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin", "UnwindSafe", "RefUnwindSafe"}


def client() -> Iterator[Fact]:
    plain = set(Crates("plain").facts())
    calls = set(Crates("calls").facts())
    yield from plain
    # Released programs may have this feature, so it must not change any further item.
    for item in {fact[0] for fact in calls ^ plain}:
        shape = (fact[1:] for fact in calls if fact[0] == item)
        yield from below("with the feature calls", below(item, shape, required=True))


class Crates:
    def __init__(self, form: str) -> None:
        self._crates = {name: json.loads(Path(f"target/interfaces/{form}/{name}.json").read_text()) for name in CRATES}
        # An id counts within one crate. Other crates know an item by the path of its definition.
        self._defined = {
            (place["kind"], *place["path"]): crate["index"][id_]
            for crate in self._crates.values()
            for id_, place in crate["paths"].items()
            if place["crate_id"] == 0 and id_ in crate["index"]
        }

    def facts(self) -> Iterator[Fact]:
        return self._item(CRATES[0], self._defined["module", CRATES[0]], ())

    def _item(self, crate: str, item: Any, path: tuple[str, ...]) -> Iterator[Fact]:
        index = self._crates[crate]["index"]
        kind, inner = _tagged(item["inner"])
        if kind == "module":
            for child in _items(index, inner["items"]):
                yield from self._item(crate, child, (*path, child["name"]) if child["name"] else path)
        elif kind == "use":
            path = path if inner["is_glob"] else (*path, inner["name"])
            if str(inner["id"]) in index:
                yield from self._item(crate, index[str(inner["id"])], path)
            elif (place := self._crates[crate]["paths"][str(inner["id"])])["path"][0] in CRATES:
                yield from self._item(place["path"][0], self._defined[place["kind"], *place["path"]], path)
            else:
                yield ("::".join(path),)
        elif crate == "chat":
            # What `chat` itself defines is the log and the state of nodes, which grow with each release (ADR 156).
            yield ("::".join(path[:-1]), path[-1])
        else:
            yield from below("::".join(path), _shape(index, item))


def _tagged(value: Any) -> tuple[str, Any]:
    """The name and the content of an enum's variant, as serde writes it."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


def _items(index: Any, ids: Iterable[int | None]) -> list[Any]:
    return [index[str(id_)] for id_ in ids if str(id_) in index]


def _shape(index: Any, item: Any) -> Iterator[Fact]:
    kind, inner = _tagged(item["inner"])
    if kind in ("enum", "struct", "variant"):
        yield from _parts(index, item)
        for block in _items(index, inner.get("impls", [])):
            yield from _impl(index, block["inner"]["impl"])
    elif kind == "function":
        inputs = _list(type_ for _, type_ in inner["sig"]["inputs"])
        head = "async fn" if inner["header"]["is_async"] else "fn"
        yield (f"{head}{_generics(inner)}({inputs}) -> {_type(inner['sig']['output']) or '()'}",)
        if inner["header"]["is_const"]:
            yield ("const",)
    elif kind == "struct_field":
        yield (_type(inner),)
    elif kind == "trait":
        for member in _items(index, inner["items"]):
            has_default = member["inner"].get("function", {}).get("has_body")
            yield from below(member["name"], _shape(index, member), required=not has_default)
    elif kind != "macro":
        yield (_type(inner["type"]),)


def _parts(index: Any, item: Any) -> Iterator[Fact]:
    """Variants or fields. A program can list them all, unless one is private or the type is marked."""
    kind, inner = _tagged(item["inner"])
    form, content = (kind, inner) if kind == "enum" else _tagged(inner["kind"])
    if isinstance(content, dict):
        ids = content["variants" if kind == "enum" else "fields"]
        has_private = content.get("has_stripped_fields") or content.get("has_stripped_variants")
        form = kind if kind == "enum" else "struct"
    else:
        ids = content or []
        has_private = None in ids
    is_exhaustive = not has_private and "non_exhaustive" not in item["attrs"]
    if is_exhaustive:
        yield (f"exhaustive {form}",)
    if "generics" in inner:
        yield (kind + _generics(inner),)
    for part in _items(index, ids):
        yield from below(part["name"], _shape(index, part), required=is_exhaustive)


def _impl(index: Any, block: Any) -> Iterator[Fact]:
    if block["trait"] is None:
        for member in _items(index, block["items"]):
            yield from below(f"::{member['name']}", _shape(index, member))
    elif not (block["blanket_impl"] or block["is_negative"] or _type(block["trait"]) in UNLISTED_TRAITS):
        yield ("implements", _type(block["trait"]))


def _generics(inner: Any) -> str:
    named = [one for one in inner["generics"]["params"] if not one["name"].startswith("impl ")]
    bounds = _list(named + inner["generics"]["where_predicates"])
    return bounds and f"<{bounds}>"


def _list(types: Iterable[Any]) -> str:
    return ", ".join(filter(None, map(_type, types)))


def _type(node: Any) -> str:
    """Close to Rust's spelling. A type has only its last name, which stays the same if its definition moves."""
    match node:
        case {"path": path, "args": arguments}:
            text = path.split("::")[-1] + (f"<{inner}>" if (inner := _type(arguments)) else "")
        case {"borrowed_ref": {"lifetime": lifetime, "is_mutable": is_mutable, "type": type_}}:
            text = "&" + " ".join(filter(None, [lifetime, is_mutable and "mut", _type(type_)]))
        case {"tuple": types}:
            text = f"({_list(types)})"
        case {"slice": content} | {"array": content}:
            text = f"[{_type(content)}]"
        case {"impl_trait": bounds}:
            text = f"impl {_list(bounds)}"
        case dict():
            text = _list(node.values())
        case list():
            text = _list(node)
        case _:
            text = node if isinstance(node, str) and node != "none" else ""
    return str(text)

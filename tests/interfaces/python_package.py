"""The Python package as griffe reads it: what `campanile` exports, and `campanile.types`."""

from collections.abc import Iterator

import griffe

from facts import Fact, below


def package() -> Iterator[Fact]:
    module = griffe.load("campanile", search_paths=["client/python/src"], allow_inspection=False)
    for name in map(str, module.exports or []):
        yield from below(name, _member(module[name]))
    for name, member in module["types"].members.items():
        if member.is_public:
            yield from below(f"types.{name}", _member(member))


def _member(member: griffe.Object | griffe.Alias) -> Iterator[Fact]:
    if isinstance(member, griffe.Alias):
        yield from _member(member.final_target)
    elif isinstance(member, griffe.Class):
        yield from _class(member)
    elif isinstance(member, griffe.Function):
        yield from _function(member)
    elif isinstance(member, griffe.Attribute):
        is_alias = member.labels == {"module-attribute"}
        yield from _received(member.value if is_alias else member.annotation)
        if "property" not in member.labels or "writable" in member.labels:
            yield ("field",)


def _class(class_: griffe.Class) -> Iterator[Fact]:
    own = [class_, *class_.mro()]
    bases = {str(base) for one in own for base in one.bases} - {one.name for one in own}
    yield from ((f"is {base}",) for base in bases)
    for name, member in class_.all_members.items():
        if not member.is_private:
            # Programs implement a protocol themselves.
            yield from below(name, _member(member), required="Protocol" in bases)


def _function(function: griffe.Function) -> Iterator[Fact]:
    kinds = griffe.ParameterKind
    yield from below("awaits" if "async" in function.labels else "returns", _received(function.returns))
    for position, parameter in enumerate(function.parameters):
        if parameter.name == "self":
            continue
        facts = [] if parameter.name.startswith("_") else list(_alternatives(parameter.annotation))
        if parameter.kind in (kinds.positional_only, kinds.positional_or_keyword):
            facts.append((f"position {position}",))
        is_named = parameter.kind in (kinds.keyword_only, kinds.positional_or_keyword)
        name = parameter.name if is_named or parameter.kind is None else parameter.kind.value
        yield from below(f"parameter {name}", facts, required=parameter.required)


def _received(annotation: str | griffe.Expr | None) -> Iterator[Fact]:
    for (word,) in _alternatives(annotation):
        yield from below(word, required=True)


def _alternatives(annotation: str | griffe.Expr | None) -> Iterator[Fact]:
    if isinstance(annotation, griffe.ExprBinOp):
        yield from _alternatives(annotation.left)
        yield from _alternatives(annotation.right)
    elif annotation is not None:
        yield (str(annotation),)

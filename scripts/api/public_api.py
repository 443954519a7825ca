#!/usr/bin/env python3
"""Lists what a later version breaks in the public API of Rust crates.

    scripts/api/public_api.py RELEASED CURRENT

Both folders hold rustdoc's JSON from the same compiler. Each API becomes a set of facts, such as "this path is a
function with this signature", and every released fact must still hold. Parameter, field and return types count, as do
trait implementations, including those of auto traits.

Facts are about public paths, not definitions. An item may move to another module or crate if a re-export keeps its
path, provided that CURRENT describes that crate too.

The check is strict: it also reports a signature that became more general. It cannot see whether the future of an
`async fn` is `Send`, which `folkmoot/tests` checks.
"""

import json
import sys
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = Any
Fact = tuple[str, str]

# Stable Rust cannot name these, so no program depends on them.
UNSTABLE_TRAITS = {"Freeze", "UnsafeUnpin", "TrivialClone"}

# The crates that the manual shows to users. Items of the others count only where one of these exports them.
PUBLIC_CRATES = {"election", "folkmoot", "node"}
# `node` exports this whole internal crate, under a path that the manual does not show.
UNDOCUMENTED = "node::group::"


@dataclass
class Item:
    """An item of rustdoc's index, with the crate whose ids it uses."""

    crate: Json
    data: Json

    @property
    def kind(self) -> str:
        return str(next(iter(self.data["inner"])))

    @property
    def body(self) -> Json:
        return self.data["inner"][self.kind]

    @property
    def is_exhaustive(self) -> bool:
        return "non_exhaustive" not in str(self.data["attrs"])

    def children(self, ids: list[int | None]) -> list["Item"]:
        index = self.crate["index"]
        return [Item(self.crate, index[str(child)]) for child in ids if str(child) in index]

    def origin(self, item_id: int) -> str:
        """Returns the path at which an item is defined, which may be private."""
        return "::".join(self.crate["paths"].get(str(item_id), {}).get("path", []))

    def definition(self, item_id: int) -> tuple[str, str]:
        """Returns the kind and origin of an item, which identify it in every crate."""
        return self.crate["paths"].get(str(item_id), {}).get("kind", ""), self.origin(item_id)


class Api:
    """The public items of several crates."""

    def __init__(self, crates: list[Json], released: "Api | None" = None) -> None:
        items = [Item(crate, data) for crate in crates for data in crate["index"].values()]
        # A module and a function can have the same path.
        self.defined = {item.definition(item.data["id"]): item for item in items if item.origin(item.data["id"])}
        # Rustdoc lists with an item only the implementations in its own crate, and the item may have left that.
        self.implementations: dict[str, list[Item]] = defaultdict(list)
        for block in items:
            if block.kind == "impl" and not block.body["is_synthetic"]:
                for mentioned in set(ids_in([block.body["trait"], block.body["for"]])):
                    self.implementations[block.origin(mentioned)].append(block)
        roots = (Item(crate, crate["index"][str(crate["root"])]) for crate in crates)
        self.exports = [export for root in roots for export in self.walk(root.data["name"], root)]
        # A type goes by a public path that the release had, so moving its definition changes no signature.
        known = {path for path, _ in (released or self).exports}
        by_path = sorted(self.exports, key=lambda export: export[0], reverse=True)
        # One that signatures mention without a public path goes by its name alone.
        self.names = {origin: origin.rpartition("::")[2] for _, origin in self.defined}
        self.names |= {item.origin(item.data["id"]): path for path, item in by_path if path in known}

    def walk(self, path: str, item: Item) -> Iterator[tuple[str, Item]]:
        """Yields an item and, for a module, everything that it exports."""
        yield path, item
        if item.kind != "module":
            return
        for child in item.children(item.body["items"]):
            if child.kind == "use":
                local = child.children([child.body["id"]])
                target = local[0] if local else self.defined.get(child.definition(child.body["id"]), child)
                yield from self.walk(path if child.body["is_glob"] else f"{path}::{child.body['name']}", target)
            elif child.data["name"]:
                yield from self.walk(f"{path}::{child.data['name']}", child)

    def facts(self) -> set[Fact]:
        return {fact for path, item in self.exports for fact in self.describe(path, item)}

    def describe(self, path: str, item: Item) -> Iterator[Fact]:
        """Yields what programs can rely on about an item and its members."""
        body = item.body
        match item.kind:
            case "function":
                header, signature = body["header"], body["sig"]
                inputs = [("self" if name == "self" else "", kind) for name, kind in signature["inputs"]]
                parts = [{**header, "is_const": False}, body["generics"], inputs, "->", signature["output"]]
                yield path, f"fn {self.render(item, parts)}"
                if header["is_const"]:
                    yield path, "const"
            case "struct" | "variant":
                yield from self.fields(path, item)
            case "enum":
                variants = item.children(body["variants"])
                yield from self.members(path, variants)
                if item.is_exhaustive:
                    yield path, f"has exactly the variants {names(variants)}"
            case "trait":
                members = item.children(body["items"])
                yield from self.members(path, members)
                required = [member for member in members if not member.body.get("has_body")]
                yield path, f"requires exactly {names(required)} {self.render(item, body['bounds'])}"
                if body["is_dyn_compatible"]:
                    yield path, "dyn compatible"
            case "constant" | "assoc_const" | "static":
                yield path, f"{item.kind} {self.render(item, body['type'])}"
            case "module" | "macro":
                yield path, item.kind
            case _:
                yield path, f"{item.kind} {self.render(item, body)}"
        if item.kind in ("struct", "enum", "trait"):
            yield path, f"{item.kind} {self.render(item, body['generics'])}"
            own = item.children(body.get("impls", []))
            for block in own + self.implementations[item.origin(item.data["id"])]:
                yield from self.implementation(path, block)

    def members(self, path: str, members: list[Item]) -> Iterator[Fact]:
        for member in members:
            yield from self.describe(f"{path}::{member.data['name']}", member)

    def fields(self, path: str, item: Item) -> Iterator[Fact]:
        layout = item.body["kind"]
        form, content = ("unit", []) if isinstance(layout, str) else next(iter(layout.items()))
        is_named = isinstance(content, dict)
        fields = item.children(content["fields"] if is_named else content)
        has_private = content["has_stripped_fields"] if is_named else None in content
        yield path, item.kind
        yield from self.members(path, fields)
        if item.is_exhaustive and not has_private:
            yield path, f"has exactly the {form} fields {names(fields)}"

    def implementation(self, path: str, block: Item) -> Iterator[Fact]:
        body, trait = block.body, block.body["trait"]
        if body["blanket_impl"] or body["is_negative"] or (trait and trait["path"] in UNSTABLE_TRAITS):
            return
        header = f"impl {self.render(block, [trait, 'for', body['for'], body['generics']])}"
        members = block.children(body["items"])
        if trait:
            yield path, header
            members = [member for member in members if member.kind == "assoc_type"]
        for member, fact in self.members(path, members):
            yield member, f"{fact} in {header}"

    def render(self, item: Item, value: Json) -> str:
        """Writes a type or signature without the ids, which differ from build to build."""
        if isinstance(value, list | tuple):
            return "(" + " ".join(filter(None, (self.render(item, part) for part in value))) + ")"
        if not isinstance(value, dict):
            return "" if value is None else str(value)
        if "id" in value:
            origin = item.origin(value["id"])
            return self.names.get(origin, origin) + self.render(item, value.get("args"))
        parts = ((key, self.render(item, part)) for key, part in value.items() if part or key == "tuple")
        return " ".join(f"{key}<{text}>" for key, text in parts if text)


def load(folder: Path) -> list[Json]:
    """Reads the crates that a folder describes."""
    crates = [json.loads(file.read_text()) for file in sorted(folder.glob("*.json"))]
    if not crates:
        sys.exit(f"{folder} has no rustdoc JSON")
    return crates


def ids_in(value: Json) -> Iterator[int]:
    """Yields the id of every item that a type mentions."""
    if isinstance(value, dict):
        if "id" in value:
            yield value["id"]
        value = list(value.values())
    if isinstance(value, list):
        for part in value:
            yield from ids_in(part)


def names(items: list[Item]) -> list[str]:
    return sorted(item.data["name"] for item in items)


def is_promised(path: str) -> bool:
    return path.partition("::")[0] in PUBLIC_CRATES and not path.startswith(UNDOCUMENTED)


def main(released_folder: str, current_folder: str) -> int:
    crates = load(Path(released_folder))
    released = Api(crates)
    facts = {(path, fact) for path, fact in released.facts() if is_promised(path)}
    broken = sorted(facts - Api(load(Path(current_folder)), released).facts())
    print(f"{len(broken)} of {len(facts)} facts about {', '.join(sorted(PUBLIC_CRATES))} are broken")
    for path, fact in broken:
        print(f"{path} is no longer: {fact}")
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) == 3 else __doc__)

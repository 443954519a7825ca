#!/usr/bin/env python3
"""Lists what a later version breaks in the public API of a Python package.

    scripts/api/python_api.py RELEASED CURRENT

Both folders hold a version of the package, whose API is what `__all__` lists. The API becomes a set of facts,
and every released fact must still hold. New names and new optional parameters pass, and so does moving
an item between private modules. Any change to a type annotation is reported.
"""

import ast
import importlib.util
import inspect
import re
import sys
import textwrap
from collections.abc import Callable, Iterator
from inspect import Parameter
from pathlib import Path
from types import ModuleType

from breaks import report

Fact = tuple[str, str]

# The name under which each version is imported in turn.
PACKAGE = "inspected_package"


def facts(folder: Path) -> set[Fact]:
    """Returns what programs can rely on about the package in a folder."""
    package = load(folder)
    found = {fact for name in package.__all__ for fact in describe(name, getattr(package, name))}
    return found | ({("py.typed", "present")} if (folder / "py.typed").exists() else set())


def load(folder: Path) -> ModuleType:
    for name in [name for name in sys.modules if name.partition(".")[0] == PACKAGE]:
        del sys.modules[name]
    sys.dont_write_bytecode = True
    spec = importlib.util.spec_from_file_location(PACKAGE, folder / "__init__.py")
    assert spec and spec.loader
    package = sys.modules[PACKAGE] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(package)
    return package


def describe(path: str, value: object) -> Iterator[Fact]:
    if inspect.isclass(value) and value.__module__.startswith(PACKAGE):
        yield from describe_class(path, value)
    elif inspect.isroutine(value):
        yield from describe_function(path, value)
    elif isinstance(value, property):
        yield path, "attribute"
    else:
        yield path, render(value)


def describe_class(path: str, cls: type) -> Iterator[Fact]:
    bases = [base for base in cls.__mro__ if not base.__name__.startswith("_")]
    yield from ((path, f"subclass of {base.__name__}") for base in bases)
    for base in (base for base in cls.__mro__ if base.__module__.startswith(PACKAGE)):
        for name in vars(base):
            if is_public(name) or (name.endswith("__") and inspect.isfunction(vars(base)[name])):
                yield from describe(f"{path}.{name}", getattr(cls, name))
        # Instance attributes exist only in the source.
        for node in ast.walk(ast.parse(textwrap.dedent(inspect.getsource(base)))):
            match node:
                case ast.Attribute(value=ast.Name(id="self"), attr=name, ctx=ast.Store()) if is_public(name):
                    yield f"{path}.{name}", "attribute"


def describe_function(path: str, function: Callable[..., object]) -> Iterator[Fact]:
    # Users get a `Node` from `start` or `attach`. Its constructor takes private types, so they cannot call it.
    if path == "Node.__init__":
        return
    signature = inspect.signature(function)
    yield path, f"{calling_style(function)} that returns {render(signature.return_annotation)}"
    required = []
    for position, parameter in enumerate(signature.parameters.values()):
        kind = render(parameter.annotation)
        if parameter.kind in (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD):
            yield path, f"takes {parameter.kind.description} arguments of {kind}"
            continue
        if parameter.default is Parameter.empty:
            required.append(parameter)
        else:
            kind += f" = {parameter.default!r}"
        if parameter.kind != Parameter.KEYWORD_ONLY:
            yield path, f"takes {kind} at position {position}"
        if parameter.kind != Parameter.POSITIONAL_ONLY:
            yield path, f"takes {kind} as `{parameter.name}`"
    yield path, f"requires {len(required)} arguments"


def calling_style(function: Callable[..., object]) -> str:
    if inspect.iscoroutinefunction(function):
        return "coroutine function"
    if inspect.isasyncgenfunction(function):
        return "asynchronous generator"
    return "decorated function" if hasattr(function, "__wrapped__") else "function"


def render(annotation: object) -> str:
    """Writes a type without the modules in which the package defines its classes."""
    text = "anything" if annotation is Parameter.empty else inspect.formatannotation(annotation)
    return re.sub(rf"{PACKAGE}\.(\w+\.)*", "", text)


def is_public(name: str) -> bool:
    return not name.startswith("_")


def main(released_folder: str, current_folder: str) -> int:
    released, current = (
        {f"{path}: {fact}" for path, fact in facts(Path(folder))} for folder in (released_folder, current_folder)
    )
    return report(released, released - current)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) == 3 else __doc__)

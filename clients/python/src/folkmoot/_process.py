"""A member that this program starts, and that ends with it."""

import asyncio
import logging
import os
import shutil
import tempfile
from asyncio.subprocess import PIPE, Process
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from importlib import metadata
from typing import TypeAlias

from ._errors import StartError
from ._lines import MAX_LINE_BYTES, read
from ._node import Node, serve

Option: TypeAlias = str | float | bool | os.PathLike[str] | Sequence[str] | Mapping[str, str] | None

# A member leaves within 2 s of the end of its input.
LEAVING_SECONDS = 5

log = logging.getLogger("folkmoot")


def program() -> str:
    """Returns the path of the program: the one that came with this package, or else the one on PATH."""
    with suppress(metadata.PackageNotFoundError):
        for file in metadata.files("folkmoot") or ():
            if file.name == "folkmoot" and os.path.isfile(path := str(file.locate())):
                return os.path.normpath(path)
    if found := shutil.which("folkmoot"):
        return found
    raise StartError("the program folkmoot is neither in this package nor on PATH: install the wheel that carries it")


def arguments(options: Mapping[str, Option]) -> Iterator[str]:
    """Yields the command line for keyword arguments."""
    for keyword, value in options.items():
        option = "--" + keyword.replace("_", "-")
        if isinstance(value, bool | None):
            yield from [option] if value else []
        elif isinstance(value, Mapping):
            yield from (f"{option}={key}={each}" for key, each in value.items())
        elif isinstance(value, Sequence) and not isinstance(value, str):
            yield from (f"{option}={each}" for each in value)
        else:
            yield f"{option}={os.fspath(value) if isinstance(value, os.PathLike) else value}"


@asynccontextmanager
async def start(name: str, **options: Option) -> AsyncIterator[Node]:
    """Starts a member, and waits until it is in its group. It leaves at the end of the block, or of this process.

    Each keyword is an option of `folkmoot --help`: `data_dir="d"` is `--data-dir d`, True is a switch, and a list or a
    dictionary repeats the option. The member's diagnostics go to the logger `folkmoot`.
    """
    with tempfile.TemporaryDirectory(prefix="folkmoot-") as folder:
        options = {**options, "name": name, "json": True, "control": options.get("control") or f"{folder}/control"}
        if options["control"] == "none" or options.get("headless"):
            raise ValueError("this client needs the member's control socket and its input")
        try:
            # In a session of its own, the member outlasts Ctrl-C until this program has stopped its work.
            process = await asyncio.create_subprocess_exec(
                program(),
                *arguments(options),
                stdin=PIPE,
                stdout=PIPE,
                stderr=PIPE,
                limit=MAX_LINE_BYTES,
                start_new_session=True,
            )
        except OSError as error:
            raise StartError(f"cannot run the program: {error}") from error
        assert process.stdout and process.stderr
        last_words, ready = asyncio.create_task(forward(process.stderr)), None
        try:
            if not (ready := await read(process.stdout)):
                raise StartError(await last_words, await process.wait())
            async with serve(ready["control"], process.stdout) as node:
                yield node
        finally:
            await stop(process, is_member=bool(ready))
            await last_words


async def forward(diagnostics: asyncio.StreamReader) -> str:
    """Logs the lines of stderr, and returns the last."""
    last = "the member ended without a word"
    async for line in diagnostics:
        log.warning("%s", last := line.decode(errors="replace").rstrip())
    return last


async def stop(process: Process, *, is_member: bool) -> None:
    """Lets a member leave, and kills one that does not."""
    assert process.stdin and process.stdout
    process.stdin.close()
    try:
        with suppress(ProcessLookupError, TimeoutError):
            # One that still waits for its group reads no input.
            if not is_member:
                process.terminate()
            async with asyncio.timeout(LEAVING_SECONDS):
                await process.stdout.read()
                await process.wait()
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        await process.wait()

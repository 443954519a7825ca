"""A member that this program starts, and that ends with it."""

import asyncio
import logging
import os
import shutil
import tempfile
from collections.abc import AsyncIterator, Collection, Iterator, Mapping
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from importlib import metadata
from pathlib import Path
from typing import TypeAlias

from ._child import Child
from ._errors import StartError
from ._lines import read
from ._node import Node, serve

Option: TypeAlias = str | float | bool | os.PathLike[str] | Collection[str] | Mapping[str, str] | None

# A voter takes up to 8 s to hand its seat over, and a slow disk can hold a member up for another 10 s.
LEAVING_SECONDS = 20

# The path of a socket has at most 103 bytes, including the names that `start` adds.
MAX_FOLDER_BYTES = 75

# If something else has reaped a member that failed, as gunicorn's master does, `Popen` reports success.
UNKNOWN_EXIT_CODE = 255

log = logging.getLogger("folkmoot")


def program() -> str:
    """Returns the path of the program: the one that came with this package, or else the one on PATH."""
    # `pip install --target` puts it beside the package, but records a path outside of the target.
    if found := shutil.which("folkmoot", path=Path(__file__).parents[1] / "bin"):
        return found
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
        elif isinstance(value, Collection) and not isinstance(value, str | bytes):
            yield from (f"{option}={each}" for each in value)
        else:
            yield f"{option}={os.fsdecode(value) if isinstance(value, os.PathLike | bytes) else value}"


@asynccontextmanager
async def start(name: str, **options: Option) -> AsyncIterator[Node]:
    """Starts a member, and waits until it is in its group. It leaves at the end of the block, or of this process.

    Each keyword is an option of `folkmoot --help`: `data_dir="d"` is `--data-dir d`, True is a switch, and a list or a
    dictionary repeats the option. The member's diagnostics go to the logger `folkmoot`.

    `host_check` and `job_check` are shell commands, which the member runs every `check_interval` seconds.
    """
    parent = os.getpid()
    with temporary_folder() as folder, ExitStack() as pipes:
        options = {**options, "name": name, "json": True, "control": options.get("control") or f"{folder}/control"}
        if options["control"] == "none" or any(map(options.get, ("headless", "help", "version"))):
            raise ValueError("this client needs a member that runs, reads its input and has a control socket")
        try:
            member = Child([program(), *arguments(options)], os.environ | {"FOLKMOOT_HEADLESS": ""}, pipes)
        except OSError as error:
            raise StartError(f"cannot run the program: {error}") from error
        last_words = asyncio.create_task(forward(member))
        ready = None
        try:
            if not (ready := await read(member.stdout)):
                raise StartError(await last_words, await member.wait() or UNKNOWN_EXIT_CODE)
            async with serve(ready["control"], member.stdout) as node:
                yield node
        finally:
            if os.getpid() == parent:
                await stop(member, is_ready=bool(ready))
                await last_words


@contextmanager
def temporary_folder() -> Iterator[str]:
    """Yields a folder for a socket. Unlike a `TemporaryDirectory`, it stays when a forked child exits."""
    is_too_deep = len(os.fsencode(tempfile.gettempdir())) > MAX_FOLDER_BYTES
    folder, parent = tempfile.mkdtemp(prefix="folkmoot-", dir="/tmp" if is_too_deep else None), os.getpid()
    try:
        yield folder
    finally:
        if os.getpid() == parent:
            shutil.rmtree(folder, ignore_errors=True)


async def forward(member: Child) -> str:
    """Logs the lines of stderr, reaps the member when they end, and returns the last."""
    last = "the member ended without a word"
    async for line in member.stderr:
        log.warning("%s", last := line.decode(errors="replace").rstrip())
    await member.wait()
    return last


async def stop(member: Child, *, is_ready: bool) -> None:
    """Lets a member leave, and kills one that does not."""
    member.stdin.close()
    try:
        with suppress(ProcessLookupError, TimeoutError):
            # One that still waits for its group reads no input.
            if not is_ready:
                member.process.terminate()
            async with asyncio.timeout(LEAVING_SECONDS):
                await member.stdout.read()
                await member.wait()
    finally:
        with suppress(ProcessLookupError):
            member.process.kill()
        await member.wait()

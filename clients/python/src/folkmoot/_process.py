"""A member that this program starts, and that ends with it."""

import asyncio
import logging
import os
import shutil
import tempfile
from asyncio.subprocess import Process
from collections.abc import AsyncIterator, Collection, Iterator, Mapping
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from importlib import metadata
from io import FileIO
from pathlib import Path
from typing import TypeAlias

from ._errors import StartError
from ._forks import private_pipe
from ._lines import MAX_LINE_BYTES, read
from ._node import Node, serve

Option: TypeAlias = str | float | bool | os.PathLike[str] | Collection[str] | Mapping[str, str] | None

# A member leaves within 2 s of the end of its input.
LEAVING_SECONDS = 5

# The path of a socket has at most 103 bytes, including the names that `start` adds.
MAX_FOLDER_BYTES = 75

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
            (its_input, our_input), (output, its_output), (errors, its_errors) = (
                map(pipes.enter_context, private_pipe()) for _ in range(3)
            )
            stdout, stderr = await follow(output, pipes), await follow(errors, pipes)
            # In a session of its own, the member outlasts Ctrl-C until this program has stopped its work.
            process = await asyncio.create_subprocess_exec(
                program(),
                *arguments(options),
                stdin=its_input,
                stdout=its_output,
                stderr=its_errors,
                env=os.environ | {"FOLKMOOT_HEADLESS": ""},
                start_new_session=True,
            )
        except OSError as error:
            raise StartError(f"cannot run the program: {error}") from error
        for end in (its_input, its_output, its_errors):
            end.close()
        last_words, ready = asyncio.create_task(forward(stderr)), None
        try:
            if not (ready := await read(stdout)):
                raise StartError(await last_words, await process.wait())
            async with serve(ready["control"], stdout) as node:
                yield node
        finally:
            if os.getpid() == parent:
                our_input.close()
                await stop(process, stdout, is_member=bool(ready))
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


async def follow(pipe: FileIO, stack: ExitStack) -> asyncio.StreamReader:
    """Reads a pipe until the stack closes."""
    reader = asyncio.StreamReader(MAX_LINE_BYTES)
    protocol = asyncio.StreamReaderProtocol(reader)
    transport, _ = await asyncio.get_running_loop().connect_read_pipe(lambda: protocol, pipe)
    stack.callback(transport.close)
    return reader


async def forward(diagnostics: asyncio.StreamReader) -> str:
    """Logs the lines of stderr, and returns the last."""
    last = "the member ended without a word"
    async for line in diagnostics:
        log.warning("%s", last := line.decode(errors="replace").rstrip())
    return last


async def stop(process: Process, stdout: asyncio.StreamReader, *, is_member: bool) -> None:
    """Lets a member leave whose input has ended, and kills one that does not."""
    try:
        with suppress(ProcessLookupError, TimeoutError):
            # One that still waits for its group reads no input.
            if not is_member:
                process.terminate()
            async with asyncio.timeout(LEAVING_SECONDS):
                await stdout.read()
                await process.wait()
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        await process.wait()

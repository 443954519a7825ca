"""A child process whose descriptors have one owner, whichever event loop runs.

The loop's own transports will not do. Under uvloop, that of a pipe closes its descriptor twice, and that of a process
passes on the program's inheritable sockets. Under gevent, a forked copy of the latter kills the parent's process.
"""

import asyncio
import os
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from io import FileIO

from ._forks import private_pipe, spawning
from ._lines import MAX_LINE_BYTES

# The usual capacity of a pipe.
READ_BYTES = 64 << 10

# The time between two looks at a process that is about to end.
POLL_SECONDS = 0.005


class Child:
    """A running program, with pipes that stay open until `stack` closes."""

    def __init__(self, command: Sequence[str], environment: Mapping[str, str], stack: ExitStack) -> None:
        its_stdin, self.stdin = map(stack.enter_context, private_pipe())
        stdout, its_stdout = map(stack.enter_context, private_pipe())
        stderr, its_stderr = map(stack.enter_context, private_pipe())
        self.stdout = follow(stdout, stack)
        self.stderr = follow(stderr, stack)
        with its_stdin, its_stdout, its_stderr, spawning(its_stdin, its_stdout, its_stderr):
            # In a session of its own, the child outlasts Ctrl-C until this program has stopped its work.
            self.process = subprocess.Popen(
                command, stdin=its_stdin, stdout=its_stdout, stderr=its_stderr, env=environment, start_new_session=True
            )

    async def wait(self) -> int:
        """Returns the exit code. This polls, so call it once the child's output has ended or it has been killed."""
        while (code := self.process.poll()) is None:
            await asyncio.sleep(POLL_SECONDS)
        return code


def follow(pipe: FileIO, stack: ExitStack) -> asyncio.StreamReader:
    """Reads a pipe until it ends or the stack closes. The caller must keep reading, as there is no flow control."""
    loop = asyncio.get_running_loop()
    reader = asyncio.StreamReader(MAX_LINE_BYTES)

    def finish() -> None:
        if not loop.is_closed():
            loop.remove_reader(pipe.fileno())
            reader.feed_eof()

    def receive() -> None:
        if data := pipe.read(READ_BYTES):
            reader.feed_data(data)
        elif data is not None:
            finish()

    os.set_blocking(pipe.fileno(), False)
    loop.add_reader(pipe.fileno(), receive)
    stack.callback(finish)
    return reader

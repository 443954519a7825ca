"""Sockets and pipes that a forked child does not keep.

A member ends with its input, and a guard with its connection. A child's copy of either would keep it alive.
"""

import os
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from io import FileIO
from weakref import WeakSet

_files: WeakSet[socket.socket | FileIO] = WeakSet()

# Keeps other threads from forking while a descriptor is open that the set above does not know.
_opening = threading.RLock()

# The files of the program that this thread or greenlet is starting.
_passed: ContextVar[tuple[FileIO, ...]] = ContextVar("passed", default=())


class _PipeEnd(FileIO):
    def close(self) -> None:
        # A file forgets its descriptor before it closes it, and a child that is forked in between would keep it.
        with _opening:
            super().close()


def private_socket() -> socket.socket:
    """Returns a Unix socket that is not connected yet."""
    with _opening:
        _files.add(opened := socket.socket(socket.AF_UNIX))
    return opened


def private_pipe() -> tuple[FileIO, FileIO]:
    """Returns the reading end of a new pipe, and its writing end."""
    with _opening:
        reading, writing = os.pipe()
        _files.update(ends := (_PipeEnd(reading, "r"), _PipeEnd(writing, "w")))
    return ends


@contextmanager
def spawning(*files: FileIO) -> Iterator[None]:
    """Lets the program that the block starts have these files, even under gevent, whose `Popen` calls `os.fork`.

    Other threads cannot fork meanwhile. Their child would hold the pipe whose end `Popen` waits for.
    """
    token = _passed.set(files)
    try:
        with _opening:
            yield
    finally:
        _passed.reset(token)


def _disown() -> None:
    """Points the child's descriptors at /dev/null. Closing them would free numbers that their objects still use."""
    _opening.release()
    _files.difference_update(_passed.get())
    with open(os.devnull, "r+b", buffering=0) as nothing:
        for file in _files:
            with suppress(OSError, ValueError):  # It is closed already.
                os.dup2(nothing.fileno(), file.fileno(), inheritable=False)
    _files.clear()


os.register_at_fork(before=_opening.acquire, after_in_parent=_opening.release, after_in_child=_disown)

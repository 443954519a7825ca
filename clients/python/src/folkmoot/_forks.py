"""Sockets and pipes that a forked child does not keep.

A member ends with its input, and a guard with its connection. A child's copy of either would keep it alive.
"""

import os
import socket
import threading
from contextlib import suppress
from io import FileIO
from weakref import WeakSet

_files: WeakSet[socket.socket | FileIO] = WeakSet()

# Keeps other threads from forking between the opening of a file and its entry above.
_opening = threading.RLock()


def private_socket() -> socket.socket:
    """Returns a Unix socket that is not connected yet."""
    with _opening:
        _files.add(opened := socket.socket(socket.AF_UNIX))
    return opened


def private_pipe() -> tuple[FileIO, FileIO]:
    """Returns the reading end of a new pipe, and its writing end."""
    with _opening:
        reading, writing = os.pipe()
        _files.update(ends := (FileIO(reading, "r"), FileIO(writing, "w")))
    return ends


def _disown() -> None:
    """Points the child's descriptors at /dev/null. Closing them would free numbers that their objects still use."""
    _opening.release()
    with open(os.devnull, "r+b", buffering=0) as nothing:
        for file in _files:
            with suppress(OSError, ValueError):  # It is closed already.
                os.dup2(nothing.fileno(), file.fileno(), inheritable=False)
    _files.clear()


os.register_at_fork(before=_opening.acquire, after_in_parent=_opening.release, after_in_child=_disown)

"""A disk whose syncs take a chosen time, for a program in any language.

Go makes its system calls without the C library, so a preloaded library would not slow etcd. Instead, a seccomp filter
hands each `fsync` and `fdatasync` to this process: see seccomp_unotify(2). Other calls run as usual.
"""

import ctypes
import fcntl
import heapq
import os
import platform
import select
import struct
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

SYSTEM_CALLS = {
    "x86_64": {"seccomp": 317, "fsync": 74, "fdatasync": 75},
    "aarch64": {"seccomp": 277, "fsync": 82, "fdatasync": 83},
}

# From linux/filter.h and linux/seccomp.h.
LOAD = 0x20
JUMP_IF_EQUAL = 0x15
RETURN = 0x06
RET_ALLOW = 0x7FFF0000
RET_USER_NOTIF = 0x7FC00000
SET_MODE_FILTER = 1
NEW_LISTENER = 1 << 3
WAIT_KILLABLE_RECV = 1 << 5
NOTIF_RECV = 0xC0502100
NOTIF_SEND = 0xC0182101
NOTIFICATION = struct.Struct("Q72x")
SUCCESS = struct.Struct("Q16x")


class Disk:
    """Lets each sync succeed after `delay` seconds. `delayed` counts those that had to wait.

    No sync reaches the real disk, through which groups that run side by side would slow each other.
    """

    def __init__(self, stack: ExitStack) -> None:
        self.delay = 0.0
        self.delayed = 0
        # A filter applies to the thread that installs it, and to the programs which that thread starts.
        self.starter = stack.enter_context(ThreadPoolExecutor(1))
        self.listener = self.starter.submit(intercept_syncs).result()
        stack.callback(os.close, self.listener)
        self.closed = threading.Event()
        server = threading.Thread(target=self.serve)
        server.start()
        stack.callback(server.join)
        stack.callback(self.closed.set)

    def use(self, start: Callable[[], None]) -> None:
        """Calls `start`. The programs that it starts have this disk."""
        self.starter.submit(start).result()

    def serve(self) -> None:
        """Answers syncs until the disk is closed."""
        waiting: list[tuple[float, int]] = []
        while not self.closed.is_set():
            wait = max(0, waiting[0][0] - time.monotonic()) if waiting else 0.2
            # The kernel forgets the call of a program that has been killed.
            with suppress(FileNotFoundError):
                if select.select([self.listener], [], [], wait)[0]:
                    [call] = NOTIFICATION.unpack(fcntl.ioctl(self.listener, NOTIF_RECV, bytes(NOTIFICATION.size)))
                    heapq.heappush(waiting, (time.monotonic() + self.delay, call))
                    self.delayed += self.delay > 0
                while waiting and waiting[0][0] <= time.monotonic():
                    fcntl.ioctl(self.listener, NOTIF_SEND, SUCCESS.pack(heapq.heappop(waiting)[1]))


def intercept_syncs() -> int:
    """Installs the filter in the calling thread, and returns the descriptor on which its syncs arrive."""
    calls = SYSTEM_CALLS.get(platform.machine()) or sys.exit(f"slow disks need {' or '.join(SYSTEM_CALLS)}")
    # An operation, the steps to skip if true and if false, and an operand. The call's number is at offset 0.
    steps = [
        (LOAD, 0, 0, 0),
        (JUMP_IF_EQUAL, 2, 0, calls["fsync"]),
        (JUMP_IF_EQUAL, 1, 0, calls["fdatasync"]),
        (RETURN, 0, 0, RET_ALLOW),
        (RETURN, 0, 0, RET_USER_NOTIF),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = struct.pack("HP", len(steps), ctypes.addressof(code))
    # Without the second flag, every signal would restart a sync, and Go signals its own threads.
    flags = NEW_LISTENER | WAIT_KILLABLE_RECV
    listener: int = ctypes.CDLL(None, use_errno=True).syscall(calls["seccomp"], SET_MODE_FILTER, flags, program)
    if listener < 0:
        sys.exit(f"slow disks need root and Linux 5.19: {os.strerror(ctypes.get_errno())}")
    return listener

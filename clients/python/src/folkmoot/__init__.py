"""Group chat and leader election with no server: start a member, or attach to one that runs."""

from ._errors import CommandError, Ended, FolkmootError, LeaseLost, StartError
from ._lines import Event
from ._node import Node, attach
from ._process import Option, program, start

__all__ = [
    "CommandError",
    "Ended",
    "Event",
    "FolkmootError",
    "LeaseLost",
    "Node",
    "Option",
    "StartError",
    "attach",
    "program",
    "start",
]

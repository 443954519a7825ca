"""The errors that this package raises."""


class FolkmootError(Exception):
    """The base of all errors here."""


class StartError(FolkmootError):
    """The member did not start. `exit_code` is that of the program, or None if it could not be run."""

    def __init__(self, message: str, exit_code: int | None = None) -> None:
        super().__init__(message)
        self.exit_code = exit_code


class CommandError(FolkmootError):
    """The member refused a command. `code` is a stable word, such as `no_leader`."""

    def __init__(self, message: str, code: str = "") -> None:
        super().__init__(message)
        self.code = code


class Ended(FolkmootError):
    """The member does not run, or no longer does. A command that was under way may or may not have been done."""


class LeaseLost(FolkmootError):
    """The lease or lock ended while the body of `Node.leading` or `Node.lock` ran, which was cancelled."""

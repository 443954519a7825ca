"""Claims a member's once-keys for record_features.py."""

from harness.launcher import Member, until
from recording.control import connect


def fill(member: Member, prefix: str) -> None:
    """Leaves runs of two families: one succeeded, one failed, one lost. The key `withdrawn` is free again."""
    endings: dict[str, dict[str, object]] = {
        f"{prefix}-backup-1": {"code": 0},
        f"{prefix}-backup-2": {"code": 255},
        "withdrawn": {"withdraw": True},
    }
    with connect(member) as ask:
        for key, ending in endings.items():
            ask("once", key=key)
            ask("finish", **ending)
        ask("once", key=f"{prefix}-report-1")
    until(lambda: all(run["state"] != "running" for run in member.ask("runs")["runs"]))

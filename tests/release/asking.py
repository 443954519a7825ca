"""Questions to running members, wherever they run."""

import json

from dist import attempt, run
from hosts import eventually


class Member:
    """A member, known by the words that run a subcommand for it."""

    def __init__(self, name, *folkmoot):
        self.name, self.folkmoot = name, folkmoot

    def attempt(self, *words):
        return attempt(*self.folkmoot, *words)

    def run(self, *words):
        return run(*self.folkmoot, *words)

    def status(self):
        """Returns its status, which is empty while it does not answer or waits for its group."""
        outcome = self.attempt("status", "--json")
        return json.loads(outcome.stdout) if outcome.returncode == 0 else {}

    def confirmed(self):
        """Returns the texts of its confirmed messages."""
        outcome = self.attempt("export", "--format", "jsonl")
        messages = map(json.loads, outcome.stdout.splitlines() if outcome.returncode == 0 else [])
        return [message["text"] for message in messages if message["index"]]


def until_leader(members):
    """Waits until one of these members holds the lease, and all follow it with a quorum. Returns that one."""

    def leader():
        views = {member: member.status() for member in members}
        for member, own in views.items():
            if own and all(view.get("quorum") and view["leader"] == own["id"] for view in views.values()):
                return member if member.attempt("leader", "--check").returncode == 0 else None

    return eventually(f"one of {[member.name for member in members]} leads the others", leader)


def until_confirmed(members, *texts):
    """Waits until these texts, in this order, are all that each member has confirmed."""
    for member in members:
        eventually(f"{member.name} has confirmed {texts}", lambda member=member: member.confirmed() == list(texts))

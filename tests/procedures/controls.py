"""Shows that each check can fail, by doing real harm to a group that has passed them."""

from collections.abc import Callable
from functools import partial

import steps
from belongings import Belongings
from recovery.machines import eventually
from team import Team

from harness.launcher import Refused


def controls(team: Team, owned: Belongings) -> None:
    host = team.servers[0]
    entries = host.ask("history")["entries"]

    host.kv("PUT", "app/latest", "stale")
    notices("stale", partial(owned.check_keys, host))
    team.run("sh", "-c", "echo morning >>runs.log")
    notices("['morning', 'morning']", partial(owned.check_runs, host))
    host.run("retract", next(row["id"] for row in entries if row["text"] in owned.chat))
    notices("[] instead of", partial(owned.check_chat, host))
    host.run("retract", next(row["id"] for row in entries if "file" in row))
    notices("HTTP 404", partial(owned.check_files, host))
    host.run("person", "test", "eli")
    notices("eli lacks {}, and got too many", owned.check_pages)
    (team.home / "pages-ana.log").unlink()
    notices("ana lacks {'", owned.check_pages)
    notices("0 instead of 4", partial(steps.check_first_secret_is_refused, team))

    # Each of these harms comes earlier in the check than the one before.
    access = partial(owned.check_access, host)
    host.run("remove", "laptop")
    notices("['laptop'] instead of []", access)
    host.run("web", "open")
    notices("guest URL works", access)
    owned.ended_hooks.append(owned.hooks["script"])
    notices("hook works", access)
    owned.ended_links.append(owned.links["eli"])
    notices("link works", access)
    host.run("person", "remove", "ana")
    notices("HTTP 401", access)

    owned.links["ana"] = host.ask("person", add="ana")["token"]
    notices("[] instead of", partial(owned.check_private, host))


def notices(complaint: str, check: Callable[[], object]) -> None:
    def complains() -> bool:
        try:
            check()
        except Refused as refusal:
            if complaint in str(refusal):
                return True
            raise
        return False

    eventually(f"a check complains: {complaint}", complains)

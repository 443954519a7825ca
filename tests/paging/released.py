"""Checks that without --notify-repeat and --notify-fallback each call gets one page, as in every release.

That must hold alone, beside the old program, and through upgrades and rollbacks of a member with --notify. A group of
old members shows that the expectations are the released behaviour. Run this with PYTHONPATH=scripts.
"""

import json
import sys
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial

from crew import Crew, command_line, eventually, executable, play

from harness.launcher import until

# Appends the call to a file for its recipient. It fails while the file `outage` exists.
COMMAND = 'if [ -e outage ]; then cat >>refused.log; exit 1; fi; cat >>"pages-${FOLKMOOT_PERSON:-$FOLKMOOT_NAME}.log"'
# An account's page for a private message has no text.
PRIVATE = "(private)"
# In seconds: enough for every other pager's turn and any retry, and enough for a member to record a page.
AFTERMATH = 70
RECORDING_TIME = 3


def expect(crew: Crew, name: str, texts: list[str]) -> None:
    """Waits for these pages, and fails if there are any others."""

    def paged() -> Counter[str]:
        return Counter(json.loads(line).get("text", PRIVATE) for line in crew.lines(f"pages-{name}.log"))

    wanted = Counter(texts)
    with suppress(TimeoutError):
        until(lambda: paged() >= wanted)
    got = paged()
    assert got == wanted, f"{name} lacks {list(wanted - got)}, and got too many of {list(got - wanted)}"


def calls(programs: list[str], crew: Crew) -> None:
    """Calls two accounts and two members in every way, while all three members are pagers."""
    alice, bob, carol = crew.found(programs, f"--notify={COMMAND}", f"--notify-person={COMMAND}")
    for name in ("ana", "ben"):
        alice.run.ask("person", add=name)
    hook = alice.add_hook("monitor")
    # Nothing is bundled, and neither an acknowledgement, a sender's repeat nor a resolution silences a call.
    alerts = [f"[FIRING] Down{number}\n@all look" for number in range(10)]
    alerts += [alerts[0], "[RESOLVED] Down1\n@all relax", "the backup has failed, @all"]
    for number, text in enumerate(alerts):
        crew.hosts[number % 3].post(hook, text)
        if number == 0:
            alice.run.ask("ack")
    alice.post(hook, "[FIRING] Quiet\nthis calls nobody")
    for text in ("@all hello", "@ana and @bob only", "nobody in particular"):
        alice.run.ask("say", text=text)
    alice.run.ask("msg", to="ben", text="for an account", keep=True)
    alice.run.ask("msg", to="carol", text="for a member")
    question = bob.run.ask("say", text="who is there?")["message"]
    eventually("carol has the question", lambda: carol.run.find("(who is there)"))
    carol.run.ask("reply", message=question, text="I am")

    time.sleep(AFTERMATH)
    common = [*alerts, "@all hello"]
    expect(crew, "ana", [*common, "@ana and @bob only"])
    expect(crew, "ben", [*common, PRIVATE])
    expect(crew, "bob", [*common, "@ana and @bob only", "I am"])
    expect(crew, "carol", [*common, "for a member"])


def replacements(new: str, old: str, crew: Crew, *, kills: bool) -> None:
    """Upgrades and rolls back a member twice, each time with calls that it has paged, failed to page and missed."""
    alice, bob, _ = crew.found([old] * 3, f"--notify={COMMAND}")
    hook, outage = alice.add_hook("monitor"), crew.home / "outage"
    wanted: list[str] = []

    def call(label: str) -> None:
        said, posted = f"@bob {label}", f"[FIRING] {label}\n@bob look"
        alice.run.ask("say", text=said)
        alice.post(hook, posted)
        wanted.extend([said, posted])

    def replace(step: str, program: str) -> None:
        call(f"paged before the {step}")
        wanted.append(f"private before the {step}")
        alice.run.ask("msg", to="bob", text=wanted[-1])
        expect(crew, "bob", wanted)
        outage.touch()
        call(f"refused before the {step}")
        eventually("the command has failed", lambda: step in "".join(crew.lines("refused.log")))
        time.sleep(RECORDING_TIME)
        if kills:
            bob.run.kill()
        else:
            bob.run.finish()
        call(f"missed during the {step}")
        # A run of the command may outlive its member.
        time.sleep(1)
        outage.unlink()
        bob.program = program
        bob.start()
        expect(crew, "bob", wanted)

    for turn in ("first", "second"):
        replace(f"{turn} upgrade", new)
        replace(f"{turn} rollback", old)
    replace("last upgrade", new)
    time.sleep(AFTERMATH)
    expect(crew, "bob", wanted)


def main() -> int:
    parser = command_line(__doc__)
    parser.add_argument("--old", type=executable, required=True, help="the program of the latest release")
    given = parser.parse_args()
    new, old = given.program, given.old
    stories: dict[str, Callable[[Crew], None]] = {
        "old pagers": partial(calls, [old, old, old]),
        "new pagers": partial(calls, [new, new, new]),
        "one new pager beside old ones": partial(calls, [old, new, old]),
        "one old pager beside new ones": partial(calls, [new, old, new]),
        "upgrades and rollbacks": partial(replacements, new, old, kills=False),
        "upgrades and rollbacks after kills": partial(replacements, new, old, kills=True),
    }
    with ThreadPoolExecutor(len(stories)) as pool:
        return 0 if all(list(pool.map(play, stories, stories.values()))) else 1


if __name__ == "__main__":
    sys.exit(main())

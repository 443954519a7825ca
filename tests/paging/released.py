"""Checks that pagers behave as in the latest release, and that an old pager obeys a new member.

Without --notify-repeat and --notify-fallback each call gets one page. That must hold alone, beside the old program, and
through upgrades and rollbacks of a member with --notify. With --notify-repeat, an old pager must stop once somebody
takes or closes the alert at a new member. Groups of old members show that the expectations are the released behaviour.
Run this with PYTHONPATH=scripts.
"""

import json
import sys
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial

from crew import Crew, Host, command_line, eventually, executable, play, request

from harness.launcher import Event, until

# Appends the call to a file for its recipient. It fails while the file `outage` exists.
COMMAND = 'if [ -e outage ]; then cat >>refused.log; exit 1; fi; cat >>"pages-${FOLKMOOT_PERSON:-$FOLKMOOT_NAME}.log"'
# An account's page for a private message has no text.
PRIVATE = "(private)"
# In seconds: enough for every other pager's turn and any retry, and enough for a member to record a page.
AFTERMATH = 70
RECORDING_TIME = 3
# Each of these accounts is called by one alert, and is named after what happens to that alert.
FATES = ["taken", "closed", "acked", "left"]
# A function that posts an alert for each fate to a hook of a member.
Sender = Callable[[Host, str], None]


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


def post_as_alertmanager(host: Host, hook: str) -> None:
    """Posts all alerts as one group."""
    alerts: list[Event] = []
    for fate in FATES:
        labels = {"alertname": "Down", "instance": fate}
        summary = " ".join(f"@{name}" for name in called_by(fate))
        alert = {"status": "firing", "labels": labels, "annotations": {"summary": summary}}
        alerts.append({**alert, "startsAt": "2026-01-01T09:00:00Z"})
    group = {"version": "4", "groupKey": '{}:{alertname="Down"}', "externalURL": "http://eu.invalid"}
    request(host.web_port, hook, {**group, "status": "firing", "truncatedAlerts": 0, "alerts": alerts})


def post_as_kuma(host: Host, hook: str) -> None:
    """Posts each alert in Slack's format, with a line for the monitor's group."""
    for fate in FATES:
        text = f"_Production_\n{fate}\n[{fate}] [🔴 Down] no answer in 48 s"
        request(host.web_port, f"{hook}?mention={','.join(called_by(fate))}", {"text": text, "attachments": []})


def called_by(fate: str) -> list[str]:
    # A plain `ack` at Bob's member takes the alerts that call him.
    return [fate, "bob"] if fate == "acked" else [fate]


def answers(program: str, old: str, send: Sender, crew: Crew, *, posted_to: str) -> None:
    """Takes and closes alerts at Bob's member, which runs `program`, while Alice's old member repeats their pages."""
    crew.hosts.append(Host(crew, "alice", old, f"--notify-person={COMMAND}", "--notify-repeat=10s"))
    crew.hosts.append(Host(crew, "bob", program))
    crew.hosts.append(Host(crew, "carol", old))
    crew.expect_all_to_vote()
    alice, bob, _ = crew.hosts
    for fate in FATES:
        alice.run.ask("person", add=fate)
    send(next(host for host in crew.hosts if host.name == posted_to), alice.add_hook("monitor"))

    def pages(fate: str) -> int:
        return len(crew.lines(f"pages-{fate}.log"))

    def wait_for_two_rounds() -> None:
        before = pages("left")
        eventually("the alert that is left keeps paging", lambda: pages("left") >= before + 2)

    eventually("all pages repeat", lambda: all(pages(fate) >= 2 for fate in FATES))
    ids = {name: alert["id"] for alert in bob.alerts() for name in alert["calls"]}
    bob.run.ask("alerts", take=ids["taken"])
    bob.run.ask("alerts", close=ids["closed"])
    bob.run.ask("ack")

    # A page may be under way, and another one tells that the alert is closed.
    wait_for_two_rounds()
    settled = {fate: pages(fate) for fate in FATES if fate != "left"}
    wait_for_two_rounds()
    still_paged = [fate for fate, count in settled.items() if pages(fate) > count]
    assert not still_paged, f"the old pager goes on with the alerts that are {still_paged}"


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
    for sender, send in (("Alertmanager", post_as_alertmanager), ("Kuma", post_as_kuma)):
        stories[f"old answers to {sender}"] = partial(answers, old, old, send, posted_to="alice")
        # The member that receives a post writes its text, and the two programs may write different ones.
        stories[f"new answers to {sender} at an old hook"] = partial(answers, new, old, send, posted_to="alice")
        stories[f"new answers to {sender} at a new hook"] = partial(answers, new, old, send, posted_to="bob")
    with ThreadPoolExecutor(len(stories)) as pool:
        return 0 if all(list(pool.map(play, stories, stories.values()))) else 1


if __name__ == "__main__":
    sys.exit(main())

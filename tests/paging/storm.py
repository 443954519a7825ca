"""Pages five people for 40 alerts through a real ntfy with its default limits. Nobody answers, and a pager is killed.

Nobody may get more than two pages in the first minute, everybody must learn of every alert, the fallback must be
paged, and taking the alerts must end the repeats. Run this with PYTHONPATH=scripts.
"""

import json
import os
import shlex
import sys
import time
from pathlib import Path

from crew import Crew, Host, command_line, eventually, listens, play

from harness.launcher import Process, free_port

SCRIPT = Path(__file__).resolve().parents[2] / "examples/ntfy/page.sh"
PEOPLE = ["ana", "ben", "cy", "dee", "eli"]
FALLBACK = "boss"
EVERYBODY = [*PEOPLE, FALLBACK]
ALERTS = [f"Down{number:02}" for number in range(40)]
# In seconds: the time between two rounds, and that which a page under way gets to arrive.
REPEAT = 60
GRACE = 5


class Phones:
    """An ntfy server, and a subscription to everybody's topic. Polling would use up the limit on requests."""

    def __init__(self, crew: Crew) -> None:
        port = free_port()
        url = f"http://127.0.0.1:{port}"
        (crew.home / "topics").write_text("".join(f"{name} {url}/{name}\n" for name in EVERYBODY))
        (crew.home / "ntfy.yml").write_text(f"listen-http: 127.0.0.1:{port}\n")
        # The machine's own settings might name an upstream server.
        Process(crew, ["env", "-i", f"PATH={os.environ['PATH']}", "ntfy", "serve", "--config=ntfy.yml"])
        eventually("ntfy listens", lambda: listens(port))
        self.stream = Process(crew, ["curl", "--silent", "--no-buffer", f"{url}/{','.join(EVERYBODY)}/json"])
        eventually("the phones have subscribed", lambda: self.stream.lines)

    def pages(self, name: str, after: float = 0, before: float = float("inf")) -> list[str]:
        events = [json.loads(line) for at, line in self.stream.lines[:] if after <= at < before]
        return [event["message"] for event in events if event["event"] == "message" and event["topic"] == name]

    def all_show(self, names: list[str], *texts: str) -> bool:
        return all(text in "\n".join(self.pages(name)) for name in names for text in texts)

    def print_pages(self, began: float) -> None:
        for at, line in self.stream.lines[:]:
            if (event := json.loads(line))["event"] == "message":
                print(f"{at - began:5.0f} s  {event['topic']:5} {event['message'].splitlines()[0]}")


def story(crew: Crew, program: str) -> None:
    phones = Phones(crew)
    command = f'{shlex.quote(str(SCRIPT))} topics && echo "$FOLKMOOT_NAME" >>pagers.log'
    options = [f"--notify-person={command}", f"--notify-repeat={REPEAT}s", f"--notify-fallback={FALLBACK}"]
    alice, *_ = crew.found([program] * 3, *options)
    for name in EVERYBODY:
        alice.run.ask("person", add=name)
    hook = alice.add_hook("monitor")
    began = time.monotonic()
    crew.callback(phones.print_pages, began)
    # The storm outlasts the delay of the first page, so the pager dies with calls still due.
    for alert in ALERTS:
        alice.post(hook, f"[FIRING] {alert}\n" + " ".join(f"@{name}" for name in PEOPLE))
        time.sleep(0.3)
    eventually("all five are paged", lambda: all(map(phones.pages, PEOPLE)))
    pager = eventually("a pager has finished", lambda: crew.lines("pagers.log"))[0]
    next(host for host in crew.hosts if host.name == pager).run.kill()

    eventually("all five get a repeat", lambda: phones.all_show(PEOPLE, "(repeat "), 2.5 * REPEAT)
    eventually("the fallback is paged", lambda: phones.pages(FALLBACK))
    eventually("all five know of every alert", lambda: phones.all_show(PEOPLE, *ALERTS))
    for name in PEOPLE:
        count = len(phones.pages(name, before=began + 60))
        assert 1 <= count <= 2, f"{name} got {count} pages in the first minute"
    assert not phones.pages(FALLBACK, before=began + REPEAT), "the fallback was paged before the first repeat"
    take_all(crew.live()[0], phones)


def take_all(host: Host, phones: Phones) -> None:
    """Takes every alert, and checks that the next round pages nobody."""
    for alert in host.alerts():
        host.run.ask("react", message=alert["message"], **{"with": "ack"})
    eventually("all are taken", lambda: [alert["state"] for alert in host.alerts()] == ["taken"] * len(ALERTS))
    quiet_from = time.monotonic() + GRACE
    time.sleep(REPEAT + GRACE)
    # This shows that the silence is not that of a broken pager, or of ntfy's limit.
    host.run.ask("say", text="@all it is over")
    eventually("a colleague reaches everybody", lambda: phones.all_show(EVERYBODY, "it is over"))
    for name in EVERYBODY:
        pages = phones.pages(name, after=quiet_from)
        assert len(pages) == 1, f"after the acknowledgements, {name} got {pages}"


if __name__ == "__main__":
    given = command_line(__doc__).parse_args()
    os.environ["no_proxy"] = "*"
    sys.exit(0 if play("a storm", lambda crew: story(crew, given.program)) else 1)

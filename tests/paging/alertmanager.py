"""Lets a real Alertmanager judge the members' lists of alerts, in random stories or in a few fixed ones.

In a random story, alerts fire, resolve, expire and return, while members and Alertmanager are killed and restarted.
Five hooks get every alert, each grouped or truncated in another way. At rest, the lists must obey the rules in
judge.py. A seed fixes the story, but not the timing. Run this with PYTHONPATH=scripts.
"""

import random
import signal
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from crew import Crew, announce, command_line, play
from fixed_stories import STORIES
from judge import Judge
from monitoring import ALERTS, NAMESPACES

CHANGES_BETWEEN_RESTS = 48
CHANGES_BETWEEN_FAULTS = 8
# Alerts stay cut off for about seven seconds, which is enough for them to expire, and Alertmanager to post that.
CHANGES_WHILE_DISCONNECTED = 24
# In seconds. Alertmanager retries an outdated post for ten, so a shorter agreement might not last.
REST = 12


def random_story(program: str, seed: int, crew: Crew) -> None:
    announce(f"seed {seed}: begins")
    dice = random.Random(seed)
    judge = Judge(crew, program)
    # The first restart of Alertmanager ends the exact comparison, so the first half has none.
    for restarts in (0, dice.choice([1, 2, 3])):
        upheaval(judge, dice, restarts)
        revive(crew)
        crew.note("all rest")
        judge.expect_right_lists(REST)
        for exception in judge.exceptions(crew.hosts[0]):
            announce(f"seed {seed}: as an exception, {exception}")


def upheaval(judge: Judge, dice: random.Random, restarts: int) -> None:
    """Changes random alerts, among faults of members, one lost connection, and some restarts of Alertmanager."""
    changes = range(1, CHANGES_BETWEEN_RESTS + 1)
    disconnect_at = dice.choice(changes[:-CHANGES_WHILE_DISCONNECTED])
    restart_at = dice.sample(changes, restarts)
    for change in changes:
        toggle(judge, dice)
        time.sleep(dice.uniform(0, 0.6))
        if change == disconnect_at:
            disconnect(judge, dice)
        elif change == disconnect_at + CHANGES_WHILE_DISCONNECTED:
            judge.crew.note("Prometheus is back")
            judge.prometheus.reconnect()
        if change in restart_at:
            restart_alertmanager(judge, dice)
        if change % CHANGES_BETWEEN_FAULTS == 0 and not revive(judge.crew):
            disturb(judge.crew, dice)


def toggle(judge: Judge, dice: random.Random) -> None:
    alert = dice.choice(ALERTS)
    if alert in judge.prometheus.firing_since:
        judge.crew.note(f"{alert.headline()} resolves")
        judge.prometheus.resolve(alert)
    else:
        judge.crew.note(f"{alert.headline()} fires")
        judge.prometheus.fire(alert)


def disconnect(judge: Judge, dice: random.Random) -> None:
    """Cuts off all alerts, or only some, as if each namespace had its own Prometheus."""
    namespaces = dice.sample(NAMESPACES, dice.randint(1, len(NAMESPACES)))
    judge.crew.note(f"Prometheus is cut off in {namespaces}")
    judge.prometheus.disconnect(*(alert for alert in ALERTS if alert.namespace in namespaces))


def restart_alertmanager(judge: Judge, dice: random.Random) -> None:
    if dice.random() < 0.5:
        judge.crew.note("Alertmanager stops")
        judge.alertmanager.stop()
    else:
        judge.crew.note("Alertmanager is killed")
        judge.alertmanager.kill()
    # It never hears the beginning, or the end, of an outage that changes twice meanwhile.
    for _ in range(dice.randint(0, 3)):
        toggle(judge, dice)
    judge.alertmanager.start()


def disturb(crew: Crew, dice: random.Random) -> None:
    """Kills one or two members, or lets one leave."""
    if dice.random() < 0.25:
        host = dice.choice(crew.hosts)
        crew.note(f"{host.name} leaves")
        host.run.finish()
    else:
        for host in dice.sample(crew.hosts, dice.choice([1, 1, 2])):
            crew.note(f"{host.name} is killed")
            host.run.kill()


def revive(crew: Crew) -> bool:
    """Starts the members that are down, and returns true if there were any."""
    down = [host for host in crew.hosts if not host.is_running()]
    for host in down:
        assert host.run.child.returncode in (0, -signal.SIGKILL), f"{host.name} has crashed"
        crew.note(f"{host.name} starts")
        host.start()
    return bool(down)


def fixed_story(program: str, story: Callable[[Judge], None], crew: Crew) -> None:
    story(Judge(crew, program))


def main() -> int:
    parser = command_line(__doc__)
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--fixed", action="store_true", help="play the fixed stories")
    choice.add_argument("--stories", type=int, default=1, metavar="N", help="play N fresh random stories (default: 1)")
    choice.add_argument("--seed", type=int, nargs="+", help="play the random stories with these seeds")
    parser.add_argument("--jobs", type=int, default=8, metavar="N", help="play N stories side by side (default: 8)")
    given = parser.parse_args()
    if given.stories < 1 or given.jobs < 1:
        parser.error("--stories and --jobs must be at least 1")

    if given.fixed:
        titles = [story.__name__.replace("_", " ") for story in STORIES]
        stories = [partial(fixed_story, given.program, story) for story in STORIES]
    else:
        seeds = given.seed or random.sample(range(10**9), given.stories)
        titles = [f"seed {seed}" for seed in seeds]
        stories = [partial(random_story, given.program, seed) for seed in seeds]
    # Threads share the launcher's supply of ports, so no story takes the port of another's member while that is down.
    with ThreadPoolExecutor(given.jobs) as pool:
        outcomes = list(pool.map(play, titles, stories))
    failed = [title for title, has_passed in zip(titles, outcomes, strict=True) if not has_passed]
    print(f"{len(titles) - len(failed)} of {len(titles)} passed", *(f"FAILED: {title}" for title in failed), sep="\n")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

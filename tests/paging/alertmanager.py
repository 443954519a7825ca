"""Lets real Alertmanagers judge the members' lists of alerts, in random stories or in a few fixed ones.

In a random story, the alerts of two clusters fire, resolve, flap, expire and return, as seen by two Prometheus replicas
each. Meanwhile members and Alertmanagers are killed and restarted, routes are edited, and a replica of Alertmanager
stalls. Six hooks get every alert, each grouped, truncated or routed in another way. At rest, the lists must obey the
rules in judge.py. A seed fixes the story, but not the timing. Run this with PYTHONPATH=scripts.
"""

import random
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from crew import Crew, command_line, play
from fixed_stories import STORIES
from judge import Judge
from random_story import random_story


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

"""Calls once-keys on three hosts during random restarts, slow syncs and partitions.

Each key must run once, or else be free and on record as missed if a caller reached a member. With --kills, none may run
twice, and each must have run, be free or show as lost. A seed fixes the calls and the faults, but not the timing.
Run this as root, with PYTHONPATH=scripts. It needs cc, ip and nft.
"""

import argparse
import itertools
import random
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from callers import Callers
from faults import Faults
from hosts import Fleet, Voter, eventually, executable

# A group takes no more within an hour, and remembers as many missed runs. So the probes use no keys of their own.
MAX_KEYS = 1000
KEYS_PER_SECOND = 6

FINISHED = "ran once and finished"
MISSED = "free and on record as missed"
UNREACHED = "free, and no caller reached a member"
UNRECORDED = "free, but not on record as missed"
LOST = "ran once, and shown as lost"
USED_UP = "never ran, and shown as lost"


def main():
    options = read_options()
    print(f"seed {options.seed}, {options.keys} keys, {'with' if options.kills else 'without'} kills", flush=True)
    with Fleet() as fleet:
        return fleet.judge(Campaign(fleet, options).play)


def read_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=executable)
    parser.add_argument("--keys", type=int, default=MAX_KEYS, help=f"[default and maximum: {MAX_KEYS}]")
    parser.add_argument("--kills", action="store_true", help="also send SIGKILL to members and callers")
    parser.add_argument("--seed", type=int, default=random.randrange(10**9))
    options = parser.parse_args()
    if not 1 <= options.keys <= MAX_KEYS:
        parser.error(f"--keys must be between 1 and {MAX_KEYS}")
    return options


def print_counts(title, items):
    print(f"{title}:")
    for item, count in Counter(items).most_common():
        print(f"{count:6}  {item}", flush=True)


class Campaign:
    def __init__(self, fleet, options):
        self.fleet = fleet
        self.kills = options.kills
        self.dice = random.Random(options.seed)
        self.calls = {f"job-{number:04}": [] for number in range(options.keys)}
        self.voters = [self.add_voter(name, host.command(options.program)) for name, host in fleet.hosts.items()]
        self.callers = Callers(fleet, options.program)
        self.faults = Faults(fleet, self.callers, options.seed, options.kills)

    def add_voter(self, name, program):
        data = self.fleet.home / name
        return Voter(self.fleet, name, program, group="jobs", port=7000, data=data, control=f"{data}.socket")

    def play(self):
        """Yields the failures."""
        for voter in self.voters:
            self.faults.start(voter)
        for voter in self.voters:
            voter.record()
        self.call_all()
        print_counts("faults", self.faults.kinds)
        print_counts("callers", (f"exited with {call.code}" for calls in self.calls.values() for call in calls))
        members = {voter.lives[-1].child.pid for voter in self.voters}
        eventually("only the members still run", lambda: self.fleet.processes() == members)
        # The last reports may still be under way. If they never arrive, the next audit names their keys.
        with suppress(AssertionError):
            eventually("the record is right", lambda: not any(self.audit(self.fates())))
        fates = self.fates()
        print_counts("keys", (" / ".join(dict.fromkeys(views)) for views in fates.values()))
        print_counts("reasons for missed runs", (row["reason"] for row in self.voters[0].record()[1].values()))
        yield from self.audit(fates)
        if not any(MISSED in views for views in fates.values()):
            yield "the faults have caused no missed run, so this campaign proves too little"
        yield from self.probe([key for key, views in fates.items() if set(views) != {FINISHED}])

    def call_all(self):
        pending = []
        with ThreadPoolExecutor(len(self.calls) * len(self.voters)) as pool, self.faults.going_on():
            for key in self.calls:
                wait = self.dice.choices([0, 8, 30], [8, 1, 1])[0]
                length = self.dice.choices([0, 0.3, 3], [7, 2, 1])[0]
                for voter in self.dice.sample(self.voters, self.dice.choices([3, 2, 1], [7, 1, 2])[0]):
                    pending.append(pool.submit(self.callers.call, voter, key, wait, length))
                time.sleep(1 / KEYS_PER_SECOND)
        for call in (future.result() for future in pending):
            self.calls[call.key].append(call)

    def fates(self):
        """Returns what has become of each key, according to each member."""
        records = [voter.record() for voter in self.voters]
        runners = self.callers.runners()
        return {key: [self.fate(key, runners[key], *record) for record in records] for key in self.calls}

    def fate(self, key, runners, runs, missed):
        match runners, runs.get(key), key in missed:
            case [host], {"state": "finished", "code": 0, "runner": runner}, False if host == runner:
                return FINISHED
            case [host], {"state": "lost", "runner": runner}, False if host == runner:
                return LOST
            case [], {"state": "lost"}, False:
                return USED_UP
            case [], None, True:
                return MISSED
            case [], None, False:
                return UNRECORDED if any(call.has_reached for call in self.calls[key]) else UNREACHED
        return f"ran at {runners}, with the run {runs.get(key)} and the miss {missed.get(key)} on record"

    def audit(self, fates):
        allowed = {FINISHED, MISSED, UNREACHED} | ({UNRECORDED, LOST, USED_UP} if self.kills else set())
        runners = self.callers.runners()
        for key, views in fates.items():
            if not allowed.issuperset(views):
                yield f"{key}: {views}, after {self.calls[key]}"
            if not self.kills and not runners[key] and any(call.code == 0 for call in self.calls[key]):
                yield f"{key} never ran, but a caller exited with 0: {self.calls[key]}"

    def probe(self, keys):
        """Calls keys again. The free ones must run, which clears their misses, and the others must not."""
        taken, _ = self.voters[0].record()
        before = self.callers.runners()
        with ThreadPoolExecutor(4) as pool:
            calls = list(pool.map(self.callers.call, itertools.cycle(self.voters), keys))
        after = self.callers.runners()
        print_counts("probes", ("did not run" if before[key] == after[key] else "ran" for key in keys))
        for call in calls:
            if after[call.key] != (before[call.key] if call.key in taken else [call.host]):
                yield f"{call.key} had run at {before[call.key]}, and has run at {after[call.key]} after {call}"
        for voter in self.voters:
            runs, missed = voter.record()
            if wrong := sorted((self.calls.keys() - runs.keys()) | missed.keys()):
                yield f"after the probes, {voter} still shows these keys as free or missed: {wrong}"


if __name__ == "__main__":
    sys.exit(main())

"""scripts/bench --slow [disks] [catch-up]

Measures the harm that slow members do, and prints Markdown tables. It takes five minutes.

  disks     three members with slow syncs, a thin link or a dead member, beside three of etcd
  catch-up  the bytes that a member on a thin link receives to catch up, and to merge

It needs root and ip; disks also needs Linux 5.19, etcd and etcdctl (Debian: etcd-server, etcd-client).
"""

import subprocess
from concurrent.futures import ProcessPoolExecutor

from . import backlog
from .clusters import Cluster, Etcd, Folkmoot
from .networks import TEXT_BYTES
from .options import parse, require
from .slowdown import SECONDS, SETTLING_SECONDS, WRITERS, WRITES_PER_SECOND, Fault, Outcome, Victim, measure

SYSTEMS: list[type[Cluster]] = [Folkmoot, Etcd]


def slow_syncs(victim: Victim) -> list[Fault]:
    return [Fault(victim, sync_seconds=seconds) for seconds in (0.1, 0.7, 3)]


# The groups of a batch run side by side. Its first fault is the baseline, which thus shares the machine's noise.
BATCHES = [
    [Fault("nobody"), *slow_syncs("all")],
    [Fault("follower", dead=True), *slow_syncs("follower")],
    [Fault("leader", dead=True), *slow_syncs("leader"), Fault("leader", uplink_kbits=256)],
]


def disks() -> None:
    """Prints a row for each fault, with both systems in each cell."""
    require("etcd", "etcdctl")
    version = subprocess.check_output(["etcd", "--version"], text=True).split()[2]
    print(f"Folkmoot / etcd {version}, in the {SECONDS} s after the fault.")
    print(f"{WRITERS} writers offer up to {WRITERS * WRITES_PER_SECOND * SECONDS:,} entries of {TEXT_BYTES:,} bytes.\n")
    ratio = f"rate after {SETTLING_SECONDS} s, against that member dead"
    print_heading("fault", "entries confirmed", "leader changes", "job running", ratio)
    for faults in BATCHES:
        # Each group has a process, so that its router and disks never wait for another group's Python code.
        with ProcessPoolExecutor(len(faults) * len(SYSTEMS)) as pool:
            runs = {fault: [pool.submit(measure, system, fault) for system in SYSTEMS] for fault in faults}
        baseline = faults[0]
        for fault in faults:
            outcomes = [run.result() for run in runs[fault]]
            dead = [run.result() for run in runs[baseline]] if baseline.dead and not fault.dead else []
            print_row(
                str(fault),
                " / ".join(f"{outcome.confirmed:,}" for outcome in outcomes),
                " / ".join(str(outcome.leader_changes) for outcome in outcomes),
                " / ".join(f"{outcome.job_share:.0%}" for outcome in outcomes),
                " / ".join(map(relative_rate, outcomes, dead)),
            )


def relative_rate(slow: Outcome, dead: Outcome) -> str:
    return f"{slow.settled / dead.settled:.0%}" if dead.settled else "no baseline"


def catch_up() -> None:
    """Prints a row for each way of falling behind."""
    # Metadata and headers add over a quarter, so the larger share fills nearly 80 % of the link.
    shares = (0.3, 0.6)
    with ProcessPoolExecutor(len(shares) + 2) as pool:
        runs = {"catch-up, no writes": pool.submit(backlog.catch_up, 0)}
        for share in shares:
            runs[f"catch-up, new texts fill {share:.0%} of the link"] = pool.submit(backlog.catch_up, share)
        runs["merge, on the losing side"] = pool.submit(backlog.merge)
    print_heading(f"on {backlog.LINK_KBITS:,} kbit/s", "missing", "received", "ratio", "in step after")
    for title, run in runs.items():
        transfer = run.result()
        sizes = [f"{size / 1e6:.2f} MB" for size in (transfer.missing, transfer.received)]
        ratio = f"{transfer.received / transfer.missing:.2f}"
        if transfer.seconds is None:
            # Much may still be missing, so the ratio so far would flatter it.
            print_row(title, *sizes, "unfinished", f"over {backlog.LIMIT_SECONDS} s")
        else:
            print_row(title, *sizes, ratio, f"{transfer.seconds:.0f} s")


def print_heading(*titles: str) -> None:
    print_row(*titles)
    print_row(*["---"] * len(titles))


def print_row(*cells: str) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    parts = {"disks": disks, "catch-up": catch_up}
    chosen = parse(__doc__, parts).parts
    require("ip")
    for part in chosen:
        parts[part]()
        print()

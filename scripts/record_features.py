#!/usr/bin/env python3
"""Records data directories and backups of a release from 0.1.3 on.

    scripts/compatibility --build
    scripts/record_features.py target/releases/COMMIT/bin tests/stores/VERSION [RECORDING...]

The first folder holds the release's `node` and `kv`. The second gets the named recordings, or all, for each level N:

    chat/       a group without --voters: history, retractions, files, guests, waiting messages, hooks, the topic,
                rooms, accounts and private messages
    voters-N/   the same under --voters 1, with runs and, from level 2 on, keys, sessions and locks
    state-N/    examples/kv, after a snapshot has replaced the entries of a value and of a once-key
    keyspace/   keys, sessions, locks and runs, half of them only in a snapshot
    saved/      two members of `folkmoot open`, with a closed guest URL, a lapsed account and a renewed one
    on-call/    from 0.1.4 on: open and taken alerts, some with labels, missed runs, and unread private messages
    senders/    from 0.1.6 on: alerts of an Alertmanager that gives its address, and of Uptime Kuma
    restored/   from 0.1.4 on: a sole voter that was restored from a backup, and the directory of the `old` one

Each has the release's own account in expected.json, and most have a backup. Private messages and once-keys expire, so
the member that stores them runs in the year 2100, which needs Debian's `faketime`.
"""

import json
import os
import shutil
import socket
import sqlite3
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any
from urllib.request import ProxyHandler, build_opener

from harness.launcher import Member, Process, Site, Visitor, until
from recording import keyspace, on_call, people, rooms, runs

Json = Any

# Stores remember addresses. No test listens on these ports, so a recorded member disturbs none when it dials them.
PORTS = {"alice": 9401, "bob": 9402, "carol": 9403}
SAVED_WEB_PORT = 9405

# A new group gets the latest level. For a lower one, the release continues a recording of this earlier release.
LATEST_LEVEL = 3
PREDECESSORS = {1: "0.1.2", 2: "0.1.2"}

TEXTS = ["hello", "two\nlines\tand a tab", "Grüße, 世界, שלום 👋", "/exit", "long " * 1000]

STORES = Path(__file__).resolve().parents[1] / "tests/stores"

CONSUL = f"--consul={keyspace.CONSUL_PORT}"

# Later than the recordings that are continued, but within the week for which their messages wait.
FUTURE = ["faketime", "--exclude-monotonic", "2100-01-02"]

# More than two chunks, no two of them alike. The tests have a copy of this formula.
REPORT = "".join(f"line {number:059}\n" for number in range(2100))

# What a member makes anew at each start.
TRANSIENT = ["lock", "*.lock", "control.sock", "search.db*", "*-shm", "*-wal"]


class Group:
    """Members whose data directories lie in the current directory."""

    def __init__(self, site: Site, programs: Path, level: int | None) -> None:
        self.site = site
        self.node = str(programs / "node")
        self.options = ["--voters=1"] if level else []

    @contextmanager
    def member(self, name: str, *options: str, in_future: bool = False) -> Iterator[Member]:
        """Runs a member, which leaves at the end of the block."""
        command = [self.node, "--name", name, "--port", str(PORTS[name]), "--control", f"{name}.sock"]
        member = Member(self.site, [*(FUTURE if in_future else []), *command, *options])
        yield member
        if code := member.finish():
            sys.exit(f"{name} exited with {code}")

    @contextmanager
    def alice(self, *options: str, in_future: bool = False) -> Iterator[Member]:
        with self.member("alice", "--data-dir=alice", "--web=0", *self.options, *options, in_future=in_future) as alice:
            until(lambda: alice.ask("leader")["lease"])
            yield alice

    @contextmanager
    def headless_alice(self) -> Iterator[None]:
        """Runs alice in the future, without the JSON reader that would count as reading her private messages."""
        command = [self.node, "--headless", "--name=alice", f"--port={PORTS['alice']}", "--control=alice.sock"]
        alice = Process(self.site, [*FUTURE, *command, "--data-dir=alice", "--web=0", *self.options])
        try:
            yield
        finally:
            # `faketime` passes no signal on.
            with socket.socket(socket.AF_UNIX) as connection:
                connection.connect("alice.sock")
                connection.sendall(b'{"do":"leave"}\n')
                alice.finish()

    def shell(self, command: str, *arguments: str, code: int = 0) -> None:
        outcome = subprocess.run([self.node, command, "--control=alice.sock", *arguments], check=False)
        if outcome.returncode != code:
            sys.exit(f"{command} exited with {outcome.returncode}")

    def back_up(self, *options: str) -> None:
        Path("backup").mkdir()
        self.shell("backup", "backup/history.db", *options)

    def run_once(self, key: str, code: int) -> None:
        self.shell("run", "--once", key, "--", "sh", "-c", f"exit {code}", code=code)


def inherit(kind: str, level: int | None) -> Json:
    """Copies the data directories that a lower level continues, and returns their account. Otherwise returns None."""
    if level is None or level == LATEST_LEVEL:
        return None
    recording = STORES / PREDECESSORS[level] / f"{kind}-{level}"
    shutil.copytree(recording, Path(), ignore=shutil.ignore_patterns("backup"), dirs_exist_ok=True)
    for path in Path().rglob("*"):
        path.chmod(0o700 if path.is_dir() else 0o600)
    return json.loads(Path("expected.json").read_text())


def record_chat(site: Site, programs: Path, level: int | None) -> Json:
    group = Group(site, programs, level)
    expected = inherit("voters", level) or found_chat(group)
    options = [CONSUL] if level and level >= 2 else []
    with group.alice(*options) as alice:
        expected |= rooms.fill(alice)
    # The pager fails, so its calls stay open.
    with group.alice(*options, "--notify-person=false", in_future=True) as alice:
        if level == LATEST_LEVEL:
            group.run_once("nightly", 3)
        if level:
            runs.fill(alice, "logged")
            expected["runs"] = alice.ask("runs")["runs"]
        if CONSUL in options:
            keyspace.fill(alice, "continued" if "keys" in expected else "logged")
            expected |= keyspace.describe(alice)
        if "waiting" not in expected:
            alice.ask("msg", to="bob", text="welcome back, bob", keep=True)
        expected |= people.fill(alice)
        expected["hooks"] = alice.ask("hook")["hooks"]
        expected["waiting"] = alice.ask("waiting")["messages"]
        expected["history"] = confirmed_history(alice)
        expected["proposals"] = alice.ask("proposals")["proposals"]
        group.back_up("--files=backup/files")
    return expected


def found_chat(group: Group) -> Json:
    with group.alice() as alice:
        expected = {"id": alice.ask("status")["id"], **write_history(alice), **admit_guests(alice), **add_hooks(alice)}
        seed = f"--leader=127.0.0.1:{PORTS['alice']}"
        # Bob is known by his identity. Carol has none that lasts, so no message can wait for her.
        for name, *options in [("bob", seed, "--data-dir=bob", "--file-quota=0"), ("carol", seed)]:
            with group.member(name, *options) as member:
                member.ask("propose", text=f"proposal of {name}")
        until(lambda: alice.ask("status")["voters"] == 1)
    return expected


def confirmed_history(member: Member) -> Json:
    until(lambda: member.ask("status")["unconfirmed"] == 0)
    return member.ask("history", last=100)["entries"]


def write_history(alice: Member) -> Json:
    """Sends messages, a reply, and two files. One message and one file are retracted."""
    first, *_ = [alice.ask("say", text=text)["message"] for text in TEXTS]
    alice.ask("say", text="a reply", reply_to=first, key="0123456789abcdef" * 2)
    password = alice.ask("say", text="hunter2")["message"]
    sent = {}
    for name, content in [("report.txt", REPORT), ("mistake.txt", "not for this group")]:
        Path(name).write_text(content)
        sent[name] = alice.ask("send", path=name)
    for message in [password, sent["mistake.txt"]["message"]]:
        alice.ask("retract", message=message)
    return {"file": sent["report.txt"]["file"]["id"], "retracted_file": sent["mistake.txt"]["file"]["id"]}


def admit_guests(alice: Member) -> Json:
    """Lets three guests join. One loses her URL, one is removed, and dora stays, with a message taken down."""
    old_door = Visitor(alice.ask("web")["link"])
    fay = old_door.join("fay")
    door = Visitor(alice.ask("web", new=True)["link"])
    dora, eve = door.join("dora"), door.join("eve")
    dora.act("say", text="hello from a guest")
    alice.ask("retract", message=dora.act("say", text="hunter2, says a guest")["message"])
    alice.ask("remove", name="eve")
    revoked = {"url": old_door.token, "eve": eve.token, "fay": fay.token}
    # From level 4 on, the removal has retired the guest URL.
    door = Visitor(alice.ask("web")["link"])
    return {"tokens": {"url": door.token, "dora": dora.token}, "revoked_tokens": revoked}


def add_hooks(alice: Member) -> Json:
    """Sets the topic, and lets two hooks post an alert each. One of them is then revoked."""
    topic = alice.ask("topic", text="db1 is down")
    tokens = {}
    for name in ["prom", "former"]:
        hook = alice.ask("hook", new=name)
        build_opener(ProxyHandler({})).open(hook["url"], f"an alert of {name}".encode()).close()
        tokens[name] = hook["token"]
    alice.ask("hook", revoke="former")
    return {"topic": {field: topic[field] for field in ["text", "by", "set_at"]}, "hook_tokens": tokens}


def record_keyspace_snapshot(site: Site, programs: Path) -> Json:
    group = Group(site, programs, LATEST_LEVEL)
    with group.alice(CONSUL, "--keep=1MiB", in_future=True) as alice:
        runs.fill(alice, "only-in-the-snapshot")
        keyspace.fill(alice, "only-in-the-snapshot")
        push_out("only-in-the-snapshot", lambda filler: keyspace.consul("PUT", "kv/filler", filler.encode()))
        keyspace.consul("DELETE", "kv/filler")
        keyspace.fill(alice, "only-in-the-log")
        runs.fill(alice, "only-in-the-log")
        group.back_up()
        return {**keyspace.describe(alice), "runs": alice.ask("runs")["runs"]}


def record_saved(site: Site, programs: Path) -> Json:
    def open_crew(name: str, *options: str) -> Member:
        command = [str(programs / "node"), "open", "crew", f"--name={name}", f"--data-dir={name}", "--control=none"]
        return Member(site, [*command, f"--port={PORTS[name]}", "--bind=127.0.0.1", "--discover=false", *options])

    alice = open_crew("alice", "--new", f"--web={SAVED_WEB_PORT}")
    invitation = alice.last["ready"]["invitation"]
    Path("invitation").touch(0o600)
    Path("invitation").write_text(invitation)
    bob = open_crew("bob", "--invite-file=invitation", "--web=0")
    for name in ["lapsed", "renewed"]:
        alice.ask("person", add=name)
    door = Visitor(alice.ask("web", new=True)["link"])
    tokens = {"url": door.token, "renewed": alice.ask("person", renew="renewed")["token"]}
    alice.ask("web", close=True)
    expected = {"invitation": invitation, "tokens": tokens, "people": people.describe(alice)}
    ids = {}
    for name, member in [("bob", bob), ("alice", alice)]:
        member.ask("say", text=f"goodbye from {name}")
        ids[name] = member.ask("status")["id"]
        expected["history"] = confirmed_history(member)
        member.finish()
    return {**expected, "ids": ids, "web_port": SAVED_WEB_PORT}


def record_crew_on_call(site: Site, programs: Path) -> Json:
    group = Group(site, programs, LATEST_LEVEL)
    with group.alice() as alice:
        token = on_call.raise_alerts(alice)
        on_call.raise_labelled_alerts(alice, token)
        expected = {"hook_token": token, "alerts": alice.ask("alerts")["alerts"]}
    with group.alice(in_future=True) as alice:
        expected["missed"] = on_call.miss_runs(alice)
        expected["account_token"] = Visitor(alice.ask("person", add="ana")["url"]).token
        expected["history"] = confirmed_history(alice)
        group.back_up()
    bobs_options = [f"--leader=127.0.0.1:{PORTS['alice']}", "--data-dir=bob", "--web=0", *group.options]
    with group.headless_alice(), group.member("bob", *bobs_options, in_future=True) as bob:
        on_call.write_privately(bob)
    return expected


def record_senders(site: Site, programs: Path) -> Json:
    group = Group(site, programs, LATEST_LEVEL)
    with group.alice() as alice:
        token = on_call.raise_alerts(alice)
        on_call.raise_alerts_of_named_senders(alice, token)
        expected = {"hook_token": token, "alerts": alice.ask("alerts")["alerts"], "history": confirmed_history(alice)}
        group.back_up()
    return expected


def record_restored(site: Site, programs: Path) -> Json:
    group = Group(site, programs, LATEST_LEVEL)
    with group.alice() as alice:
        expected = {"hook_token": on_call.raise_alerts(alice)}
        group.shell("backup", "backup.db")
        alice.ask("say", text="only the old group has this")
        confirmed_history(alice)
    Path("alice").rename("old")
    subprocess.run([group.node, "restore", "backup.db", "--data-dir=alice"], check=True, stdout=subprocess.DEVNULL)
    with group.member("alice", "--data-dir=alice", "--web=0", *group.options) as alice:
        takeover = [group.node, "takeover", "--control=alice.sock", "alice"]
        until(lambda: subprocess.run(takeover, check=False, capture_output=True).returncode == 0)
        until(lambda: alice.ask("leader")["lease"])
        alice.ask("say", text="only the restored group has this")
        return {**expected, "history": confirmed_history(alice), "alerts": alice.ask("alerts")["alerts"]}


def record_state(site: Site, programs: Path, level: int) -> Json:
    group = Group(site, programs, level)
    values = {"first": "only-in-the-snapshot", "last": "only-in-the-log"}
    if inherited := inherit("state", level):
        # The new snapshot has the earlier value of `last`, which must not pass for the one in the log.
        values = {key: f"{value}-again" for key, value in inherited["values"].items()}
    else:
        with group.alice(in_future=True):
            group.run_once("nightly", 3)
    address = f"127.0.0.1:{PORTS['alice']}"
    command = [str(programs / "kv"), "alice", "alice", address, "127.0.0.1:0", address]
    kv = Process(site, command, KV_KEEP_MIB="1")
    [(_, port)] = until(lambda: kv.find(r"^serving.*:(\d+)"))
    write(port, "first", values["first"])
    push_out(values["first"], partial(write, port, "filler"))
    write(port, "last", values["last"])
    # A backup ends at the last entry that the store knows to be confirmed, which it learns after the client does.
    until(lambda: has_row("SELECT 1 FROM log WHERE decided = last"))
    kv.kill()
    group.back_up("--from=alice")
    return {"values": values}


def write(port: str, key: str, value: str) -> None:
    with socket.create_connection(("127.0.0.1", int(port))) as client:
        client.sendall(f"set {key} {value}\n".encode())
        if (answer := client.makefile().readline()) != "ok\n":
            sys.exit(f"kv answered {answer!r}")


def push_out(text: str, append: Callable[[str], object]) -> None:
    """Appends filler until the log has lost every entry that contains the text."""
    while has_row("SELECT 1 FROM entries WHERE instr(entry, ?)", text.encode()):
        append("x" * 8000)
        # Retention looks at the log four times a second. Outpacing it would only make the file larger.
        time.sleep(0.03)


def has_row(query: str, *parameters: bytes) -> bool:
    with closing(sqlite3.connect("file:alice/history.db?mode=ro", uri=True)) as database:
        return bool(database.execute(query, parameters).fetchone())


def keep(expected: Json, folder: Path) -> None:
    """Copies the data directories out of the current directory, and checks that they say nothing of this machine."""
    for database in Path().glob("*/history.db"):
        if database.with_name("history.db-wal").exists():
            with closing(sqlite3.connect(database)) as connection:
                connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")
        shutil.copytree(database.parent, folder / database.parent, ignore=shutil.ignore_patterns(*TRANSIENT))
    (folder / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")
    for file in filter(Path.is_file, folder.rglob("*")):
        for trace in [Path.cwd().name, str(folder.parent), socket.gethostname()]:
            # Keys and hashes contain a shorter text by chance.
            if len(trace) > 3 and trace.encode() in file.read_bytes():
                sys.exit(f"{file} contains `{trace}`: delete the recording")


def main(programs: Path, folder: Path, names: list[str]) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    recordings: dict[str, Callable[[Site, Path], Json]] = {
        "chat": partial(record_chat, level=None),
        "keyspace": record_keyspace_snapshot,
        "saved": record_saved,
        "on-call": record_crew_on_call,
        "senders": record_senders,
        "restored": record_restored,
    }
    for level in [*PREDECESSORS, LATEST_LEVEL]:
        recordings[f"voters-{level}"] = partial(record_chat, level=level)
        recordings[f"state-{level}"] = partial(record_state, level=level)
    if unknown := set(names) - set(recordings):
        sys.exit(f"there is no recording {min(unknown)}: choose from {', '.join(recordings)}")
    for name in names or recordings:
        with Site() as site:
            os.chdir(site.home)
            keep(recordings[name](site, programs), folder / name)
            os.chdir(folder)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), sys.argv[3:])

"""What a team's users own, and a check for each kind. Ana and Ben have accounts, as has Eli until he leaves."""

import json
from base64 import b64decode
from collections import Counter
from collections.abc import Callable
from functools import partial

from recovery.machines import eventually
from team import Host, Team

from harness.launcher import Refused

# A page for a private message has no text.
PRIVATE = "(private)"


class Differs(Refused):
    """A check has found something else than users expect. The group may still be catching up."""


class Belongings:
    def __init__(self, team: Team) -> None:
        self.team = team
        self.keys: dict[str, str] = {}
        self.runs: list[str] = []
        self.chat: list[str] = []
        self.files: dict[str, str] = {}
        self.private: list[str] = []
        # Private messages that no backup has, but an old disk may bring back.
        self.may_return: list[str] = []
        self.pages = {"ana": Counter[str](), "eli": Counter[str]()}
        self.barred: list[str] = []
        host = team.machines[0]
        self.links = {name: host.ask("person", add=name)["token"] for name in ("ana", "ben", "eli")}
        self.hooks = {name: host.ask("hook", new=name)["token"] for name in ("monitor", "script")}
        self.guest_link = host.ask("web")["link"].split("#")[1]
        self.ended_links: list[str] = []
        self.ended_hooks: list[str] = []
        host.run("web", "close")

    def work(self, host: Host, label: str) -> None:
        """Adds something of each kind, and waits for the pages."""
        self.alert(host, label)
        host.ask("msg", to="ana", text=f"member {label}", keep=True)
        host.visit(self.links["ben"]).act("msg", to="ana", text=f"ben {label}", keep=True)
        self.private += [f"member {label}", f"ben {label}"]
        self.pages["ana"][PRIVATE] += 2
        self.say(host, label)
        if self.team.servers:
            for key in ("latest", label):
                eventually(f"{host.label} writes", partial(host.kv, "PUT", f"app/{key}", label))
                self.keys[f"app/{key}"] = label
            self.run_once(host, label)
            self.runs.append(label)
        self.team.write_private("notes", label)
        self.files[host.run("send", "notes").strip()] = label
        eventually(f"the pages of {label} arrive", self.check_pages)

    def alert(self, host: Host, label: str, paged_as: str | None = None) -> None:
        text = f"@ana @eli {label}"
        host.fetch(f"/hooks/{self.hooks['monitor']}", text)
        for name in self.pages.keys() & self.links.keys():
            self.pages[name][paged_as or text] += 1

    def say(self, host: Host, label: str) -> None:
        self.chat.append(f"chat {label}")
        host.run("say", self.chat[-1])

    def run_once(self, host: Host, key: str) -> None:
        job = ["sh", "-c", f"echo {key} >>runs.log"]
        self.team.run(host.program, "run", f"--once={key}", f"--control={host.control}", "--", *job)

    def dismiss_eli(self, host: Host) -> None:
        """Removes his account, and the hook whose URL he knows."""
        host.run("person", "remove", "eli")
        host.run("hook", "revoke", "script")
        self.ended_links.append(self.links.pop("eli"))
        self.ended_hooks.append(self.hooks.pop("script"))

    def check(self) -> None:
        """Checks everything at every member that is on."""
        checks = [self.check_chat, self.check_access, self.check_files, self.check_private]
        if self.team.servers:
            checks += [self.check_keys, self.check_runs]
        for host in self.team.running():
            for check in checks:
                eventually(f"{check.__name__} at {host.label}", partial(check, host))
        eventually("check_pages", self.check_pages)

    def check_keys(self, host: Host) -> bool:
        return same({row["Key"]: b64decode(row["Value"]).decode() for row in host.kv("GET", "app/?recurse")}, self.keys)

    def check_runs(self, host: Host) -> bool:
        same({row["key"]: row["code"] for row in host.ask("runs")["runs"]}, dict.fromkeys(self.runs, 0))
        for key in self.runs:
            self.run_once(host, key)
        return same([key for key in self.team.lines("runs.log") if key in self.runs], self.runs)

    def check_chat(self, host: Host) -> bool:
        texts = [row["text"] for row in host.ask("history", last=1000)["entries"] if row["index"]]
        return same(sorted(text for text in texts if text.startswith("chat ")), sorted(self.chat))

    def check_files(self, host: Host) -> bool:
        for file, content in self.files.items():
            with host.request(f"/files/{file}", token=self.links["ben"]) as answer:
                same(answer.read().decode(), content)
        return True

    def check_pages(self) -> bool:
        for name, pages in self.pages.items():
            found = Counter(json.loads(line).get("text", PRIVATE) for line in self.team.lines(f"pages-{name}.log"))
            if found != pages:
                raise Differs(f"{name} lacks {dict(pages - found)}, and got too many of {dict(found - pages)}")
        return True

    def check_private(self, host: Host) -> bool:
        """Reads Ana's stream as a new device does, until it has all her messages or falls idle."""
        found = []
        has_begun = False
        with host.request("/events", token=self.links["ana"]) as stream:
            for line in stream:
                event = json.loads(line.removeprefix(b"data:")) if line.startswith(b"data:") else {}
                if event.get("event") == "private" and event["text"] not in self.may_return:
                    found.append(event["text"])
                has_begun |= event.get("ref") == "status"
                if has_begun and (len(found) >= len(self.private) or line.startswith(b":")):
                    break
        return same(sorted(found), sorted(self.private))

    def check_access(self, host: Host) -> bool:
        for name, token in self.links.items():
            same(host.visit(token).act("whoami")["account"], name)
        for token in self.ended_links:
            denied("an ended link", partial(host.visit(token).act, "whoami"))
        for token in self.ended_hooks:
            denied("a revoked hook", partial(host.fetch, f"/hooks/{token}", "still here"))
        # A removal retires the first guest URL, so only the present one shows that it is still closed.
        for link in (self.guest_link, host.ask("web")["link"].split("#")[1]):
            denied("the closed guest URL", partial(host.visit(link).join, "stranger"))
        people = host.ask("person")
        same(people["closed"], True)
        same(sorted(row["name"] for row in people["people"]), sorted(self.links))
        return same(sorted(row["name"] for row in host.ask("status")["barred"]), sorted(self.barred))


def same(found: object, wanted: object) -> bool:
    if found != wanted:
        raise Differs(f"{found} instead of {wanted}")
    return True


def denied(what: str, attempt: Callable[[], object]) -> None:
    try:
        attempt()
    except Refused as refusal:
        if refusal.args[0] not in ("HTTP 401", "HTTP 404"):
            raise
    else:
        raise Differs(f"{what} works")

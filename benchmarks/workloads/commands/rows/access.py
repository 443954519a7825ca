"""The commands that decide who may take part."""

from harness.launcher import Event, Visitor

from ...chatter import Chatter
from ..row import Row, Way, given, has, lists, ways
from ..turn import Interface, Turn

ADD = '{"do":"person","add":"$fresh"}'
REMOVE = '{"do":"person","remove":"$fresh"}'
CONFIRM_ALL = '{"do":"person","confirm":"all"}'
OPEN = '{"do":"web","open":true}'
CLOSE = '{"do":"web","close":true}'


def signs_in(reply: Event, turn: Turn) -> bool:
    return bool(Visitor(reply["url"]).act("whoami")["account"] == turn.values["fresh"])


def admits_guests(reply: Event, _: Turn) -> bool:
    return bool(Visitor(reply["link"]).act("whoami")["kind"] == "newcomer")


def is_gone(_: Event, turn: Turn) -> bool:
    return all(person["name"] != turn.values["fresh"] for person in turn.subject.ask("person")["people"])


def find_door(turn: Turn) -> None:
    turn.values["door"] = turn.subject.door()


def admit_guest(turn: Turn) -> None:
    turn.subject.door().join(turn.values["fresh"])


def joins_and_leaves(guest: Visitor, turn: Turn) -> bool:
    has_joined = guest.act("whoami")["name"] == turn.values["fresh"]
    guest.act("leave")
    return bool(has_joined)


def ban_member(turn: Turn) -> None:
    """Bans an observer that has left. One serves all turns, because each newcomer would fetch the history."""
    subject = turn.subject
    if "observer" not in subject.known:
        options = ["--observer", "--voters=1", "--locks", "--secret-file=secret"]
        observer = Chatter(subject.site, "bob", subject.member, options=options)
        subject.known["observer"] = observer.last["ready"]["id"]
        observer.finish()
    turn.values["observer"] = subject.known["observer"]
    subject.ask("remove", name=subject.known["observer"])


def invite(request: str, words: str) -> dict[Interface, Way]:
    """Returns the ways of `invite`, whose subcommand has no --json."""
    return ways(request) | {Interface.SHELL: lambda turn: {"invitation": turn.shell(words).decode()}}


def is_invitation(reply: Event, _: Turn) -> bool:
    return bool(reply["invitation"].startswith("folkinvite1"))


ROWS = [
    Row("`person list`", ways('{"do":"person"}', "person"), lists("people", "accounts"), grows=True),
    Row("`person add`", ways(ADD, "person add $fresh"), signs_in, given(undo=REMOVE)),
    Row(
        "`person renew`",
        ways('{"do":"person","renew":"$fresh"}', "person renew $fresh"),
        signs_in,
        given(ADD, undo=REMOVE),
    ),
    Row("`person confirm`", ways('{"do":"person","confirm":"ana"}', "person confirm ana"), has(confirmed=["ana"])),
    Row("`person test`", ways('{"do":"person","test":"ana"}', "person test ana"), has(paged="ana")),
    Row("`person remove`", ways(REMOVE, "person remove $fresh"), is_gone, given(ADD)),
    Row("`web`", ways('{"do":"web"}', "web"), admits_guests),
    Row("`web close`", ways(CLOSE, "web close"), has(closed=True), given(undo=OPEN)),
    Row("`web open`", ways(OPEN, "web open"), has(closed=False), given(CLOSE)),
    Row(
        "`web new`",
        ways('{"do":"web","new":true}', "web new"),
        lists("accounts", "accounts"),
        given(undo=CONFIRM_ALL),
        grows=True,
    ),
    Row(
        "`join` of a guest",
        {Interface.HTTP: lambda turn: turn.values["door"].join(turn.values["fresh"])},
        joins_and_leaves,
        find_door,
    ),
    Row("`remove` of a guest", ways('{"do":"remove","name":"$fresh"}', "remove $fresh"), is_gone, admit_guest),
    Row(
        "`allow`",
        ways('{"do":"allow","id":"$observer"}', "allow $observer"),
        lambda _, turn: turn.subject.ask("status")["barred"] == [],
        ban_member,
    ),
    Row("`invite`", invite('{"do":"invite","reusable":true}', "invite"), is_invitation),
    Row("`invite --once`", invite('{"do":"invite","seconds":60}', "invite --once --for 1m"), is_invitation),
]

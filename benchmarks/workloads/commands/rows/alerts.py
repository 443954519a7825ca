"""The commands for alerts, and for the hooks that bring them."""

from harness.launcher import Event

from ..row import Row, given, has, lists, ways
from ..turn import Interface, Turn

NEW = '{"do":"hook","new":"$fresh"}'
REVOKE = '{"do":"hook","revoke":"$fresh"}'


def resolve_afterwards(turn: Turn) -> None:
    turn.callback(turn.subject.post_alert, turn.values["fresh"], "resolved")


def fire(turn: Turn) -> None:
    turn.subject.post_alert(turn.values["fresh"])
    resolve_afterwards(turn)
    turn.subject.until_confirmed()
    alerts = turn.subject.ask("alerts")["alerts"]
    [fired] = [alert for alert in alerts if turn.values["fresh"] in alert["headline"]]
    turn.values["posted"] = fired["message"]
    turn.values["alert"] = fired["id"]


def fire_and_take(turn: Turn) -> None:
    fire(turn)
    turn.subject.ask("alerts", take=turn.values["alert"])
    turn.subject.until_confirmed()


def has_taken(reply: Event, turn: Turn) -> bool:
    return bool(reply["taken"] == [turn.values["alert"]])


def is_listed(_: Event, turn: Turn) -> bool:
    return any(hook["name"] == turn.values["fresh"] for hook in turn.subject.ask("hook")["hooks"])


ROWS = [
    Row("`alerts`", ways('{"do":"alerts"}', "alerts"), lists("alerts", "alerts"), grows=True),
    Row("`alerts` of a quiet room", ways('{"do":"alerts","room":"quiet"}', "alerts --room quiet"), has(alerts=[])),
    Row("`alerts take`", ways('{"do":"alerts","take":"$alert"}', "alerts take $alert"), has(taken="$alert"), fire),
    Row(
        "`alerts give-back`",
        ways('{"do":"alerts","give_back":"$alert"}', "alerts give-back $alert"),
        has(given_back="$alert"),
        fire_and_take,
    ),
    Row("`alerts close`", ways('{"do":"alerts","close":"$alert"}', "alerts close $alert"), has(closed="$alert"), fire),
    Row("`ack`", ways('{"do":"ack"}', "ack"), has_taken, fire),
    Row("`ack MESSAGE`", ways('{"do":"ack","message":"$posted"}', "ack $posted"), has_taken, fire),
    Row(
        "`hook`, a post to it",
        {Interface.HTTP: lambda turn: turn.subject.post_alert(turn.values["fresh"])},
        lambda answer, _: answer.strip() == b"ok",
        resolve_afterwards,
    ),
    Row("`hook list`", ways('{"do":"hook"}', "hook"), lists("hooks", "hooks"), grows=True),
    Row("`hook new`", ways(NEW, "hook new $fresh"), is_listed, given(undo=REVOKE)),
    Row(
        "`hook move`",
        ways('{"do":"hook","move":"$fresh","room":"work"}', "hook move $fresh --room work"),
        has(name="$fresh", room="work"),
        given(NEW, undo=REVOKE),
    ),
    Row(
        "`hook confirm`",
        ways('{"do":"hook","confirm":"$fresh"}', "hook confirm $fresh"),
        is_listed,
        given(NEW, undo=REVOKE),
    ),
    Row(
        "`hook revoke`",
        ways(REVOKE, "hook revoke $fresh"),
        lambda reply, turn: not is_listed(reply, turn),
        given(NEW),
    ),
]

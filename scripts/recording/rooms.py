"""Fills a member's rooms for record_features.py: topics, reactions, edits and a hook."""

from typing import Any
from urllib.request import ProxyHandler, build_opener

from harness.launcher import Member

Json = Any


def fill(member: Member) -> Json:
    """Creates an open room, an archived one and a reopened one. Returns the member's own account of them."""
    for name in ["db", "archived", "reopened"]:
        member.ask("room", new=name, topic=f"all about {name}")
        member.ask("say", room=name, text=f"hello, {name}")
    member.ask("topic", room="db", text="Grüße from db2")
    for name in ["archived", "reopened"]:
        member.ask("room", archive=name)
    member.ask("room", reopen="reopened")
    return {"versions": edit_and_react(member), "room_hook": take_alert(member), "rooms": member.ask("room")["rooms"]}


def edit_and_react(member: Member) -> list[str]:
    """Returns the versions of a message with two edits and with reactions. Another is edited and then retracted."""
    versions = [member.ask("say", room="db", text="failover at one")["message"]]
    for command, emoji in [("react", "👍"), ("react", "🎉"), ("unreact", "🎉")]:
        member.ask(command, message=versions[0], **{"with": emoji})
    for text in ["failover at two", "failover at three"]:
        versions.append(member.ask("edit", message=versions[0], text=text)["message"])
    password = member.ask("say", room="db", text="hunter2")["message"]
    member.ask("edit", message=password, text="hunter2, I mean")
    member.ask("retract", message=password)
    return versions


def take_alert(member: Member) -> str:
    """Moves a hook from one room to another, and takes its alert there. Returns its token."""
    hook = member.ask("hook", new="disks", room="reopened")
    member.ask("hook", move="disks", room="db")
    build_opener(ProxyHandler({})).open(hook["url"], b"[FIRING] DiskFull").close()
    member.ask("ack", room="db")
    return str(hook["token"])

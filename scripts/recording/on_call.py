"""Gives a member what releases from 0.1.4 on keep for a crew on call, for record_features.py."""

import json
from typing import Any
from urllib.request import ProxyHandler, build_opener

from harness.launcher import Member, until
from recording.control import connect

Json = Any


def raise_alerts(member: Member) -> str:
    """Leaves the alerts Disk and Mail open, Backup taken, and Power resolved. Returns their hook's token."""
    hook = member.ask("hook", new="monitor")

    def post(body: str, query: str = "") -> None:
        build_opener(ProxyHandler({})).open(hook["url"] + query, body.encode()).close()

    post("Backup\n@ana, it has failed", "?key=backup&state=firing")
    member.ask("ack")
    post("[FIRING] Power")
    post("[RESOLVED] Power")
    group = [{"labels": {"alertname": name}, "annotations": {"summary": "@ana look"}} for name in ["Disk", "Mail"]]
    post(json.dumps({"version": "4", "status": "firing", "groupKey": "prod", "alerts": group}))
    until(lambda: len(member.ask("alerts")["alerts"]) == 3 and member.ask("status")["unconfirmed"] == 0)
    return str(hook["token"])


def raise_labelled_alerts(member: Member, token: str) -> None:
    """Leaves two alerts VolumeFull, one of them taken. From 0.1.5 on, their parts and starts are stored too."""
    alerts = []
    for claim in ["orders", "cache"]:
        labels = {"alertname": "VolumeFull", "claim": claim, "instance": "db1", "severity": "critical"}
        annotations = {"summary": "It is almost full."}
        alerts.append({"labels": labels, "annotations": annotations, "startsAt": "2020-01-01T00:00:00Z"})
    group = {"version": "4", "status": "firing", "groupKey": "volumes", "alerts": alerts}
    page = member.ask("web")["link"].split("#")[0]
    build_opener(ProxyHandler({})).open(f"{page}hooks/{token}?mention=ana", json.dumps(group).encode()).close()
    orders = next(alert for alert in member.ask("alerts")["alerts"] if "orders" in alert["headline"])
    member.ask("alerts", take=orders["id"])
    until(lambda: member.ask("status")["unconfirmed"] == 0)


def miss_runs(member: Member) -> Json:
    """Records two missed runs, whose keys stay free. Returns the member's own list of them."""
    with connect(member) as ask:
        for key in ["backup-1", "report-1"]:
            ask("once", key=key)
            ask("finish", withdraw=True, failed=f"{key} could not start")
    until(lambda: len(member.ask("runs")["missed"]) == 2)
    return member.ask("runs")["missed"]


def write_privately(sender: Member) -> None:
    """Has a member with a page write to the account ana and to the member alice, neither of whom reads it."""
    until(lambda: any(person["name"] == "ana" for person in sender.ask("person")["people"]))
    sender.ask("msg", to="ana", text="kept for ana", keep=True)
    until(lambda: sender.ask("msg", to="alice", text="unread by alice", key="f" * 32)["delivered"])


def raise_alerts_of_named_senders(member: Member, token: str) -> None:
    """Leaves HostDown taken, from an Alertmanager that gives its address, and a monitor API of Uptime Kuma open."""
    url = member.ask("web")["link"].split("#")[0] + f"hooks/{token}"
    alert = {"labels": {"alertname": "HostDown"}, "startsAt": "2020-01-01T00:00:00Z"}
    group = {"status": "firing", "groupKey": "hosts", "externalURL": "http://eu.example:9093", "alerts": [alert]}
    build_opener(ProxyHandler({})).open(url, json.dumps(group).encode()).close()
    host_down = next(alert for alert in member.ask("alerts")["alerts"] if alert["headline"] == "HostDown")
    member.ask("alerts", take=host_down["id"])
    monitor = {"text": "_Production_\nAPI\n[API] [🔴 Down] no answer", "attachments": []}
    build_opener(ProxyHandler({})).open(url, json.dumps(monitor).encode()).close()
    until(lambda: member.ask("status")["unconfirmed"] == 0)

"""The cells in which a procedure must not silence an alert. It calls Ben, whose pages no other check counts."""

import steps
from belongings import Belongings
from recovery.machines import eventually
from team import Host, Team

REPEAT = "--notify-repeat=10s"


def restore_of_a_taken_alert(team: Team, owned: Belongings) -> None:
    """The backup's acknowledgement must not cover the next outage, even at hosts that are younger than that."""
    alpha = team.servers[0]
    take_outage(team, owned, alpha)
    steps.back_up(team)
    post(alpha, owned, "resolved", "first outage")
    owned.dismiss_eli(alpha)
    for host in team.running():
        host.kill()
    steps.restore(team, owned)
    steps.review_access(team.servers[0], owned)
    post(team.servers[0], owned, "firing", "second outage")
    await_repeats(team, "second outage")
    for old in list(team.servers):
        steps.await_health(steps.replace(team, old, old.name))
    await_repeats(team, "second outage")
    end_outage(team, owned)


def removal_of_an_alerts_taker(team: Team, owned: Belongings) -> None:
    alpha = team.servers[0]
    take_outage(team, owned, team.laptop)
    steps.remove(alpha, "laptop", owned)
    team.laptop.await_exit(7)
    post(alpha, owned, "firing", "still down")
    await_repeats(team, "still down")
    end_outage(team, owned)


CELLS = [restore_of_a_taken_alert, removal_of_an_alerts_taker]


def take_outage(team: Team, owned: Belongings, taker: Host) -> None:
    """Leaves one alert, which this member has taken, and turns on repeated pages."""
    alpha = team.servers[0]
    for alert in alpha.ask("alerts")["alerts"]:
        alpha.run("alerts", "close", alert["id"])
    await_states(team)
    post(alpha, owned, "firing", "first outage")
    await_states(team, "open")
    taker.run("ack")
    await_states(team, "taken")
    team.options.append(REPEAT)
    steps.install(team.program, *team.servers)


def end_outage(team: Team, owned: Belongings) -> None:
    post(team.servers[0], owned, "resolved", "all is well")
    await_states(team)
    # The next day's checks expect each page once.
    team.options.remove(REPEAT)
    team.pass_night()


def post(host: Host, owned: Belongings, state: str, text: str) -> None:
    host.fetch(f"/hooks/{owned.hooks['monitor']}?key=db1&state={state}", f"@ben {text}")


def await_states(team: Team, *states: str) -> None:
    def agrees(host: Host) -> bool:
        return tuple(alert["state"] for alert in host.ask("alerts")["alerts"]) == states

    eventually(f"the alerts are {states}", lambda: all(map(agrees, team.running())))


def await_repeats(team: Team, text: str) -> None:
    """Waits for two more pages, since the first may be no repeat."""

    def count() -> int:
        return sum(text in line for line in team.lines("pages-ben.log"))

    before = count()
    eventually(f"Ben is paged twice for {text!r}", lambda: count() >= before + 2)

"""The procedures of docs/guide, as an operator carries them out."""

from belongings import Belongings, same
from recovery.machines import eventually
from team import Host, Team

from harness.launcher import Process, Refused


def finish_day(team: Team, owned: Belongings) -> None:
    owned.work(team.running()[0], "afternoon")
    owned.check()
    team.pass_night()


def back_up(team: Team) -> None:
    team.machines[0].run("backup", "backup.db")
    team.run(team.program, "restore", "backup.db", "--check")


def restore(team: Team, owned: Belongings) -> None:
    """backup.md, "Restoring". A server that is still on is left alone."""
    first, *others = [team.successor(old, old.name) for old in team.servers if not old.is_on]
    team.run(team.program, "restore", "backup.db", f"--data-dir={first.label}")
    first.serve("first.secret", *team.servers)
    eventually("the restored member answers", lambda: first.ask("status"))
    for server in others:
        server.serve("first.secret", *team.servers)
    take_over([first, *others])
    owned.private.clear()


def review_access(host: Host, owned: Belongings) -> None:
    """backup.md, "What goes back in time", for a backup from before Eli left."""
    host.await_finding("restored_hooks")
    host.run("hook", "confirm", "monitor")
    host.run("hook", "revoke", "script")
    host.await_finding("lapsed_accounts")
    host.run("person", "remove", "eli")
    owned.ended_links += owned.links.values()
    owned.links = {name: host.ask("person", renew=name)["token"] for name in owned.links}


def take_over(servers: list[Host]) -> None:
    """outage.md, "Most hosts are lost"."""

    def attempt() -> bool:
        views = {server: server.ask("status") for server in servers}
        for server, view in views.items():
            if view["leader"] == view["id"] and not view["quorum"]:
                server.ask("takeover", lost=view["missing"])
        return all(view["quorum"] for view in views.values())

    eventually("the servers meet", lambda: all(server.ask("status")["members"] >= len(servers) for server in servers))
    eventually("the takeover brings a quorum", attempt)
    for server in servers:
        server.await_ready()


def rotate(team: Team, *, confirms: bool = True) -> None:
    """security.md, "Rotating the secret", at the servers that are on."""
    servers = [server for server in team.servers if server.is_on]
    first = servers[0]

    def await_secrets(*ids: str) -> None:
        wanted = [list(ids)] * len(servers)
        eventually(
            f"all have the secrets {ids}",
            lambda: [[row["id"] for row in server.ask("status")["secrets"]] for server in servers] == wanted,
        )

    old = team.run(team.program, "secret", "id", first.secret).strip()
    new = team.run(team.program, "secret", "add", first.secret).strip()
    for server in servers[1:]:
        server.take_secret(first.secret)
    await_secrets(old, new)
    for server in servers:
        team.run(team.program, "secret", "promote", server.secret)
    await_secrets(new, old)
    if confirms:
        first.run("web", "close")
        first.run("person", "confirm", "--all")
    for server in servers:
        team.run(team.program, "secret", "drop", server.secret, old)
    await_secrets(new)


def check_first_secret_is_refused(team: Team) -> None:
    options = ["--name=stranger", f"--group={team.group}", "--secret-file=first.secret", "--port=0", "--control=none"]
    seeds = [f"--leader=127.0.0.1:{host.port}" for host in team.running()]
    stranger = Process(team, [team.program, *options, *seeds])
    same(stranger.finish(), 4)
    eventually("the refusal names the secret", lambda: stranger.find("(secret)"))


def remove(host: Host, name: str, owned: Belongings) -> None:
    host.run("remove", name)
    owned.barred.append(name)


def replace(team: Team, old: Host, name: str) -> Host:
    """services.md, "Replacing voters", up to the removal of the old host."""
    old.stop()
    new = team.successor(old, name)
    new.serve(old.secret, *team.servers)
    new.await_ready()
    return new


def shrink_to(last: Host) -> None:
    """services.md, "Changing the number of voters", up to where the spares may be switched off."""
    last.run("step-down", last.name)
    last.run("voters", "1")
    eventually(f"only {last.label} votes", lambda: f"(fixed at 1): {last.name}\n" in last.run("status"))

    def files_are_safe() -> bool:
        report = last.ask("doctor")
        return not any("file" in row["kind"] for row in report["findings"] + report["elsewhere"])

    eventually("doctor reports nothing about files", files_are_safe)


def await_health(host: Host) -> None:
    def passes() -> bool:
        try:
            return bool(host.run("doctor", "--cluster"))
        except AssertionError as failure:
            raise Refused(failure) from failure

    eventually(f"doctor passes at {host.label}", passes)


def install(program: str, *hosts: Host) -> None:
    """upgrading.md, "Upgrade one member at a time"."""
    for host in hosts:
        host.stop()
        host.program = program
        host.resume()


def rejoin(team: Team) -> None:
    """The laptop opens as usual, finds nobody, and follows by a new invitation."""
    team.laptop.start()
    eventually("the laptop is alone", lambda: not team.laptop.ask("status")["quorum"])
    team.laptop.stop()
    team.laptop.accept_invitation(team.servers[0], "--rejoin")

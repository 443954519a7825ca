"""The cells for a group with --voters. A cell begins after some work, and passes a night."""

from functools import partial

import steps
from belongings import Belongings
from recovery.machines import eventually
from team import Host, Team

LAPSED = "You were called in the chat, but your sign-in link has ended: ask a member to confirm or renew it."


def restore_absent_laptop(team: Team, owned: Belongings) -> None:
    outlive_backup(team, owned)
    for host in team.running():
        host.kill()
    steps.restore(team, owned)
    steps.review_access(team.servers[0], owned)
    steps.finish_day(team, owned)
    steps.rejoin(team)


def restore_forgot_to_stop_a_server(team: Team, owned: Belongings) -> None:
    alpha, beta, gamma = team.servers
    outlive_backup(team, owned)
    for host in (team.laptop, alpha, beta):
        host.kill()
    steps.restore(team, owned)
    steps.review_access(team.servers[0], owned)
    owned.work(team.servers[0], "beside-the-old")
    team.servers[0].await_finding("foreign_members")
    gamma.await_finding("second_group")
    steps.replace(team, gamma, "gamma")
    team.pass_night()


def takeover_absent_laptop(team: Team, owned: Belongings) -> None:
    lose_majority(team, owned)
    team.pass_night()
    team.laptop.resume()
    owned.chat.append("chat doomed")


def takeover_forgot_to_empty_old_hosts(team: Team, owned: Belongings) -> None:
    _, beta, gamma = team.servers
    lose_majority(team, owned)
    beta.start()
    gamma.start()
    owned.chat.append("chat doomed")
    owned.check()
    team.pass_night()


def takeover_forgot_to_repeat_removals(team: Team, owned: Belongings) -> None:
    """Only the lost hosts know of the removals, which must hold again once one of them returns."""
    alpha, beta, _ = team.servers
    alpha.stop()
    owned.dismiss_eli(beta)
    eventually("the others lead", partial(beta.kv, "GET", "app/latest"))
    steps.remove(beta, "laptop", owned)
    team.laptop.await_exit(7)
    go_on_from_alpha(team)
    team.pass_night()
    beta.resume()
    owned.check()
    team.laptop.start()
    team.laptop.await_exit(7)


def rotation_absent_server_and_laptop(team: Team, owned: Belongings) -> None:
    alpha, _, gamma = team.servers
    team.laptop.stop()
    gamma.stop()
    owned.dismiss_eli(alpha)
    steps.rotate(team)
    alpha.run("web", "new")
    alpha.run("person", "confirm", "--all")
    steps.finish_day(team, owned)
    gamma.take_secret(alpha.secret)
    gamma.resume()
    steps.rejoin(team)
    steps.check_first_secret_is_refused(team)


def rotation_forgot_to_confirm_accounts(team: Team, owned: Belongings) -> None:
    alpha = team.servers[0]
    team.laptop.stop()
    owned.dismiss_eli(alpha)
    steps.rotate(team, confirms=False)
    steps.rejoin(team)
    owned.alert(alpha, "lapsed", paged_as=LAPSED)
    eventually("the lapsed account is paged", owned.check_pages)
    team.pass_night()
    alpha.await_finding("lapsed_accounts")
    alpha.run("person", "confirm", "--all")
    steps.check_first_secret_is_refused(team)


def removal_absent_server(team: Team, owned: Belongings) -> None:
    alpha, _, gamma = team.servers
    gamma.stop()
    steps.remove(alpha, "laptop", owned)
    team.laptop.await_exit(7)
    owned.dismiss_eli(alpha)
    steps.rotate(team)
    owned.work(alpha, "without-gamma")
    # Within the hour, a pager that has missed the removal could still page Eli.
    gamma.take_secret(alpha.secret)
    gamma.resume()
    steps.finish_day(team, owned)
    steps.check_first_secret_is_refused(team)


def removal_forgot_to_rotate(team: Team, owned: Belongings) -> None:
    alpha = team.servers[0]
    team.laptop.stop()
    steps.remove(alpha, "laptop", owned)
    owned.dismiss_eli(alpha)
    steps.finish_day(team, owned)
    team.laptop.start()
    team.laptop.await_exit(7)
    steps.rotate(team)
    steps.check_first_secret_is_refused(team)


def replacement_absent_laptop(team: Team, owned: Belongings) -> None:
    team.laptop.stop()
    owned.dismiss_eli(team.servers[0])
    owned.work(team.servers[0], "on-old-disks")
    for old in list(team.servers):
        steps.await_health(steps.replace(team, old, old.name))
    steps.finish_day(team, owned)
    team.laptop.resume()


def replacement_forgot_to_remove_old_host(team: Team, owned: Belongings) -> None:
    alpha = team.servers[0]
    delta = steps.replace(team, alpha, "delta")
    owned.dismiss_eli(delta)
    steps.finish_day(team, owned)
    alpha.resume()
    owned.check()
    alpha.stop()
    steps.remove(delta, "alpha", owned)
    steps.await_health(delta)


def shrinking_from_five_voters_to_one(team: Team, owned: Belongings) -> None:
    """The voter that stays is younger than all files and private messages, and the spares go at the same moment."""
    team.laptop.stop()
    for server in team.servers[1:]:
        owned.work(server, f"at-{server.name}")
    for name in ("delta", "epsilon"):
        new = Host(team, name, team.program)
        team.servers.append(new)
        new.serve("first.secret", *team.servers)
        new.await_ready()
    *spares, last = team.servers
    last.run("voters", "5")
    steps.shrink_to(last)
    for spare in spares:
        spare.terminate()
    for spare in spares:
        spare.await_exit(0)
    owned.check()
    for spare in spares:
        steps.remove(last, spare.name, owned)
    team.pass_night()


def upgrade_absent_laptop(team: Team, owned: Belongings) -> None:
    team.laptop.stop()
    steps.install(team.program, *team.servers)
    owned.dismiss_eli(team.servers[0])
    steps.finish_day(team, owned)
    team.laptop.resume()
    owned.check()
    steps.install(team.program, team.laptop)


def upgrade_forgot_a_server(team: Team, owned: Belongings) -> None:
    alpha, beta, _ = team.servers
    steps.install(team.program, alpha, beta, team.laptop)
    owned.dismiss_eli(alpha)
    steps.finish_day(team, owned)
    alpha.await_finding("mixed_versions")


def rollback_absent_laptop(team: Team, owned: Belongings) -> None:
    team.laptop.stop()
    owned.dismiss_eli(team.servers[0])
    steps.install(team.old, *team.servers)
    steps.finish_day(team, owned)
    team.laptop.resume()


def rollback_forgot_to_drop_an_option(team: Team, owned: Belongings) -> None:
    alpha, beta, gamma = team.servers
    steps.install(team.old, team.laptop, alpha, beta)
    gamma.stop()
    gamma.program = team.old
    gamma.start("--option-of-a-later-release")
    gamma.await_exit(2)
    owned.dismiss_eli(alpha)
    steps.finish_day(team, owned)
    gamma.resume()


def rollback_after_rotation(team: Team, owned: Belongings) -> None:
    team.laptop.stop()
    owned.dismiss_eli(team.servers[0])
    steps.rotate(team)
    owned.check()
    steps.install(team.old, *team.servers)
    owned.check()
    steps.finish_day(team, owned)
    steps.install(team.program, *team.servers)


def rollback_after_restore(team: Team, owned: Belongings) -> None:
    outlive_backup(team, owned)
    for host in team.running():
        host.kill()
    steps.restore(team, owned)
    steps.review_access(team.servers[0], owned)
    steps.install(team.old, *team.servers)
    steps.finish_day(team, owned)
    steps.rejoin(team)


CELLS = [
    restore_absent_laptop,
    restore_forgot_to_stop_a_server,
    takeover_absent_laptop,
    takeover_forgot_to_empty_old_hosts,
    takeover_forgot_to_repeat_removals,
    rotation_absent_server_and_laptop,
    rotation_forgot_to_confirm_accounts,
    removal_absent_server,
    removal_forgot_to_rotate,
    replacement_absent_laptop,
    replacement_forgot_to_remove_old_host,
    shrinking_from_five_voters_to_one,
    upgrade_absent_laptop,
    upgrade_forgot_a_server,
    rollback_absent_laptop,
    rollback_forgot_to_drop_an_option,
    rollback_after_rotation,
    rollback_after_restore,
]


def write_doomed(team: Team, owned: Belongings, host: Host) -> None:
    """Does work that the procedure gives up, and waits until the laptop has it."""
    host.run("say", "chat doomed")
    for key in ("latest", "doomed"):
        eventually("the old group writes", partial(host.kv, "PUT", f"app/{key}", "doomed"))
    owned.run_once(host, "doomed")
    eventually("the laptop has the writes", lambda: team.laptop.kv("GET", "app/doomed"))


def outlive_backup(team: Team, owned: Belongings) -> None:
    steps.back_up(team)
    owned.dismiss_eli(team.servers[0])
    write_doomed(team, owned, team.servers[0])


def lose_majority(team: Team, owned: Belongings) -> None:
    """Only alpha survives, and it has missed the last writes. The group works on after the takeover."""
    alpha, beta, _ = team.servers
    alpha.stop()
    write_doomed(team, owned, beta)
    go_on_from_alpha(team)
    owned.dismiss_eli(alpha)
    owned.work(alpha, "afternoon")


def go_on_from_alpha(team: Team) -> None:
    alpha, beta, gamma = team.servers
    for host in team.running():
        host.kill()
    alpha.start()
    for new in (team.successor(beta, "delta"), team.successor(gamma, "epsilon")):
        new.serve(alpha.secret, *team.servers)
    steps.take_over(team.servers)

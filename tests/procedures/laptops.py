"""The cells for a saved group without --voters, which has neither keys nor runs."""

import steps
from belongings import Belongings
from team import Host, Team


def saved_restore_absent_laptop(team: Team, owned: Belongings) -> None:
    kim, _, mia = team.machines
    steps.back_up(team)
    # Mia's disk survives, and knows nothing of Eli's removal.
    mia.kill()
    owned.dismiss_eli(kim)
    for laptop in team.running():
        laptop.kill()
    restored = Host(team, "kim", team.program)
    team.run(team.program, "restore", "backup.db", f"--data-dir={restored.label}")
    restored.open("--new-secret")
    steps.take_over([restored])
    Host(team, "lou", team.program).accept_invitation(restored)
    steps.review_access(restored, owned)
    owned.may_return += owned.private
    owned.private.clear()
    steps.finish_day(team, owned)
    mia.accept_invitation(restored, "--rejoin")
    steps.check_first_secret_is_refused(team)


def saved_rotation_absent_laptop(team: Team, owned: Belongings) -> None:
    kim, lou, mia = team.machines
    mia.stop()
    owned.dismiss_eli(kim)
    change_secret(kim, lou)
    steps.finish_day(team, owned)
    mia.accept_invitation(lou, "--rejoin")
    steps.check_first_secret_is_refused(team)


def saved_removal_forgot_to_change_secret(team: Team, owned: Belongings) -> None:
    kim, lou, mia = team.machines
    # The last to leave keeps the only vote.
    for laptop in (lou, kim, mia):
        laptop.stop()
    kim.open()
    kim.run("remove", "mia", "--lost")
    owned.barred.append("mia")
    owned.dismiss_eli(kim)
    steps.finish_day(team, owned)
    lou.resume()
    mia.start()
    mia.await_exit(7)
    owned.check()
    change_secret(kim, lou)
    steps.check_first_secret_is_refused(team)


CELLS = [saved_restore_absent_laptop, saved_rotation_absent_laptop, saved_removal_forgot_to_change_secret]


def change_secret(first: Host, second: Host) -> None:
    """laptops.md, "Change the secret"."""
    first.stop()
    first.open("--new-secret")
    second.stop()
    second.accept_invitation(first, "--rejoin")
    second.await_ready()
    first.run("person", "confirm", "--all")

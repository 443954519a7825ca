"""Short stories with a real Alertmanager. Each waits for the posts that it is about, so timing does not change it."""

from collections.abc import Callable

from crew import eventually
from judge import Judge
from monitoring import BY_NAME, TWO_BY_NAME, Alert, Receiver
from relay import Post

# One group for the receivers that group by name. Alertmanager sorts them in this order before it truncates a post.
FIRST = Alert("Down", "db1", "a")
SECOND = Alert("Down", "db1", "b")
THIRD = Alert("Down", "db10", "c")


def expired_alerts_open_again_when_they_return(judge: Judge) -> None:
    judge.prometheus.fire(FIRST, SECOND)
    judge.expect_right_lists()
    judge.prometheus.disconnect(FIRST, SECOND)
    judge.expect_right_lists()
    judge.prometheus.reconnect()
    judge.expect_right_lists()


def an_expired_alert_returns_while_a_member_is_down(judge: Judge) -> None:
    judge.prometheus.fire(FIRST, SECOND)
    judge.expect_right_lists()
    judge.prometheus.disconnect(FIRST)
    judge.expect_right_lists()

    victim = judge.crew.hosts[0]
    victim.run.kill()
    judge.prometheus.reconnect()
    expect_post(judge, BY_NAME, lambda post: post.firing == {FIRST, SECOND})
    victim.start()
    judge.expect_right_lists()


def a_truncated_resolution_leaves_the_omitted_alert_open(judge: Judge) -> None:
    judge.prometheus.fire(THIRD)
    expect_post(judge, TWO_BY_NAME, lambda post: post.firing == {THIRD})
    judge.prometheus.fire(FIRST, SECOND)
    expect_post(judge, TWO_BY_NAME, lambda post: post.firing == {FIRST, SECOND} and post.is_truncated)
    expect_listed(judge, TWO_BY_NAME, FIRST, SECOND, THIRD)

    judge.prometheus.resolve(FIRST, SECOND)
    expect_post(judge, TWO_BY_NAME, lambda post: post.resolved == {FIRST, SECOND} and post.is_truncated)
    expect_listed(judge, TWO_BY_NAME, THIRD)
    judge.expect_right_lists()

    judge.prometheus.resolve(THIRD)
    expect_listed(judge, TWO_BY_NAME)


def alerts_outlast_restarts_of_alertmanager(judge: Judge) -> None:
    judge.prometheus.fire(FIRST, SECOND)
    judge.expect_right_lists()

    # The killed Alertmanager posts the first alert that it hears of as if it were the whole group.
    judge.alertmanager.kill()
    judge.prometheus.disconnect(SECOND)
    judge.alertmanager.start()
    expect_listed(judge, BY_NAME, FIRST)
    judge.prometheus.reconnect()
    expect_listed(judge, BY_NAME, FIRST, SECOND)

    # After an orderly stop, it remembers its posts, and so has a reason to post a resolution that it hears of.
    judge.alertmanager.stop()
    judge.prometheus.resolve(FIRST)
    judge.alertmanager.start()
    expect_listed(judge, BY_NAME, SECOND)
    judge.expect_right_lists()


def an_alert_that_a_restart_has_omitted_opens_when_a_post_names_it(judge: Judge) -> None:
    """Shows the exception to the judge's rule: the last post that named the third alert said that it fires."""
    judge.prometheus.fire(FIRST, THIRD)
    expect_listed(judge, TWO_BY_NAME, FIRST, THIRD)

    judge.alertmanager.kill()
    judge.prometheus.disconnect(THIRD)
    judge.prometheus.fire(SECOND)
    judge.alertmanager.start()
    expect_listed(judge, TWO_BY_NAME, FIRST, SECOND)
    judge.prometheus.reconnect()
    expect_post(judge, TWO_BY_NAME, lambda post: post.firing == {FIRST, SECOND} and post.is_truncated)
    judge.expect_right_lists()

    # A resolved alert keeps its place in one post. The next change is the first to leave room for the third.
    judge.prometheus.resolve(FIRST)
    expect_listed(judge, TWO_BY_NAME, SECOND)
    judge.prometheus.resolve(SECOND)
    expect_listed(judge, TWO_BY_NAME, THIRD)


STORIES = [
    expired_alerts_open_again_when_they_return,
    an_expired_alert_returns_while_a_member_is_down,
    a_truncated_resolution_leaves_the_omitted_alert_open,
    alerts_outlast_restarts_of_alertmanager,
    an_alert_that_a_restart_has_omitted_opens_when_a_post_names_it,
]


def expect_post(judge: Judge, receiver: Receiver, is_meant: Callable[[Post], bool]) -> None:
    """Waits until the last post that a member has accepted from a receiver is the one that the story needs."""

    def has_arrived() -> bool:
        accepted = [post for post in judge.posts_of(receiver) if post.is_accepted]
        return bool(accepted) and is_meant(accepted[-1])

    eventually(f"{receiver.name} makes the expected post", has_arrived)


def expect_listed(judge: Judge, receiver: Receiver, *alerts: Alert) -> None:
    """Waits until every member lists exactly these alerts for a hook."""
    wanted = sorted(alert.headline() for alert in alerts)

    def all_agree() -> bool:
        for host in judge.crew.hosts:
            listed = [alert["headline"] for alert in host.alerts() if alert["hook"] == receiver.name]
            if sorted(listed) != wanted:
                return False
        return True

    eventually(f"all members list {wanted} for {receiver.name}", all_agree)

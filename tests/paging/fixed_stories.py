"""Short stories with a real Alertmanager. Each waits for the posts that it is about, so timing does not change it."""

from collections.abc import Callable
from datetime import timedelta

from crew import eventually
from judge import Judge
from monitoring import BY_NAME, TWO_BY_NAME, TWO_ROUTES, Alert, Receiver
from relay import Post, Stall

# One group for the receivers that group by name. Alertmanager sorts them in this order before it truncates a post.
FIRST = Alert("Down", "db1", "a", "eu")
SECOND = Alert("Down", "db1", "b", "eu")
THIRD = Alert("Down", "db10", "c", "eu")
# Only its cluster tells it from the first.
ABROAD = Alert("Down", "db1", "a", "us")
# At this speed of the clock, outages that different posts report begin minutes apart.
FAST = 1000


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
    # Only one replica has the first. If two resolved it around a flush, it would keep its place in a second post.
    judge.prometheus.fire(FIRST, replicas=[0])
    judge.prometheus.fire(THIRD)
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
    judge.prometheus.resolve(FIRST, replicas=[0])
    expect_listed(judge, TWO_BY_NAME, SECOND)
    judge.prometheus.resolve(SECOND)
    expect_listed(judge, TWO_BY_NAME, THIRD)


def two_clusters_share_a_hook_and_a_group_key(judge: Judge) -> None:
    second = judge.add_cluster()
    judge.prometheus.fire(FIRST)
    expect_listed(judge, BY_NAME, FIRST)
    second.prometheus.fire(ABROAD)
    expect_listed(judge, BY_NAME, FIRST, ABROAD)
    assert len({post.group for post in judge.posts_of(BY_NAME)}) == 1

    judge.prometheus.resolve(FIRST)
    expect_listed(judge, BY_NAME, ABROAD)
    judge.expect_right_lists()


def an_outage_ends_with_the_start_of_the_other_prometheus(judge: Judge) -> None:
    earlier = judge.clock.now() - timedelta(minutes=5)
    judge.prometheus.fire(FIRST, replicas=[0])
    expect_listed(judge, BY_NAME, FIRST)

    # The other replica has noticed the outage long ago. Alertmanager prefers its start, but posts no change.
    judge.prometheus.firing_since[1][FIRST] = earlier
    judge.prometheus.report(1, [FIRST])
    judge.prometheus.resolve(FIRST)
    expect_listed(judge, BY_NAME)
    expect_several_starts(judge, BY_NAME, FIRST)
    judge.expect_right_lists()


def an_alert_that_flaps_between_two_flushes_still_ends(judge: Judge) -> None:
    judge.clock.speed = FAST
    judge.prometheus.fire(FIRST)
    expect_listed(judge, BY_NAME, FIRST)
    judge.prometheus.resolve(FIRST)
    judge.prometheus.fire(FIRST)
    judge.prometheus.resolve(FIRST)
    expect_listed(judge, BY_NAME)
    expect_several_starts(judge, BY_NAME, FIRST)
    judge.expect_right_lists()


def a_stalled_replica_does_not_end_the_next_outage(judge: Judge) -> None:
    judge.clock.speed = FAST
    replica = judge.first.add_replica()
    judge.prometheus.fire(FIRST)

    def answers_to_replica() -> int:
        return sum(post.sender == replica.name and post.is_accepted for post in judge.posts_of(BY_NAME))

    eventually("the replica has posted to all", lambda: answers_to_replica() >= len(judge.crew.hosts))
    stall = Stall()
    judge.relay.stall(replica.name, stall)
    judge.prometheus.resolve(FIRST)
    expect_listed(judge, BY_NAME)
    eventually("the replica posts the resolution", lambda: any(post.receiver == BY_NAME.name for post in stall.held))

    # A living replica would repair the list with its next post. The late one also lacks the second alert.
    replica.kill()
    judge.prometheus.fire(FIRST, SECOND)
    expect_listed(judge, BY_NAME, FIRST, SECOND)
    stall.is_over.set()
    eventually("the late posts are accepted", lambda: all(post.is_accepted for post in stall.held))
    judge.expect_right_lists(1)
    expect_listed(judge, BY_NAME, FIRST, SECOND)


def an_alert_on_two_routes_to_one_hook_is_listed_for_each(judge: Judge) -> None:
    # The two alerts share a group on one route, but not on the other.
    judge.prometheus.fire(FIRST, THIRD)
    expect_listed(judge, TWO_ROUTES, FIRST, FIRST, THIRD, THIRD)
    judge.prometheus.resolve(FIRST)
    expect_listed(judge, TWO_ROUTES, THIRD, THIRD)
    judge.expect_right_lists()


def a_resolution_on_an_edited_route_ends_the_alert_on_the_old_one(judge: Judge) -> None:
    judge.prometheus.fire(FIRST, SECOND)
    expect_listed(judge, BY_NAME, FIRST, SECOND)
    judge.alertmanager.edit_routes({BY_NAME: ("namespace",)})
    expect_listed(judge, BY_NAME, FIRST, FIRST, SECOND, SECOND)
    judge.prometheus.resolve(FIRST)
    expect_listed(judge, BY_NAME, SECOND, SECOND)
    judge.expect_right_lists()


STORIES = [
    expired_alerts_open_again_when_they_return,
    an_expired_alert_returns_while_a_member_is_down,
    a_truncated_resolution_leaves_the_omitted_alert_open,
    alerts_outlast_restarts_of_alertmanager,
    an_alert_that_a_restart_has_omitted_opens_when_a_post_names_it,
    a_stalled_replica_does_not_end_the_next_outage,
    two_clusters_share_a_hook_and_a_group_key,
    an_outage_ends_with_the_start_of_the_other_prometheus,
    an_alert_that_flaps_between_two_flushes_still_ends,
    an_alert_on_two_routes_to_one_hook_is_listed_for_each,
    a_resolution_on_an_edited_route_ends_the_alert_on_the_old_one,
]


def expect_post(judge: Judge, receiver: Receiver, is_meant: Callable[[Post], bool]) -> None:
    """Waits until the last post that a member has accepted from a receiver is the one that the story needs."""

    def has_arrived() -> bool:
        accepted = [post for post in judge.posts_of(receiver) if post.is_accepted]
        return bool(accepted) and is_meant(accepted[-1])

    eventually(f"{receiver.name} makes the expected post", has_arrived)


def expect_several_starts(judge: Judge, receiver: Receiver, alert: Alert) -> None:
    """Checks that Alertmanager has really changed the start of an alert, which is what the story is about."""
    starts = {post.starts[alert] for post in judge.posts_of(receiver) if alert in post.starts}
    assert len(starts) > 1, f"all posts give the start {starts}"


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

"""What the client last knew about the leader, the quorum and the members, so that it can say what a restart has hidden.

The view begins with the member's status at `attach`, and follows the events from then on. Its `compare` methods take
the answers of a member, and return the events that lead from the view to those answers.
"""

from dataclasses import dataclass

from ._lines import Event

# The kinds of event that change the view.
VIEW_EVENTS = ("leader", "quorum", "joined", "left", "renamed")

# The fields that the reply to `leader` shares with the event.
LEADER_FIELDS = ("id", "name", "epoch", "me", "reason", "since")

# The `detail` of a `left` event that the client makes. No command tells whether a former member has left or failed.
UNSEEN_DEPARTURE = "it went while this member was restarting"


@dataclass(frozen=True)
class Term:
    """One leader's time in office. Both fields are None during an election."""

    leader: str | None
    epoch: int | None


@dataclass(frozen=True)
class Quorum:
    """Whether there is a quorum, and otherwise the names of the voters that it lacks."""

    is_held: bool
    missing: frozenset[str]


class View:
    """The leader, the quorum and the members of a group, as far as the client has learnt of them."""

    def __init__(self, status: Event) -> None:
        # None stands for doubt, which any answer differs from. The status lacks the epoch in which the leader began.
        self._term: Term | None = None
        self._quorum = quorum_of(quorum_event(status))
        # The members' names by their ids. The users of gateways are absent until a leader has listed them.
        self._names = peers_in_reach(status)

    def note(self, event: Event) -> None:
        """Takes an event of any kind."""
        match event["event"]:
            case "leader":
                self._term = term_of(event)
            case "quorum":
                self._quorum = quorum_of(event)
            case "joined":
                self._names[event["id"]] = event["name"]
            case "renamed":
                self._names[event["id"]] = event["to"]
            case "left":
                self._names.pop(event["id"], None)

    def note_asked_leader(self, reply: Event) -> None:
        """Takes the reply to the program's own `leader` command.

        If it differs from the events, the program may believe either. So the next comparison must name the leader.
        """
        if term_of(reply) != self._term:
            self._term = None

    def news_in(self, event: Event) -> Event | None:
        """Returns a restarted member's event as it follows from this view, or None if it changes nothing.

        That member does not know what the program has heard. For example, it announces everybody whom it meets again.
        """
        match event["event"]:
            case "leader" if term_of(event) == self._term:
                return None
            case "quorum" if quorum_of(event) == self._quorum:
                return None
            case "joined" if event["id"] in self._names:
                return None
            case "left" | "renamed" if event["id"] not in self._names:
                # The program has yet to hear of this member. If it stays, it joins with the leader's list.
                return None
            case "left":
                return {**event, "name": self._names[event["id"]]}
            case "renamed":
                known_name = self._names[event["id"]]
                return None if event["to"] == known_name else {**event, "from": known_name}
        return event

    def compare_quorum(self, status: Event) -> list[Event]:
        """Returns a `quorum` event if the reply to `status` differs from the view."""
        event = quorum_event(status)
        return [event] if self.news_in(event) else []

    def compare_leader(self, reply: Event, status: Event) -> list[Event]:
        """Returns a `leader` event if the reply to `leader` differs from the view."""
        event = {"event": "leader", "at": reply["at"]} | {field: reply[field] for field in LEADER_FIELDS}
        if reply["id"] is None:
            # Unlike the reply, the event has an epoch even during an election.
            event["epoch"] = status["epoch"]
        return [event] if self.news_in(event) else []

    def compare_members(self, reply: Event) -> list[Event]:
        """Returns the events that lead to the reply to `members`, in the order in which a member reports them."""
        listed = {member["id"]: member for member in reply["members"]}
        left: list[Event] = []
        renamed: list[Event] = []
        for member_id, name in self._names.items():
            if member_id not in listed:
                departure = {"name": name, "reason": "left", "detail": UNSEEN_DEPARTURE}
                left.append({"event": "left", "at": reply["at"], "id": member_id, **departure})
            elif listed[member_id]["name"] != name:
                change = {"from": name, "to": listed[member_id]["name"]}
                renamed.append({"event": "renamed", "at": reply["at"], "id": member_id, **change})
        joined: list[Event] = []
        taken_names = set(self._names.values())
        for member_id, member in listed.items():
            if member_id not in self._names:
                arrival = {field: member[field] for field in ("id", "name", "address", "via")}
                # The list does not say who held a name before, so only the view can tell.
                is_known = member["name"] not in taken_names
                joined.append({"event": "joined", "at": reply["at"], **arrival, "known": is_known})
        return left + renamed + joined


def peers_in_reach(status: Event) -> dict[str, str]:
    """Returns the names of a member and of those that it reaches, by their ids."""
    return {peer["id"]: peer["name"] for peer in (status, *status["links"])}


def quorum_event(status: Event) -> Event:
    # Unlike the status, the event names missing voters only while there is no quorum.
    missing = [] if status["quorum"] else status["missing"]
    return {"event": "quorum", "at": status["at"], "held": status["quorum"], "missing": missing}


def quorum_of(event: Event) -> Quorum:
    return Quorum(event["held"], frozenset(event["missing"]))


def term_of(leader: Event) -> Term:
    """Returns the term of a `leader` event or reply. One election is like another, whatever its epoch."""
    return Term(leader["id"], leader["epoch"] if leader["id"] else None)

"""Writes the results as the Markdown table of docs/internals/performance.md."""

from .row import Row
from .timing import Cost
from .turn import Interface

MAX_RATIO = 1.5

HEADING = f"| command | {' | '.join(interface.value for interface in Interface)} |\n|{' --- |' * (len(Interface) + 1)}"


def misses_goal(row: Row, cost: Cost) -> bool:
    return not row.grows and round(cost.ratio, 1) > MAX_RATIO


def line(row: Row, costs: dict[Interface, Cost]) -> str:
    """Returns a row, which has an empty cell for each interface that does not offer its command."""
    title = f"{row.name} (grows)" if row.grows else row.name
    cells = [cell(row, costs[interface]) if interface in costs else "" for interface in Interface]
    return f"| {' | '.join([title, *cells])} |".replace("|  ", "| ")


def cell(row: Row, cost: Cost) -> str:
    """Returns the milliseconds at the smaller member, and the factor by which the larger one multiplies them."""
    millis = 1000 * cost.small
    decimals = 2 if millis < 1 else 1 if millis < 10 else 0
    text = f"{millis:,.{decimals}f} × {cost.ratio:.1f}"
    return f"**{text}**" if misses_goal(row, cost) else text

"""The rows of the table, by subject. Each prepares what it needs, so any selection of them can run."""

from . import access, alerts, consul, files, group, history, messages, rooms, work

ROWS = [
    *history.ROWS,
    *messages.ROWS,
    *rooms.ROWS,
    *files.ROWS,
    *alerts.ROWS,
    *access.ROWS,
    *group.ROWS,
    *work.ROWS,
    *consul.ROWS,
]

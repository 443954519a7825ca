-- Only a member of a group with fixed voters takes this step. Version 0.1.0 would let those shrink, so it must refuse.

-- One row: the founders of the group.
CREATE TABLE charter (
    one INTEGER PRIMARY KEY CHECK (one = 1),
    bytes BLOB NOT NULL,
    checksum INTEGER NOT NULL
) STRICT;

-- All snapshots stay, because the log can be cut only at one. This is the time of each, in seconds since 1970.
ALTER TABLE snapshot ADD COLUMN taken_at INTEGER;

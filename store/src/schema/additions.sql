-- Tables added since version 4, which stays the version so that 0.1.0 can still open the database. It ignores them.

-- Whole entries that were confirmed in a history that gave way, until they are confirmed again.
CREATE TABLE IF NOT EXISTS displaced (
  lamport INTEGER NOT NULL,
  session BLOB NOT NULL,
  number INTEGER NOT NULL,
  kind TEXT NOT NULL,
  line BLOB NOT NULL,
  checksum INTEGER NOT NULL,
  PRIMARY KEY (lamport, session)
) STRICT;

-- The gaps among the rows of `entries` up to the `base` of the log. Without this row, there are no such rows. When an earlier
-- version moves the base, it deletes them all, together with the snapshot at the base, so a trigger removes this row too.
CREATE TABLE IF NOT EXISTS archive (
  one INTEGER PRIMARY KEY CHECK (one = 1),
  base INTEGER NOT NULL,
  gaps BLOB NOT NULL,
  checksum INTEGER NOT NULL
) STRICT;
DROP TRIGGER IF EXISTS snapshot_deleted;
CREATE TRIGGER snapshot_deleted AFTER DELETE ON snapshot BEGIN
  DELETE FROM archive WHERE base = old.idx;
END;

-- The number of pages with which other members have filled those gaps. It only tells the search index that it is out of date.
CREATE TABLE IF NOT EXISTS backfill (
  one INTEGER PRIMARY KEY CHECK (one = 1),
  pages INTEGER NOT NULL
) STRICT;

-- The parts of a log whose messages a version before 0.2.0 moved to `former`: the last index and the latest time of each.
CREATE TABLE IF NOT EXISTS replaced (
  idx INTEGER PRIMARY KEY,
  sent_at INTEGER NOT NULL
) STRICT;

-- The annotations among those parts that describe a file, which a backup needs in order to save it.
CREATE TABLE IF NOT EXISTS replaced_files (
  idx INTEGER PRIMARY KEY,
  annotation BLOB NOT NULL
) STRICT;

-- The names of members and voters.
CREATE TABLE IF NOT EXISTS names (
  peer BLOB PRIMARY KEY,
  name TEXT NOT NULL
) STRICT, WITHOUT ROWID;

-- At most one row: the id that this peer had before peers had keys.
CREATE TABLE IF NOT EXISTS former_identity (
  id BLOB NOT NULL
) STRICT;

-- The last addresses of peers, present or not. The latest has the highest rowid.
CREATE TABLE IF NOT EXISTS address_book (
  peer BLOB NOT NULL UNIQUE,
  address TEXT NOT NULL
) STRICT;

-- What the chat keeps beside the history: retractions, guests, private messages that wait or are unseen, and known names.
CREATE TABLE IF NOT EXISTS chat (
  kind TEXT NOT NULL,
  key BLOB NOT NULL,
  value BLOB NOT NULL,
  UNIQUE (kind, key)
) STRICT;

-- Finds an annotation by its session and number, which follow the four bytes of the entry's variant. SQLite keeps the index
-- right through merges, and while 0.1.0 uses the directory.
CREATE INDEX IF NOT EXISTS annotations ON entries (substr(entry, 5, 24)) WHERE session IS NULL AND kind = 'line';

-- Find a message by its id, and the messages since a time.
CREATE INDEX IF NOT EXISTS messages ON entries (session, number) WHERE session IS NOT NULL;
CREATE INDEX IF NOT EXISTS times ON entries (sent_at) WHERE sent_at IS NOT NULL;

-- Finds the messages of a room by the start of their text, such as '[#db] '. Those without a label stand under '', since
-- other rooms can bury them too. `rooms.rs` repeats the expression.
CREATE INDEX IF NOT EXISTS labels ON entries (
  CASE WHEN text GLOB '[[]#[^0-9]*' THEN substr(text, 1, instr(substr(text, 1, 35), ']') + 1) ELSE '' END
) WHERE session IS NOT NULL;

-- The checksums of the values in `chat` and `names`. Earlier versions change those tables without knowing this one, so
-- triggers remove the sums that a change outdates. They are made afresh at each start, because nothing checks their text.
CREATE TABLE IF NOT EXISTS checksums (
  kind TEXT NOT NULL,
  key BLOB NOT NULL,
  checksum INTEGER NOT NULL,
  PRIMARY KEY (kind, key)
) STRICT, WITHOUT ROWID;
DROP TRIGGER IF EXISTS chat_inserted;
CREATE TRIGGER chat_inserted AFTER INSERT ON chat BEGIN
  DELETE FROM checksums WHERE kind = new.kind AND key = new.key;
END;
DROP TRIGGER IF EXISTS chat_deleted;
CREATE TRIGGER chat_deleted AFTER DELETE ON chat BEGIN
  DELETE FROM checksums WHERE kind = old.kind AND key = old.key;
END;
DROP TRIGGER IF EXISTS names_inserted;
CREATE TRIGGER names_inserted AFTER INSERT ON names BEGIN
  DELETE FROM checksums WHERE kind = 'names';
END;

-- Whether this disk may have lost commits, and the commit counts of the voters. The row exists once the mark has been synced.
CREATE TABLE IF NOT EXISTS witness (
  one INTEGER PRIMARY KEY CHECK (one = 1),
  bytes BLOB NOT NULL,
  checksum INTEGER NOT NULL
) STRICT;

-- The runs that this directory has been through, each with its final count of commits.
CREATE TABLE IF NOT EXISTS lineage (
  one INTEGER PRIMARY KEY CHECK (one = 1),
  bytes BLOB NOT NULL,
  checksum INTEGER NOT NULL
) STRICT;

-- What tells a restored group without fixed voters from the group that its backup came from.
CREATE TABLE IF NOT EXISTS origin (
  one INTEGER PRIMARY KEY CHECK (one = 1),
  bytes BLOB NOT NULL,
  checksum INTEGER NOT NULL
) STRICT;

-- Without fixed voters: the level, whether a rise is wanted, and the versions with which the members were last seen.
CREATE TABLE IF NOT EXISTS upgrade (
  one INTEGER PRIMARY KEY CHECK (one = 1),
  bytes BLOB NOT NULL,
  checksum INTEGER NOT NULL
) STRICT;

-- The peers whose latest hello said that they are observers. The one that was met last has the highest rowid.
CREATE TABLE IF NOT EXISTS observers (
  peer BLOB NOT NULL
) STRICT;

-- At most one row: the last run, if no free page had any deleted text at its end. `vacuum.rs` says why.
CREATE TABLE IF NOT EXISTS overwritten (
  one INTEGER PRIMARY KEY CHECK (one = 1),
  run INTEGER NOT NULL
) STRICT;

-- The greatest fencing token that has written. "C" compares tokens byte by byte, whatever the database's language.
CREATE TABLE fence (token text COLLATE "C" NOT NULL);
INSERT INTO fence VALUES ('');

CREATE TABLE reports (id bigint GENERATED ALWAYS AS IDENTITY, author text NOT NULL);

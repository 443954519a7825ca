#!/bin/sh
#
# A job for `folkmoot run --on-leader` that writes to PostgreSQL once a second. The check of the token and the write are
# one statement, so the database refuses a former leader however long that was paused.
#
# It fails while the database is away. Like any service, run it with `--restart always`.

set -eu

while :; do
  written=$(
    psql --no-psqlrc --quiet --tuples-only --no-align --set ON_ERROR_STOP=1 \
      --set token="$FOLKMOOT_FENCE" --set name="$FOLKMOOT_NAME" <<'SQL'
WITH allowed AS (UPDATE fence SET token = :'token' WHERE token <= :'token' RETURNING 1)
INSERT INTO reports (author) SELECT :'name' FROM allowed RETURNING id;
SQL
  )
  if [ -z "$written" ]; then
    echo "refused: a later leader has written"
    exit 1
  fi
  echo "wrote report $written"
  sleep 1
done

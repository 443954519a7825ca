#!/bin/sh
# For --notify-person. $1 is a file whose lines are "NAME URL", or "NAME -" for no pages.
set -eu

# Editors on Windows add a byte order mark and carriage returns.
url=$(LC_ALL=C awk '{ gsub(/^\357\273\277|\r/, "") }
  $1 "" == ENVIRON["FOLKMOOT_PERSON"] { print $2; exit }' "$1")
case $url in
  -) exit 0 ;;
  '') echo "$1 has no topic for $FOLKMOOT_PERSON" >&2 && exit 1 ;;
esac

# From 4,096 bytes on, ntfy takes a text for an attachment.
text=$(jq -r '"\(.from): \(.text // "(a private message)")" | .[:1000]')

# The URL is a password, so it stays off the command line.
printf %s "$text" | curl --fail --silent --show-error --max-time 10 \
  --header 'Title: Folkmoot' --header 'Priority: high' --data-binary @- --config /dev/fd/3 3<<END
url = "$url"
END

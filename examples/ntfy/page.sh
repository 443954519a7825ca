#!/bin/sh
# For --notify-person. $1 is a file whose lines are "NAME URL", or "NAME -" for no pages.
set -eu

fail() {
  printf '%s\n' "$1" >&2
  exit 1
}

# Prints this person's URL, or else what is wrong. Other people's lines do not matter.
topic=$(LC_ALL=C awk '
  # Editors add byte order marks, carriage returns and no-break spaces.
  { gsub(/\357\273\277|\r|\302\240/, " "); sub(/[ \t]#.*/, "") }
  $1 "" != ENVIRON["FOLKMOOT_PERSON"] { next }
  url && url != $2 { problem = "line " NR " contradicts an earlier one" }
  NF != 2 || $2 !~ /^(-|https?:\/\/[^\/"\\]+\/[^"\\]+)$/ {
    problem = "line " NR " must be \"NAME https://HOST/TOPIC\" or \"NAME -\""
  }
  { url = $2 }
  END { print problem ? problem : url }' <"$1")
event=$(cat)
case $topic in
  http*) ;;
  -)
    [ "$(printf %s "$event" | jq .test)" = true ] || exit 0
    fail "$1 turns off pages for $FOLKMOOT_PERSON"
    ;;
  *) fail "$1 has no topic for $FOLKMOOT_PERSON: ${topic:-add the line \"NAME URL\", in UTF-8}" ;;
esac

# From 4,096 bytes on, ntfy takes a text for an attachment.
text=$(printf %s "$event" | jq -r '
  def mark(field; word): if field then "(\(word)) " else "" end;
  def fits: utf8bytelength <= 4000;
  mark(.test; "test") + mark(.late; "late") + mark(.repeat; "repeat \(.repeat)")
  + "\(.from): \(.brief // .summary // .text // "(a private message)")"
  | if fits then . else (.[:4000] | until(fits; .[:-10])) + "…" end')

# A tap opens the message, and a recovery wakes nobody. curl leaves out a header without a value.
link=$(printf %s "$event" | jq -r '.url // ""')
priority=$(printf %s "$event" | jq -r 'if .resolved then "low" else "high" end')

# The URL is a password, so it stays off the command line.
answer=$(
  printf %s "$text" | curl --fail --silent --show-error --globoff --max-time 10 \
    --header 'Title: Folkmoot' --header "Priority: $priority" --header "Click: $link" \
    --data-binary @- --config /dev/fd/3 3<<END
url = "$topic"
END
)

# For curl, a redirect or a sign-in page is a success too.
[ "$(printf %s "$answer" | jq '.event == "message" and has("id")' 2>/dev/null)" = true ] ||
  fail "ntfy sent no receipt for $FOLKMOOT_PERSON: check the URL in $1, which must not redirect"

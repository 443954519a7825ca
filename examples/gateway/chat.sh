#!/usr/bin/env bash
#
# A chat client for the gateway of a mesh, in bash alone: docs/reference/gateway.md.
#
#   chat.sh NAME HOST PORT [TOKEN_FILE]
#
# It says each typed line to everyone. @members shows who is there, @msg NAME TEXT speaks to one alone, @exit or the end
# of the input leaves. A slash is as good as an @: /exit. A text that begins with @ or / begins with @@ or //.
#
# It ends with 3 if the name is refused, with 4 if the token is wrong, and with 1 if the connection is lost.

set -u
export LC_ALL=C # ${#text} counts bytes then, as lengths do

if (($# < 3 || $# > 4)); then
  printf 'usage: chat.sh NAME HOST PORT [TOKEN_FILE]\n' >&2
  exit 2
fi

# frame TYPE TEXT: a type, a length of two bytes in network order, and so many bytes
frame() {
  local text=${2:0:65535} head
  printf -v head '\\x%02x\\x%02x\\x%02x' "$1" $((${#text} >> 8)) $((${#text} & 255))
  printf '%b%s' "$head" "$text" >&3
}

# byte VARIABLE: the value of the next byte that comes in. The shell cannot hold a zero in a text: it reads nothing, and
# succeeds
byte() {
  local char
  IFS= read -r -d '' -n 1 -u 3 char || return 1
  printf -v "$1" '%d' "'$char"
  if [[ -z $char ]]; then printf -v "$1" 0; fi
  # Bytes above 127 may be shown as negative numbers.
  printf -v "$1" '%d' $((${!1} & 255))
}

# listen: shows what comes in until the connection ends. Fails if the peer refuses this client
listen() {
  local type high low length text
  while byte type && byte high && byte low; do
    length=$((high << 8 | low))
    if ((type == 0)); then
      byte text || return 0
      if ((text != 0)); then
        printf '! the name is refused: start again with another\n'
        return 3
      fi
      continue
    fi
    if ((type == 6)); then
      byte text || return 0
      if ((text != 0)); then
        printf '! the token is wrong\n'
        return 4
      fi
      continue
    fi
    text=
    # No text has a zero, which would end it here.
    if ((length > 0)); then IFS= read -r -d '' -n "$length" -u 3 text || return 0; fi
    case $type in
      3) printf 'members: %s\n' "${text//$'\n'/, }" ;;
      5) printf '! %s\n' "$text" ;;
      *) printf '%s\n' "$text" ;;
    esac
  done
}

# gather_paste: adds the rest of a bracketed paste to $line, and removes its marks. Fails if the last mark was erased
gather_paste() {
  local more since begin=$'\e[200~' end=$'\e[201~'
  while [[ ${line##*"$end"} == *"$begin"* ]]; do
    since=$SECONDS
    IFS= read -r -u 4 more || return 1
    if [[ ${more%%"$end"*} == *"$begin"* ]]; then return 1; fi
    if ((SECONDS > since + 1)) && [[ $more != *"$end"* ]]; then return 1; fi
    line+=$'\n'$more
  done
  if [[ $line =~ "$end"[[:space:]]*[@/]msg ]]; then return 1; fi
  line=${line//"$begin"/}
  line=${line//"$end"/}
}

# speak: sends each line of the input, and leaves at its end
speak() {
  local line
  while IFS= read -r -u 4 line || [[ -n $line ]]; do
    if ! gather_paste; then
      printf '! nothing was sent: a paste cannot be edited, and @msg goes before it\n'
      while read -r -t 1 -u 4 line; do :; done
      continue
    fi
    if [[ $line =~ ^[^[:graph:]]+([@/][mM][sS][gG].*) ]]; then line=${BASH_REMATCH[1]}; fi
    if [[ $line == /[!/]* ]]; then line=@${line#/}; fi
    case $line in
      '') ;;
      @exit) break ;;
      @members) frame 3 '' ;;
      @msg[[:space:]]*) frame 4 "${line#@msg?}" ;;
      @@*$'\n'* | //*$'\n'*) frame 2 "$line" ;;
      @@* | //*) frame 2 "${line#?}" ;;
      @*) printf '! nothing was sent, there is no command %s: @members, @msg NAME TEXT, @exit\n' "${line%% *}" ;;
      *) frame 2 "$line" ;;
    esac
  done
  # The peer ends the connection once the last frames are written. From here on that is no loss.
  trap '' TERM
  frame 1 ''
}

# A background process has no stdin, but this copy of it.
exec 3<>"/dev/tcp/$2/$3" 4<&0 || exit 1
if (($# == 4)); then frame 6 "$(<"$4")"; fi
frame 0 "$1"
speak &
speaker=$!
if [[ -t 0 ]]; then printf '\e[?2004h' >&2; fi
trap 'kill "$speaker" 2>/dev/null; if [[ -t 0 ]]; then printf "\e[?2004l" >&2; fi' EXIT
listen || exit
kill "$speaker" 2>/dev/null
if ! wait "$speaker" 2>/dev/null; then
  printf '! the connection is lost: start again with another peer\n'
  exit 1
fi

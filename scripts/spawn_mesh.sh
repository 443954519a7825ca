#!/usr/bin/env bash
#
# Starts a mesh of peers on this machine and stays with it: see --help.
#
# Each peer writes its JSON events into a file of its own, and this script follows those files.
#
# It must run on a stock Mac, which has bash 3.2 and BSD's tools. So it uses no associative arrays and none of GNU's
# options. CONTRIBUTING.md says how to test it with that bash.

set -euo pipefail

# How long the peers may take to agree once all have started, in seconds.
readonly PATIENCE=20
# How long a peer may take to leave before it is killed, in tenths of a second. By itself it takes 20 at most.
readonly FAREWELL=22
# How often a replacement is tried: its name is refused until the others know that the last one is dead.
readonly TRIES=50
# More would be too many for one machine.
readonly MOST_PEERS=200
# The port at which the README's join command looks for the mesh, and the one that it listens on itself.
readonly README_PORT=8000 ALICES_PORT=8001
# The events of peer 0 are read from this descriptor, and those of the others from the following ones. Bash takes the
# descriptors from 10 on for itself.
readonly FIRST_DESCRIPTOR=30
# These match the fields of an event. Text that people wrote has its quotes escaped there, so it never matches.
readonly EVENT_FIELD='"event":"([a-z]+)"' ID_FIELD='"id":"([0-9a-f-]+)"' EPOCH_FIELD='"epoch":([0-9]+)'
# The name alice stays free for the reader of the README.
readonly NAMES=(ada bob carol dave erin frank grace heidi ivan judy kim leo mia nina oscar peggy quinn rupert sybil
  trent uma victor wendy xena yuri zoe)

usage() {
  cat <<'EOF'
usage: scripts/spawn_mesh.sh N [--base-port PORT] [--kill-leader SECONDS] [--group NAME] [--release]

Starts N peers on free ports of this machine, waits until all agree on a leader, prints who they are and how to join
with a terminal, and then tells of each change of leader and each loss. Ctrl-C ends the peers, and nothing else. The
group has a secret of its own, in a temporary file that goes with the script. It also leaves an invitation that only
you can read, so you can join with: node --name alice --port 8001 --leader localhost:8000

  --base-port PORT       the first port to try (8000, leaving 8001 free); ports that are taken are passed over
  --kill-leader SECONDS  kill the leader each so many seconds, and start a replacement
  --group NAME           the name of the group (mesh-<process id>, so that two meshes never meet)
  --release              use an optimised build, which takes several times longer to compile
  --help                 this text

The program is built first (cargo build). MESH_NODE=PATH runs that one instead.
EOF
}

# The peers are numbered from 0, and these arrays hold the facts about each.
name=() port=() pid=() id=() is_ready=() exit_code=()
# Whom the peer follows, as "EPOCH ID", and that leader's name.
seat=() leader_name=()
# The set of members that the peer lists. A set is a text in which each id follows a space.
listed=()
# The start of a line that the peer has not finished writing.
partial=()
# How often a killed peer may still be started again. Other peers have no entry.
tries=()
# The set of members, guests included, that are here as far as the user has been told.
present=''
# The leader that was told of last: its epoch and its id.
told_epoch=-1 told_id=''
count='' base_port=$README_PORT reserved_port=$ALICES_PORT kill_every='' group="mesh-$$" profile=dev
program='' directory='' invitations='' staying='' REPLY=''

main() {
  parse "$@"
  # The peers take no options but those of this script.
  local variable
  for variable in ${!FOLKMOOT_*}; do unset "$variable"; done
  find_program
  directory=$(mktemp -d "${TMPDIR:-/tmp}/mesh.XXXXXX")
  trap finish EXIT
  trap 'exit 0' INT TERM HUP
  # Others on this machine stay out unless they know this file.
  "$program" secret new "$directory/secret" >/dev/null || fail 'the group got no secret: see above'
  prepare_invitations
  # Descriptor 3 stays the real stderr.
  exec 3>&2

  local peer
  for ((peer = 0; peer < count; peer++)); do
    name[peer]=${NAMES[peer]:-peer-$((peer + 1))}
    follow_events "$peer"
    start_on_a_free_port "$peer"
  done
  await_agreement
  print_table
  # Bash itself complains of each child that is killed; here that is told in plainer words.
  stay 2>"$directory/bash.err"
}

# --- arguments and the program ---------------------------------------------------------------------------------------

misuse() {
  printf 'spawn_mesh.sh: %s (see --help)\n' "$1" >&2
  exit 2
}

fail() {
  printf 'spawn_mesh.sh: %s\n' "$1" >&2
  exit 1
}

parse() {
  while (($#)); do
    case $1 in
      --help) usage && exit 0 ;;
      --release) profile=release ;;
      --release=*) misuse '--release takes no value' ;;
      --*=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" && continue ;;
      --base-port | --kill-leader | --group)
        (($# >= 2)) || misuse "$1 needs a value"
        take_option "$1" "$2"
        shift
        ;;
      -*) misuse "there is no option $1" ;;
      *)
        [[ -z $count ]] || misuse "one number of peers is enough: $count or $1?"
        is_number "$1" "$MOST_PEERS" || misuse "the number of peers is 1 to $MOST_PEERS, not '$1'"
        count=$1
        ;;
    esac
    shift
  done
  [[ -n $count ]] || misuse 'how many peers?'
}

take_option() {
  case $1 in
    --base-port)
      is_number "$2" 65535 || misuse "a port is 1 to 65535, not '$2'"
      base_port=$2 reserved_port=0
      ;;
    --kill-leader)
      is_number "$2" 86400 || misuse "--kill-leader takes whole seconds, 1 to 86400, not '$2'"
      kill_every=$2
      ;;
    --group)
      [[ -n $2 ]] || misuse 'a group has a name'
      group=$2
      ;;
  esac
}

# is_number TEXT GREATEST
is_number() {
  [[ $1 =~ ^[1-9][0-9]{0,5}$ ]] && (($1 <= $2))
}

find_program() {
  if [[ -n ${MESH_NODE:-} ]]; then
    [[ -f $MESH_NODE && -x $MESH_NODE ]] || fail "MESH_NODE=$MESH_NODE is no program"
    program=$MESH_NODE
    return
  fi
  local root messages executable_field='"executable":"([^"]+)"'
  root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
  command -v cargo >/dev/null || fail 'cargo is missing: install Rust (https://rustup.rs), or set MESH_NODE'
  # Cargo knows whether there is something to do, and where the program ends up (CARGO_TARGET_DIR, configuration).
  messages=$(cargo build --profile "$profile" --package node --bin node --manifest-path "$root/Cargo.toml" \
    --message-format json-render-diagnostics) || fail 'the program could not be built: see above'
  [[ $messages =~ $executable_field ]] || fail 'cargo did not say where it put the program'
  program=${BASH_REMATCH[1]}
}

# --- invitations -----------------------------------------------------------------------------------------------------

# Creates the folder in which this user's members look for an invitation (see node/src/start/demo.rs).
prepare_invitations() {
  local temporary=${TMPDIR:-} runtime stale
  [[ $temporary == /* ]] && (($(printf %s "$temporary" | wc -c) <= 60)) || temporary=/tmp
  for runtime in ${XDG_RUNTIME_DIR:+"$XDG_RUNTIME_DIR/folkmoot"} "$temporary/folkmoot-$EUID"; do
    mkdir -m 700 "$runtime" 2>/dev/null || true
    if [[ -d $runtime && ! -L $runtime && -O $runtime ]] && chmod 700 "$runtime"; then
      # Scripts that were killed have left theirs behind.
      for stale in "$runtime"/mesh.[0-9]*; do
        if [[ ${stale##*.} == "$$" ]] || ! kill -0 "${stale##*.}" 2>/dev/null; then rm -rf "$stale"; fi
      done
      mkdir -m 700 "$runtime/mesh.$$" && invitations=$runtime/mesh.$$ && return
    fi
  done
  printf 'spawn_mesh.sh: cannot leave an invitation in %s, so join with the whole command below\n' "$runtime" >&2
}

# invite PORT: comes before the peer listens there, so that whoever reaches the peer finds its invitation.
invite() (
  [[ -n $invitations ]] || return 0
  umask 077
  "$program" invite --secret-file "$directory/secret" --group="$group" --advertise "127.0.0.1:$1" \
    >"$invitations/$1" 2>"$directory/invite.err" || fail "$(<"$directory/invite.err")"
)

# --- starting --------------------------------------------------------------------------------------------------------

# Creates the file for a peer's events, and opens it for all of the peer's runs: bash 3.2 cannot reopen a descriptor above 9.
follow_events() {
  local file=$directory/${name[$1]}.json
  : >"$file"
  # Only `eval` can open a descriptor whose number is computed.
  eval "exec $((FIRST_DESCRIPTOR + $1))<\"\$file\""
}

# start PEER: starts it on the port that is noted for it. It joins through all the others that live.
start() {
  local peer=$1 other is_founder=yes
  local files=$directory/${name[peer]}
  local -a options
  options=(--headless --json --control none --name "${name[peer]}" --group "$group" --secret-file "$directory/secret"
    --port "${port[peer]}")
  for other in "${!name[@]}"; do
    if ((other != peer)) && [[ -n ${is_ready[other]} ]] && is_alive "$other"; then
      options+=(--leader "127.0.0.1:${port[other]}")
      is_founder=''
    fi
  done
  # A new group counts its epochs from the start.
  if [[ -n $is_founder ]]; then told_epoch=-1; fi
  id[peer]='' seat[peer]='' listed[peer]='' partial[peer]='' is_ready[peer]='' exit_code[peer]=''
  # The file may still end with events of this peer's last run.
  while read -r -u $((FIRST_DESCRIPTOR + peer)); do :; done
  "$program" "${options[@]}" </dev/null >>"$files.json" 2>"$files.err" 3>&- &
  pid[peer]=$!
}

start_on_a_free_port() {
  local peer=$1
  port[peer]=${next_port:-$base_port}
  while true; do
    if ((port[peer] == reserved_port)); then port[peer]=$((reserved_port + 1)); fi
    ((port[peer] <= 65535)) || fail "there is no free port from $base_port to 65535 for ${name[peer]}"
    invite "${port[peer]}"
    start "$peer"
    next_port=$((port[peer] + 1))
    until [[ -n ${is_ready[peer]} || -n ${exit_code[peer]} ]]; do look && pause 0.02; done
    if is_alive "$peer"; then return; fi
    # Exit code 5 means that it could not listen on that port.
    ((exit_code[peer] == 5)) || fail "${name[peer]} ended ($(ending "$peer"))"
    if [[ -n $invitations ]]; then rm -f "$invitations/${port[peer]}"; fi
    port[peer]=$next_port
  done
}

await_agreement() {
  local deadline=$((SECONDS + PATIENCE)) peer
  until all_agree; do
    if ((SECONDS >= deadline)); then
      for peer in "${!name[@]}"; do
        printf '%s follows: %s\n' "${name[peer]}" "${seat[peer]:-nobody}" >&2
        sed "s/^/${name[peer]}: /" "$directory/${name[peer]}.err" >&2
      done
      fail "the peers did not agree within $PATIENCE s"
    fi
    pause 0.02
    look
  done
}

# Succeeds if every peer that lives follows the same leader and lists every other.
all_agree() {
  local first='' peer other
  for peer in "${!name[@]}"; do
    is_alive "$peer" || continue
    first=${first:-${seat[peer]}}
    [[ -n $first && ${seat[peer]} == "$first" ]] || return 1
    for other in "${!name[@]}"; do
      if is_alive "$other" && ! contains "${listed[peer]}" "${id[other]}"; then return 1; fi
    done
  done
}

print_table() {
  local peer
  printf '%-12s %5s %9s  %s\n' name port process leader
  for peer in "${!name[@]}"; do
    printf '%-12s %5s %9s  %s\n' "${name[peer]}" "${port[peer]}" "${pid[peer]}" "${leader_name[peer]:-?}"
  done
  printf '\nJoin with a terminal (any of the ports will do):\n\n  %q --name YOU --port 0 --group %q --secret-file %q' \
    "$program" "$group" "$directory/secret"
  # Two, so that the command still works when the first peer is dead.
  printf ' --leader localhost:%s' "${port[@]:0:2}"
  printf '\n\n'
  if [[ -n $invitations ]]; then printf 'As the same user, you can leave out --group and --secret-file.\n'; fi
  if ((base_port == README_PORT && port[0] != README_PORT)); then
    printf "Port %s is taken, so the README's join command will not reach this mesh. Use --leader localhost:%s in it.\n" \
      "$README_PORT" "${port[0]}"
  fi
  printf 'Ctrl-C ends the peers.\n\n'
}

# --- staying ---------------------------------------------------------------------------------------------------------

stay() {
  local next_kill=$((SECONDS + ${kill_every:-0}))
  staying=yes
  while true; do
    look
    replace_the_killed
    if [[ -n $kill_every ]] && ((SECONDS >= next_kill)); then
      next_kill=$((SECONDS + kill_every))
      kill_leader
    fi
    pause 0.1
  done
}

kill_leader() {
  local peer
  all_agree || return 0
  for peer in "${!name[@]}"; do
    if [[ ${id[peer]} == "$told_id" ]] && is_alive "$peer"; then
      tell "kill ${name[peer]} (process ${pid[peer]})"
      tries[peer]=$TRIES
      kill -KILL "${pid[peer]}" || true
      return 0
    fi
  done
  tell 'the leader is none of these peers, and is left alone'
}

# Starts each killed peer again, under its name and on its port.
replace_the_killed() {
  local peer
  for peer in "${!name[@]}"; do
    [[ -n ${tries[peer]:-} ]] || continue
    if is_alive "$peer"; then
      if [[ -n ${is_ready[peer]} ]]; then
        tell "${name[peer]} is replaced (process ${pid[peer]}, port ${port[peer]})"
        tries[peer]=''
      fi
    elif ((tries[peer] > 0)); then
      tries[peer]=$((tries[peer] - 1))
      start "$peer"
    else
      tell "${name[peer]} cannot be replaced: $(ending "$peer")"
      tries[peer]=''
    fi
  done
}

# is_being_replaced NAME
is_being_replaced() {
  local peer
  for peer in "${!name[@]}"; do
    if [[ ${name[peer]} == "$1" && -n ${tries[peer]:-} ]]; then return 0; fi
  done
  return 1
}

# --- what the peers report -------------------------------------------------------------------------------------------

# Takes note of all that happened since the last look.
look() {
  local peer line
  notice_the_ended
  for peer in "${!name[@]}"; do
    while IFS= read -r -u $((FIRST_DESCRIPTOR + peer)) line; do
      handle_event "$peer" "${partial[peer]}$line"
      partial[peer]=''
    done
    partial[peer]+=$line
  done
}

# Asks the shell for its running children. `kill -0` could find another process that has since got a dead peer's id.
notice_the_ended() {
  local running='' peer process code
  jobs -rp >"$directory/running"
  while read -r process; do running+=" $process"; done <"$directory/running"
  for peer in "${!name[@]}"; do
    if is_alive "$peer" && ! contains "$running" "${pid[peer]}"; then
      code=0
      wait "${pid[peer]}" || code=$?
      exit_code[peer]=$code
      if [[ -n ${is_ready[peer]} ]]; then
        present=${present/ ${id[peer]:-none}/}
        report "${name[peer]} (process ${pid[peer]}, port ${port[peer]}) is lost: $(ending "$peer")"
      fi
    fi
  done
}

is_alive() {
  [[ -z ${exit_code[$1]} ]]
}

# contains SET ID
contains() {
  [[ -n $2 && "$1 " == *" $2 "* ]]
}

# Prints how a peer ended: the signal, or the exit code and its last words.
ending() {
  local code=${exit_code[$1]}
  if ((code > 128)); then
    printf 'killed by SIG%s' "$(kill -l "$code")"
  else
    printf 'exit code %s' "$code"
    sed -n '$s/^/: /p' "$directory/${name[$1]}.err"
  fi
}

# handle_event PEER LINE
handle_event() {
  [[ $2 =~ $EVENT_FIELD ]] || return 0
  case ${BASH_REMATCH[1]} in
    ready) handle_ready "$@" ;;
    joined) handle_joined "$@" ;;
    left) handle_left "$@" ;;
    leader) handle_leader "$@" ;;
    healed) handle_healed "$@" ;;
  esac
}

# The event `ready` lists the members that were there when the peer was admitted.
handle_ready() {
  local peer=$1 rest=$2
  is_ready[peer]=yes
  while [[ $rest =~ $ID_FIELD ]]; do
    listed[peer]+=" ${BASH_REMATCH[1]}"
    rest=${rest#*"${BASH_REMATCH[0]}"}
  done
}

handle_joined() {
  local peer=$1 line=$2 member
  id_in "$line"
  member=$REPLY
  listed[peer]+=" $member"
  # First of all a peer tells of its own joining.
  id[peer]=${id[peer]:-$member}
  if ! contains "$present" "$member" && is_reporter "$peer"; then
    present+=" $member"
    text_in "$line" name
    is_being_replaced "$REPLY" || report "$REPLY joins"
  fi
}

handle_left() {
  local peer=$1 line=$2 member reason
  id_in "$line"
  member=$REPLY
  listed[peer]=${listed[peer]// $member/}
  is_reporter "$peer" || return 0
  # If the member was one of the peers and its process has ended, that says more than the event does.
  notice_the_ended
  contains "$present" "$member" || return 0
  present=${present/ $member/}
  text_in "$line" reason
  reason=$REPLY
  text_in "$line" name
  if [[ $reason == left ]]; then
    report "$REPLY left"
  else
    report "$REPLY is lost: it cannot be reached"
  fi
}

handle_healed() {
  if is_reporter "$1"; then report 'the group goes on without the votes of those that have ended'; fi
}

handle_leader() {
  local peer=$1 line=$2 member epoch
  seat[peer]='' leader_name[peer]=''
  [[ $line =~ $EPOCH_FIELD ]] || return 0
  epoch=${BASH_REMATCH[1]}
  id_in "$line"
  member=$REPLY
  [[ -n $member ]] || return 0
  text_in "$line" name
  seat[peer]="$epoch $member" leader_name[peer]=$REPLY
  # Every peer reports each leader, and some do so late. The user is told only of one that is newer than the last.
  if ((epoch > told_epoch)) || { ((epoch == told_epoch)) && [[ $member > $told_id ]]; }; then
    told_epoch=$epoch told_id=$member
    text_in "$line" reason
    report "${leader_name[peer]} leads (epoch $epoch): $REPLY"
  fi
}

# Comings and goings are told as the leader sees them, or the first that lives if a guest leads: all see the same, but
# not at the same time, and one that hung believes for a while that the others did.
is_reporter() {
  local other first=''
  for other in "${!name[@]}"; do
    is_alive "$other" || continue
    first=${first:-$other}
    if [[ -n $told_id && ${id[other]} == "$told_id" ]]; then
      [[ $other == "$1" ]]
      return
    fi
  done
  [[ $first == "$1" ]]
}

# Sets REPLY to the first id in a line, or to nothing.
id_in() {
  if [[ $1 =~ $ID_FIELD ]]; then REPLY=${BASH_REMATCH[1]}; else REPLY=''; fi
}

# Sets REPLY to the text of a field, or to nothing.
text_in() {
  local pattern="\"$2\":\"(([^\"\\]|\\\\.)*)\""
  if [[ $1 =~ $pattern ]]; then REPLY=${BASH_REMATCH[1]}; else REPLY=''; fi
}

# Tells what happened, once the table has been printed.
report() {
  if [[ -n $staying ]]; then tell "$1"; fi
}

tell() {
  printf '%s  %s\n' "$(date +%T)" "$1"
}

# `read -t` would save a process, but bash 5.2 can crash if a trap interrupts it, which leaves the peers running.
pause() {
  sleep "$1" || true
}

# --- the end ---------------------------------------------------------------------------------------------------------

# Ends the processes that were started here and are still there: asks them, waits, and kills who does not leave.
finish() {
  local code=$? i
  trap '' INT TERM HUP
  signal_children TERM
  for ((i = 0; i < FAREWELL; i++)); do
    [[ -n $(jobs -rp) ]] || break
    pause 0.1
  done
  signal_children KILL
  wait 2>/dev/null
  if ((code != 0)) && [[ -s $directory/bash.err ]]; then cat "$directory/bash.err" >&3; fi
  rm -rf "$directory" ${invitations:+"$invitations"}
  exit "$code"
}

# Writes no file, because the directory may be gone or its disk full.
signal_children() {
  local process
  for process in $(jobs -rp); do kill -s "$1" "$process" || true; done
} 2>/dev/null

# Started in the background by another script it would be deaf to SIGINT, which bash cannot undo by itself.
if [[ $(trap -p INT) == *"''"* ]] && env --default-signal=INT true 2>/dev/null; then
  exec env --default-signal=INT "${BASH_SOURCE[0]}" "$@"
fi
main "$@"

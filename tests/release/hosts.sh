#!/bin/bash
#
# Debian hosts with real systemd as PID 1, linked to nothing but each other: see `usage`.

set -euo pipefail

usage() {
  cat <<'END'
usage: WORK=FOLDER tests/release/hosts.sh COMMAND

Runs the hosts alpha, beta, gamma and laptop, each in its own namespaces and cgroup. This needs root, but no systemd.
Each has the user `ops`, who may use sudo, and ssh to the others. FOLDER takes their disks, and they see FOLDER/share
as /share.

  prepare             install Debian in target/systemd-root, unless it is there, and connect the hosts
  boot HOST           start it, and wait until it is up
  on HOST COMMAND...  run a command there, as root
  cut HOST            cut its power: the others hear nothing more from it
  unplug HOST         pull its network cable, until the next boot
  clean               end all hosts, and delete their network

Debian comes from DEBIAN_MIRROR, or else from where apt gets it.
END
}

readonly HOSTS=(alpha beta gamma laptop) SUITE=bookworm
readonly PACKAGES=adduser,ca-certificates,curl,dbus,iproute2,jq,openssh-server,procps,sudo,systemd,systemd-container,systemd-sysv

fail() {
  printf 'hosts.sh: %s\n' "$1" >&2
  exit 1
}

# Installs the system that lies under every host's disk. A change to this recipe installs it again.
install_debian() {
  local recipe mirror
  recipe=$(echo "$SUITE $PACKAGES" && declare -f add_operator)
  [[ -f $root/recipe && $(<"$root/recipe") == "$recipe" ]] && return
  command -v debootstrap >/dev/null || fail 'debootstrap is missing: apt-get install debootstrap'
  # shellcheck disable=SC2016 # apt expands this.
  mirror=${DEBIAN_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)}
  [[ -n $mirror ]] || fail 'apt knows no mirror of Debian: run apt-get update, or set DEBIAN_MIRROR'
  rm -rf --one-file-system "$root"
  mkdir -p "$root"
  # In a namespace, an interrupted installation leaves nothing mounted.
  unshare --mount debootstrap --variant=minbase --include="$PACKAGES" "$SUITE" "$root" "$mirror"
  add_operator
  echo "$recipe" >"$root/recipe"
}

add_operator() {
  # shellcheck disable=SC2016 # The inner shell expands this.
  chroot "$root" sh -ec '
    useradd --create-home --shell /bin/bash ops
    echo "ops ALL=(ALL:ALL) NOPASSWD: ALL" >/etc/sudoers.d/ops
    echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >/etc/ssh/ssh_known_hosts
    runuser -u ops -- ssh-keygen -q -t ed25519 -N "" -f /home/ops/.ssh/id_ed25519
    cp -p /home/ops/.ssh/id_ed25519.pub /home/ops/.ssh/authorized_keys
    : >/etc/resolv.conf
    apt-get clean'
}

connect() {
  local host number=0
  ip netns add "$prefix-switch"
  ip -n "$prefix-switch" link add br0 up type bridge
  for host in "${HOSTS[@]}"; do
    ip netns add "$prefix-$host"
    ip -n "$prefix-switch" link add "$host" up master br0 type veth peer name eth0 netns "$prefix-$host"
    ip -n "$prefix-$host" address add "10.78.0.$((++number))/24" dev eth0
    ip -n "$prefix-$host" link set eth0 up
    ip -n "$prefix-$host" link set lo up
  done
}

make_disk() {
  local etc=$WORK/$1/upper/etc
  mkdir -p "$etc" "$WORK/$1"/{work,top} "$WORK/share"
  echo "$1" >"$etc/hostname"
  # As Debian's installer writes it, a host's own name is 127.0.1.1.
  printf '%s\n' '127.0.0.1 localhost' '10.78.0.1 alpha' '10.78.0.2 beta' '10.78.0.3 gamma' '10.78.0.4 laptop' |
    sed "s/.* $1/127.0.1.1 $1/" >"$etc/hosts"
}

boot() {
  local disk=$WORK/$1 deadline=$((SECONDS + 120))
  cut_power "$1"
  [[ -d $disk ]] || make_disk "$1"
  ip -n "$prefix-switch" link set "$1" master br0
  mkdir -p "$cgroup/$1"
  # systemd gets a cgroup of its own as its root, and nspawn a /run of its own.
  (
    echo $BASHPID >"$cgroup/$1/cgroup.procs"
    echo $BASHPID >"$disk/pid"
    # shellcheck disable=SC2016 # The inner shell expands these.
    exec setsid nsenter --net="/run/netns/$prefix-$1" unshare --mount --cgroup --pid --fork --mount-proc sh -ec '
      mount -t tmpfs none /run
      umount -R /sys/fs/cgroup
      mount -t cgroup2 none /sys/fs/cgroup
      mount -t overlay none -o "lowerdir=$2,upperdir=$3/upper,workdir=$3/work" "$3/top"
      LD_LIBRARY_PATH=$(echo "$2"/usr/lib/*/systemd) exec "$2/usr/bin/systemd-nspawn" --quiet --boot --register=no \
        --keep-unit --console=passive --resolv-conf=off --link-journal=no --capability=CAP_NET_ADMIN \
        --machine "$1" --bind-ro "$3/../share:/share" --directory "$3/top"' boot "$1" "$root" "$disk"
  ) >"$disk/log" 2>&1 </dev/null &
  until (on "$1" systemctl is-active --quiet multi-user.target) 2>/dev/null; do
    if ((SECONDS > deadline)) || [[ ! -d /proc/$! ]]; then fail "$1 does not boot: $(<"$disk/log")"; fi
    sleep 0.2
  done
}

on() {
  local nspawn systemd
  [[ -f $WORK/$1/pid ]] || fail "$1 is off"
  nspawn=$(pgrep --parent "$(<"$WORK/$1/pid")") || fail "$1 is off"
  systemd=$(pgrep --exact --parent "$nspawn" systemd) || fail "$1 is off"
  exec nsenter --target "$systemd" --all --root --wd env -i HOME=/root LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin "${@:2}"
}

unplug() {
  ip -n "$prefix-switch" link set "$1" nomaster
}

# Ends every process in the host's cgroup. Without the cable, the others do not see its connections close.
cut_power() {
  local deadline=$((SECONDS + 60))
  [[ -d $cgroup/$1 ]] || return 0
  unplug "$1"
  rm -f "$WORK/$1/pid"
  echo 1 >"$cgroup/$1/cgroup.kill"
  until find "$cgroup/$1" -depth -type d -delete 2>/dev/null; do
    ((SECONDS < deadline)) || fail "the processes of $1 do not end"
    sleep 0.1
  done
}

clean() {
  local host
  for host in "${HOSTS[@]}"; do cut_power "$host"; done
  for host in switch "${HOSTS[@]}"; do
    if [[ -e /run/netns/$prefix-$host ]]; then ip netns delete "$prefix-$host"; fi
  done
  if [[ -d $cgroup ]]; then rmdir "$cgroup"; fi
}

main() {
  [[ $# -gt 0 && -n ${WORK:-} ]] || { usage && exit 2; }
  ((EUID == 0)) || fail 'this needs root'
  root=$(realpath -m "$(dirname "${BASH_SOURCE[0]}")/../../target/systemd-root")
  prefix=folkmoot-$(cksum <<<"$WORK" | cut -d ' ' -f 1)
  cgroup=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET) || fail 'this needs cgroup2'
  cgroup+=$(sed -n 's/^0:://p' /proc/self/cgroup)/$prefix
  case $1 in
    prepare)
      install_debian
      connect
      ;;
    boot) boot "${2:?needs a host}" ;;
    on) on "${@:2}" ;;
    cut) cut_power "${2:?needs a host}" ;;
    unplug) unplug "${2:?needs a host}" ;;
    clean) clean ;;
    *) usage && exit 2 ;;
  esac
}

main "$@"

#!/bin/sh
# Usage: host.sh PROGRAM DIRECTORY
#
# Runs cron in a new mount namespace, with its own users, spool and /run, and with PROGRAM installed as folkmoot.
# DIRECTORY appears there as /srv. All other changes vanish with the namespace.

exec unshare --mount --propagation private sh -eus -- "$@" <<'END'
umask 022
mount -t tmpfs -o mode=755 tmpfs /run
for directory in /etc /usr; do
  layer=/run/layers$directory
  mkdir -p "$layer/upper" "$layer/work"
  mount -t overlay -o "lowerdir=$directory,upperdir=$layer/upper,workdir=$layer/work" overlay "$directory"
done
install /dev/null /usr/bin/folkmoot
mount --bind -o ro "$1" /usr/bin/folkmoot
mount --bind "$2" /srv

for directory in /home /etc/cron.d /var/spool/cron /var/log; do
  mount -t tmpfs -o mode=755 tmpfs "$directory"
done
: >/etc/crontab
install -d -m 1730 -g crontab /var/spool/cron/crontabs
for user in ops app folkmoot; do
  id "$user" >/dev/null 2>&1 || useradd --user-group "$user"
  install -d -o "$user" "/home/$user"
done

# The job lasts long enough for its member to restart under it.
cat >/usr/local/bin/backup <<'JOB'
#!/bin/sh
date -u +backup-%Y%m%d%H%M >>"/srv/$(id -un).runs"
sleep 8
JOB
chmod 755 /usr/local/bin/backup
ln -sf /usr/local/bin/backup /usr/bin/backup

echo ready
exec cron -f
END

#!/bin/sh
# signs.sh [ROOT]: prints the processes, cron lines, timers and locks that may belong to configuration management.
# It judges nothing.
root=${1:-} tools='puppet|chef|cinc|salt|ansible'

grep -lsaE "$tools" "$root"/proc/[0-9]*/cmdline | while IFS= read -r file; do
  printf 'process %s\n' "$(head -c 300 "$file" 2>/dev/null | tr '\0\n' '  ')"
done
grep -sHE "$tools" "$root/etc/crontab" "$root"/etc/cron.d/* "$root"/etc/cron.hourly/* "$root"/etc/cron.daily/* \
  "$root"/var/spool/cron/* "$root"/var/spool/cron/crontabs/* | sed 's/^/cron /'
for dir in "$root/var/spool/cron" "$root/var/spool/cron/crontabs"; do
  [ ! -d "$dir" ] || [ -r "$dir" ] || echo "unread $dir"
done
if [ -d "$root/run/systemd/system" ]; then
  systemctl list-units --type=timer --state=active --no-legend --full 2>/dev/null | sed 's/^ */timer /'
fi
for dir in /opt/puppetlabs/puppet/cache /var/lib/puppet /var/cache/puppet; do
  [ ! -e "$root$dir/state/agent_disabled.lock" ] || echo "disabled puppet"
done

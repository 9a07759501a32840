#!/bin/sh
# signs.sh [ROOT]: prints the processes, cron lines, timers and locks that may belong to configuration management.
# It judges nothing.
root=${1:-} tools='puppet|chef|cinc|salt|ansible'

grep -lsaE "$tools" "$root"/proc/[0-9]*/cmdline | while IFS= read -r file; do
  printf 'process %s\n' "$(head -c 300 "$file" 2>/dev/null | tr '\0\n' '  ')"
done
grep -sHE "$tools" "$root/etc/crontab" "$root"/etc/cron.d/* "$root"/etc/cron.hourly/* "$root"/etc/cron.daily/* \
  "$root"/var/spool/cron/* "$root"/var/spool/cron/crontabs/* | sed 's/^/cron /'
# A cron job may run a script of any name.
grep -sH '^[^#]*/' "$root/etc/crontab" "$root"/etc/cron.d/* "$root"/var/spool/cron/* "$root"/var/spool/cron/crontabs/* |
  tr ";&|()\"'" '       ' | while IFS=: read -r file line; do
  set -f
  for word in ${line%%#*}; do
    case $word in /*) ;; *) continue ;; esac
    if [ -f "$root$word" ] && [ "$(head -c 2 "$root$word" 2>/dev/null | tr -d '\0')" = '#!' ]; then
      grep -saE "$tools" "$root$word" | while IFS= read -r found; do printf 'script %s:%s\n' "$file" "$found"; done
    fi
  done
done
[ ! -e "$root/opt/puppetlabs/bin/puppet" ] || echo "vendor puppet"
for dir in "$root/var/spool/cron" "$root/var/spool/cron/crontabs"; do
  [ ! -d "$dir" ] || [ -r "$dir" ] || echo "unread $dir"
done
if [ -d "$root/run/systemd/system" ]; then
  systemctl list-units --type=timer --state=active --no-legend --full 2>/dev/null | sed 's/^ */timer /'
fi
for dir in /opt/puppetlabs/puppet/cache /var/lib/puppet /var/cache/puppet; do
  [ ! -e "$root$dir/state/agent_disabled.lock" ] || echo "disabled puppet"
  # A run that has crashed leaves its lock behind.
  lock=$root$dir/state/agent_catalog_run.lock
  if [ -e "$lock" ] && [ -d "$root/proc/$(cat "$lock" 2>/dev/null)" ]; then echo "running puppet"; fi
done

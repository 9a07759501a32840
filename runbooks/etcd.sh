#!/bin/sh
# Asks, restores or replaces one etcd member, on its host. The etcd runbooks call `etcd.sh FUNCTION` with variables set, and read the
# JSON that the function prints.

field() { sed -n "s/^\"$1\" : \"*\([^\"]*\)\"*\$/\1/p" | tail -n 1; }
text() { printf %s "$1" | tr -d '\000-\037' | sed 's/[\\"]/\\&/g'; }
wrong() { echo "$1" >&2; exit 1; }
# Shows progress, because a large database takes minutes.
doing() { echo "$1 …" >&2; }
megabytes() { du -smc "$@" 2>/dev/null | tail -n 1 | cut -f1; }
kept() { timeout "$1" "$tool" snapshot status "$2" -w fields 2>/dev/null; }
ctl() { timeout 6 etcdctl --endpoints "$CLIENT" --command-timeout=3s "$@" </dev/null; }
# The error in what etcdctl printed, without its log.
error() { echo "$1" | grep -v '^{' | sed 's/^Error: //' | grep . | tail -n 1; }

# Removes variables that change what etcdctl does. It exits if a flag and its variable are both set, and 3.5 or later uses proxies.
clean_environment() {
  for name in $(env | sed -n 's/^\(ETCDCTL_[A-Za-z0-9_]*\)=.*/\1/p'); do unset "$name"; done
  unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
  export ETCDCTL_API=3
  for file in "$CA" "$CERT" "$KEY" "$LOGIN"; do
    [ -z "$file" ] || [ -r "$file" ] || wrong "$file, which the inventory names, cannot be read here"
  done
  [ -z "$CA" ] || export ETCDCTL_CACERT="$CA"
  [ -z "$CERT" ] || export ETCDCTL_CERT="$CERT"
  [ -z "$KEY" ] || export ETCDCTL_KEY="$KEY"
}

# Logs in to etcd, which needs a leader. Without one, etcd still answers some calls without a login.
login() { [ -z "$LOGIN" ] || { ETCDCTL_USER=$(head -n 1 "$LOGIN") && export ETCDCTL_USER; }; }
LOGIN_NEEDED="etcd requires a user name: write USER:PASSWORD to a file on this host, and set login_file in the inventory to its path"
wants_login() { case $1 in *"user name is empty"* | *"permission denied"* | *"invalid auth token"*) ;; *) return 1 ;; esac; }

# Finds etcd's programs. Those of the running member have the right version. If it runs in a container, only its image has them.
find_programs() {
  installed=$PATH:/usr/local/bin beside=
  for one in $own $(pgrep -x etcd); do
    exe=$(readlink "/proc/$one/exe") || continue
    beside=${exe%/*}; [ "/proc/$one/exe" -ef "$exe" ] || beside=/proc/$one/root$beside
    [ -x "$beside/etcdctl" ] && break
    beside=
  done
  PATH=$DATA.tools:${beside:+$beside:}$installed
  command -v etcdctl >/dev/null && command -v etcd >/dev/null || PATH=$PATH$(in_images)
  # etcdutl exists from 3.5 on. From 3.6 on, only etcdutl can read and restore snapshots.
  tool=etcdctl; ! command -v etcdutl >/dev/null || tool=etcdutl
}

# Finds etcd's programs in unpacked images. Each program can be in a different layer. The newest one is used.
in_images() {
  for program in etcd etcdctl etcdutl; do
    for layers in '/var/lib/containerd/io.containerd.snapshotter.v1.*/snapshots/*/fs' '/var/lib/docker/overlay2/*/diff' \
      '/var/lib/containers/storage/overlay/*/diff' '/var/lib/rancher/*/agent/containerd/io.containerd.snapshotter.v1.*/snapshots/*/fs'; do
      ls -dtc $layers/usr/local/bin/$program $layers/opt/bitnami/etcd/bin/$program 2>/dev/null | sed -n '1s,/[^/]*$,,p'
    done
  done | sed 's/^/:/' | tr -d '\n'
}

# Prints the value of flag $2 of process $1. If there is a configuration file, etcd ignores the command line and the environment.
flag() {
  file=$(given "$1" config-file)
  [ -n "$file" ] || { given "$1" "$2"; return; }
  sed -n "s/^$2: *//p" "/proc/$1/root$file" 2>/dev/null | tr -d "\"'" | head -n 1
}
given() {
  value=$(on_line "$1" "$2")
  [ -n "$value" ] || value=$(tr '\0' '\n' 2>/dev/null <"/proc/$1/environ" |
    sed -n "s/^ETCD_$(echo "$2" | tr a-z- A-Z_)=//p" | head -n 1)
  echo "$value"
}
on_line() {
  tr '\0' '\n' 2>/dev/null <"/proc/$1/cmdline" | awk -v flag="$2" '
    found { print; exit }
    { word = $0 }
    sub(/^--?/, "", word) { if (index(word, flag "=") == 1) { print substr(word, length(flag) + 2); exit } found = word == flag }'
}

# Prints the process ID of this member: the one with its peer address, or else the one that has its database open. Several members can
# run on one host, and in containers their directories can have the same name.
process() {
  peer=${MEMBER#*=}
  for one in $(pgrep -x etcd); do
    grep -qsaF -e "$peer" -e config-file -e ETCD_CONFIG_FILE "/proc/$one/cmdline" "/proc/$one/environ" || continue
    case ,$(flag "$one" initial-advertise-peer-urls), in *,"$peer",*) echo "$one"; return ;; esac
  done
  [ -e "$DATA/member/snap/db" ] || return
  for one in $(pgrep -x etcd); do
    for file in "/proc/$one/fd/"*; do
      [ ! "$file" -ef "$DATA/member/snap/db" ] || { echo "$one"; return; }
    done
  done
}
# Succeeds if directory $2, as process $1 sees it, is directory $3 of this host.
is_inside() {
  case $2 in
    '') return 1 ;;
    /*) [ "/proc/$1/root$2" -ef "$3" ] ;;
    *) [ "/proc/$1/cwd/$2" -ef "$3" ] ;;
  esac
}

# Prints the settings that a stopped member is started with. Fails if the files are about another member.
in_files() {
  files=$({ cat /etc/default/etcd /etc/etcd/etcd.conf /etc/etcd.env /etc/kubernetes/manifests/etcd.yaml
    systemctl show etcd -p ExecStart -p Environment; } 2>/dev/null | grep -v '^ *#')
  case $files in *"$DATA"*) echo "$files" ;; *) return 1 ;; esac
}

# Finds a write-ahead log of this cluster outside the data directory that no running member uses. Searches near the data first.
other_log() {
  { logs_below "$(dirname "$(dirname "$DATA")")" 5; logs_below / 6; } |
    while IFS= read -r log; do
      grep -qaF -e "$CLIENT" -e "${MEMBER#*=}" "$log" && flock -n "$log" true && echo "${log%/*}" && break
    done
}
logs_below() {
  timeout 4 find "$1" -maxdepth "$2" \( -path /proc -o -path /sys -o -path /dev -o -path /run -o -path /usr -o -path '/var/lib/docker' \
    -o -path /var/lib/kubelet -o -path '/var/lib/contain*' -o -fstype nfs -o -fstype nfs4 \) -prune \
    -o -name '????????????????-????????????????.wal' -print 2>/dev/null | grep -v -e '/member/wal/' -e '\.aside-'
}

# Fails unless the inventory has the right directories. If a member starts on restored data with its old write-ahead log, it replays
# that log, and so undoes the restore.
check_log() {
  here="as this host sees it, not as its container does"
  if [ -n "$own" ]; then
    [ -r "/proc/$own/environ" ] || return
    data=$(flag "$own" data-dir) used=$(flag "$own" wal-dir) problem=
    [ "${used%/}" != "${data%/}/member/wal" ] || used=
    if [ -n "$data" ] && [ -d "$DATA" ] && ! is_inside "$own" "$data" "$DATA"; then
      problem="this member uses --data-dir=$data, which is not $DATA: correct data_dir in the inventory ($here)"
    elif [ -n "$WAL" ] && [ -z "$used" ]; then
      problem="this member has no --wal-dir: remove \`wal_dir: $WAL\` from the inventory"
    elif [ -n "$WAL" ] && [ -d "$WAL" ] && ! is_inside "$own" "$used" "$WAL"; then
      problem="this member uses --wal-dir=$used, which is not $WAL: correct wal_dir in the inventory ($here)"
    fi
    # A member that keeps crashing can end during these checks.
    [ -n "$problem" ] && kill -0 "$own" 2>/dev/null && wrong "$problem"
  elif [ -n "$WAL$WANT" ]; then
    [ -n "$WANT" ] || has_logs "$WAL" || ! has_logs "$DATA/member/wal" ||
      wrong "the write-ahead log is in $DATA/member/wal, not in $WAL: correct wal_dir in the inventory"
    return
  elif files=$(in_files); then
    used=$(echo "$files" | sed -n 's/.*\(--wal-dir[= ]\|ETCD_WAL_DIR=\)"*\([^" ;]*\).*/\2/p' | head -n 1)
  elif [ -d "$DATA/member/wal" ]; then return
  else used=$(other_log) or=". If that log belongs to another member, create an empty directory $DATA/member/wal instead"; fi
  [ -z "$used" ] || [ -n "$WAL" ] || [ "${used%/}" = "$DATA/member/wal" ] ||
    wrong "the write-ahead log is in $used, not in $DATA: add \`wal_dir: $used\` to the inventory ($here), and start again$or"
}
has_logs() { ls "$1"/*.wal >/dev/null 2>&1; }

# Checks a snapshot's last 32 bytes, which are the SHA-256 of the others.
is_whole() {
  [ "$(head -c $(($2 - 32)) "$1" | sha256sum | cut -c1-64)" = "$(tail -c 32 "$1" | od -An -v -tx1 | tr -d ' \n')" ]
}

# Prints etcd's own list of members: ID, status, name, peer addresses, client addresses, learner. etcd 3.5 has none without a leader.
listed() { found=$(ctl member list --consistency=s 2>/dev/null) || found=$(ctl member list 2>/dev/null); echo "$found"; }
# Prints the members of `list` that are not in the inventory.
strangers() {
  echo "$list" | awk -F', ' -v all=",$ALL," 'NF > 3 && !index(all, "," $3 "=") && !index(all, "=" $4 ",") {
    printf "%s%s (%s)", sep, $3 ? $3 : "without a name, never started", $4; sep = ", " }'
}
voters() { echo "$1" | awk -F', ' 'NF > 3 && $6 != "true"'; }

# Fails unless the member at CLIENT is the one in the inventory, with its data in DATA.
is_meant() {
  row=$(echo "$list" | grep "^$(printf %x "$(echo "$said" | field MemberID)"), ")
  name=$(echo "$row" | awk -F', ' '{ print $3 }') peers=$(echo "$row" | awk -F', ' '{ print $4 }')
  if [ -n "$name" ] && [ "$name" != "${MEMBER%%=*}" ]; then
    wrong "the member at $CLIENT is $name=$peers, and the inventory says $MEMBER"
  fi
  case ,$peers, in
    ,, | *,"${MEMBER#*=}",*) ;;
    *) note="; etcd has the wrong peer address for it ($peers). To correct it, run: etcdctl member update ${row%%,*} --peer-urls=${MEMBER#*=}" ;;
  esac
  [ -d "$DATA/member" ] || wrong "the member answers, but $DATA/member does not exist or cannot be read: is data_dir right?"
}

# Stores the member's status in `said`. Fails on errors that a restore does not fix, such as a wrong certificate.
status() {
  said=$(ctl endpoint status -w fields 2>&1) && return
  if wants_login "$said"; then
    [ -n "$LOGIN" ] || wrong "$LOGIN_NEEDED"
    login; said=$(ctl endpoint status -w fields 2>&1) && return
    case $said in
      *"deadline exceeded"* | *"no leader"* | *"timed out"*) state="is running, but has no leader, which a login needs" ;;
      *) state="is running, but the login failed: $(error "$said")" ;;
    esac
  fi
  why=$(echo "$said" | grep -o -m 1 -e 'x509: [^"\\]*' -e 'tls: [^"\\]*') && wrong "$CLIENT: $why"
  case $CLIENT:$said in https:*clos[ei]* | https:*"broken pipe"* | https:*"reset by peer"*) rejected ;; esac
  case $said in
    '' | *"deadline exceeded"* | *refused* | *navailable* | *"no leader"* | *"timed out"* | *"no route"*) ;;
    *) wrong "etcdctl failed at $CLIENT: $(error "$said")" ;;
  esac
  said=; return 1
}

# Explains why a member closed the connection. etcd gives no reason if it rejects a certificate.
rejected() {
  [ -n "$own" ] || return
  state="is running, but closes the connection: it crashes, or it rejects cert_file of the inventory"
  if [ -z "$CERT" ]; then
    [ -z "$(flag "$own" trusted-ca-file)" ] || wrong "$CLIENT needs a client certificate: set cert_file and key_file in the inventory"
  elif openssl x509 -in "$CERT" -noout -purpose 2>/dev/null | grep -q '^SSL client : No'; then
    wrong "etcd rejects $CERT, which is only valid for servers: set cert_file and key_file in the inventory to a certificate for clients"
  fi
}

# Finds keys of the v2 API. They are only in the write-ahead log, not in snapshots.
has_old_keys() {
  grep -qaE 'PUT..?/1/' "${WAL:-$DATA/member/wal}"/*.wal 2>/dev/null || grep -qa '"Path":"/1/' "$DATA"/member/snap/*.snap 2>/dev/null
}

# Reads the database of a member that does not answer.
on_disk() {
  db=$DATA/member/snap/db
  [ ! -e "$DATA" ] || ls "$DATA" >/dev/null || exit 1
  # A new member gets the whole database from the leader, in a temporary file.
  if [ -n "$own" ] && ls "$DATA"/member/snap/tmp* >/dev/null 2>&1; then
    state="is copying the data from the leader: $(megabytes "$DATA"/member/snap/tmp*) MB so far" data=none; return
  fi
  [ -s "$db" ] || { data=none; return; }
  if [ -n "$own" ] || { command -v flock >/dev/null && ! flock -n "$db" true; }; then
    [ "$state" != "is stopped" ] || state="is running, but does not answer"
    # etcd locks the file. Without a quorum nothing is written to it, so that a copy can be read.
    [ "$(stat -c %s "$db")" -lt 100000000 ] && copy=$(mktemp) || return
    ! cp "$db" "$copy" || ! found=$(kept 10 "$copy") || revision=$(echo "$found" | field Revision)
    rm -f "$copy"; return
  fi
  found=$(kept 45 "$db"); code=$?
  revision=$(echo "$found" | field Revision)
  case $code in
    0) ;;
    124) revision=unknown ;; # a large database
    *) data=damaged revision=unknown ;;
  esac
}

# Stores the number of keys in `keys`, by a read that needs the quorum. Without a quorum, it asks only this member.
count_keys() {
  set -- get "" --prefix --keys-only --limit=1 -w fields
  [ $leader = yes ] && [ "$learner" != true ] && { count=$(ctl "$@" 2>&1) && { keys=$(echo "$count" | field Count); return; }
    why=$(error "$count"); }
  if ! count=$(ctl "$@" --consistency=s 2>&1); then
    ! wants_login "$count" || [ -n "$LOGIN" ] || wrong "$LOGIN_NEEDED"
    case $count in *"authentication failed"*) wrong "$LOGIN: $(error "$count")" ;; esac
    count=
  fi
  keys=$(echo "$count" | field Count)
  [ -z "$why" ] || leader=no state="has a leader, but a read that needs the quorum failed: $why"
}

# Describes a member that answers.
answer() {
  [ $leader = no ] || login
  list=$(listed)
  is_meant
  learner=$(echo "$said" | field IsLearner)
  state="has no leader"
  [ $leader = no ] || state="follows the leader"
  [ "$learner" != true ] || state="is a learner (copies data, has no vote)"
  [ "$(echo "$said" | field Leader)" != "$(echo "$said" | field MemberID)" ] || state="is the leader"
  version=$(echo "$said" | field Version) revision=$(echo "$said" | field Revision)
  errors=$(echo "$said" | grep '^"Errors"')
  case $errors in
    *NOSPACE*) note="; alarm NOSPACE: etcd REFUSES WRITES. Compact and defragment it, then run: etcdctl alarm disarm$note" ;;
    *CORRUPT*) note="; alarm CORRUPT: the data of one member differs. Replace that member$note" ;;
  esac
  count_keys
}

# Reports the state of one member: its answer, or else the database on its disk. With WANT, it succeeds only if the member is up and
# has this revision or a later one.
member() {
  check_log
  state="is stopped" leader=no data=unknown revision=unknown keys=unknown version=unknown errors= note= learner= list= why=
  for _ in 1 2 3 4; do # after a start it takes some seconds to elect a leader
    status || break
    [ "$(echo "$said" | field Leader)" = 0 ] || { leader=yes; break; }
    [ -n "$WANT" ] || sleep 1
  done
  if [ -n "$said" ]; then answer; else on_disk; fi
  # The database of a member that never joined a cluster has no revision.
  case ${revision:-unknown} in
    unknown) ;;
    0 | 1) data=none ;;
    *) data=yes ;;
  esac
  if [ -z "$WANT" ]; then
    ! has_old_keys || data=yes note="$note; it has keys of the v2 API: a restore LOSES them, because snapshots do not contain them"
    stranger=$(strangers); note=$note${stranger:+"; etcd also has the member $stranger, which is not in the inventory"}
  fi
  # The alarm names the corrupt member. Only that one must be replaced.
  well=$leader
  case $errors in *"memberID:$(echo "$said" | field MemberID) alarm:CORRUPT"*) well=no data=corrupt ;; esac
  seen="$state, data: $data"
  [ $data = none ] && revision=none keys=none || seen="$seen, revision ${revision:=unknown}, keys ${keys:=unknown}"
  gone=no; case $data in none | damaged | corrupt) gone=yes ;; esac
  [ -n "$list" ] || list=$(echo "$ALL" | tr , '\n' | sed 's/.*/-, -, -, &/')
  needed=$(($(voters "$list" | grep -c .) / 2 + 1)) size=$(megabytes "$DATA/member" "${WAL:-$DATA/member/wal}")
  printf '{"state": "%s", "leader": "%s", "well": "%s", "gone": "%s", "data": "%s", "revision": "%s", "keys": "%s", "version": "%s", "needed": "%s", "size": "%s", "seen": "%s"}\n' \
    "$(text "$state")" $leader $well $gone "$data" "$revision" "$keys" "$version" "$needed" "$size" "$(text "$seen$note")"
  [ -n "$WANT" ] || return 0
  # etcd refuses writes while an alarm is on. A later step clears the alarms in restored data.
  case $errors in *alarm:*) [ "$ALARMS" = later ] || return 1 ;; esac
  [ $leader = yes ] && [ "$revision" -ge "$WANT" ]
}

# Recognizes gzip, zstd, xz, bzip2, zip and lz4 by their first bytes, and tar by the name of the file.
is_packed() {
  case $(head -c 4 "$1" | od -An -v -tx1 | tr -d ' \n') in 1f8b* | 28b52ffd | fd377a58 | 425a68* | 504b0304 | 04224d18) return ;; esac
  case $1 in *.tar) ;; *) return 1 ;; esac
}

# Lists the files on one host that can be restored: the member's own data, and snapshots, also in subdirectories. HAD has the
# revisions of the members. The newest files come first, because it takes minutes to read large ones.
sources() {
  files= count=0 bad= newest= late=0 had=0 until=$(($(date +%s) + 240))
  for one in $HAD; do case $one in *[!0-9]*) ;; *) [ "$one" -le "$had" ] || had=$one ;; esac; done
  [ -d "$SNAPSHOTS" ] || bad="; $SNAPSHOTS does not exist"
  all=$(ls -d "$DATA.survived.db" 2>/dev/null; find -L "$SNAPSHOTS" -maxdepth 5 -path "$DATA/member" -prune -o -type f ! -name '*.wal' ! -name '*.snap' \
    -printf '%T@ %p\n' 2>/dev/null | sort -rn | cut -d' ' -f2-)
  while IFS= read -r file; do
    [ -f "$file" ] || continue
    [ "$(date +%s)" -lt $until ] || { late=$((late + 1)); continue; }
    source_file
  done <<FILES
$all
FILES
  case $late in
    0) ;;
    1) bad="$bad; 1 older file was not read: that would take too long" ;;
    *) bad="$bad; $late older files were not read: that would take too long" ;;
  esac
  some=yes can="$count can be restored"; [ $count != 0 ] || { some=no can="none can be restored"; }
  printf '{"files": [%s], "some": "%s", "seen": "%s"}\n' "$files" $some \
    "$can${newest:+, up to revision $newest}$(text "$bad")"
}

source_file() {
  short=${file#"$SNAPSHOTS"/} what=snapshot keys=unknown
  if is_packed "$file"; then bad="$bad; $short is compressed: unpack it in the same directory"; return; fi
  size=$(stat -c %s "$file")
  doing "reading $short ($((size / 1048576)) MB)"
  if ! found=$(kept 600 "$file"); then bad="$bad; $short cannot be read"; return; fi
  revision=$(echo "$found" | field Revision)
  lacks=unknown; [ "$had" = 0 ] || lacks=$((had > revision ? had - revision : 0))
  if [ "$file" = "$DATA.survived.db" ]; then
    what="surviving data" keys=$(cat "$file.keys")
    # Its write-ahead log was not read, and may have had more.
    [ "$keys" != unknown ] || [ "$lacks" != 0 ] || lacks=unknown
  elif [ $((size % 512)) != 32 ]; then what="snapshot without checksum"
  elif ! is_whole "$file" "$size"; then bad="$bad; $short is DAMAGED: its checksum is wrong"; return; fi
  case $lacks in
    0) loss="nothing, as far as is known" ;;
    1) loss="revision $had" ;;
    unknown) loss="every change after revision $revision" ;;
    *) loss="revisions $((revision + 1)) to $had" ;;
  esac
  files="$files${files:+, }{\"id\": \"$(text "$HOST:$file")\", \"what\": \"$what\", \"host\": \"$HOST\", \"path\": \"$(text "$file")\",
    \"revision\": $revision, \"rank\": -$revision, \"lacks\": \"$lacks\", \"loss\": \"$loss\", \"keys\": \"$keys\",
    \"sha256\": \"$(sha256sum <"$file" | cut -c1-64)\", \"written\": \"$(date -u -r "$file" '+%F %H:%M UTC')\"}"
  count=$((count + 1)); [ "$revision" -le "${newest:-0}" ] || newest=$revision
}

# Checks that a program on this host can restore a snapshot.
restores() {
  "$tool" snapshot restore --help 2>&1 | grep -q -e --initial-cluster-token ||
    wrong "no program here can restore a snapshot: install etcdutl (Debian: package etcd-server). etcdctl 3.6 cannot do it"
  printf '{"seen": "%s can restore"}\n' "$tool"
}

# Checks the free space next to the data. A restore needs a copy to read, the file to restore, and the new data. SIZE is the largest
# member's data in MB.
room() {
  above=$(dirname "$DATA") free=$(df -Pm "$above" | awk 'END { print $4 }')
  case $SIZE in '' | *[!0-9]*) SIZE=0 ;; esac
  [ "$free" -ge $((3 * SIZE)) ] ||
    wrong "$above has $free MB free, and a restore needs up to $((3 * SIZE)) MB there: free some space, and run this step again"
  printf '{"seen": "%s MB are free, up to %s MB are needed"}\n' "$free" $((3 * SIZE))
}

# Copies the programs that are only in a container or its image, because they can be gone when it is stopped.
tools() {
  copied=
  for program in etcd etcdctl etcdutl; do
    path=$(command -v $program) || continue
    case :$installed: in *:"${path%/*}":*) continue ;; esac
    [ "${path%/*}" = "$DATA.tools" ] || { mkdir -p "$DATA.tools" && cp -L "$path" "$DATA.tools/" || exit 1; }
    copied="$copied $program"
  done
  [ -z "$copied" ] || copied="copied to $(text "$DATA.tools"):$copied"
  printf '{"seen": "%s"}\n' "${copied:-nothing to copy: they are installed}"
}

# Writes the data of a stopped member to one file. The database alone can lack the last writes, which are still in the write-ahead
# log. So etcd starts on a copy, isolated from the other members, and replays that log. If it cannot, the database is used alone.
survivor() {
  logs=$DATA/member/wal apart=no
  case $WAL in '') ;; "$DATA"/*) logs=$WAL ;; *) logs=$WAL; [ ! -d "$WAL" ] || apart=yes ;; esac
  said() { printf '{"apart": "%s", "revision": "%s", "seen": "%s"}\n' $apart "$1" "$(text "$2")"; exit 0; }
  out="$DATA.survived.db"; rm -f "$out" "$out.keys"
  none() { [ "$HAD" != yes ] || wrong "$DATA: $1. But this member had data before it was stopped: is data_dir right?"; said none "$1"; }
  db=$DATA/member/snap/db revision=
  [ -s "$db" ] || none "no data"
  # It takes minutes to read a large database, and etcd reads it anyway when it replays the log.
  [ "$(stat -c %s "$db")" -gt 100000000 ] || read_revision "$db"
  copy="$DATA.replay"; rm -rf "$copy"; mkdir -m 700 "$copy"; cd "$copy" || exit 1
  # Only the etcd that `replay` starts is stopped. Other members can run on this host.
  pid=
  trap '[ -z "$pid" ] || kill "$pid" 2>/dev/null; cd /; rm -rf "$copy"' EXIT
  doing "copying $(megabytes "$DATA/member") MB"
  cp -a "$DATA/member" . || exit 1
  how="database without its write-ahead log, because this host has no etcd to read it: " keys=unknown
  if ! ls "$logs"/*.wal >/dev/null 2>&1; then how="database without its write-ahead log, which is gone: "
  elif command -v etcd >/dev/null; then
    [ "$logs" = "$DATA/member/wal" ] || { rm -rf member/wal && cp -a "$logs" member/wal || exit 1; }
    doing "replaying the write-ahead log"
    revision=; replay
  fi
  [ -n "$revision" ] || read_revision member/snap/db
  mv member/snap/db "$out" && echo "${keys:=unknown}" >"$out.keys" || exit 1
  said "$revision" "${how}revision $revision, $keys keys"
}

# Stores the revision of a stopped member's database. Ends if there is nothing to restore.
read_revision() {
  doing "reading the database ($(megabytes "$1") MB)"
  found=$(kept 600 "$1") || none "its database cannot be read"
  revision=$(echo "$found" | field Revision)
  [ "$revision" -gt 1 ] || { has_old_keys && said none "only keys of the v2 API, which Firstlight cannot restore"; none "no data"; }
}

replay() {
  # This etcd has no certificates. With its own, etcdctl would use TLS.
  unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
  env -i PATH="$PATH" etcd --name "${MEMBER%%=*}" --data-dir . --force-new-cluster \
    --listen-client-urls unix://client:0 --advertise-client-urls http://127.0.0.1:1 --listen-peer-urls unix://peer:0 \
    --initial-advertise-peer-urls "${MEMBER#*=}" --initial-cluster "$MEMBER" --quota-backend-bytes=-1 >log 2>&1 &
  pid=$! CLIENT=unix://client:0 until=$(($(date +%s) + 600))
  # It serves clients only when it has replayed the whole log.
  until grep -q "ready to serve client requests" log || ctl endpoint status >/dev/null 2>&1; do
    if ! kill -0 "$pid" 2>/dev/null || [ "$(date +%s)" -gt $until ]; then
      # The start may have changed the copy.
      kill "$pid" 2>/dev/null; wait "$pid" 2>/dev/null; pid=
      cp "$DATA/member/snap/db" member/snap/db || exit 1
      how="database without its write-ahead log, which etcd cannot read. The LAST WRITES may be missing: "
      return
    fi
    sleep 0.3
  done
  login
  keys=$(ctl get "" --prefix --keys-only --limit=1 -w fields 2>/dev/null | field Count)
  revision=$(ctl endpoint status -w fields 2>/dev/null | field Revision)
  kill "$pid"; wait "$pid"; pid= how=
}

# Creates the data directory for the user of the service, or else for the owner of the directory above.
make_directory() {
  mkdir -m 700 "$DATA" && chown --reference="$(dirname "$DATA")" "$DATA" || exit 1
  user=$(systemctl show etcd -p User 2>/dev/null); user=${user#User=}
  [ -z "$user" ] || [ -z "$(in_files)" ] || chown "$user:" "$DATA"
}

# Restores the file to a new directory, and then moves the result into the data directory.
restore() {
  file="$DATA.restore.db" new="$DATA.new"; rm -rf "$new" "$DATA/member"
  [ -d "$DATA" ] || make_directory
  # Only a snapshot ends with a checksum. Firstlight has compared the digest of the file.
  set -- --skip-hash-check=true; [ $(($(stat -c %s "$file") % 512)) != 32 ] || set --
  marked=no
  if "$tool" snapshot restore --help 2>&1 | grep -q -e --mark-compacted; then
    marked=yes; set -- "$@" --bump-revision 1000000000 --mark-compacted
  fi
  doing "restoring $(megabytes "$file") MB"
  "$tool" snapshot restore "$file" "$@" --name "${MEMBER%%=*}" --initial-advertise-peer-urls "${MEMBER#*=}" \
    --initial-cluster "$ALL" --initial-cluster-token "$TOKEN" --data-dir "$new" >&2 || exit 1
  chown -R --reference="$DATA" "$new" && chmod 700 "$DATA" || exit 1
  if [ -n "$WAL" ]; then
    # The old log was renamed. Files that are here now are from an earlier attempt.
    mkdir -p "$WAL" && rm -f "$WAL"/*.wal "$WAL"/*.tmp && cp -a "$new/member/wal/." "$WAL/" && rm -rf "$new/member/wal" || exit 1
    chown --reference="$DATA" "$WAL" || exit 1
  fi
  mv "$new/member" "$DATA/member" && rmdir "$new" || exit 1
  printf '{"marked": "%s", "seen": "restored with %s%s"}\n' $marked "$tool" "$([ $marked = yes ] || echo ", which cannot raise the revision")"
}

# Proves that etcd accepts writes, by a lease that expires and changes no key. Clears alarms first: in restored data they come from
# the old members.
write() {
  login
  for _ in 1 2 3 4 5 6; do
    ! ctl alarm list 2>/dev/null | grep -q alarm: || ctl alarm disarm >&2
    why=$(ctl lease grant 10 2>&1) && { printf '{"seen": "accepts writes"}\n'; exit 0; }
    sleep 1
  done
  wants_login "$why" && [ -z "$LOGIN" ] && wrong "$LOGIN_NEEDED"
  case $why in *"space exceeded"*)
    wrong "etcd REFUSES WRITES, because its database is larger than --quota-backend-bytes. Compact and defragment it (\`firstlight manual etcd\` has the commands), or raise the quota. Then run this step again" ;;
  esac
  wrong "etcd REFUSES WRITES: $(error "$why")"
}

# Finds the settings of the member to replace. `list` says where its list of members is: in a `file` of variables, a `manifest`, a
# `configuration` file, or `elsewhere`, such as the command line in its unit. With `none`, the engineer changes the settings.
entry() {
  there=no; [ ! -d "$DATA" ] || there=yes
  apart=no; case $WAL in '' | "$DATA"/*) ;; *) [ ! -d "$WAL" ] || apart=yes ;; esac
  if [ -z "$SETTINGS" ]; then list=none
  elif grep -q '^initial-cluster-state: ' "$SETTINGS" 2>/dev/null; then list=configuration
  elif grep -q '^ *- --initial-cluster=' "$(manifest)" 2>/dev/null; then list=manifest
  elif grep -q '^ *ETCD_INITIAL_CLUSTER=' "$SETTINGS" 2>/dev/null; then list=file
  else list=elsewhere; fi
  printf '{"member": "%s", "client": "%s", "there": "%s", "apart": "%s", "list": "%s", "seen": "%s"}\n' \
    "$MEMBER" "$CLIENT" $there $apart $list "$MEMBER"
}

# Finds the manifest. To stop a pod, its manifest is moved to another directory, such as manifests.stopped.
manifest() {
  ls "$SETTINGS" "$(dirname "$SETTINGS")"*/"$(basename "$SETTINGS")" 2>/dev/null | head -n 1
}
settings() { printf '{"file": "%s", "seen": "%s"}\n' "$(manifest)" "$(manifest)"; }

# Prints the IDs of the members that have a leader. Asks at CLIENTS and at the addresses in `list`, but never the member to replace.
with_leader() {
  for CLIENT in $(echo "$CLIENTS,$(echo "$list" | grep -v "^${out:-none}," | awk -F', ' '{ print $5 }')" | tr ', ' '\n\n' | sort -u); do
    [ "$CLIENT" != "$LOST_CLIENT" ] || continue
    # A busy member can miss one request, and an election leaves it without a leader for a moment.
    for _ in 1 2 3; do
      if said=$(ctl endpoint status -w fields 2>/dev/null) && [ "$(echo "$said" | field Leader)" != 0 ]; then
        printf '%x\n' "$(echo "$said" | field MemberID)"; break
      fi
      sleep 1
    done &
  done
  wait
}

# Prints the line of `list` for the member LOST.
lost_row() {
  row=$(echo "$list" | awk -F', ' -v peer="${LOST#*=}" 'index("," $4 ",", "," peer ",")')
  [ -n "$row" ] || row=$(echo "$list" | awk -F', ' -v name="${LOST%%=*}" '$3 == name')
  echo "$row" | head -n 1
}

# On each other member: checks that the cluster keeps its quorum without LOST, and that etcd will add LOST again. This is decided by
# etcd's own list of members, not by the inventory.
others() {
  unable() { printf '{"able": "no", "rank": "0", "seen": "%s"}\n' "$1"; exit 0; }
  [ "$CLIENT" != "$LOST_CLIENT" ] || unable "this member is being replaced"
  own=$(process); login; list=$(ctl member list 2>/dev/null) || unable "it does not answer"
  out=$(lost_row); out=${out%%,*}
  up=$(with_leader | sort -u | grep -vxF -e "${out:-none}")
  all=$(voters "$list" | grep -c .) serving=0 down=
  while IFS= read -r row; do
    id=${row%%,*}
    if [ "$id" = "$out" ]; then continue; fi
    if echo "$up" | grep -qxF -e "$id"; then serving=$((serving + 1)); else down=$row; fi
  done <<ROWS
$(voters "$list")
ROWS
  [ $serving -gt $((all / 2)) ] ||
    wrong "without $LOST the cluster LOSES ITS QUORUM: $(others_up $serving), and it needs $((all / 2 + 1)). Go back, and replace the member that is down${down:+: $down. If it never started, remove it first: etcdctl member remove ${down%%,*}}"
  [ -z "$down" ] || adds_anyway ||
    wrong "another member is down: $down. Until it is up, this release of etcd cannot add a member. Start it, or remove it now and replace it later: etcdctl member remove ${down%%,*}"
  every_name; joins
  printf '{"able": "yes", "rank": "1", "seen": "%s"}\n' "the cluster keeps its quorum: $(others_up $serving)"
}

others_up() { case $1 in 0) echo "no other member is up" ;; 1) echo "1 other member is up" ;; *) echo "$1 other members are up" ;; esac; }

# Succeeds if this release adds a member while another one is down: 3.5.30, 3.6.11 and later.
adds_anyway() {
  version=$(ctl endpoint status -w fields 2>/dev/null | field Version); patch=${version##*.}
  case $version in 3.[0-4].* | '') return 1 ;; 3.5.*) [ "$patch" -ge 30 ] ;; 3.6.*) [ "$patch" -ge 11 ] ;; esac
}

# Stores the new member's --initial-cluster in `cluster`.
every_name() {
  row=$(lost_row)
  cluster=$(echo "$list" | grep -vxF -e "${row:-none}" | awk -F', ' '
    NF > 3 { n = split($4, peers, ","); for (i = 1; i <= n; i++) printf "%s=%s,", $3, peers[i] }')$LOST
}
names() {
  login; list=$(ctl member list) || exit 1
  every_name; printf '{"cluster": "%s", "seen": "%s"}\n' "$cluster" "$cluster"
}

# Fails if the settings that the new member needs are not in its settings file. Looks at this member, because all are started alike.
joins() {
  case $LIST in file | elsewhere) [ -n "$own" ] || return ;; *) return ;; esac
  by_hand="Set --initial-cluster-state=existing and --initial-cluster=$cluster there for ${LOST%%=*}, and set its settings_file in the inventory to \"\""
  [ -z "$(on_line "$own" initial-cluster-state)" ] ||
    wrong "--initial-cluster-state is on the command line of the members, for example in their systemd unit. $by_hand"
  told=$(on_line "$own" initial-cluster)
  [ "$LIST" = elsewhere ] && [ -n "$told" ] || return
  [ "$(echo "$told" | tr , '\n' | sort)" = "$(echo "$cluster" | tr , '\n' | sort)" ] ||
    wrong "--initial-cluster is on the command line of the members, and does not name every member. $by_hand"
}

# Removes the member LOST from the cluster, and adds it again. etcd can execute a call although its answer is lost, so each round begins
# with the current list.
rejoin() {
  login; learner=
  for _ in 1 2 3 4 5 6 7 8; do
    list=$(ctl member list) || continue
    row=$(lost_row)
    case $row in
      *", unstarted, "*) exit 0 ;;
      '') ctl member add "${LOST%%=*}" $learner --peer-urls="${LOST#*=}" >&2 && exit 0
        sleep 2 ;;
      *) case $row in *", true") learner=--learner ;; esac
        ctl member remove "${row%%,*}" >&2
        # Its alarm stays after the member is removed.
        ! ctl alarm list 2>/dev/null | grep -q CORRUPT || ctl alarm disarm >&2 ;;
    esac
  done
  exit 1
}

case $1 in entry | settings) "$1"; exit ;; esac
clean_environment
own=$(process)
find_programs
command -v etcdctl >/dev/null || wrong "there is no etcdctl on this host, neither installed nor in an image of etcd"
"$1"

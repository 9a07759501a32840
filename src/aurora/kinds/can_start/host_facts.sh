# shellcheck shell=sh
# PID PROGRAM SERVICE_DIR [NAME...]: prints what a start depends on, one fact in each line. Each argument may be empty.
pid=$1 program=$2 service_dir=$3
shift 3
cd / || exit 1

for name; do
    { timeout 5 getent ahosts "$name" >/dev/null 2>&1; [ $? != 2 ] || printf 'unresolved %s\n' "$name"; } &
done

network=$(readlink /proc/self/ns/net)
echo "machine $(cat /proc/sys/kernel/random/boot_id) $network"
if [ "$(cat /proc/sys/net/ipv4/ip_nonlocal_bind)" = 0 ]; then
    grep -B 1 '32 host LOCAL' /proc/net/fib_trie | grep -oE '([0-9]+\.){3}[0-9]+' | while read -r address; do
        echo "address $address"
    done
fi
name=$(uname -n)
timeout 5 getent ahostsv4 "$name" | { read -r address _ && echo "own-name $address $name"; }
if [ -n "$service_dir" ] && grep -rqs LIBPROCESS_IP "$service_dir/run" "$service_dir/env" "$service_dir/conf"; then
    echo 'service-sets-address yes'
fi

# The packages have the launcher at one of two paths, and an archive has it beside Aurora's classes.
path=$(readlink -f "$(PATH=$PATH:/usr/sbin command -v "$program")")
for jar in "${path%/*}"/../lib/aurora*.jar; do
    case $path in
    */aurora/bin/aurora-scheduler) printf 'launcher %s\n' "$path" ;;
    */bin/aurora-scheduler) [ ! -f "$jar" ] || printf 'launcher %s\n' "$path" ;;
    esac
    break
done

process=/proc/$pid
if [ -n "$pid" ] && exe=$(readlink "$process/exe"); then
    if [ "$(stat -Lc %d:%i "$process/root") $(readlink "$process/ns/net")" != "$(stat -Lc %d:%i /) $network" ]; then
        echo 'contained yes'
    fi
    echo 'process yes'
    variables=$(tr '\0' '\n' <"$process/environ" |
        grep -aE '^(PATH|JAVA_HOME|LD_LIBRARY_PATH|MESOS_NATIVE_(JAVA_)?LIBRARY|LIBPROCESS_(ADVERTISE_)?IP)=')
    printf '%s\n' "$variables" | while IFS= read -r variable; do printf 'variable %s\n' "$variable"; done
    grep -aoE '/[^ ]*(/java|/libjvm\.so|/libmesos[^ ]*|\.jar) \(deleted\)$' "$process/maps" | sort -u | while read -r file _; do
        printf 'replaced %s\n' "$file"
    done
    # A link may lead to another Java by now.
    if [ "${exe##*/}" = java ]; then
        started=$(tr '\0' '\n' <"$process/cmdline" | head -n 1)
        own_path=$(printf '%s\n' "$variables" | grep '^PATH=')
        [ "$(readlink -f "$(PATH=${own_path#PATH=} command -v "$started")")" = "$exe" ] || printf 'replaced %s\n' "$exe"
    fi
fi
wait

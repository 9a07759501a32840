# shellcheck shell=sh
# "PID..." PORT...: prints "PORT ADDRESS [PID]" for each socket that listens on one of these ports. Both are in hex.
net=/proc/net
# A service in a container has ports of its own.
for pid in $1; do
    if [ -r "/proc/$pid/net/tcp" ] && [ "$(readlink "/proc/$pid/ns/net")" != "$(readlink /proc/self/ns/net)" ]; then
        net=/proc/$pid/net
    fi
done 2>/dev/null
shift
[ -r "$net/tcp" ] || exit 1
cat "$net/tcp" "$net/tcp6" 2>/dev/null |
    awk -v ports=" $* " '$4 == "0A" { split($2, at, ":"); if (index(ports, " " at[2] " ")) print at[2], at[1], $10 }' |
    while read -r port address inode; do
        # shellcheck disable=SC2012 # The find of BusyBox has no -lname.
        owner=$(ls -l /proc/[0-9]*/fd /dev/null 2>/dev/null |
            awk -v socket="socket:[$inode]" '/^\/proc\// { split($0, part, "/") } $NF == socket { print part[3]; exit }')
        printf '%s %s %s\n' "$port" "$address" "$owner"
    done

#!/bin/sh
# Asks the API server on this host for /readyz. Prints nothing if there is none.
. ./settings.sh
. ./api-server.sh

flags=$(api_server)
[ -n "$flags" ] || exit 0
address=$(in_text "$flags" bind-address) port=$(in_text "$flags" secure-port)
case $address in '' | 0.0.0.0 | ::) address=127.0.0.1 ;; *:*) address=[$address] ;; esac
url=https://$address:${port:-6443}/readyz
echo "url $url"
command -v curl >/dev/null || exit 0
set --
[ -z "$API_CERT_FILE" ] || set -- --cert "$API_CERT_FILE" --key "${API_KEY_FILE:-$API_CERT_FILE}"
# The server's certificate does not name the loopback address.
curl -gsk --noproxy '*' --max-time 5 "$@" -w '\nstatus %{http_code}\n' "$url?verbose" | sed -n 's/^\[-\]\([^ ]*\).*/failed \1/p; /^status /p'

# shellcheck shell=sh
# Writes cached data to all file systems. A dead file server blocks sync beyond any signal, so the limit is on the wait.
timeout 60 sh -c 'sync & wait' </dev/null >/dev/null 2>&1 || fail "failed to write the cached data within a minute"

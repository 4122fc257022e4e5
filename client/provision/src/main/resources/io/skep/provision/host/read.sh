# shellcheck shell=sh
# Prints the content of FILE, if it exists.
[ ! -f "$FILE" ] || head -c 1048576 "$FILE"

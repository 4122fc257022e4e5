# shellcheck shell=sh
# Follows firewall.sh. Records RULES, because machine.sh does not report port ranges.
echo "$RULES" >"${state:?}/storage.firewall"

# shellcheck shell=sh
# Follows firewall.sh. Records RULES for storage-facts.sh.
echo "$RULES" >"${state:?}/storage.firewall"

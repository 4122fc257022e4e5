# shellcheck shell=sh
# Removes the firewall rules for PORTS, the range of replicated volumes, which other programs may use from now on.
lock
if [ "$FIREWALL" = ufw ]; then
  range=$(echo "$PORTS" | tr - :)
  for source in $(ufw show added | sed -n "s/^ufw allow from \([^ ]*\) to any port $range proto tcp comment 'skep'$/\1/p"); do
    quietly ufw delete allow from "$source" to any port "$range" proto tcp
  done
elif [ "$FIREWALL" = firewalld ]; then
  # A zone's name is not indented.
  firewall-cmd --list-all-zones | awk -v ports="port port=\"$PORTS\" protocol=\"tcp\" accept" \
    '/^[^ \t]/ { zone = $1 } /source address=/ && index($0, ports) { print zone, $0 }' | while read -r zone rule; do
    quietly firewall-cmd --permanent --zone="$zone" --remove-rich-rule="$rule"
    quietly firewall-cmd --zone="$zone" --remove-rich-rule="$rule"
  done
fi

# shellcheck shell=sh
# Removes the firewall rules for PORTS, the range of replicated volumes, which other programs may use from now on.
close_ports() {
  if [ "$FIREWALL" = ufw ]; then
    range=$(echo "$1" | tr - :)
    for source in $(ufw show added | sed -n "s/^ufw allow from \([^ ]*\) to any port $range proto $2 comment 'skep'$/\1/p"); do
      quietly ufw delete allow from "$source" to any port "$range" proto "$2"
    done
  elif [ "$FIREWALL" = firewalld ]; then
    # A zone's name is not indented.
    firewall-cmd --list-all-zones | awk -v ports="port port=\"$1\" protocol=\"$2\" accept" \
      '/^[^ \t]/ { zone = $1 } /source address=/ && index($0, ports) { print zone, $0 }' | while read -r zone rule; do
      quietly firewall-cmd --permanent --zone="$zone" --remove-rich-rule="$rule"
      quietly firewall-cmd --zone="$zone" --remove-rich-rule="$rule"
    done
  fi
}

lock
close_ports "$PORTS" tcp
# For the leases of periodic copies.
close_ports "${PORTS%-*}" udp

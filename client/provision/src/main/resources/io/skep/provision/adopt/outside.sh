# shellcheck shell=sh
# Runs SCRIPT with TARGETS in a network namespace that is linked to this host, as another host would be. The host's end of
# the link has the addresses IPV4 and IPV6, which end with 1.

PATH=$PATH:/usr/sbin:/sbin
name=skep-outside

clean_up() {
  ip link delete "$name" 2>/dev/null || true
  ip netns delete "$name" 2>/dev/null || true
}

clean_up
trap clean_up EXIT
ip netns add "$name"
ip link add "$name" type veth peer name eth0 netns "$name"
ip address add "$IPV4/30" dev "$name"
ip link set "$name" up
ip -n "$name" address add "${IPV4%1}2/30" dev eth0
ip -n "$name" link set eth0 up
ip -n "$name" route add default via "$IPV4"
# The host may have IPv6 turned off.
if ip address add "$IPV6/64" dev "$name" nodad 2>/dev/null; then
  ip -n "$name" address add "${IPV6%1}2/64" dev eth0 nodad
  ip -n "$name" -6 route add default via "$IPV6"
fi
ip netns exec "$name" env TARGETS="$TARGETS" sh -ec "$SCRIPT"

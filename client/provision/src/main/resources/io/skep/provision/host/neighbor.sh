# shellcheck shell=sh
# Prints the MAC address of the device that has ADDRESS on the LAN, if any. A datagram makes the kernel send ARP requests,
# which a device answers even behind a firewall.
has ip || exit 0
ip neigh flush to "$ADDRESS"
# shellcheck disable=SC2016
bash -c 'echo >"/dev/udp/$0/9"' "$ADDRESS" 2>/dev/null || true
for _ in 1 2 3 4 5 6; do
  sleep 0.25
  ip neigh show to "$ADDRESS" | sed -n 's/.* lladdr \([^ ]*\).*/\1/p' | grep -m 1 . && break
done || true

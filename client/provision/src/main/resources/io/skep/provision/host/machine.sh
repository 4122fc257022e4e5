# shellcheck shell=sh
# Prints the facts about a host, one "KEY VALUE" per line. Changes nothing.
echo "system $(uname -s)"
[ "$(uname -s)" = Linux ] || exit 0
[ ! -e "${state:?}/lock" ] || lock
echo "hostname $(uname -n)"
echo "architecture $(uname -m)"
echo "bits $(getconf LONG_BIT 2>/dev/null)"
echo "kernel $(uname -r)"
if glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null); then
  echo "$glibc"
elif ls /lib/ld-musl-* >/dev/null 2>&1; then
  echo "glibc musl"
fi
echo "os $(sed -n 's/^PRETTY_NAME=//p' /etc/os-release 2>/dev/null | tr -d '"')"
echo "machine-id $(cat /etc/machine-id 2>/dev/null)"
# Without ssh, the source address of the default route stands in for the one that ssh reached.
echo "ssh ${1:-- - $(ip -o -4 route get 192.0.2.1 2>/dev/null | sed -n 's/.* src \([^ ]*\).*/\1/p')}"
[ ! -d /run/systemd/system ] || echo "systemd yes"
! has apt-get || echo "apt yes"
if has ip; then
  # The cluster's floating address is a deprecated /32, and not the host's own.
  ip -o address show scope global | sed '/\/32 .* deprecated /d' | while read -r _ link _ address _; do echo "address $link $address"; done
  ip -o -4 route show | sed -n 's/^\([0-9.]*\/[0-9]*\) .*dev \([^ ]*\).*/route \2 \1/p'
else
  for address in $(hostname -I 2>/dev/null); do echo "address unknown $address"; done
fi
! has ss || ss -Hltunp | while read -r protocol _ _ _ local _ users; do
  # The last is the oldest. A child that is being spawned has the socket too, under another name.
  process=${users##*\(\"}
  echo "listener ${local##*:}/$protocol ${process%%\"*}"
  # The address may have an interface, as in 127.0.0.53%lo:53 and [fe80::1]%eth0:53.
  address=${local%:*}
  echo "listener ${address%\%*}:${local##*:}/$protocol ${process%%\"*}"
done

modules=/lib/modules/$(uname -r)
if [ -r "$modules/modules.dep" ] && [ -r "$modules/modules.builtin" ]; then
  for module in overlay bridge veth vxlan nf_tables; do
    [ -e "/sys/module/$module" ] || grep -q "/$module\.ko" "$modules/modules.dep" "$modules/modules.builtin" || echo "missing-module $module"
  done
fi
has containerd || echo "missing-package containerd"
has crun || has runc || echo "missing-package runc"
has nft || echo "missing-package nftables"
has ip || echo "missing-package iproute2"
has perl || echo "missing-package perl"
has restic || echo "missing-package restic"
has haproxy || echo "missing-package haproxy"
has git || echo "missing-package git"
has ssh || echo "missing-package openssh-client"
replication_packages | sed 's/^/replication-package /'

if has ufw && ufw status 2>/dev/null | grep -q '^Status: active'; then
  echo "firewall ufw"
  ufw show added | sed -n "s/ comment '.*//; s/^ufw allow \([0-9]*\)\/\([a-z]*\)$/rule any \1 \2/p
    s/^ufw allow from \([^ ]*\) to any port \([0-9:]*\) proto \([a-z]*\)$/rule \1 \2 \3/p
    s/^ufw allow from \([^ ]*\) \(to any \)\{0,1\}proto esp$/rule \1 0 esp/p"
elif has firewall-cmd && firewall-cmd --quiet --state 2>/dev/null; then
  echo "firewall firewalld"
  firewall-cmd --list-all-zones | sed -n 's/.*rule port port="\([0-9]*\)" protocol="\([a-z]*\)" accept$/rule any \1 \2/p
    s/.*source address="\([^"]*\)" port port="\([0-9-]*\)" protocol="\([a-z]*\)" accept$/rule \1 \2 \3/p
    s/.*source address="\([^"]*\)" protocol value="esp" accept$/rule \1 0 esp/p'
fi

for unit in skepd docker; do
  case $(systemctl is-active "$unit.service" 2>/dev/null) in
    active | reloading) echo "running $unit" ;;
  esac
done

running_engines
enabled_engines
[ ! -e /etc/systemd/system/skepd.socket.d/beside-docker.conf ] || echo "beside-docker yes"

# Last, so that the time is as close to the response as possible.
echo "time $(date +%s)"

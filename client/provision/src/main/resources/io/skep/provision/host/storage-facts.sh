# shellcheck shell=sh
# Prints the facts about GlusterFS on a host, one "KEY VALUE" per line. Changes nothing.
has glusterd || echo "missing-package glusterfs-server"
has glusterfs || echo "missing-package glusterfs-client"
unit=/etc/systemd/system/skep-storage.service
[ ! -f "$unit" ] || echo "unit $(base64 -w 0 "$unit")"
[ ! -f "${state:?}/storage.firewall" ] || echo "firewall $(base64 -w 0 "$state/storage.firewall")"
! systemctl --quiet is-active skep-storage.service || ! findmnt -n -t fuse.glusterfs -M "$MOUNT" >/dev/null || echo "mounted yes"
! systemctl --quiet is-active glusterd.service || ! systemctl --quiet is-enabled glusterd.service || echo "server yes"
# From glusterd's files, which are there even if it is stopped.
volume=/var/lib/glusterd/vols/skep
[ -f "$volume/info" ] || exit 0
sed 's/^/volume /' "$volume/info"
for brick in "$volume"/bricks/*; do
  echo "brick $(sed -n 's/^hostname=//p' "$brick"):$(sed -n 's/^path=//p' "$brick")"
done

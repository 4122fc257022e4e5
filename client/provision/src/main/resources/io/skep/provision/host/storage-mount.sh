# shellcheck shell=sh
# Installs SERVICE as the unit that mounts the volume at MOUNT, and waits for the mount.
lock
unit=/etc/systemd/system/skep-storage.service
if ! findmnt -n -t fuse.glusterfs -M "$MOUNT" >/dev/null; then
  mkdir -p "$MOUNT"
  [ -z "$(ls -A "$MOUNT")" ] || fail "$MOUNT is not empty, and the mount would hide its files; move them, or set another storage path"
fi
printf %s "$SERVICE" >"$unit.new"
mv "$unit.new" "$unit"
systemctl daemon-reload
# Not a restart, which would cut running containers off from their volumes.
quietly systemctl enable --now skep-storage.service
for _ in $(seq 120); do
  findmnt -n -t fuse.glusterfs -M "$MOUNT" >/dev/null && timeout 30 stat -f "$MOUNT/." >/dev/null 2>&1 && exit 0
  sleep 0.5
done
fail "failed to mount the GlusterFS volume at $MOUNT; see /var/log/glusterfs"

# shellcheck shell=sh
# Creates the volume "skep" from BRICKS unless it exists, sets OPTIONS ("NAME VALUE" per line) and starts it.
lock
glusterfs_cli() { quietly gluster --mode=script "$@"; }
# A peer that was just probed takes a moment to join.
retry() {
  for _ in $(seq 60); do
    "$@" 2>/dev/null && return 0
    sleep 0.5
  done
  "$@"
}

info=/var/lib/glusterd/vols/skep/info
if [ ! -f "$info" ]; then
  for brick in $BRICKS; do
    glusterfs_cli peer probe "${brick%%:/*}" || fail "failed to reach glusterd on ${brick%%:/*}, port 24007"
  done
  # Without force, GlusterFS rejects a brick on the root file system.
  # shellcheck disable=SC2086
  retry glusterfs_cli volume create skep replica 3 $BRICKS force || fail "failed to create the GlusterFS volume"
fi
echo "$OPTIONS" | while read -r name value; do
  grep -qxF "$name=$value" "$info" || retry glusterfs_cli volume set skep "$name" "$value" || fail "failed to set $name"
done
grep -qx status=1 "$info" || retry glusterfs_cli volume start skep || fail "failed to start the GlusterFS volume"

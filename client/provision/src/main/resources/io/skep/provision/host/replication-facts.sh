# shellcheck shell=sh
# Prints what replicated volumes would find in DATA_ROOT and on the interface LINK, by default that of the default route.
# Loads the module only if LOAD is true. ROOT is empty, except in tests.
modules=$ROOT/lib/modules/$(uname -r)/modules.dep
if [ -r "$ROOT/proc/drbd" ]; then
  grep -q '^version: 8\.4' "$ROOT/proc/drbd" || echo other-module
elif ! grep -qs '^[^:]*/drbd\.ko' "$modules"; then
  echo no-module
elif ! grep -q '^kernel/drivers/block/drbd/drbd\.ko' "$modules"; then
  # modprobe prefers a module from DKMS, which is version 9.
  echo other-module
fi
[ -n "$(drbd_setup)" ] || echo no-tools
try_drbd "$LOAD"

directory=$DATA_ROOT/engine/volumes
for replica in "$directory"/.replicas/*/; do [ ! -d "$replica" ] || echo replica; done
while [ ! -d "$directory" ]; do directory=$(dirname "$directory"); done
device=$(findmnt --noheadings --nofsroot --output SOURCE --target "$directory" 2>/dev/null | tail -n 1)
# Also below LUKS or LVM. An eMMC has the same kind of name, but another type.
for disk in $(lsblk --inverse --noheadings --raw --output KNAME "$device" 2>/dev/null); do
  ! grep -qsx SD "$ROOT/sys/block/$disk/device/type" || echo sd-card
done

link=${LINK:-$(awk '$2 == "00000000" && $8 == "00000000" { print $1; exit }' "$ROOT/proc/net/route" 2>/dev/null || true)}
[ ! -e "$ROOT/sys/class/net/$link/wireless" ] && [ ! -e "$ROOT/sys/class/net/$link/phy80211" ] || echo wifi

# shellcheck shell=sh
# Unmounts the volume "skep" for good. The servers keep its data.
unit=/etc/systemd/system/skep-storage.service
[ -f "$unit" ] || exit 0
lock
quietly systemctl disable --now skep-storage.service
rm "$unit"
systemctl daemon-reload

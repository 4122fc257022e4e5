# shellcheck shell=sh
# Reboots the host, unless it has done so since it had BOOT_ID, or is doing so.
[ "$(cat /proc/sys/kernel/random/boot_id)" = "$BOOT_ID" ] || exit 0
[ "$(systemctl is-system-running)" != stopping ] || exit 0
lock
quietly systemctl --no-block reboot || fail "failed to reboot"

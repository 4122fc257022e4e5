# shellcheck shell=sh
# Powers the host off. It waits for neither the lock nor an inhibitor, because a battery may be running out.
[ "$(systemctl is-system-running)" != stopping ] || exit 0
systemctl --no-block --ignore-inhibitors poweroff

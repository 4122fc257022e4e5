# shellcheck shell=sh
# Prints an archive of a manager's swarm directory. skepd is paused during the copy, which is then as consistent as the
# directory after a crash.
lock
copy=${state:?}/swarm.tar
trap '' HUP PIPE
trap 'systemctl kill --kill-who=main --signal=CONT skepd.service; rm -f "$copy"' EXIT
systemctl kill --kill-who=main --signal=STOP skepd.service
tar -C "$DATA_ROOT" -cf "$copy" swarm
systemctl kill --kill-who=main --signal=CONT skepd.service
gzip -c "$copy"

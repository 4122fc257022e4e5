# shellcheck shell=sh
# Prints the daemon's socket unless it is the default one, its group, and the ssh user if the user may not open it.
# Changes nothing.
socket=/run/docker.sock
if [ "$UNIT" = skepd ] && [ -e /etc/systemd/system/skepd.socket.d/beside-docker.conf ]; then
  socket=/run/skep.sock
  echo "socket $socket"
fi
[ ! -e "$socket" ] || stat -L -c 'group %G' "$socket"
# The shell's own test, because that of uutils ignores supplementary groups.
if [ "${SUDO_UID:-0}" != 0 ] && ! runuser -u "$SUDO_USER" -- sh -c "test -w $socket"; then
  printf 'excluded %s\n' "$SUDO_USER"
fi

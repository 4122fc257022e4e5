# shellcheck shell=sh
# Prints the daemon's socket unless it is the default one, its group, and the ssh user if the user may not open it.
# Changes nothing.
socket=/run/docker.sock
if [ "$UNIT" = skepd ] && [ -e /etc/systemd/system/skepd.socket.d/beside-docker.conf ]; then
  socket=/run/skep.sock
  echo "socket $socket"
fi
[ ! -e "$socket" ] || stat -L -c 'group %G' "$socket"
if [ "${SUDO_UID:-0}" != 0 ] && ! runuser -u "$SUDO_USER" -- test -w "$socket"; then
  printf 'excluded %s\n' "$SUDO_USER"
fi

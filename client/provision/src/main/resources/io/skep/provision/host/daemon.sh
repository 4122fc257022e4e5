# shellcheck shell=sh
# Prints the facts about the host's daemon, one "KEY VALUE" per line. Changes nothing.
file() { [ ! -f "$2" ] || echo "$1 $(head -c 1048576 "$2" | base64 -w 0)"; }
file managed "${state:?}/$UNIT.json"
file client-ca "$CLIENT_CA"
[ ! -e "$DATA_ROOT/swarm/state.json" ] || file swarm-ca "$DATA_ROOT/swarm/certificates/swarm-root-ca.crt"
echo "certificates $(cd "$CONFIG_DIR/certs" 2>/dev/null && cat ca.pem server-cert.pem server-key.pem 2>/dev/null | sha256sum)"
[ ! -e "$state/$UNIT.restart" ] || echo "restart yes"

if [ "$UNIT" = skepd ]; then
  home=$(skep_home)
  [ ! -e "$state/installing" ] || echo "interrupted yes"
  [ -n "$home" ] || exit 0
  echo "home $home"
  echo "build $(cat "$home/program/current" 2>/dev/null)"
  [ ! -d "$home.previous" ] || echo "previous yes"
  [ -s "$home/program/current" ] && systemctl cat skepd.service >/dev/null 2>&1 || echo "interrupted yes"
elif has dockerd && systemctl cat docker.service >/dev/null 2>&1; then
  echo "build $(dockerd --version | sed 's/.*version \([^ ,]*\).*/\1/')"
  # The command of the unit, without the drop-in that configure.sh writes.
  systemctl cat docker.service | sed '/^# .*\/zz-skep\.conf$/,/^$/d' | sed -e :a -e '/\\$/{N; s/\\\n/ /; ba}' |
    sed -n 's/^ExecStart=/command /p' | tail -n 1
fi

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
  build=$(cat "$home/program/current" 2>/dev/null || true)
  echo "build $build"
  printf '%s\n' "$home/program/$build"/lib/daemon-*.jar | sed -n 's/.*\/daemon-\([0-9].*\)\.jar$/version \1/p'
  [ ! -d "$home.previous" ] || echo "previous yes"
  [ -s "$home/program/current" ] && systemctl cat skepd.service >/dev/null 2>&1 || echo "interrupted yes"
elif has dockerd && systemctl cat docker.service >/dev/null 2>&1; then
  echo "build $(dockerd --version | sed 's/.*version \([^ ,]*\).*/\1/')"
  # The command of the unit, without the drop-in that configure.sh writes.
  command=$(systemctl cat docker.service | sed '/^# .*\/zz-skep\.conf$/,/^$/d' | sed -e :a -e '/\\$/{N; s/\\\n/ /; ba}' |
    sed -n 's/^ExecStart=//p' | tail -n 1)
  printf 'command %s\n' "$command"
  # The variables that the command uses.
  {
    systemctl show --value -p Environment docker.service | xargs printf '%s\n' || true
    systemctl show --value -p EnvironmentFiles docker.service | while read -r path; do
      sed -e :a -e '/\\$/{N; s/\\\n/ /; ba}' "${path% (*}" 2>/dev/null || true
      echo
    done
  } | grep -E '^ *[A-Za-z_0-9]+=' | while IFS=' =' read -r name value; do
    case $command in *"\$$name"* | *"\${$name}"*) printf 'variable %s=%s\n' "$name" "$value" ;; esac
  done
fi

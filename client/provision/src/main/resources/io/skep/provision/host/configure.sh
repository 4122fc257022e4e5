# shellcheck shell=sh
# Replaces the daemon's configuration and certificates. With RESTART, restarts the daemon, and puts the previous files
# back if it does not start. An empty value removes its file, except for daemon.json.
lock
override=/etc/systemd/system/$UNIT.service.d/zz-skep.conf
saved=${state:?}/$UNIT.saved

# usage: put FILE MODE CONTENT
put() {
  if [ -z "$3" ]; then rm -f "$1"; return; fi
  mkdir -p "${1%/*}"
  (umask 077 && printf %s "$3" >"$1.new")
  chmod "$2" "$1.new"
  sync "$1.new"
  mv "$1.new" "$1"
}
each_file() {
  for path in "$CONFIG_DIR/daemon.json" "$CONFIG_DIR/certs/ca.pem" "$CONFIG_DIR/certs/server-cert.pem" \
    "$CONFIG_DIR/certs/server-key.pem" "$state/$UNIT.json" "$override"; do
    "$1" "$path" "$saved/${path##*/}"
  done
}
save() { [ ! -e "$1" ] || cp -p "$1" "$2"; }
restore() { if [ -e "$2" ]; then cp -p "$2" "$1"; else rm -f "$1"; fi; }
give_up() {
  each_file restore
  rm -rf "$saved"
  [ "$1" = untouched ] || restart_daemon 2>/dev/null || true
  fail "$UNIT rejected the new configuration; the previous one is back in place"
}

rm -rf "$saved" && mkdir "$saved"
each_file save
touch "$state/$UNIT.restart"
mkdir -p "$CONFIG_DIR"
install -d -m 700 "$CONFIG_DIR/certs"
put "$CONFIG_DIR/certs/ca.pem" 644 "$CA"
put "$CONFIG_DIR/certs/server-key.pem" 600 "$KEY"
put "$CONFIG_DIR/certs/server-cert.pem" 644 "$CERTIFICATE"
put "$state/$UNIT.json" 600 "$MANAGED"
put "$CONFIG_DIR/daemon.json" "$(stat -c %a "$CONFIG_DIR/daemon.json" 2>/dev/null || echo 644)" "$DAEMON_JSON"
put "$override" 644 "$DROP_IN"
if [ -n "$RESTART" ]; then
  [ "$UNIT" != skepd ] || quietly skepd --validate || give_up untouched
  restart_daemon || give_up restarted
  systemctl --quiet enable "$UNIT.service" 2>/dev/null || true
  rm "$state/$UNIT.restart"
fi
rm -rf "$saved"

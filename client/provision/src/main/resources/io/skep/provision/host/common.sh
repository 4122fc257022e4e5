# shellcheck shell=sh disable=SC2034
# Precedes every script. UNIT and CONFIG_DIR are those of the host's daemon.
state=/var/lib/skep-cluster

fail() { echo "$*" >&2; exit 1; }
has() { command -v "$1" >/dev/null; }

# Shows a line to the user while the script runs.
notice() { echo "@skep-notice $*" >&2; }

# A script of an interrupted run may still be working.
lock() {
  mkdir -p "$state" && chmod 700 "$state"
  exec 9>>"$state/lock"
  flock -w 2 9 && return 0
  notice "waiting up to 20 minutes for another skep cluster command, or an interrupted one, to finish on this host"
  flock -w 1200 9 || fail "another skep cluster command is working on this host; lslocks there shows who holds $state/lock"
}

# Runs a command that must not be stopped by a lost connection, and shows its output only if it fails.
quietly() {
  (trap '' HUP PIPE; exec "$@") >"$state/log" 2>&1 </dev/null 9>&- && return 0
  tail -n 12 "$state/log" >&2
  return 1
}

# Prints the directory in which Skep is installed, if it is.
skep_home() {
  for candidate in /usr/lib/skep /opt/skep; do
    if [ -d "$candidate/bin" ] && [ ! -L "$candidate" ]; then echo "$candidate"; return; fi
  done
}

restart_daemon() {
  since=$(date +%s)
  systemctl daemon-reload
  systemctl reset-failed "$UNIT.service" "$UNIT.socket" 2>/dev/null || true
  quietly timeout 300 systemctl restart "$UNIT.service" && return 0
  journalctl --quiet --output=cat --unit="$UNIT.service" --since="@$since" --lines=8 >&2 || true
  return 1
}

# shellcheck shell=sh
# Replaces the daemon's configuration and certificates. With RESTART, restarts the daemon, and puts the previous files
# back if it does not start. An empty value removes its file, except for daemon.json.
lock
override=/etc/systemd/system/$UNIT.service.d/zz-skep.conf
saved=${state:?}/$UNIT.saved
containers=$state/$UNIT.containers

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

engine() { timeout 120 docker --host unix:///var/run/docker.sock "$@" 9>&-; }

# Records Docker's running containers other than tasks, oldest first. The list outlasts an interrupted run.
record_containers() {
  systemctl --quiet is-active docker.service || return 0
  # Not in the pipeline, which would hide a failure, and leave the containers stopped after the restart.
  running=$(engine ps --format '{{.ID}} {{.Label "com.docker.swarm.task.id"}}') || return 1
  echo "$running" | sed -n 's/ $//p' | tac >>"$containers"
}

# Retries, because a container may need another one, or an overlay network of a node that is still connecting.
start_containers() {
  [ -e "$containers" ] || return 0
  deadline=$(($(date +%s) + 60))
  while [ -s "$containers" ] && [ "$(date +%s)" -lt "$deadline" ]; do
    errors=
    while read -r id; do
      error=$(engine start "$id" 2>&1 </dev/null) && continue
      case $error in *"No such container: $id"*) continue ;; esac
      name=$(engine ps --all --filter "id=$id" --format '{{.Names}}' 2>/dev/null || echo "$id")
      errors="$errors; $name: $(echo "$error" | head -n 1)"
      echo "$id"
    done <"$containers" >"$containers.new"
    mv "$containers.new" "$containers"
    [ -z "$errors" ] || sleep 1
  done
  rm "$containers"
  [ -z "${errors:-}" ] || { echo "Docker was restarted, but some containers need docker start$errors" >&2; return 1; }
}

# A dockerd that took Skep's socket leaves it dead or removes it, and systemd does not notice.
release_dead_socket() {
  socket=$(systemctl show --value -p Listen skepd.socket | sed -n '1s/^\(\/.*\) (Stream)$/\1/p')
  [ -n "$socket" ] && systemctl --quiet is-active skepd.service || return 0
  perl -MIO::Socket::UNIX -e 'exit !IO::Socket::UNIX->new(Peer => shift)' "$socket" || quietly systemctl stop skepd.socket
}

give_up() {
  each_file restore
  rm -rf "$saved"
  [ "$1" = untouched ] || { restart_daemon 2>/dev/null && start_containers; } || true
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
  if [ "$UNIT" = skepd ]; then
    quietly skepd --validate || give_up untouched
    release_dead_socket
  else
    record_containers || {
      each_file restore
      fail "failed to list Docker's containers, which would stay stopped after its restart; check that docker ps works"
    }
  fi
  restart_daemon || give_up restarted
  systemctl --quiet enable "$UNIT.service" 2>/dev/null || true
  start_containers || failed=yes
  rm "$state/$UNIT.restart"
fi
rm -rf "$saved"
[ -z "${failed:-}" ] || exit 1

# shellcheck shell=sh
# Stops Skep's containers, and removes Skep and its data. Volumes and local backups stay unless VOLUMES is set.
lock
! grep -qsE '"Stage":"(switching|creating|starting)"' /var/lib/skep-leave/journal.json ||
  fail "its return to Docker Compose is unfinished; run skep cluster leave again first"
rm -rf /var/lib/skep-leave
report() { while IFS= read -r line; do notice "$line"; done; }
held=$(hold_docker)
[ -z "$held" ] || echo "$held" | report
if [ -d /opt/skep/bin ] && [ "$(skep_home)" = /opt/skep ]; then
  # With SIGPWR, skepd stops its containers and removes its networks.
  override=/run/systemd/system/skepd.service.d/zz-remove.conf
  mkdir -p "${override%/*}"
  printf '[Service]\nKillSignal=SIGPWR\n' >"$override"
  systemctl daemon-reload
  quietly systemctl start skepd.service 2>/dev/null || true
  quietly systemctl disable --now skepd.service skepd.socket 2>/dev/null || true
  remove_guard
  rm -f "$override" /etc/systemd/system/skepd.service /etc/systemd/system/skepd.socket /usr/bin/skep /usr/bin/skepd
  systemctl daemon-reload
  [ "$(readlink /usr/bin/docker)" != /opt/skep/packaging/docker ] || rm /usr/bin/docker
  rm -rf /opt/skep
elif has dpkg && dpkg -s skep >/dev/null 2>&1; then
  quietly dpkg --force-remove-reinstreq --remove skep || fail "failed to remove the package"
  # dpkg does not know the files that a rollback put back.
  rm -rf /usr/lib/skep
fi
rm -rf /usr/lib/skep.previous /opt/skep.previous
if cd "$DATA_ROOT" 2>/dev/null; then
  # By name, because data-root may be a directory with other content.
  rm -rf --one-file-system swarm containerd runtimes sockets access clock
  [ ! -d engine ] || find engine -mindepth 1 -maxdepth 1 ! -name volumes -exec rm -rf --one-file-system {} +
  [ -z "$VOLUMES" ] || rm -rf --one-file-system engine backups
fi
name_data | report
# The snapshot says which projects came from this host; the other records are about a cluster that is gone.
[ ! -d /var/lib/skep/adoption ] || find /var/lib/skep/adoption -maxdepth 1 -type f ! -name snapshot.json -delete
rm -f "${state:?}/installing" "$state"/package.*

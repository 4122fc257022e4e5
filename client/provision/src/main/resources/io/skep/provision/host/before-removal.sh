# shellcheck shell=sh
# Functions for the removal of Skep. The packages have this file too. ROOT is a prefix of all paths, for tests.

# Prints the data-root of the settings file $1, or else $2.
data_root() {
  configured=$(tr -d '\n' 2>/dev/null <"${ROOT:-}$1" | sed -n 's/.*"data-root"[[:space:]]*:[[:space:]]*"\([^"]*\)".*/\1/p')
  echo "${configured:-$2}"
}

# Says where the data stays.
name_data() {
  volumes=$(data_root /etc/skep/daemon.json /var/lib/skep)/engine/volumes
  names=
  for data in "${ROOT:-}$volumes"/*/_data; do
    [ -n "$(find "$data/" -mindepth 1 -print -quit 2>/dev/null)" ] || continue
    data=${data%/_data}
    names="${names:+$names, }${data##*/}"
  done
  [ -z "$names" ] || echo "these volumes stay in $volumes/NAME/_data: $names"
  for replica in "${ROOT:-}$volumes"/.replicas/*; do
    [ ! -e "$replica" ] || echo "a copy of a replicated volume stays in $replica"
  done
}

has_old_containers() {
  unit_root=$(systemctl show --value -p ExecStart docker.service 2>/dev/null | sed -n 's/.*--data-root[= ]\([^ ;]*\).*/\1/p')
  docker_root=${ROOT:-}$(data_root /etc/docker/daemon.json "${unit_root:-/var/lib/docker}")
  for file in "$docker_root"/containers/*/config.v2.json "$docker_root/swarm/state.json" \
    "${ROOT:-}"/var/snap/docker/common/var-lib-docker/containers/*/config.v2.json; do
    [ ! -e "$file" ] || return 0
  done
  return 1
}

has_replaced_docker() {
  [ ! -e "$units/skepd.socket.d/beside-docker.conf" ] || return 1
  ! systemctl --quiet is-active docker.service snap.docker.dockerd.service 2>/dev/null || return 1
  # The guard is missing until skepd has started.
  [ -e "$units/docker.service.d/zz-skep-guard.conf" ] || [ -L "$units/sockets.target.wants/skepd.socket" ]
}

# Each start of skepd writes the guard again, also one that only stops its containers.
remove_guard() {
  for guard in "${ROOT:-}"/etc/systemd/system/*docker*.d/zz-skep-guard.conf; do
    [ -e "$guard" ] || continue
    rm "$guard"
    rmdir --ignore-fail-on-non-empty "${guard%/*}"
  done
}

# Removes what an adoption has put in Docker's place: the stand-in for its service, and the mounts over its directories.
remove_stand_ins() {
  if [ -e "$units/docker.service.d/zz-skep-standin.conf" ]; then
    ! grep -qs "^# Skep's stand-in" "$units/docker.service" || rm "$units/docker.service"
    rm -f "$units/docker.service.d/zz-skep-standin.conf" "$units/skepd.service.wants/docker.service"
    systemctl daemon-reload || true
    systemctl stop docker.service 2>/dev/null || true
  fi
  paths=${ROOT:-}/var/lib/skep/adoption/docker-paths.json
  [ -e "$paths" ] || return 0
  systemctl stop skep-docker-paths.path 2>/dev/null || true
  rm -f "$units"/skep-docker-paths.* "$units"/multi-user.target.wants/skep-docker-paths.*
  covered=$(sed 's/.*"Docker":"\([^"]*\)".*/\1/' "$paths")
  umount --lazy "$covered/volumes" "$covered/containers" /run/skep-docker 2>/dev/null || true
  rm "$paths"
}

# Replaces the guard that ends with Skep by one that stays, if Docker would start containers on outdated data.
hold_docker() {
  units=${ROOT:-}/etc/systemd/system
  remove_stand_ins
  if has_replaced_docker && has_old_containers; then
    for unit in docker.socket docker.service snap.docker.dockerd.service; do
      [ "${unit#snap.}" = "$unit" ] || [ -e "$units/$unit" ] || continue
      hold=$units/$unit.d/zz-skep-adoption.conf
      mkdir -p "${hold%/*}"
      printf '%s\n' "# Docker's containers are from before Skep, so their data may be outdated. See \"Uninstall\" in Skep's manual." \
        '[Unit]' "ConditionPathExists=!$hold" >"$hold.new"
      sync "$hold.new"
      mv "$hold.new" "$hold"
      sync "${hold%/*}" "$units"
    done
  fi
  remove_guard
  [ -e "$units/docker.service.d/zz-skep-adoption.conf" ] || return 0
  echo "Docker stays blocked by $units/docker.*.d/zz-skep-adoption.conf, because its old containers" \
    "would start with outdated data or images; see \"Start Docker again\" under \"Uninstall\" in the manual"
}

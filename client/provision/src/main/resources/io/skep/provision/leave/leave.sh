# shellcheck shell=sh
# The operations of skep cluster leave on a host. A call of one function follows this text. Each can be repeated.
state=/var/lib/skep-leave
marker='# skep cluster leave: remove the next two lines once your own Compose file describes what runs.'

fail() { echo "$*" >&2; exit 1; }

# An operation of an interrupted run may still be working.
lock() {
  exec 9>>/run/skep-leave.lock
  flock 9
}

# Replaces a file with TEXT.
write() {
  (umask 077 && printf %s "$TEXT" >"$1.new")
  sync "$1.new"
  mv "$1.new" "$1"
  sync "${1%/*}"
}

read_file() { [ ! -e "$FILE" ] || cat "$FILE"; }

write_journal() {
  lock
  install -d -m 700 "$state"
  sync "${state%/*}"
  write "$state/journal.json"
}

delete_journal() {
  lock
  rm -rf "$state"
  sync "${state%/*}"
}

identity() { echo "$(cat /proc/sys/kernel/random/boot_id)/$(readlink /proc/self/ns/net)"; }

# Prints those lines of PATHS that do not exist.
missing() { printf '%s\n' "$PATHS" | while IFS= read -r path; do [ -e "$path" ] || printf '%s\n' "$path"; done; }

list() { [ ! -d "$DIRECTORY" ] || ls -A "$DIRECTORY"; }

redirection() { grep -sxF -A 1 "$marker" "$DIRECTORY/.env" | sed -n 's/^COMPOSE_FILE=//p' | tail -n 1; }

free_bytes() {
  while [ ! -d "$DIRECTORY" ]; do DIRECTORY=$(dirname "$DIRECTORY"); done
  df --block-size=1 --output=avail "$DIRECTORY" | tail -n 1
}

docker_version() { dockerd --version 2>/dev/null | sed -n 's/^Docker version \([0-9]*\).*/\1/p'; }

# Prints who gets the files of the project in DIRECTORY.
owner() {
  found=$(stat -L -c %u:%g "$DIRECTORY" 2>/dev/null || echo 0:0)
  [ "${found%:*}" != 0 ] || found=${SUDO_UID:-0}:${SUDO_GID:-0}
  echo "$found"
}

home_of() { getent passwd "${1%:*}" | cut -d: -f6; }

# Runs Docker Compose, in which ~ is the home of the project's owner.
run_compose() {
  socket=/run/docker.sock
  [ -z "$ON_SKEP" ] || [ ! -e /etc/systemd/system/skepd.socket.d/beside-docker.conf ] || socket=/run/skep.sock
  plugin=$(home_of "${SUDO_UID:-0}")/.docker/cli-plugins/docker-compose
  DOCKER_CONFIG=$(home_of 0)/.docker HOME=$(home_of "$(owner)")
  export DOCKER_CONFIG HOME DOCKER_HOST="unix://$socket" LC_ALL=C.UTF-8
  unset DOCKER_CONTEXT DOCKER_TLS DOCKER_TLS_VERIFY DOCKER_CERT_PATH
  case $PROGRAM in
    plugin) docker compose "$@" ;;
    user) "$plugin" "$@" ;;
    *) docker-compose "$@" ;;
  esac </dev/null
}

# Prints the kind of Docker Compose that is installed, and its version.
find_compose() {
  for PROGRAM in plugin user standalone; do
    if version=$(run_compose version --short 2>/dev/null); then
      echo "$PROGRAM ${version#v}"
      return
    fi
  done
}

# Runs Docker Compose with the lines of ARGUMENTS, and prints its last lines if it fails.
compose() {
  exec 9>>"/run/skep-leave.$PROJECT.lock"
  flock 9
  cd "$DIRECTORY" || exit
  set --
  while IFS= read -r argument; do set -- "$@" "$argument"; done <<END
$ARGUMENTS
END
  output=$(run_compose "$@" 2>&1) || printf '%s\n' "${output:-it printed no reason}" | tail -n 4
}

# STAGING has the project's new files until they get their place beside it.
open_staging() {
  lock
  if [ ! -d "$DIRECTORY" ]; then
    (umask 022 && mkdir -p "$DIRECTORY")
    chown "$(owner)" "$DIRECTORY"
  fi
  rm -rf --one-file-system "$STAGING"
  mkdir -m 700 "$STAGING"
}

close_staging() {
  lock
  rm -rf --one-file-system "$STAGING" "/run/skep-leave.$PROJECT.lock"
}

stage_text() {
  lock
  write "$STAGING/$NAME"
  chown "$(owner)" "$STAGING/$NAME"
}

stage_copy() {
  lock
  parent=$(dirname "$STAGING/$NAME")
  if [ ! -d "$parent" ]; then
    mkdir -m 700 "$parent"
    chown "$(owner)" "$parent"
  fi
  [ -e "$STAGING/$NAME" ] || cp -a "$SOURCE" "$STAGING/$NAME"
}

differs() { cmp -s "$SOURCE" "$STAGING/$NAME" || echo yes; }

flush() { sync --file-system "$STAGING"; }

place() {
  lock
  if [ -e "$STAGING/$NAME" ]; then
    [ ! -e "$DIRECTORY/$NAME" ] || fail "$DIRECTORY/$NAME has appeared since the plan; move it away"
    mv -T "$STAGING/$NAME" "$DIRECTORY/$NAME"
  fi
  [ -e "$DIRECTORY/$NAME" ] || fail "$DIRECTORY/$NAME is missing; check that its disk is mounted"
  sync "$DIRECTORY"
}

# Makes a bare docker compose command in DIRECTORY use the file NAME.
redirect() {
  lock
  variables=$DIRECTORY/.env
  [ "$(redirection)" != "$NAME" ] || return 0
  # Other projects may share the target of a link, so the link is replaced.
  if [ -e "$variables" ]; then
    cp -pL "$variables" "$STAGING/.env"
  else
    : >"$STAGING/.env"
    chown "$(owner)" "$STAGING/.env"
  fi
  printf '\n%s\nCOMPOSE_FILE=%s\nCOMPOSE_PROJECT_NAME=%s\n' "$marker" "$NAME" "$PROJECT" >>"$STAGING/.env"
  sync "$STAGING/.env"
  mv -T "$STAGING/.env" "$variables"
  sync "$DIRECTORY"
}

step() { printf %s "$REQUEST" | skepd adopt "$STEP"; }

# shellcheck shell=sh
# Precedes the scripts that try DRBD. ROOT is empty, except in tests.

# Prints the path of drbdsetup-84, if that is installed.
drbd_setup() {
  for program in "$ROOT/lib/drbd/drbdsetup-84" "$ROOT/usr/lib/drbd/drbdsetup-84"; do
    if [ -x "$program" ]; then echo "$program" && return; fi
  done
  command -v drbdsetup-84 || true
}

# Creates and removes a device without a disk, and prints no-module, large-pages or no-device if that fails. Loads the
# module if $1 is true. Without root, the tools or the module, it goes by the page size.
try_drbd() {
  setup=$(drbd_setup)
  failure=
  if [ -n "$setup" ] && [ "$(id -u)" = 0 ]; then
    if [ "$1" = true ] && [ ! -e "$ROOT/proc/drbd" ] && ! PATH=$PATH:/usr/sbin:/sbin modprobe drbd 2>/dev/null; then
      failure=no-module
    elif grep -qs '^version: 8\.4' "$ROOT/proc/drbd"; then
      # skepd tries the minor 1000.
      { "$setup" new-resource skep_check && "$setup" new-minor skep_check 1001 0; } >/dev/null 2>&1 || failure=no-device
      "$setup" down skep_check >/dev/null 2>&1 || true
      [ -n "$failure" ] || return 0
    fi
  fi
  [ "$(getconf PAGESIZE 2>/dev/null || echo 0)" -le 4096 ] || failure=large-pages
  [ -z "$failure" ] || echo "$failure"
}

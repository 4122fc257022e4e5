# shellcheck shell=sh
# Puts back the files that install.sh kept, and restarts skepd. Its data is not touched.
lock
home=/usr/lib/skep
[ -d "$home.previous" ] || home=/opt/skep
[ -d "$home.previous" ] || fail "no previous version is left on this host"
rm -rf "$home.restored" "$home.failed"
cp -al "$home.previous" "$home.restored"
find "$home.restored/units" -type f | while read -r unit; do cp -p "$unit" "${unit#"$home.restored/units"}"; done
rm -rf "$home.restored/units"
# This directory stays as dpkg knows it, or the next installation would find two builds in it.
if [ -d "$home/packed" ]; then
  rm -rf "$home.restored/packed"
  cp -al "$home/packed" "$home.restored/"
fi
[ ! -e "$home" ] || mv "$home" "$home.failed"
mv "$home.restored" "$home"
restart_daemon || fail "the previous version did not start either"
rm -f "${state:?}/installing" "$state"/package.*
rm -rf "$home.failed" "$home.previous"

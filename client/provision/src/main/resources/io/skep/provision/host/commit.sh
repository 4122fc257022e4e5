# shellcheck shell=sh
# Ends an installation whose daemon works.
lock
rm -f "${state:?}/installing" "$state"/package.*
rm -rf /usr/lib/skep.previous /opt/skep.previous

# shellcheck shell=sh
# Installs the packages for replicated volumes. A failure is only a warning, because everything else works without them.
lock
wanted=$(replication_packages | xargs)
[ -n "$wanted" ] || exit 0
override=/etc/modules-load.d/drbd.conf
if ! has drbdmeta && [ ! -e "$override" ]; then
  mkdir -p "${override%/*}"
  echo '# From skep cluster apply. Overrides the file of drbd-utils: skepd loads DRBD when a volume needs it.' >"$override"
fi
# drbd-utils recommends a mail server. Its service is disabled by default.
# shellcheck disable=SC2086
(apt_install --no-install-recommends $wanted) ||
  notice "warning: failed to install $wanted, which only replicated volumes need; to see why, run there: apt-get install --no-install-recommends $wanted"

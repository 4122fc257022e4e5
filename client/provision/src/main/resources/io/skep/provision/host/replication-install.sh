# shellcheck shell=sh
# Installs the packages for replicated volumes. A failure is only a warning, because everything else works without them.
lock
wanted=$(replication_packages | xargs)
[ -n "$wanted" ] || exit 0
override=/etc/modules-load.d/drbd.conf
if ! has drbdmeta && [ ! -e "$override" ]; then
  mkdir -p "${override%/*}"
  echo '# From skep cluster apply. Overrides the file of drbd-utils: skepd loads DRBD itself.' >"$override"
fi
# drbd-utils recommends a mail server. Its service is disabled by default.
# shellcheck disable=SC2086
(apt_install --no-install-recommends $wanted) ||
  notice "warning: failed to install $wanted, which only replicated volumes need; to see why, run there: apt-get install --no-install-recommends $wanted"
# The plan has warned of a missing module and of the page size.
[ "$(try_drbd true)" != no-device ] ||
  notice "warning: DRBD has failed to create a test device, so the host can only have periodic copies; see its kernel's log (dmesg)"

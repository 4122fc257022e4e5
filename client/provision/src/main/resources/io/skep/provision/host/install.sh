# shellcheck shell=sh
# Installs the uploaded package, and starts the new skepd unless Docker is running. The files of a working installation
# stay beside it as hard links, for rollback.sh.
lock
file=${state:?}/package.$FORMAT
home=$(skep_home)
if [ ! -e "$state/installing" ] && [ -s "$home/program/current" ]; then
  rm -rf "$home.previous" "$home.previous.new"
  cp -al "$home" "$home.previous.new"
  systemctl show --value -p FragmentPath skepd.service skepd.socket | while read -r unit; do
    [ -z "$unit" ] || { mkdir -p "$home.previous.new/units${unit%/*}" && cp -p "$unit" "$home.previous.new/units$unit"; }
  done
  mv "$home.previous.new" "$home.previous"
fi
touch "$state/installing"
sync "$state/installing" "$state"
before=$(systemctl show --value -p InvocationID skepd.service)
systemctl reset-failed skepd.service skepd.socket 2>/dev/null || true

[ -d "$home.previous" ] || install_recommended
if [ "$FORMAT" = deb ]; then
  mask_new_haproxy
  dpkg_install() { quietly dpkg --force-confdef --force-confold "$@" -i "$file"; }
  has_any_package() { dpkg-query --show --showformat '${db:Status-Status}\n' "$@" 2>/dev/null | grep -qx installed; }
  # Without these, dpkg would leave the package unconfigured, and apt cannot reinstall it then.
  has_runtime() { has_any_package containerd containerd.io && has_any_package crun runc containerd.io; }
  # apt adds the recommended packages to a new installation; without a mirror, what the host has must do.
  # shellcheck disable=SC2086
  if [ -n "$home" ] && [ -z "$PACKAGES" ] && has_runtime && dpkg_install 2>/dev/null; then
    :
  elif ! apt_install --reinstall --allow-downgrades "$file" $PACKAGES; then
    [ -z "$PACKAGES" ] || fail "failed to install Skep with $PACKAGES"
    if ! dpkg_install 2>/dev/null; then
      dpkg_install --ignore-depends=containerd,crun || fail "failed to install the package"
      notice "warning: no package provides containerd and crun or runc, so apt reports unmet dependencies; run apt install containerd"
    fi
  fi
else
  install_dependencies
  mkdir -p /opt
  quietly tar -C /opt --no-same-owner -xzf "$file" || fail "failed to unpack the package in /opt"
  ln -sf /opt/skep/bin/skep /opt/skep/bin/skepd /usr/bin/
  cp /opt/skep/packaging/systemd/skepd.service /opt/skep/packaging/systemd/skepd.socket /etc/systemd/system/
  has docker || ln -sf /opt/skep/packaging/docker /usr/bin/
  quietly /opt/skep/bin/lib/train 2>/dev/null || true
  systemctl daemon-reload
  systemctl --quiet enable skepd.socket skepd.service
fi

[ "$(cat "$(skep_home)/program/current")" = "$BUILD" ] || fail "the package did not install build $BUILD"
# Later steps rely on the program, also after a power cut. tar syncs nothing, and dpkg may be set not to.
sync -f "$(skep_home)"

docker_listens() { systemctl --quiet is-active docker.socket || ss -Hxlp | grep -q '/run/docker.sock .*"dockerd"'; }
if ! docker_listens || [ -e /etc/systemd/system/skepd.socket.d/beside-docker.conf ]; then
  # The Debian package has restarted the daemon, unless that failed or a policy forbids it.
  if ! systemctl --quiet is-active skepd.service || [ "$(systemctl show --value -p InvocationID skepd.service)" = "$before" ]; then
    restart_daemon || fail "skepd did not start"
  fi
  rm -f "$state/skepd.restart"
fi

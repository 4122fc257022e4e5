# shellcheck shell=sh
# Precedes the scripts that install packages of the distribution.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1

apt_install() {
  quietly dpkg --force-confdef --force-confold --configure -a 2>/dev/null || true
  quietly apt-get update 2>/dev/null || true
  quietly apt-get install -y --no-remove -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confdef \
    -o Dpkg::Options::=--force-confold "$@"
}

# Installs the packages in PACKAGES, which have Debian's names.
install_dependencies() {
  [ -n "$PACKAGES" ] || return 0
  # shellcheck disable=SC2046,SC2086
  if has apt-get; then
    apt_install $PACKAGES
  elif has dnf; then
    quietly dnf install -y $(echo "$PACKAGES" | sed s/iproute2/iproute/)
  else
    false
  fi || fail "failed to install $PACKAGES; install that with the host's package manager"
}

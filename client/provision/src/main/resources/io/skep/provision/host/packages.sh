# shellcheck shell=sh
# Precedes the scripts that install packages of the distribution.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1

# Runs apt-get or dpkg, again while another process holds one of their locks. The output stays in the log.
# apt's own DPkg::Lock::Timeout is silent, and covers neither the package lists nor the download cache.
when_unlocked() {
  deadline=
  until quietly "$@" 2>/dev/null; do
    holder=$(grep -m 1 -E '^E: Could not get lock|^dpkg: error: .*locked by another process' "${state:?}/log") || return 1
    if [ -z "$deadline" ]; then
      deadline=$(($(date +%s) + 600))
      notice "waiting up to 10 minutes for another package manager (${holder##*: })"
    fi
    [ "$(date +%s)" -lt "$deadline" ] ||
      fail "another package manager is still running (${holder##*: }); let it finish or stop it, and try again"
    sleep 2
  done
}

apt_install() {
  when_unlocked dpkg --force-confdef --force-confold --configure -a || true
  when_unlocked apt-get update || true
  when_unlocked apt-get install -y --no-remove -o Dpkg::Options::=--force-confdef \
    -o Dpkg::Options::=--force-confold "$@" && return 0
  tail -n 12 "$state/log" >&2
  return 1
}

# skepd runs HAProxy itself. Masked beforehand, the package's own unit never starts, even if this run is interrupted.
mask_new_haproxy() {
  case $PACKAGES in
    *haproxy*) touch "$state/skepd.masked-haproxy" && quietly systemctl mask haproxy.service ;;
  esac
}

# Installs the recommended programs by name, because apt may be set to skip recommendations. Skep starts without them.
install_recommended() {
  has apt-get || return 0
  missing=
  for program in crun restic git; do has "$program" || missing="$missing $program"; done
  has tini || has catatonit || missing="$missing tini"
  has ssh || missing="$missing openssh-client"
  has update-ca-certificates || missing="$missing ca-certificates"
  [ -n "$missing" ] || return 0
  when_unlocked apt-get update || true
  available=
  for package in $missing; do
    if apt-cache policy "$package" 2>/dev/null | grep -q 'Candidate: [0-9]'; then
      available="$available $package"
    else
      notice "warning: apt does not have the recommended package $package"
    fi
  done
  # shellcheck disable=SC2086
  [ -z "$available" ] || apt_install $available 2>/dev/null || notice "warning: failed to install the recommended packages$available"
}

# Installs the packages in PACKAGES, which have Debian's names.
install_dependencies() {
  [ -n "$PACKAGES" ] || return 0
  mask_new_haproxy
  # shellcheck disable=SC2046,SC2086
  if has apt-get; then
    apt_install $PACKAGES
  elif has dnf; then
    quietly dnf install -y $(echo "$PACKAGES" | sed s/iproute2/iproute/)
  else
    false
  fi || fail "failed to install $PACKAGES; install that with the host's package manager"
}

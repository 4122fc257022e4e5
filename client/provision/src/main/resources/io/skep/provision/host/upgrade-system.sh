# shellcheck shell=sh
# Upgrades the distribution's packages. It keeps changed configuration files.
lock
if has apt-get; then
  # Proxmox VE supports only dist-upgrade. Elsewhere, apt removes no package.
  if has pveversion; then set -- dist-upgrade; else set -- upgrade --with-new-pkgs; fi
  when_unlocked dpkg --force-confdef --force-confold --configure -a &&
    when_unlocked apt-get update -o APT::Update::Error-Mode=any &&
    when_unlocked apt-get "$@" -y -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold && exit 0
  tail -n 12 "${state:?}/log" >&2
elif has dnf; then
  quietly dnf upgrade -y --refresh && exit 0
else
  echo "the host has neither apt-get nor dnf" >&2
fi
fail "failed to upgrade the packages"

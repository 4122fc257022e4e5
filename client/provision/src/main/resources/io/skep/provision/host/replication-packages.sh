# shellcheck shell=sh
# Prints the packages that replicated volumes need, that the host lacks, and that apt knows. They are optional, so one
# that apt cannot install is no pending change. fallocate and losetup are part of every Debian system.
replication_packages() {
  has apt-cache || return 0
  for pair in drbdmeta=drbd-utils mkfs.ext4=e2fsprogs modprobe=kmod; do
    if ! has "${pair%=*}" && apt-cache policy "${pair#*=}" 2>/dev/null | grep -q 'Candidate: [0-9]'; then echo "${pair#*=}"; fi
  done
}

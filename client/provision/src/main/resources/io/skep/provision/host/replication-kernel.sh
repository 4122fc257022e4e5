# shellcheck shell=sh
# Fails if the host has replicas, and its newest kernel lacks DRBD. Ubuntu's virtual kernels have that in a package which
# no upgrade installs. ROOT is empty, except in tests.
grep -qs ' ds:' "$ROOT/proc/drbd" || exit 0

flavor() { echo "$1" | sed -E 's/^[0-9.-]+|(deb|fc|el|arch)[0-9][0-9.+_u-]*//g'; }
has_drbd() { grep -qs '/drbd\.ko' "$ROOT/lib/modules/$next/modules.dep" "$ROOT/lib/modules/$next/modules.builtin"; }

# A Raspberry Pi has the kernels of all models. A removed kernel may leave its directory behind.
next=$(for modules in "$ROOT"/lib/modules/*; do
  if [ -d "$modules/kernel" ] && [ "$(flavor "${modules##*/}")" = "$(flavor "$(uname -r)")" ]; then echo "${modules##*/}"; fi
done | sort -V | tail -n 1)
if [ -z "$next" ] || has_drbd; then exit 0; fi

package=linux-modules-extra-$next
if apt-cache policy "$package" 2>/dev/null | grep -q 'Candidate: [0-9]'; then
  lock
  notice "installing $package, because the replicated volumes need its DRBD"
  (apt_install --no-install-recommends "$package") || true
fi
has_drbd || fail "its next kernel, $next, lacks DRBD, which its replicated volumes need; install that kernel's modules (Ubuntu: $package)"

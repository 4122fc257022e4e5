# shellcheck shell=sh
# Prints "unsupported" if the file system that has, or will have, DATA_ROOT cannot hold overlays. Leaves nothing.
directory=$DATA_ROOT/containerd
while [ ! -d "$directory" ]; do directory=$(dirname "$directory"); done
scratch=$(mktemp -d "$directory/.skep-plan.XXXXXX" 2>/dev/null) || exit 0
trap 'cd /; rm -rf "$scratch"' EXIT
cd "$scratch" || exit 0
mkdir lower other upper work merged
# Each mount ends with its namespace. A read-only overlay works on any file system, and shows that the test is possible.
try() { unshare --mount mount -t overlay -o "$1" overlay merged 2>/dev/null; }
if try lowerdir=lower:other && ! try lowerdir=lower,upperdir=upper,workdir=work; then
  echo unsupported
fi

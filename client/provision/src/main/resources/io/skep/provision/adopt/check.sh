# shellcheck shell=sh
# Runs the check of a Compose host from the package on standard input, without installing it. Leaves nothing.
# /tmp may be small, or mounted with noexec.
work=/var/lib/skep-check
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT PIPE TERM
rm -rf "$work"
mkdir -m 700 "$work"
cat >"$work/package"
[ "$(sha256sum <"$work/package")" = "$SHA256  -" ] || { echo "the package was damaged in transfer" >&2; exit 1; }
if [ "$FORMAT" = deb ]; then
  dpkg-deb --extract "$work/package" "$work/files"
  home=$work/files/usr/lib/skep
  mv "$home/packed" "$home/program"
  echo "$BUILD" >"$home/program/current"
else
  tar -C "$work" --no-same-owner -xzf "$work/package"
  home=$work/skep
fi
rm "$work/package"
printf %s "$REQUEST" | "$home/bin/skepd" adopt compose-check 9>&-

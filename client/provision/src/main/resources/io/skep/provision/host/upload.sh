# shellcheck shell=sh
# Stores standard input as the package to install, if it has the checksum SHA256.
lock
file=${state:?}/package.$FORMAT
# An interrupted run may have left it here.
[ ! -f "$file" ] || [ "$(sha256sum <"$file")" != "$SHA256  -" ] || exit 0
cat >"$file.new" || { rm -f "$file.new"; fail "failed to store the package in $state"; }
[ "$(sha256sum <"$file.new")" = "$SHA256  -" ] || { rm "$file.new"; fail "the package was damaged in transfer"; }
mv "$file.new" "$file"

# shellcheck shell=sh
# Stores standard input as the package to install, if it has the checksum SHA256.
lock
file=${state:?}/package.$FORMAT
cat >"$file.new" || { rm -f "$file.new"; fail "failed to store the package in $state"; }
[ "$(sha256sum <"$file.new")" = "$SHA256  -" ] || { rm "$file.new"; fail "the package was damaged in transfer"; }
mv "$file.new" "$file"

# shellcheck shell=sh
# Installs what the host lacks of the archive of tools-pack.sh, and prints a line for each. The programs go where a package
# would put them, so that a later one replaces them.
lock
stage=$(mktemp -d -p "${state:?}")
trap 'rm -rf "$stage"' EXIT
tar -C "$stage" --no-same-owner -xf -
for certificate in "$stage"/certs.d/*/*.crt; do
  target=/etc/docker/${certificate#"$stage"/}
  if [ -f "$certificate" ] && [ ! -e "$target" ]; then
    install -D -m 644 "$certificate" "$target"
    echo "$target"
  fi
done
[ -e "$stage/docker" ] || exit 0
if ! "$stage/docker" --version >/dev/null 2>&1 || ! "$stage/docker-compose" version >/dev/null 2>&1; then
  notice "warning: the manager's docker CLI and Compose do not run here; to manage projects on this host, install them without Docker Engine"
  exit 0
fi
if ! docker --version >/dev/null 2>&1; then
  install -m 755 "$stage/docker" /usr/bin/docker
  echo "the docker CLI"
fi
install -D -m 755 "$stage/docker-compose" /usr/libexec/docker/cli-plugins/docker-compose
echo "Docker Compose"
sync -f /usr/bin

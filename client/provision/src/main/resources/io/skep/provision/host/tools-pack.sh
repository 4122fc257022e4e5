# shellcheck shell=sh
# Prints an archive of the registries' CA certificates and, with PROGRAMS, of the docker CLI and Compose. Client keys stay here.
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
mkdir "$stage/certs.d"
for certificate in /etc/docker/certs.d/*/*.crt; do
  [ ! -f "$certificate" ] || install -D -m 644 "$certificate" "$stage/${certificate#/etc/docker/}"
done
for directory in /usr/local/lib /usr/local/libexec /usr/lib /usr/libexec; do
  if [ -n "$PROGRAMS" ] && [ -x "$directory/docker/cli-plugins/docker-compose" ] && docker compose version >/dev/null 2>&1; then
    ln -s "$directory/docker/cli-plugins/docker-compose" "$(command -v docker)" "$stage"
    break
  fi
done
tar -C "$stage" --dereference -cf - .

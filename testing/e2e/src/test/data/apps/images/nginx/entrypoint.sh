#!/bin/sh
set -e
rm -f /etc/nginx/sites-enabled/default
ln -sf /dev/stdout /var/log/nginx/access.log
ln -sf /dev/stderr /var/log/nginx/error.log
for script in /docker-entrypoint.d/*.sh; do
  [ ! -e "$script" ] || "$script"
done
exec "$@"

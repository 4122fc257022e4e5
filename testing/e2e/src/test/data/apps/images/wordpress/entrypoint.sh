#!/bin/sh
set -e
if [ ! -e wp-includes/version.php ]; then
  rm -f index.html
  tar -C /usr/share/wordpress --dereference --ignore-failed-read --owner=www-data --group=www-data --exclude=./wp-config.php --exclude=./.htaccess -c . | tar -x
  # The keys exist only in the volume, so a login survives only as long as that does.
  sed "s/RANDOM/$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')/" /usr/src/wp-config.php >wp-config.php
fi
# shellcheck source=/dev/null
. /etc/apache2/envvars
mkdir -p "$APACHE_RUN_DIR"
ln -sf /dev/stderr /var/log/apache2/error.log
exec "$@"

#!/bin/sh
set -eu
# As in the official image, options alone are meant for the server.
[ "${1#-}" = "$1" ] || set -- mariadbd "$@"
install -d -o mysql -g mysql /run/mysqld /var/lib/mysql
if [ ! -d /var/lib/mysql/mysql ]; then
  mariadb-install-db --user=mysql --skip-test-db
fi
password=$(cat "$MARIADB_PASSWORD_FILE")
cat >/run/mysqld/init.sql <<SQL
CREATE DATABASE IF NOT EXISTS $MARIADB_DATABASE;
GRANT ALL ON $MARIADB_DATABASE.* TO '$MARIADB_USER'@'%' IDENTIFIED BY '$password';
SQL
exec setpriv --reuid=mysql --regid=mysql --init-groups "$@" --bind-address=0.0.0.0 --skip-name-resolve --init-file=/run/mysqld/init.sql

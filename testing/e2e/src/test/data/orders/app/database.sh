#!/bin/sh
set -eu
if [ "$(id -u)" = 0 ]; then
  echo 'postgres:x:70:70::/:/bin/sh' >>/etc/passwd
  chown 70:70 /data
  exec su postgres -c "exec sh $0"
fi
export PGDATA=/data/postgres
if [ ! -e "$PGDATA/PG_VERSION" ]; then
  initdb --no-sync --auth=trust --wal-segsize=1
  echo 'host all all all trust' >>"$PGDATA/pg_hba.conf"
fi
exec postgres -c 'listen_addresses=*' -c unix_socket_directories= -c jit=off

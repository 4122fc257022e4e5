#!/bin/sh
# Damages the data, and fails once the test has removed /tmp/migrated.
set -eu
psql -c 'ALTER TABLE orders ADD COLUMN customer text; DELETE FROM orders'
wget -qO- http://web:8000/cgi-bin/orders?0 >/tmp/response
mv /tmp/response /tmp/migrated
while [ -e /tmp/migrated ]; do
  sleep 0.2
done
echo 'the migration failed' >&2
exit 1

#!/bin/sh
set -eu
trap 'exit 0' TERM
until psql -c 'CREATE TABLE IF NOT EXISTS orders (id integer)'; do
  sleep 0.2
done
httpd -f -p 8000 -h /app &
wait

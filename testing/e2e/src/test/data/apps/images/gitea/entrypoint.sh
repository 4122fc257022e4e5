#!/bin/sh
set -eu
chown nobody /data
exec setpriv --reuid=nobody --regid=nogroup --clear-groups gitea --config /etc/gitea/app.ini "$@"

#!/bin/sh
set -e
chown redis:redis .
exec setpriv --reuid=redis --regid=redis --init-groups "$@" --protected-mode no

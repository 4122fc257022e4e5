#!/bin/sh
echo
echo "$(hostname) has $(awk '/^MemTotal/ { print $2 }' /host/proc/meminfo) kB, and is $(cat /host/root/etc/hostname)"

#!/bin/sh
# The processes that fence the writer of a shared volume while skepd is stopped, hung or dead. See WriterFences.
#
# usage: fence.sh watchdog DIRECTORY PID START
#          Kills the process once the uptime reaches the second in DIRECTORY/lease. Never touches the shared file
#          system, which may hang.
#        fence.sh holder MARKER DATA
#          Runs under flock. Reads "PID START" and waits for that process to exit, then flushes DATA and removes MARKER.
#
# START is the process's start time, which tells it from a later one with its PID.
set -f
trap '' HUP INT QUIT TERM PIPE

# The PID 1 of a container is reaped only after all its other processes have exited.
alive() {
  fields=
  # The command name may contain newlines and parentheses.
  { while read -r line; do fields=${line##*) }; done; } 2>/dev/null <"/proc/$pid/stat"
  # shellcheck disable=SC2086
  set -- $fields
  [ "${20-}" = "$start" ]
}

case $1 in
  watchdog)
    pid=$3 start=$4
    echo ready
    while alive; do
      read -r now _ </proc/uptime
      read -r end <"$2/lease" || end=0
      # Negated, so that an unreadable number also counts as expired.
      if ! [ "${now%.*}" -lt "$end" ]; then
        true >"$2/expired"
        kill -KILL "$pid"
      fi
      sleep 1
    done
    ;;
  holder)
    echo ready
    if read -r pid start; then
      while alive; do sleep 1; done
    fi
    sync -f "$3" && rm -f -- "$2"
    ;;
esac

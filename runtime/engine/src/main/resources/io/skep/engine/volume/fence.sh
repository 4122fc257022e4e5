#!/bin/sh
# The processes that fence the writer of a shared volume while skepd is stopped, hung or dead. See WriterFences.
#
# usage: fence.sh watchdog DIRECTORY PID START
#          Kills the process once the uptime reaches the second in DIRECTORY/lease. Never touches the shared file
#          system, which may hang.
#        fence.sh holder MARKER DATA
#          Runs under flock. Reads "PID START" and waits for that process to exit, then flushes DATA and removes MARKER.
#        fence.sh freezer DIRECTORY
#          For periodic copies; see WriterFreezer. Each file in DIRECTORY/writers names a file in DIRECTORY/leases and
#          the control file of a cgroup, which is frozen while that lease is overdue. Exits when no writer is left.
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

# usage: set_frozen CONTROL_FILE CGROUP_V2_VALUE CGROUP_V1_VALUE
set_frozen() {
  case $1 in
    */cgroup.freeze) echo "$2" >"$1" ;;
    *) echo "$3" >"$1" ;;
  esac
}

# skepd has two seconds to pause the writer itself.
overdue() {
  read -r lease _ <"writers/$1" || return 1
  read -r end <"leases/$lease" || end=0
  read -r now _ </proc/uptime
  ! [ $((${now%.*} - 2)) -lt "$end" ]
}

case $1 in
  freezer)
    cd "$2" || exit
    echo ready
    exec 2>/dev/null
    set +f
    while
      busy=
      for file in frozen/*; do
        read -r control <"$file" || continue
        busy=1
        overdue "${file#*/}" || {
          set_frozen "$control" 0 THAWED
          rm -f -- "$file"
        }
      done
      for file in writers/*; do
        read -r _ control <"$file" || continue
        read -r state <"$control" || continue
        busy=1
        if { [ "$state" = 0 ] || [ "$state" = THAWED ]; } && overdue "${file#*/}"; then
          echo "$control" >"frozen/${file#*/}"
          set_frozen "$control" 1 FROZEN
        fi
      done
      [ -n "$busy" ]
    do sleep 1; done
    ;;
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

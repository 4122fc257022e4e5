# shellcheck shell=sh
# Precedes machine.sh. Its functions print how Docker Engine runs on the host, now and after a reboot.

# Two other kinds of process are named dockerd: a child that the engine has forked to run a program such as iptables,
# and a short command such as dockerd --version.
is_engine() {
  parent=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$1/status" 2>/dev/null)
  ! grep -qsx dockerd "/proc/$parent/comm" || return 1
  # The command line is empty while a process starts or exits.
  case " $(tr '\0' ' ' 2>/dev/null <"/proc/$1/cmdline")" in
    ' ' | *' -v '* | *' --version '* | *' --validate '* | *' --help '*) return 1 ;;
  esac
}

namespaces() { readlink "/proc/$1/ns/pid" "/proc/$1/ns/user" "/proc/$1/ns/net"; }

running_engines() {
  grep -lsx dockerd /proc/[0-9]*/comm | while IFS=/ read -r _ _ pid _; do
    is_engine "$pid" || continue
    unit=$(grep -so '[^/]*\.service$' "/proc/$pid/cgroup" | tail -n 1)
    # One that was started manually is in the unit of sshd or cron.
    case $unit in
      *docker*) ;;
      *) [ "$(systemctl show --value -p MainPID "$unit" 2>/dev/null)" = "$pid" ] || unit=$pid ;;
    esac
    # A rootless dockerd, or one in a container, has other namespaces and another socket. This check is last, because it
    # also rejects a process that exited while it was examined.
    [ "$(namespaces "$pid")" = "$(namespaces $$)" ] || continue
    echo "docker-running $unit"
    # Since version 28, Docker drops packets for unpublished ports whatever the policy.
    case $(iptables -w 2 -S 2>/dev/null | grep -E '^-P FORWARD|^-N DOCKER(-FORWARD)?$|^-A DOCKER ! -i .* -j DROP$') in
      *DROP* | *DOCKER-FORWARD*) ;;
      *ACCEPT*DOCKER) echo "docker-unfiltered yes" ;;
    esac
  done
}

enabled_engines() {
  {
    # A removed package leaves its init script enabled.
    ! has dockerd || printf '%s\n' docker.service docker.socket
    grep -lsE '^ExecStart=(.*[/. ])?dockerd( |$)' /etc/systemd/system/*.wants/*.service || true
  } | while read -r path; do
    unit=${path##*/}
    # An adoption leaves Docker's units enabled, with a condition that fails.
    [ ! -e "/etc/systemd/system/$unit.d/zz-skep-adoption.conf" ] || continue
    if [ "$(systemctl is-enabled "$unit" 2>/dev/null)" = enabled ] || systemctl --quiet is-active "$unit" 2>/dev/null; then
      echo "docker-enabled $unit"
    fi
  done
}

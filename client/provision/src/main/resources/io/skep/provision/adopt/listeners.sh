# shellcheck shell=sh
# Prints "CONTAINER ADDRESS:PORT" for each TCP socket on which a container listens in the host's network.
ss -Hltnp | while read -r _ _ _ socket _ users; do
  pid=${users#*pid=}
  id=$(grep -soE '[0-9a-f]{64}' "/proc/${pid%%,*}/cgroup" | tail -n 1)
  [ -z "$id" ] || echo "$id $socket"
done

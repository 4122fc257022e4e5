# shellcheck shell=sh
# Sends a line to ADDRESS and PORT, and prints the response.
# shellcheck disable=SC2016
timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/$1" && echo "$2" >&3 && head -c 1000 <&3' "$ADDRESS" "$PORT" "$LINE" || true

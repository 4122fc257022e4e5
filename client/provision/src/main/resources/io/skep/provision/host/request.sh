# shellcheck shell=sh
# Sends a line to ADDRESS and PORT, and prints the response. Unbuffered, because a partial one tells where it stopped.
# shellcheck disable=SC2016
timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/$1" && echo "$2" >&3 && dd bs=1 count=1000 status=none <&3' "$ADDRESS" "$PORT" "$LINE" || true

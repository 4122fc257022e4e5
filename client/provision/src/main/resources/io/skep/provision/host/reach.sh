# shellcheck shell=sh
# Connects to TARGETS, one "ADDRESS PORT" per line. Prints "responds ADDRESS PORT" if the port is open or closed, and
# "no-route ADDRESS" if this host cannot send there. Changes nothing.
echo "$TARGETS" | {
  while read -r address port; do
    # shellcheck disable=SC2016
    case $(timeout 5 bash -c ': <>"/dev/tcp/$0/$1" && echo connected' "$address" "$port" 2>&1) in
      *connected | *'Connection refused') echo "responds $address $port" ;;
      *'Network is unreachable') echo "no-route $address" ;;
    esac &
  done
  wait
}

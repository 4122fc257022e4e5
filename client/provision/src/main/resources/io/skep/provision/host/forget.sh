# shellcheck shell=sh
# Ends a reset: removes what skep cluster kept on the host, and names what stays.
lock
if [ "$UNIT" = skepd ] && [ "$(systemctl is-enabled haproxy.service 2>/dev/null)" = masked ]; then
  if [ -e "${state:?}/skepd.masked-haproxy" ]; then
    quietly systemctl unmask haproxy.service
    quietly systemctl disable haproxy.service 2>/dev/null || true
  else
    notice "haproxy.service stays masked; to use it, run: systemctl unmask haproxy.service"
  fi
fi
rm -rf "${state:?}/$UNIT".* "$state/log" "$state/lock"
rmdir "$state" 2>/dev/null || notice "$state stays, because it has other files"

# shellcheck shell=sh
# Adds RULES, one "SOURCE PORTS PROTOCOL" per line, to the active firewall. LINK is the interface between the nodes.
lock
if [ "$FIREWALL" = firewalld ]; then
  zone=$(firewall-cmd --get-zone-of-interface="$LINK" 2>/dev/null) || zone=$(firewall-cmd --get-default-zone)
  # Both the stored and the running rules, because a reload would drop other programs' rules.
  add() { quietly firewall-cmd --permanent "$@" && quietly firewall-cmd "$@"; }
  # firewalld's own chain rejects forwarded packets, and accepts no rules from skepd.
  if [ "$UNIT" = skepd ]; then
    for bridge in skep+ docker_gwbridge; do
      firewall-cmd --quiet --get-zone-of-interface="$bridge" 2>/dev/null || add --zone=trusted --add-interface="$bridge"
    done
  fi
fi
echo "$RULES" | while read -r source port protocol; do
  if [ "$FIREWALL" = ufw ]; then
    case $source:$protocol in
      any:*) set -- "$port/$protocol" ;;
      *:esp) set -- from "$source" to any proto esp ;;
      *) set -- from "$source" to any port "$(echo "$port" | tr - :)" proto "$protocol" ;;
    esac
    quietly ufw allow "$@" comment skep
  else
    case $source in
      any) from= ;;
      *:*) from="family=\"ipv6\" source address=\"$source\" " ;;
      *) from="family=\"ipv4\" source address=\"$source\" " ;;
    esac
    what="port port=\"$port\" protocol=\"$protocol\""
    [ "$protocol" != esp ] || what='protocol value="esp"'
    add --zone="$zone" --add-rich-rule="rule $from$what accept"
  fi
done

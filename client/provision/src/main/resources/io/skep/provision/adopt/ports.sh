# shellcheck shell=sh
# Tries TARGETS, one "KEY PROTOCOL ADDRESS PORT NAME" per line, and prints "KEY RESPONSE" for each. The response is an
# HTTP status, "open" or "closed". Nothing is sent for the protocol tcp, or to a server that speaks first.

# A port forwarder accepts a connection even if the app does not, and then closes it.
# shellcheck disable=SC2016
client='
  my ($protocol, $address, $port, $name) = @ARGV;
  $SIG{PIPE} = "IGNORE";
  my $socket = IO::Socket::IP->new(PeerHost => $address, PeerPort => $port, Timeout => 3) or exit;
  my $ready = IO::Select->new($socket);
  if ($ready->can_read(0.3)) { print "open" if sysread $socket, $_, 1; exit }
  if ($protocol eq "http") {
    syswrite $socket, "GET / HTTP/1.1\r\nHost: $name\r\nUser-Agent: skep-adopt\r\nConnection: close\r\n\r\n";
    if ($ready->can_read(5) && sysread($socket, $_, 4096) && /^HTTP\/\S+ (\d{3})/) { print $1; exit }
  }
  print "open";
'

try() {
  response=$(perl -MIO::Socket::IP -MIO::Select -e "$client" "$protocol" "$address" "$port" "$name") || return
  if [ "$protocol:$response" = https:open ]; then
    case $address in *:*) address="[$address]" ;; esac
    # The request has no secret, and only its status counts, so any certificate will do.
    status=$(curl -q --silent --globoff --insecure --noproxy '*' --max-time 5 --user-agent skep-adopt --output /dev/null \
      --write-out '%{http_code}' --connect-to "::$address:$port" "https://$name/" 2>/dev/null) || true
    case $status in [1-5]??) response=$status ;; esac
  fi
  echo "$key ${response:-closed}"
}

echo "$TARGETS" | {
  started=0
  while read -r key protocol address port name; do
    try &
    started=$((started + 1))
    [ $((started % 32)) != 0 ] || wait
  done
  wait
}

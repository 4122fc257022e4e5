# Adds RULES, one "SOURCE PORT PROTOCOL" per line, to Windows Firewall. machine.ps1 recognizes them by their names.
foreach ($line in $RULES -split "`n" | Where-Object { $_ }) {
  $source, $port, $protocol = $line -split ' '
  $filter = if ($protocol -eq 'esp') { @{ Protocol = '50' } } else { @{ Protocol = $protocol; LocalPort = $port } }
  New-NetFirewallRule -DisplayName "skep $line" -Group skep -Direction Inbound -Action Allow -RemoteAddress $source @filter | Out-Null
}

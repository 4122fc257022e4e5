# Prints the facts about a Windows host, one "KEY VALUE" per line. Changes nothing.
# The SIDs are the high and system integrity levels.
if (-not ((whoami.exe /groups) -match 'S-1-16-(12288|16384)')) {
  throw "the user $env:USERNAME is not an administrator; log in as a member of the Administrators group"
}
$system = Get-CimInstance Win32_OperatingSystem
"hostname $([Net.Dns]::GetHostName())"
"architecture $env:PROCESSOR_ARCHITECTURE"
"os $($system.Caption)"
"kernel $($system.Version)"
"machine-id $((Get-CimInstance Win32_ComputerSystemProduct).UUID)"
"ssh $env:SSH_CONNECTION"
Get-NetIPAddress | Where-Object { $_.IPAddress -notmatch '^(127\.|169\.254\.|::1$|fe80:)' } |
  ForEach-Object { "address $($_.InterfaceAlias) $($_.IPAddress -replace '%.*')/$($_.PrefixLength)" }
# Windows lists a route for each of its own addresses, and for broadcasts and multicasts.
Get-NetRoute -AddressFamily IPv4 | Where-Object { $_.DestinationPrefix -notmatch '^(127|169\.254|224)\.|/(0|32)$' } |
  ForEach-Object { "route $($_.InterfaceAlias) $($_.DestinationPrefix)" }

$names = @{}
Get-Process | ForEach-Object { $names["$($_.Id)"] = $_.ProcessName }
Get-NetTCPConnection -State Listen | ForEach-Object { "listener $($_.LocalPort)/tcp $($names["$($_.OwningProcess)"])" }
Get-NetUDPEndpoint | ForEach-Object { "listener $($_.LocalPort)/udp $($names["$($_.OwningProcess)"])" }

if (Get-NetFirewallProfile | Where-Object { "$($_.Enabled)" -eq 'True' }) {
  'firewall Windows Firewall'
  Get-NetFirewallRule -Group skep -ErrorAction SilentlyContinue |
    Where-Object { "$($_.Enabled)" -eq 'True' -and $_.DisplayName -match '^skep \S+ \d+ \w+$' } |
    ForEach-Object { 'rule ' + $_.DisplayName.Substring(5) }
}
if ((Get-DockerService).State -eq 'Running') { 'running docker' }
"settings-file $settingsFile"
Write-FileFact settings $settingsFile
# Last, so that the time is as close to the response as possible.
"time $([DateTimeOffset]::UtcNow.ToUnixTimeSeconds())"

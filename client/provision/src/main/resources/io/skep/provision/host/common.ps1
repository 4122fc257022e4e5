# Precedes every script for Windows. The scripts must work in Windows PowerShell 5.1.
$configDirectory = [IO.Path]::Combine($env:ProgramData, 'docker', 'config')
$settingsFile = Join-Path $configDirectory 'daemon.json'
$certificates = Join-Path $configDirectory 'certs'
$certificateFiles = 'ca.pem', 'server-cert.pem', 'server-key.pem' | ForEach-Object { Join-Path $certificates $_ }
# Inside Docker's directory, because every user may create directories in ProgramData itself.
$state = Join-Path $configDirectory 'skep-cluster'
$managedFile = Join-Path $state 'docker.json'
$commandFile = Join-Path $state 'docker.command'
$restartFile = Join-Path $state 'docker.restart'
$containersFile = Join-Path $state 'docker.containers'

function Get-DockerService { Get-CimInstance Win32_Service -Filter "Name='docker'" }

# Prints the fact KEY with the content of a file in Base64, if the file exists.
function Write-FileFact($key, $path) {
  if (-not [IO.File]::Exists($path)) { return }
  if ((Get-Item -Force -LiteralPath $path).Length -gt 1MB) { throw "$path exceeds the limit of 1 MiB" }
  "$key " + [Convert]::ToBase64String([IO.File]::ReadAllBytes($path))
}

# Prints the facts about Docker Engine on Windows, one "KEY VALUE" per line. Changes nothing.
Write-FileFact managed $managedFile
Write-FileFact client-ca $CLIENT_CA
$root = if ($DATA_ROOT) { $DATA_ROOT } else { Join-Path $env:ProgramData 'docker' }
if ([IO.File]::Exists([IO.Path]::Combine($root, 'swarm', 'state.json'))) {
  Write-FileFact swarm-ca ([IO.Path]::Combine($root, 'swarm', 'certificates', 'swarm-root-ca.crt'))
}
"certificate-directory $certificates$([IO.Path]::DirectorySeparatorChar)"
$content = -join ($certificateFiles | Where-Object { [IO.File]::Exists($_) } | ForEach-Object { [IO.File]::ReadAllText($_) })
$digest = [Security.Cryptography.SHA256]::Create().ComputeHash([Text.Encoding]::UTF8.GetBytes("$content"))
'certificates ' + [BitConverter]::ToString($digest).Replace('-', '').ToLowerInvariant()
if ([IO.File]::Exists($restartFile)) { 'restart yes' }

$service = Get-DockerService
if (-not $service) { return }
if ($service.PathName -match '--config-file[= ]+("[^"]+"|\S+)') {
  $file = $Matches[1].Trim('"')
  if ($file -ne $settingsFile) {
    throw "the docker service reads $file; move that file to $settingsFile, and register the service without --config-file"
  }
}
$program = if ($service.PathName -match '^"?(.*?dockerd(\.exe)?)("|\s|$)') { $Matches[1] } else { 'dockerd' }
'build ' + ("$(& $program --version)" -replace '.*version ([^ ,]*).*', '$1')
# The command of the service before configure.ps1 changed it.
'command ' + $(if ([IO.File]::Exists($commandFile)) { [IO.File]::ReadAllText($commandFile) } else { $service.PathName })

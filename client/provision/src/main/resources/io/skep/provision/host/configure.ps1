# Replaces Docker's configuration and certificates, and sets the command of its service to COMMAND. With RESTART, restarts
# the service, and puts everything back if it does not start. An empty value removes its file.
function Set-Bytes($path, $bytes) {
  if ($null -eq $bytes) { [IO.File]::Delete($path); return }
  [IO.File]::WriteAllBytes("$path.new", $bytes)
  if ([IO.File]::Exists($path)) { [IO.File]::Replace("$path.new", $path, [NullString]::Value) } else { [IO.File]::Move("$path.new", $path) }
}

function Set-ServiceCommand($line) {
  $service = Get-DockerService
  if ($service.PathName -ceq $line) { return }
  $code = (Invoke-CimMethod -InputObject $service -MethodName Change -Arguments @{ PathName = $line }).ReturnValue
  if ($code -ne 0) { throw "failed to change the command of the docker service: Win32_Service.Change returned $code" }
}

# The service counts as running before dockerd has loaded its configuration, so this waits for the API.
function Restart-Docker {
  Restart-Service docker -Force -WarningAction SilentlyContinue
  $ErrorActionPreference = 'Continue'
  foreach ($attempt in 1..300) {
    docker --host npipe:////./pipe/docker_engine version 2>&1 | Out-Null
    if ($LASTEXITCODE -eq 0) { return }
    if ((Get-DockerService).State -eq 'Stopped') { throw 'the service stopped; see the Application event log' }
    Start-Sleep 1
  }
  throw 'no response within 5 minutes'
}

# Returns the names of the containers that docker ps lists with the given options.
function Get-Containers($options) {
  $ErrorActionPreference = 'Continue'
  docker --host npipe:////./pipe/docker_engine ps --format '{{.Names}}' $options 2>$null
}

# Records the running containers, except swarm tasks. The file outlasts an interrupted run.
function Save-Containers {
  if ((Get-DockerService).State -ne 'Running') { return }
  $tasks = @(Get-Containers '--filter=label=com.docker.swarm.task.id')
  Get-Containers '--filter=status=running' | Where-Object { $tasks -cnotcontains $_ } |
    ForEach-Object { [IO.File]::AppendAllText($containersFile, "$_`n") }
}

# Starts the recorded containers that still exist, oldest first. Returns the names of those that fail.
function Start-Containers {
  if (-not [IO.File]::Exists($containersFile)) { return }
  $recorded = [IO.File]::ReadAllLines($containersFile)
  $names = @(Get-Containers '--all' | Where-Object { $recorded -ccontains $_ })
  [Array]::Reverse($names)
  $ErrorActionPreference = 'Continue'
  foreach ($name in $names) {
    docker --host npipe:////./pipe/docker_engine start $name 2>&1 | Out-Null
    if ($LASTEXITCODE -ne 0) { $name }
  }
  [IO.File]::Delete($containersFile)
}

foreach ($directory in $certificates, $state) {
  [void][IO.Directory]::CreateDirectory($directory)
  # Only SYSTEM and the administrators.
  icacls.exe $directory /inheritance:r /grant:r '*S-1-5-18:(OI)(CI)F' '*S-1-5-32-544:(OI)(CI)F' | Out-Null
  if ($LASTEXITCODE -ne 0) { throw "failed to restrict access to ${directory}: icacls exited with $LASTEXITCODE" }
}
# Held until this process ends.
foreach ($attempt in 0..600) {
  try { $global:lock = [IO.File]::Open((Join-Path $state 'lock'), 'OpenOrCreate', 'Write', 'None'); break }
  catch [IO.IOException] { if ($attempt -eq 600) { throw 'another skep cluster command is working on this host' } }
  if ($attempt -eq 0) {
    [Console]::Error.WriteLine('@skep-notice waiting up to 10 minutes for another skep cluster command to finish on this host')
  }
  Start-Sleep 1
}

$contents = [ordered]@{
  $certificateFiles[0] = $CA
  $certificateFiles[1] = $CERTIFICATE
  $certificateFiles[2] = $KEY
  $managedFile = $MANAGED
  $commandFile = $ORIGINAL_COMMAND
  $settingsFile = $DAEMON_JSON
}
$saved = @{}
foreach ($path in $contents.Keys) { if ([IO.File]::Exists($path)) { $saved[$path] = [IO.File]::ReadAllBytes($path) } }
$savedCommand = (Get-DockerService).PathName

if ($RESTART) { Save-Containers }
[IO.File]::WriteAllText($restartFile, '')
try {
  # The original command is stored before it is replaced, and forgotten after it is restored.
  if (-not $ORIGINAL_COMMAND) { Set-ServiceCommand $COMMAND }
  # UTF-8 without a byte order mark, which older versions of dockerd reject.
  foreach ($path in $contents.Keys) {
    if ($contents[$path]) { Set-Bytes $path ([Text.Encoding]::UTF8.GetBytes($contents[$path])) } else { Set-Bytes $path $null }
  }
  Set-ServiceCommand $COMMAND
  if ($RESTART) {
    Restart-Docker
    $stopped = @(Start-Containers)
    Set-Service docker -StartupType Automatic
    [IO.File]::Delete($restartFile)
  }
} catch {
  $cause = $_.Exception.Message
  foreach ($path in $contents.Keys) { Set-Bytes $path $saved[$path] }
  Set-ServiceCommand $savedCommand
  if ($RESTART) { try { Restart-Docker; $stopped = @(Start-Containers) } catch { $cause += '; it does not start with the previous one either' } }
  if ($stopped) { $cause += "; these containers did not start again: $($stopped -join ', ')" }
  throw "docker rejected the new configuration ($cause); the previous one is back in place"
}
if ($stopped) { throw "Docker was restarted, but these containers did not start again: $($stopped -join ', '); docker start shows why" }

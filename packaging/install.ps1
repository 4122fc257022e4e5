& {
    # install.ps1: installs or upgrades the Skep client for the current user, on Windows with PowerShell 5.1 or newer.
    # It is one block, so a truncated script does not parse, and the caller's variables stay unchanged.
    param([string] $Source, [switch] $NoModifyPath)

    $ErrorActionPreference = 'Stop'
    $usage = 'usage: & ([scriptblock]::Create((irm URL/install.ps1))) URL [-NoModifyPath]'
    $defaultSource = '@RELEASE_URL@'

    # exit would close the user's window.
    function Stop-Installation([string] $Cause, [string] $Fix) {
        throw ("skep: $Cause, and nothing was installed; $Fix" -replace '://[^/ ]*@', '://')
    }

    # Git and MSYS2 put a tar on the PATH that takes C: for a host name.
    function Get-SystemProgram([string] $Name) {
        $path = Join-Path $env:SystemRoot "System32\$Name"
        if (-not (Test-Path -LiteralPath $path)) { Stop-Installation "$path not found" 'use Windows 10 version 1803 or newer' }
        $path
    }

    function Get-ReleaseFile([string] $Name) {
        $file = Join-Path $work $Name
        if ($Source -match '^(https?)://') {
            # The client downloads with curl too, so both use the same proxy and CAs.
            & (Get-SystemProgram curl.exe) --fail --silent --show-error --globoff --location --proto-redir "=https,$($Matches[1])" `
                --connect-timeout 30 --speed-time 60 --output $file "$Source/$Name"
            if ($LASTEXITCODE -ne 0) { Stop-Installation "failed to download $Source/$Name" 'check the URL, the network and the proxy variables' }
        } else {
            try { [IO.File]::Copy((Join-Path $Source $Name), $file) }
            catch { Stop-Installation "failed to copy $Source/$Name ($($_.Exception.GetBaseException().Message))" 'copy the release again' }
        }
        $file
    }

    function Read-Checksums {
        $lines = [IO.File]::ReadAllLines((Get-ReleaseFile SHA256SUMS))
        $listed = @{}
        foreach ($line in $lines) {
            if ($line -match '^([0-9a-f]{64}) [ *](.+)$') { $listed[$Matches[2]] = $Matches[1] }
        }
        # Every release has skep.tar.gz, which sorts last.
        if ($listed.Count -ne $lines.Count -or -not $listed['skep.tar.gz']) {
            Stop-Installation "$Source/SHA256SUMS is truncated or is not from a Skep release" 'check the location, and try again'
        }
        $listed
    }

    function Get-VerifiedFile([string] $Name) {
        if (-not $checksums[$Name]) { Stop-Installation "$Source/SHA256SUMS does not list $Name" 'use a complete release' }
        $file = Get-ReleaseFile $Name
        if ((Get-FileHash -LiteralPath $file -Algorithm SHA256).Hash -ne $checksums[$Name]) {
            Stop-Installation "$Source/$Name does not match its checksum: it is truncated or altered" 'try again, or use another copy of the release'
        }
        $file
    }

    function Select-Archive {
        # Windows on ARM also runs x64 programs.
        $names = @('skep-client-windows-x64.tar.gz')
        if ($env:PROCESSOR_ARCHITECTURE -eq 'ARM64') { $names = @('skep-client-windows-arm64.tar.gz') + $names }
        foreach ($name in $names) {
            if ($checksums[$name]) { return $name }
        }
        Write-Host 'This release includes no Java for Windows, so the client needs an installed Java 25 or newer.'
        'skep-client.tar.gz'
    }

    function Add-UserPath([string] $Directory) {
        # [Environment] would store entries such as %USERPROFILE%\bin expanded.
        $key = [Microsoft.Win32.Registry]::CurrentUser.CreateSubKey('Environment')
        $entries = @($key.GetValue('Path', '', 'DoNotExpandEnvironmentNames') -split ';' | Where-Object { $_ })
        if ($entries -notcontains $Directory) {
            $key.SetValue('Path', ((@($Directory) + $entries) -join ';'), 'ExpandString')
            # Deleting any variable makes Explorer reload the environment for new windows.
            [Environment]::SetEnvironmentVariable('SKEP_RELOAD', [NullString]::Value, 'User')
            Write-Host "Added $Directory to your PATH"
        }
        $key.Close()
    }

    if ($args) { Stop-Installation "unknown argument $args" $usage }
    if (-not $env:LOCALAPPDATA) { Stop-Installation 'LOCALAPPDATA is not set' 'on Linux and macOS, use install.sh' }
    if (-not $Source -and $PSScriptRoot -and (Test-Path -LiteralPath (Join-Path $PSScriptRoot SHA256SUMS))) { $Source = $PSScriptRoot }
    if (-not $Source) { $Source = $defaultSource -replace '^@.*@$' }
    if (-not $Source) { Stop-Installation 'the URL or directory of a release is required' $usage }
    if ($Source -match '^https?://') {
        $Source = $Source -replace '/(install\.ps1)?$'
    } elseif (Test-Path -LiteralPath $Source -PathType Container) {
        $Source = (Resolve-Path -LiteralPath $Source).ProviderPath
    } else {
        Stop-Installation "invalid release `"$Source`"" 'name a directory, or a URL that starts with https:// or http://'
    }

    $client = Join-Path $env:LOCALAPPDATA 'Programs\skep-client'
    $work = [IO.Directory]::CreateDirectory("$client.$([IO.Path]::GetRandomFileName())").FullName
    $unpacked = Join-Path $work skep-client
    $previous = Join-Path $work previous
    try {
        $checksums = Read-Checksums
        $null = Get-VerifiedFile install.ps1
        $null = Get-VerifiedFile VERSION
        $archive = Select-Archive
        Write-Host "Fetching $archive"
        & (Get-SystemProgram tar.exe) -xzf (Get-VerifiedFile $archive) -C $work
        if ($LASTEXITCODE -ne 0) { Stop-Installation "failed to unpack $archive" "check the free space in $env:LOCALAPPDATA" }
        $version = & (Join-Path $unpacked 'bin\skep.cmd') --version
        if ($LASTEXITCODE -ne 0) { Stop-Installation 'the client failed to start' 'see the error above' }

        # The client fetches the hosts' packages with these files.
        $release = [IO.Directory]::CreateDirectory((Join-Path $unpacked release)).FullName
        foreach ($name in 'SHA256SUMS', 'VERSION') { [IO.File]::Move((Join-Path $work $name), (Join-Path $release $name)) }
        [IO.File]::WriteAllText((Join-Path $release source), "$Source`n")

        try {
            if (Test-Path -LiteralPath $client) { [IO.Directory]::Move($client, $previous) }
            [IO.Directory]::Move($unpacked, $client)
        } catch {
            Stop-Installation "failed to replace $client ($($_.Exception.GetBaseException().Message))" 'stop all skep commands, and try again'
        }
    } finally {
        if ((Test-Path -LiteralPath $previous) -and -not (Test-Path -LiteralPath $client)) { [IO.Directory]::Move($previous, $client) }
        Remove-Item -LiteralPath $work -Recurse -Force -ErrorAction Continue
    }

    $bin = Join-Path $client bin
    Write-Host "Installed $version as $(Join-Path $bin skep.cmd)"
    if (($env:PATH -split [IO.Path]::PathSeparator) -notcontains $bin) { $env:PATH = $bin + [IO.Path]::PathSeparator + $env:PATH }
    if (-not $NoModifyPath) { Add-UserPath $bin }
} @args

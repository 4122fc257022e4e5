#!/bin/sh
trap 'echo "skep: install.sh is incomplete, and nothing was installed; download it again" >&2; exit 1' EXIT
# install.sh: installs or upgrades the Skep client for the current user, on Linux or macOS.
# The shell reads up to the closing brace before it runs anything, so a truncated script only triggers the trap.
{
set -eu
trap - EXIT

usage='usage: curl -fsSL URL/install.sh | sh -s URL [--no-modify-path]
       sh DIRECTORY/install.sh [--no-modify-path]'
default_source='@RELEASE_URL@'

die() {
  printf 'skep: %s\n' "$1" | sed 's,://[^/ ]*@,://,g' >&2
  exit 1
}

# Sets source, the URL or absolute path of the release, and modify_path.
parse_arguments() {
  source='' modify_path=yes
  for argument; do
    case $argument in
      --no-modify-path) modify_path='' ;;
      -h | --help) echo "$usage"; exit ;;
      -*) die "unknown option $argument; $usage" ;;
      *) [ -z "$source" ] || die "expected one URL or directory; $usage"; source=$argument ;;
    esac
  done
  if [ -z "$source" ] && [ "${0##*/}" = install.sh ] && [ -f "$(dirname "$0")/SHA256SUMS" ]; then
    source=$(dirname "$0")
  fi
  source=${source:-${default_source#@*@}}
  source=${source%/install.sh}
  case $source in
    '') die "the URL or directory of a release is required; $usage" ;;
    http://* | https://*)
      source=${source%/}
      command -v curl >/dev/null || die "curl not found; install it, or copy the release to this computer and run its install.sh" ;;
    *)
      [ -d "$source" ] || die "invalid release \"$source\": expected a directory, or a URL that starts with https:// or http://"
      source=$(CDPATH='' cd "$source" && pwd) ;;
  esac
}

# usage: fetch NAME
fetch() {
  case $source in
    /*) cat "$source/$1" >"$work/$1" || die "failed to copy $source/$1, and nothing was installed; copy the release again" ;;
    *)
      curl --fail --silent --show-error --globoff --location --proto-redir "=https,${source%%:*}" --connect-timeout 30 --speed-time 60 \
        --output "$work/$1" "$source/$1" \
        || die "failed to download $source/$1, and nothing was installed; check the URL, the network and the proxy variables" ;;
  esac
}

# Prints nothing for a file that the release does not have. usage: listed_checksum NAME
listed_checksum() { awk -v name="$1" 'substr($0, 67) == name { print $1 }' "$work/SHA256SUMS"; }

sha256() { if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi; }

# usage: fetch_verified NAME
fetch_verified() {
  expected=$(listed_checksum "$1")
  [ -n "$expected" ] || die "$source/SHA256SUMS does not list $1, and nothing was installed; use a complete release"
  fetch "$1"
  actual=$(sha256 <"$work/$1") || die "failed to compute a checksum; install sha256sum or shasum"
  [ "${actual%% *}" = "$expected" ] \
    || die "$source/$1 does not match its checksum: it is truncated or altered, and nothing was installed; try again, or use another copy of the release"
}

# Prints the name of the client archive: the one with Java for this platform, if the release has it.
choose_archive() {
  case $(uname -s) in
    Linux) system=linux ;;
    Darwin) system=macos ;;
    MINGW* | MSYS* | CYGWIN*) die "install.sh is for Linux and macOS; on Windows, run install.ps1 in PowerShell" ;;
    *) system=other ;;
  esac
  case $(uname -m) in
    x86_64 | amd64) platform=$system-x64 ;;
    aarch64 | arm64) platform=$system-arm64 ;;
    *) platform=other ;;
  esac
  if [ -n "$(listed_checksum "skep-client-$platform.tar.gz")" ]; then
    echo "skep-client-$platform.tar.gz"
  else
    echo "This release includes no Java for $(uname -sm), so the client needs an installed Java 25 or newer." >&2
    echo skep-client.tar.gz
  fi
}

# Leaves a verified client that is known to start in $work/skep-client, and sets version.
prepare_client() {
  fetch SHA256SUMS
  # Every release has skep.tar.gz, which sorts last.
  if grep -Eqv '^[0-9a-f]{64} [ *].' "$work/SHA256SUMS" || [ -z "$(listed_checksum skep.tar.gz)" ]; then
    die "$source/SHA256SUMS is truncated or is not from a Skep release, and nothing was installed; check the location, and try again"
  fi
  # A piped script cannot read itself, so this checks the file that it came from.
  fetch_verified install.sh
  fetch_verified VERSION
  archive=$(choose_archive)
  echo "Fetching $archive"
  fetch_verified "$archive"
  (cd "$work" && tar -xzf "$archive") || die "failed to unpack $archive, and nothing was installed; check the free space in ${client%/*}"
  version=$("$work/skep-client/bin/skep" --version </dev/null) || die "the client failed to start, and nothing was installed; see the error above"
  # The client fetches the hosts' packages with these files. The URL may contain a password.
  mkdir -m 700 "$work/skep-client/release"
  mv "$work/SHA256SUMS" "$work/VERSION" "$work/skep-client/release/"
  printf '%s\n' "$source" >"$work/skep-client/release/source"
}

clean_up() {
  [ -e "$client" ] || [ ! -e "$work/previous" ] || mv "$work/previous" "$client"
  rm -rf "$work"
}

# Adds ~/.local/bin to the PATH of future shells, and prints the command for the current one.
# shellcheck disable=SC2016
extend_path() {
  line='export PATH="$HOME/.local/bin:$PATH"'
  case ${SHELL:-} in
    */zsh) set -- "${ZDOTDIR:-$HOME}/.zshrc" ;;
    */fish) set -- "${XDG_CONFIG_HOME:-$HOME/.config}/fish/config.fish" ;;
    */bash)
      # A login shell reads the first of these files, and other shells read .bashrc.
      for file in .bash_profile .bash_login .profile; do [ ! -e "$HOME/$file" ] || break; done
      set -- "$HOME/$file" "$HOME/.bashrc" ;;
    *) set -- "$HOME/.profile" ;;
  esac
  [ -n "$modify_path" ] || set --
  for file; do
    if grep -qsF "$line # skep" "$file"; then
      continue
    elif printf '\n%s # skep\n' "$line" >>"$file"; then
      printf 'Added ~/.local/bin to the PATH in %s\n' "$file"
    else
      printf 'skep: failed to write %s; add ~/.local/bin to the PATH yourself\n' "$file" >&2
    fi
  done
  echo "If this shell does not find skep, run: $line"
}

parse_arguments "$@"
[ -d "${HOME:-}" ] || die "invalid HOME \"${HOME:-}\": expected your home directory"
client=$HOME/.local/share/skep-client
bin=$HOME/.local/bin
if ! mkdir -p "${client%/*}" "$bin" || [ ! -w "$bin" ] || ! work=$(mktemp -d "$client.XXXXXX"); then
  die "failed to write to $bin or ${client%/*}; check their owner and the free space"
fi
trap clean_up EXIT
trap 'exit 1' HUP INT TERM
[ -L "$bin/skep" ] || [ ! -e "$bin/skep" ] || die "$bin/skep exists and is not a symbolic link, so nothing was installed; move it away"

prepare_client
[ ! -e "$client" ] || mv "$client" "$work/previous"
mv "$work/skep-client" "$client"
ln -sfn "$client/bin/skep" "$bin/skep"
if [ "${SKEP_TRAIN:-}" != no ]; then
  echo "Creating the AOT cache, for faster starts"
  "$client/bin/skep" --create-aot-cache </dev/null || true
fi
printf 'Installed %s as %s\n' "$version" "$bin/skep"
case :$PATH: in
  *:"$bin":*)
    first=$(command -v skep)
    [ "$first" = "$bin/skep" ] || printf 'skep: %s comes first on the PATH; remove it, or run %s\n' "$first" "$bin/skep" >&2 ;;
  *) extend_path ;;
esac
}

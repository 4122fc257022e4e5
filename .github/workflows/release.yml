# Tests each change, builds its release directory, and installs that on Ubuntu and on ARM64. A tag such as v0.4.0 gets all tests, and creates a draft release.
name: Test and release

on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

env:
  DEBIAN_FRONTEND: noninteractive
  LANG: C.UTF-8

jobs:
  test:
    uses: ./.github/workflows/test.yml
    with:
      runs: ${{ github.ref_type == 'tag' && 'full' || '[""]' }}

  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    # The Java runtime for ARM64 comes from the Debian mirror in apt's sources.
    container: debian:12
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git maven perl unzip
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - name: Build the release directory
        run: |
          url=
          [ "$GITHUB_REF_TYPE" != tag ] || url=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME
          bin/package --url "$url"
      - name: Check that it has both architectures
        run: ls target/release/skep-amd64.deb target/release/skep-arm64.deb
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: target/release
          compression-level: 0
          retention-days: 7

  install:
    name: bin/trial spare-host on ${{ matrix.runner }}
    needs: package
    strategy:
      fail-fast: false
      matrix:
        # 22.04 is the oldest system that the package supports.
        runner: [ubuntu-22.04, ubuntu-24.04, ubuntu-24.04-arm]
    # Without a container, so that the package meets the runner's own kernel, systemd and Docker.
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: release
          path: target/release
      # The job's own time limit would also cancel the upload of the logs.
      - run: sudo timeout --kill-after=2m 30m bin/trial spare-host --yes target/release
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: install-logs-${{ matrix.runner }}
          path: target/spare-host
          if-no-files-found: ignore
          retention-days: 14

  draft:
    if: github.ref_type == 'tag'
    needs: [test, package, install]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: release
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          version=$(cat VERSION)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "invalid tag $GITHUB_REF_NAME: expected v$version, the version in pom.xml" >&2
            exit 1
          fi
          sha256sum --check SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Skep $version" --generate-notes ./*

# Runs bin/test for the other workflows.
name: Test

on:
  workflow_call:
    inputs:
      runs:
        description: A JSON array with the arguments of each run; the runs are parallel.
        type: string
        required: true
      minutes:
        description: The timeout of each run.
        type: number
        default: 90

permissions:
  contents: read

env:
  DEBIAN_FRONTEND: noninteractive
  LANG: C.UTF-8

jobs:
  test:
    name: bin/test ${{ matrix.arguments }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.minutes }}
    strategy:
      fail-fast: false
      matrix:
        arguments: ${{ fromJSON(inputs.runs) }}
    container:
      # bin/test installs Debian 12's packages.
      image: debian:12
      # The tests create namespaces, cgroups and loop devices, and overlay mounts, which cannot lie on another overlay.
      options: --privileged --init --cgroupns=host --volume /tmp --volume /var/tmp --volume /var/cache/skep-tests
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git maven
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - run: bin/test ${{ matrix.arguments }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ strategy.job-index }}
          path: |
            target/long
            target/host-logs
          if-no-files-found: ignore
          retention-days: 14

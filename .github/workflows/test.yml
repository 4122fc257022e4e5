# Runs bin/test for the other workflows.
name: Test

on:
  workflow_call:
    inputs:
      runs:
        description: A JSON array with the arguments of each run, or "full" for all shards of --full; the runs are parallel.
        type: string
        required: true
      minutes:
        description: The time limit of each run, at most 330.
        type: number
        default: 120

permissions:
  contents: read

env:
  DEBIAN_FRONTEND: noninteractive
  LANG: C.UTF-8

jobs:
  test:
    name: bin/test ${{ matrix.arguments }}
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        arguments: >-
          ${{ fromJSON(inputs.runs != 'full' && inputs.runs ||
          '["--full --shard 1/6", "--full --shard 2/6", "--full --shard 3/6", "--full --shard 4/6", "--full --shard 5/6", "--full --shard 6/6"]') }}
    container:
      # bin/test installs Debian 12's packages.
      image: debian:12
      # The tests create namespaces, cgroups and loop devices, and overlay mounts, which cannot lie on another overlay.
      options: --privileged --init --cgroupns=host --volume /tmp --volume /var/tmp --volume /var/cache/skep-tests --volume /lib/modules:/lib/modules:ro
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git kmod maven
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
      # bin/test installs Compose, sops and PowerShell with it. Without it, their tests are skipped.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      - name: Load the kernel modules without which tests are skipped
        run: modprobe --all xfs esp4 xfrm_user
      # The job's own time limit would also cancel the upload of the logs.
      - run: timeout --kill-after=2m ${{ inputs.minutes }}m bin/test ${{ matrix.arguments }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ strategy.job-index }}
          path: |
            target/long
            target/host-logs
            target/*.log
            */*/target/surefire-reports
          if-no-files-found: ignore
          retention-days: 14

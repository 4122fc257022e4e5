# Runs each campaign of bin/test --long once a week, as a job of its own.
name: Weekly

on:
  schedule:
    - cron: '17 4 * * 6'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      runs: ${{ steps.list.outputs.runs }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "runs=$(testing/lib/test-long --list | jq -Rnc '[inputs | "--long " + .]')" >>"$GITHUB_OUTPUT"

  long:
    needs: list
    uses: ./.github/workflows/test.yml
    with:
      runs: ${{ needs.list.outputs.runs }}
      minutes: 300

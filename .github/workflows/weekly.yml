# Runs once a week what takes too long for each change, or what can fail without any change.
name: Weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    uses: ./.github/workflows/ci.yml
    with:
      tier: all

  modules:
    runs-on: ubuntu-24.04
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        name: List the steps with planted bugs
        run: echo "steps=$(.ci/run --list | grep '^bugs-' | jq --raw-input . | jq --compact-output --slurp .)" >>"$GITHUB_OUTPUT"

  bugs:
    needs: modules
    name: ${{ matrix.step }}
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.modules.outputs.steps) }}
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3-bookworm
      # Some bugs are caught by tests that mount file systems or trace processes.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run ${{ matrix.step }}

  fresh-seeds:
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run fresh-seeds

  newest-swift:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: swift:latest
      options: --init
    steps:
      - uses: actions/checkout@v5
      - run: swift --version
      - name: Run the first command of the README, and kill the leader
        run: |
          ./run-cluster.sh
          .build/debug/raftctl state
          kill -9 "$(./run-cluster.sh pid leader)"
          .build/debug/raftctl wait
          ./run-cluster.sh stop
      - run: swift test

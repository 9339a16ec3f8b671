# Runs what a change has to pass on each push and pull request. The release and the weekly run ask for the full tier.
name: CI

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
    inputs:
      tier:
        description: The argument for .ci/run
        type: string
        required: true

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: swift:6.3-bookworm
      # The tests make machines of namespaces, each with a systemd. Without --init, nothing reaps the orphans that
      # they kill.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run ${{ inputs.tier }}

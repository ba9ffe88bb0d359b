name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade test takes the previous release from its commit.
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: .ci/run

  # .ci/run has only a copy of the standard library.
  plain-test:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - run: npm install --global --no-fund --no-audit deno@2.9.9
      - run: deno test
      - run: deno check main.ts src

  smoke:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, file: paxos }
          - { runner: macos-15, file: paxos }
          - { runner: windows-2025, file: paxos.exe }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
      - run: npm install --global --no-fund --no-audit deno@2.9.9
      - run: deno task compile
      - run: tests/release/smoke.sh "dist/${{ matrix.file }}"

name: soak

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade test and the benchmarks take the previous release from its commit.
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      # Consul, Traefik, OpenTofu and Vault come from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/soak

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
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build past releases from their commits.
          fetch-depth: 0
      # Becomes root with sudo. These runners lack micromamba, so the tests with Consul, Traefik, OpenTofu and Vault are skipped.
      # Any other skipped test fails the run.
      - run: .ci/run

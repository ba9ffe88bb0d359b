# A tag such as v1.2.3 publishes the package, the executables and the lab. A manual run builds and tests everything but
# publishes nothing. Before publishing for the first time:
#
# 1. Make the repository public on GitHub, and link its releases from the README and the install guide.
# 2. Create @paxos/paxos on JSR, and link it to the repository. If the scope is taken, rename it everywhere.
# 3. Set the Pages source to "GitHub Actions", and let v* tags deploy to github-pages.
# 4. Link https://OWNER.github.io/REPO/#lesson-copies from the README.
# 5. Start this workflow manually for a dry run.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    uses: ./.github/workflows/soak.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - name: deno.json and the changelog name the version of the tag
        if: github.ref_type == 'tag'
        run: |
          grep -F "\"version\": \"${GITHUB_REF_NAME#v}\"" deno.json
          grep -F "## [${GITHUB_REF_NAME#v}] - " CHANGELOG.md
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - run: .ci/run
      - run: deno task release
      - run: deno task package
      # The tasks take the standard library from npm, without its types. The package uses the real one.
      - run: deno check main.ts src
      - run: deno publish --dry-run --allow-dirty
      - uses: actions/upload-artifact@v6
        with:
          name: dist
          path: dist
      - uses: actions/upload-pages-artifact@v5
        with:
          path: dist/lab

  smoke:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, file: paxos-linux-x64 }
          - { runner: ubuntu-24.04-arm, file: paxos-linux-arm64 }
          - { runner: macos-15-intel, file: paxos-macos-x64 }
          - { runner: macos-15, file: paxos-macos-arm64 }
          - { runner: windows-2025, file: paxos-windows-x64.exe }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          name: dist
          path: dist
      - run: chmod +x dist/paxos-*
      - run: tests/release/smoke.sh "dist/${{ matrix.file }}"

  # The package first: if that fails, nothing is public. A retry skips a version that is already published.
  publish:
    # A manual run can also be started on a tag.
    if: github.event_name == 'push' && github.ref_type == 'tag'
    needs: [smoke, soak]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          name: dist
          path: dist
      - name: Fill in the commit for `paxos --version`
        run: git archive HEAD src/version.ts | tar -x
      - run: npx -y deno@2.9.6 publish --allow-dirty
      - name: Publish the executables, with the section of the changelog
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk -v version="[${GITHUB_REF_NAME#v}]" '/^## / { on = $2 == version; next } on' CHANGELOG.md |
            gh release create "$GITHUB_REF_NAME" dist/paxos-* dist/SHA256SUMS --verify-tag --notes-file -

  lab:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5

# A tag such as v1.2.3 publishes the executables, the npm packages as files, and the lab. A manual run builds and tests
# everything but publishes nothing. Before publishing for the first time:
#
# 1. Make the repository public on GitHub, and link its releases from the README and the install guide.
# 2. Set the Pages source to "GitHub Actions", and let v* tags deploy to github-pages.
# 3. Link https://OWNER.github.io/REPO/#lesson-copies from the README.
# 4. Start this workflow manually for a dry run.
#
# To publish on JSR too, create @paxos/paxos there, link it to the repository, and set the repository variable
# PUBLISH_TO_JSR to true. If the scope is taken, rename it everywhere.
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

  packages:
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
          node-version: 26
      - run: .ci/run
      - run: deno task package
      - uses: actions/upload-artifact@v6
        with:
          name: packages
          path: dist/paxos-*.tgz

  # The tests and the npm packages run a third party's copy of the standard library, so they get another host.
  executables:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - run: npm install --global --no-fund --no-audit deno@2.9.9
      - run: deno task release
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
    needs: executables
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

  publish:
    # A manual run can also be started on a tag.
    if: github.event_name == 'push' && github.ref_type == 'tag'
    needs: [packages, smoke, soak]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          name: dist
          path: dist
      - uses: actions/download-artifact@v7
        with:
          name: packages
          path: packages
      - name: Publish the files with their checksums, and the section of the changelog
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          mv packages/paxos-*.tgz dist
          (cd dist && sha256sum paxos-* >SHA256SUMS)
          awk -v version="[${GITHUB_REF_NAME#v}]" '/^## / { on = $2 == version; next } on' CHANGELOG.md |
            gh release create "$GITHUB_REF_NAME" dist/paxos-* dist/SHA256SUMS --verify-tag --notes-file -

  jsr:
    if: vars.PUBLISH_TO_JSR == 'true'
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          name: dist
          path: dist
      - name: Fill in the commit for `paxos --version`
        run: git archive HEAD src/version.ts | tar -x
      - run: npx -y deno@2.9.9 publish --allow-dirty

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

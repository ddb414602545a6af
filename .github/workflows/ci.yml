name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

env:
  # An artifact of simulated processes needs the same version of Node on every system.
  PORTABLE_NODE: 26.15.1

jobs:
  test:
    runs-on: ubuntu-latest
    # Debian packages the servers and the browser that the tests start. `--init` reaps the orphans that they kill.
    container:
      image: node:26-trixie
      options: --init --shm-size 8g
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        parts: [quick seeds sim, check compatibility, real=1/3, real=2/3, real=3/3]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The clients and nodes of earlier releases are built from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run ${{ matrix.parts }}

  linux-artifacts:
    runs-on: ubuntu-latest
    # The build needs a compiler for C23.
    container: node:26-trixie
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ env.PORTABLE_NODE }}
      - run: npm ci
      - run: node dist/checks/portable/main.js --save
      - uses: actions/upload-artifact@v4
        with:
          name: portable-artifacts
          path: orrery-out/portable-artifacts

  portable:
    needs: linux-artifacts
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ env.PORTABLE_NODE }}
      - run: npm ci
      - uses: actions/download-artifact@v4
        with:
          name: portable-artifacts
          path: orrery-out/portable-artifacts
      - run: node dist/checks/portable/main.js
      - run: npm start
      - run: npm test

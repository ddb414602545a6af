name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    name: ${{ matrix.command }}
    runs-on: ubuntu-latest
    container:
      image: node:26-trixie
      options: --init --shm-size 8g
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        command:
          - npm run test:long
          - node dist/cli/main.js mutants --regressions
          - node dist/cli/main.js mutants --simulator
          - npm run demo -- upgrade 8316008f
          - npm run demo -- upgrade 8316008f --coordinator etcd
          - npm run demo -- upgrade 0a1b1c1d
          - npm run demo -- upgrade 0a1b1c1d --coordinator etcd
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/install-programs
      - run: npm ci
      - run: ${{ matrix.command }}

  planted-bugs:
    runs-on: ubuntu-latest
    container:
      image: node:26-trixie
      options: --init --shm-size 8g
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .ci/install-programs
      - run: npm ci
      - run: >-
          node dist/cli/main.js mutants --ignore-found-at --budget 600 --seeds 1000000
          --shard ${{ matrix.shard }}/${{ strategy.job-total }}

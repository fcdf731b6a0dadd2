name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    runs-on: ubuntu-latest
    # As root on Debian, the checks install their browsers and servers with apt-get.
    container:
      # The stored instruction counts are those of this compiler. The checks fetch Node 26 themselves.
      image: rust:1.100-bookworm
      # Tests kill servers, whose orphans need a process that reaps them. Browsers need more shared memory than the default.
      options: --init --shm-size=2g
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - run: bash .ci/run

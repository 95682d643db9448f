name: gate

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # The scripts install Debian's packages, and the tests make network namespaces and cgroups as root.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the gate builds the last release
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: chown -R root:root . # git rejects the checkout of another user
      - run: .ci/run

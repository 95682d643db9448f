name: systems

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  portable:
    strategy:
      fail-fast: false
      matrix:
        system: [macos-latest, windows-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
      - run: .ci/portable
        shell: bash
      # Root does not need the Local Network permission, which nobody can grant on a runner.
      - run: sudo env "PATH=$PATH" .ci/discovery
        if: ${{ !cancelled() && runner.os == 'macOS' }}

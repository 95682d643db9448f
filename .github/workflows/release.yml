name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/gate.yml

  release:
    needs: gate
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write # for the files of the release
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the version comes from the tags
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - run: sudo apt-get update && sudo apt-get install -y python3-venv python3-cloudpickle
      - run: test/suites/release.sh
      - run: docs/deploy/goreleaser.sh release --clean
        env:
          GITHUB_TOKEN: ${{ secrets.GITHUB_TOKEN }}

#!/usr/bin/env bash
# Fails if the stable Go API differs incompatibly from that of the last release; see test/apicheck.
# `test/apicheck.sh -v` also prints each incompatible change of the inner packages.
set -euo pipefail
release=78c09cb
cd "$(dirname "$0")/.."
old=$(mktemp -d)
trap 'rm -rf "$old"' EXIT
git archive "$release" | tar -x -C "$old"
go -C test/apicheck run . "$@" "$old" "$PWD"

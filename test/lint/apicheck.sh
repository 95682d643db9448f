#!/usr/bin/env bash
# Fails if the stable Go API differs incompatibly from that of the last release; see test/tools/apicheck.
# `test/lint/apicheck.sh -v` also prints each incompatible change of the inner packages.
# RELEASE=COMMIT compares with another release.
set -euo pipefail
cd "$(dirname "$0")/../.."
release=${RELEASE:-$(tail -n 1 test/releases.txt)}

if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
  echo "the history of this checkout lacks the release $release; get it with: git fetch --unshallow" >&2
  exit 1
fi

old=$(mktemp -d)
trap 'rm -rf "$old"' EXIT
git archive "$release" | tar -x -C "$old"
go -C test/tools/apicheck run . "$@" "$old" "$PWD"

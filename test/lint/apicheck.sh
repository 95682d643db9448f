#!/usr/bin/env bash
# Fails if the Go API differs incompatibly from that of the last release, or if a new package could be internal;
# see test/tools/apicheck.
# `test/lint/apicheck.sh -v` also prints the incompatible changes that are allowed.
# RELEASE=COMMIT compares with another release, and skips the tests of the tool.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/tools/buildsetting.sh
release=${RELEASE:-$(tail -n 1 test/releases.txt)}

if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
  echo "the history of this checkout lacks the release $release; get it with: git fetch --unshallow" >&2
  exit 1
fi

if [ -z "${RELEASE-}" ]; then
  go -C test/tools/apicheck test .
fi

# Release 8 is the first that promises each importable package. A shallow history without its parent has no older release.
release8=59aa6e19
if git merge-base --is-ancestor "$release" "$release8^" 2>/dev/null; then
  set -- -stable-only "$@"
fi

old=$(mktemp -d)
trap 'rm -rf "$old"' EXIT
git archive "$release" | tar -x -C "$old"
go -C test/tools/apicheck run . "$@" "$old" "$PWD"

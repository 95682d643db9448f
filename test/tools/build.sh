#!/usr/bin/env bash
# Builds scagent. A commit is built once on a machine, and kept in scagent-ci/programs of the user's cache directory.
#
#   test/tools/build.sh FILE           this checkout, with its uncommitted changes
#   test/tools/build.sh FILE COMMIT    a commit of its history
#   test/tools/build.sh FILE last      the last release in test/releases.txt
set -euo pipefail

if [ $# -lt 1 ] || [ $# -gt 2 ]; then
  echo "usage: test/tools/build.sh FILE [COMMIT|last]" >&2
  exit 2
fi

file=$(realpath -m "$1")
cd "$(dirname "$0")/../.."
. test/tools/buildsetting.sh

# build DIR FILE omits the symbols, which halves the time of the linker.
build() { go build -C "$1" -buildvcs=false -ldflags='-s -w' -o "$2" .; }

if [ $# -eq 1 ]; then
  build . "$file"
  exit
fi

name=$2
[ "$name" != last ] || name=$(tail -n 1 test/releases.txt)
if ! commit=$(git rev-parse --quiet --verify "$name^{commit}"); then
  echo "the history of this checkout lacks the commit $name; check the name, or get it with: git fetch --unshallow" >&2
  exit 1
fi

dir=${XDG_CACHE_HOME:-$HOME/.cache}/scagent-ci/programs/$commit-$(go env GOVERSION GOOS GOARCH | paste -s -d -)
mkdir -p "$dir"

# Suites that run side by side wait for one build.
exec {lock}>"$dir/lock"
flock "$lock"

if [ ! -x "$dir/scagent" ]; then
  rm -rf "$dir/source"
  mkdir "$dir/source"
  git archive "$commit" | tar -x -C "$dir/source"
  build "$dir/source" "$dir/source/program"

  sync "$dir/source/program"
  mv "$dir/source/program" "$dir/scagent"
  rm -rf "$dir/source"
fi
install -m 755 "$dir/scagent" "$file"

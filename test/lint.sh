#!/usr/bin/env bash
# Lints the examples in Python and for Node.js and the scripts of the gate, and checks their types.
# It needs flake8, mypy, npm and shellcheck.
set -euo pipefail
cd "$(dirname "$0")/.."

# The packages of npm stay outside the checkout, where the tools of Go would read them. Only the first run installs them.
packages=${XDG_CACHE_HOME:-$HOME/.cache}/scagent-ci/lint-$(git hash-object test/lint/package-lock.json)
mkdir -p "$packages"
if [ ! -e "$packages/installed" ]; then
  cp test/lint/package*.json "$packages"
  (cd "$packages" && npm ci --ignore-scripts --prefer-offline --no-audit --no-fund --loglevel error)
  touch "$packages/installed"
fi

work=$(mktemp -d -p "$packages")
trap 'rm -rf "$work"' EXIT
cp -r test/lint/{eslint.config.mjs,tsconfig.json} docs/examples/node "$work"

status=0
shellcheck --external-sources --source-path SCRIPTDIR --severity warning .ci/* test/compat/*.sh || status=1
flake8 docs/examples/{python,training} test/compat || status=1
mypy --strict --cache-dir /dev/null docs/examples/{python,training} test/compat || status=1
(cd "$work" && ../node_modules/.bin/eslint --max-warnings 0 node) || status=1
(cd "$work" && ../node_modules/.bin/tsc) || status=1
exit $status

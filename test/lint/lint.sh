#!/usr/bin/env bash
# Lints the code in Python and for Node.js and the scripts of the gate, and checks their types.
# It needs flake8, mypy, npm and shellcheck.
set -euo pipefail
cd "$(dirname "$0")/../.."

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
cp test/lint/{eslint.config.mjs,tsconfig.json} "$work"
cp -r --parents agent/client/node docs/examples/node tasks/runner/interpreter/*.cjs "$work"

python=(docs/deploy docs/examples/{python,snakemake,training} tasks/runner/interpreter test/{compat,endtoend/testdata,oracle/python,suites/python}/*.py)

status=0
shellcheck --external-sources --source-path SCRIPTDIR --severity warning \
  .ci/* test/compat/*.sh test/{lint,tools}/*.sh test/suites/{clients,gpu,images,libraries,machine,mine,oracle,snakemake,pipe,slurm,strangers}.sh test/suites/{machine,mine}/*.sh \
  test/measure/{bare,hosts,laptop,many-hosts,mine,shapes}.sh test/measure/peers/*.sh docs/deploy/worker.sbatch || status=1

flake8 agent/client/python test/measure/peers test/suites/gpu "${python[@]}" || status=1
mypy --strict --config-file agent/client/python/pyproject.toml --cache-dir /dev/null \
  agent/client/python/{scagent,snakemake_executor_plugin_scagent,tests} "${python[@]}" || status=1
mypy --strict --config-file test/lint/peers.ini --cache-dir /dev/null test/measure/peers test/suites/gpu || status=1

cd "$work"
../node_modules/.bin/eslint --max-warnings 0 agent docs tasks || status=1
../node_modules/.bin/tsc || status=1
../node_modules/.bin/tsc --project agent/client/node || status=1
exit $status

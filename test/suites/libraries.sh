#!/usr/bin/env bash
# Installs the wheel and the npm packages for this machine outside the checkout, without a network, and calls a function
# through each.
#
#   test/suites/libraries.sh DIR     DIR has the files of docs/deploy/libraries.py
#
# It needs Linux, npm, and Debian's python3-venv and python3-cloudpickle.
set -euo pipefail
dist=$(realpath "${1:?want the directory of the packages}")
unset SCAGENT_PROGRAM SCAGENT_ADDR

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work"/{decoy,python,node}

# The packages must prefer their own program to one in the PATH.
ln -s /bin/false "$work/decoy/scagent"
PATH=$work/decoy:$PATH

cd "$work/python"
/usr/bin/python3 -m venv --system-site-packages .venv
.venv/bin/pip install --quiet --no-index --only-binary scagent --pre --find-links "$dist" scagent
.venv/bin/scagent version
.venv/bin/python - <<'END'
import scagent
import snakemake_executor_plugin_scagent._submission

with scagent.Executor(local=True) as pool:
    assert list(pool.map(lambda n: n * n, [1, 2, 3])) == [1, 4, 9]
END

cd "$work/node"
echo '{}' >package.json
npm install --offline --no-audit --no-fund --loglevel error \
  "$dist"/scagent-[0-9]*.tgz "$dist/scagent-linux-$(node -p process.arch)"-*.tgz
node_modules/.bin/scagent version
cat >main.mjs <<'END'
import assert from 'node:assert';
import { createMaster } from 'scagent';

const master = createMaster({ local: true });
assert.deepEqual(await master.sendTaskToAll((n) => n * n, [3]), [9]);
await master.close();
END
node main.mjs

echo "libraries: ok"

#!/usr/bin/env bash
# Runs everyday situations without scagent, with the last release and with this tree. Where the first two agree, the third must too.
# It needs root, iproute2, git, make, e2fsprogs, loop devices and python3-cloudpickle. RELEASE=COMMIT compares with another release.
#
#   test/suites/oracle.sh [-sim.from SEED] [-sim.seeds COUNT] [-sim.log] [-run REGEXP] [-v]
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/tools/buildsetting.sh

release=${RELEASE:-$(tail -n 1 test/releases.txt)}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022
chmod 755 "$work" # tasks may run as another user
mkdir -p "$work"/{release,tree}/{bin,python}

test/tools/build.sh "$work/release/bin/scagent" "$release"
git archive "$release:agent/client/python" scagent | tar -x -C "$work/release/python"

test/tools/build.sh "$work/tree/bin/scagent"
cp -r agent/client/python/scagent "$work/tree/python"

# Hundreds of processes import the packages.
/usr/bin/python3 -m compileall -q "$work"/{release,tree}/python

cp -r test/oracle/python "$work/scripts"
go build -buildvcs=false -o "$work/oracle" ./test/oracle
"$work/oracle" -dir "$work" -release "$release" "$@"

#!/usr/bin/env bash
# Runs the tests of the packages for Python and Node.js, and then installs both as a release has them.
# It builds the program unless SCAGENT_PROGRAM names one. install_client_tools in .ci/tools.sh lists what it needs.
#
#   test/suites/clients.sh PREFIX    runs only the tests, with the Python and the Node.js in PREFIX/bin
set -euo pipefail
cd "$(dirname "$0")/../.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work" # tasks may run as another user

if [ -z "${SCAGENT_PROGRAM-}" ]; then
  export SCAGENT_PROGRAM=$work/scagent
  test/tools/build.sh "$SCAGENT_PROGRAM"
fi

prefix=${1-}
[ -z "$prefix" ] || PATH=$prefix/bin:$PATH

# test_python runs several modules at once, because their tests wait for agents. It prints the output of each in one piece.
test_python() (
  cd agent/client/python
  printf '%s\n' tests/test_*.py | xargs -P 3 -n 1 sh -c '
    said=$(timeout 20m "$0" -B -m unittest "$1" 2>&1) && status=0 || status=1
    printf "%s: %s\n" "$1" "$said"
    exit $status' "${prefix:-/usr}/bin/python3"
)

# The limits end a test that hangs.
status=0
test_python || status=1
(cd agent/client/node && timeout 20m node --test) || status=1
[ -z "$prefix" ] || exit $status

docs/deploy/libraries.py "$SCAGENT_PROGRAM" "linux_$(go env GOHOSTARCH)" 0.0.0 "$work/dist"
timeout 20m test/suites/libraries.sh "$work/dist" || status=1
exit $status

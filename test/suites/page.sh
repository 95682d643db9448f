#!/usr/bin/env bash
# Drives the web page in a headless Chromium against agents on 127.0.0.1, and in Firefox if it is installed.
# `test/suites/page.sh -short` leaves out the faults of agents; other arguments are those of go test, such as -v.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/tools/buildsetting.sh
command -v chromium chromium-browser google-chrome >/dev/null || { echo "there is no Chromium; as root: apt-get install -y chromium" >&2; exit 1; }
program=$(mktemp -d)
trap 'rm -rf "$program"' EXIT
test/tools/build.sh "$program/scagent"
cd test/page
SCAGENT_PROGRAM=$program/scagent go run github.com/scagent/scagent/test/tools/again -report "${FLAKY_REPORT-}" go test -count=1 "$@" .

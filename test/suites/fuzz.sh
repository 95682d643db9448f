#!/usr/bin/env bash
# Runs every fuzz test of the repository, each for the given time.
#
#   test/suites/fuzz.sh [-l] [-j N] [TIME [PARALLEL [PATTERN]]]
#
# -j N runs N fuzz tests at once; default 1. TIME is a duration or a number of executions for
# each test, such as 10m or 5000x; default 30s. PARALLEL is the number of processes that try
# inputs of one test; default 1. PATTERN is a regular expression that "PACKAGE TARGET" must
# match, such as 'wire Fuzz' or 'FuzzSession$'; default all. -l lists the tests and runs nothing.
#
# The output of each test goes to a file in $FUZZ_LOGS, by default a new directory below
# $TMPDIR, whose name is printed first. After a failure the other tests still run. go test
# writes the input that failed to testdata/fuzz of the package, and plain go test then runs it
# again. At the end the script names the tests that failed, and exits with 1.
set -u
cd "$(dirname "$0")/../.." || exit 2
. test/tools/buildsetting.sh

list=false jobs=1
while [ "${1-}" = -l ] || [ "${1-}" = -j ]; do
	if [ "$1" = -l ]; then
		list=true
	else
		jobs=${2-1}
		shift
	fi
	shift
done
time=${1-30s} parallel=${2-1} pattern=${3-.}

targets=$(grep -rn --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*(f \*testing.F)' . |
	sed 's|^\./||; s|\(.*\)/[^/]*:[0-9]*:func \(Fuzz[A-Za-z0-9_]*\).*|\1 \2|' | sort | grep -E -- "$pattern")
if [ -z "$targets" ]; then
	echo "no fuzz test matches $pattern" >&2
	exit 2
fi
if $list; then
	echo "$targets"
	exit 0
fi

# only_time_up LOG succeeds if the end of TIME is the only failure in the log. go test reports
# it as a failure now and then, because of a race (go.dev/issue/75804).
only_time_up() {
	grep -qx ' *context deadline exceeded' "$1" && ! grep -Eq 'Failing input written|panic:|_test\.go:[0-9]+:|fuzzing process' "$1"
}

logs=${FUZZ_LOGS-$(mktemp -d)}
mkdir -p "$logs" || exit 2
echo "logs are in $logs"
# fuzz PACKAGE TARGET
fuzz() {
	local log=$logs/${1//\//-}-$2.log
	# go test makes each interesting input smaller, and tries no new ones meanwhile. A limit of seconds
	# would use up the time of a slow test.
	if go test "./$1" -run '^$' -fuzz "^$2\$" -fuzztime "$time" -fuzzminimizetime 10x -parallel "$parallel" >"$log" 2>&1 </dev/null || only_time_up "$log"; then
		echo "ok    $1 $2: $(grep -o 'execs: [0-9]*' "$log" | tail -n 1)"
	else
		echo "FAIL  $1 $2: see $log"
		echo "$1 $2" >>"$logs/failed"
	fi
}

while read -r package target; do
	while [ "$(jobs -rp | wc -l)" -ge "$jobs" ]; do
		wait -n
	done
	fuzz "$package" "$target" &
done <<<"$targets"
wait
if [ -s "$logs/failed" ]; then
	echo "failed:"
	cat "$logs/failed"
	exit 1
fi

#!/usr/bin/env bash
# Prints the memory of the keepers' leader while it runs many separate jobs. Linux only, as root.
#
#   test/measure/many-jobs.sh PROGRAM    PROGRAM is a build of scagent
#
# It submits STEPS (default 20) times JOBS (default 10,000) detached calls. The memory is resident and anonymous, so it
# lacks the mapped pages of the journal. The script needs curl, jq and ip.
set -euo pipefail

# The script starts itself again in namespaces of its own, which end with it.
if [[ -z ${JOBS_DIR-} ]]; then
	tmp=$(mktemp -d)
	trap 'rm -rf "$tmp"' EXIT
	chmod 755 "$tmp"
	cp "${1:?name a build of scagent}" "$tmp/scagent"

	JOBS_DIR=$tmp unshare --net --pid --mount-proc --kill-child bash "$0"
	exit
fi

jobs=${JOBS:-10000}

cd "$JOBS_DIR"
ip link set lo up
mount -t tmpfs tmpfs /run
unset "${!SCAGENT_@}" "${!XDG_@}"
export HOME=$PWD

./scagent secret new -secret-file secret >/dev/null 2>&1
./scagent agent -name leader -secret-file secret -state-dir "$PWD/state" -bind 127.0.0.1:0 -no-multicast -slots 64 2>agent.log &
leader=$!
until ./scagent info >/dev/null 2>&1; do
	kill -0 $leader
	sleep 0.1
done

./scagent keep leader >/dev/null 2>&1
socket=$(./scagent info -json | jq -r .socket)
job='{"task": {"kind": "function", "name": "scagent.noop"}}'

for step in $(seq "${STEPS:-20}"); do
	curl --no-progress-meter --fail --fail-early --parallel --parallel-max 16 --unix-socket "$socket" --json "$job" "http://agent/v1/tasks#[1-$jobs]" >/dev/null
	./scagent wait -q last >/dev/null

	kilobytes=$(awk '/^RssAnon/ { print $2 }' "/proc/$leader/status")
	printf '%7d jobs %5d MB %5d s\n' $((step * jobs)) $((kilobytes / 1000)) $SECONDS
done

#!/usr/bin/env bash
# Measures what a large project costs a job. Linux only, as root.
#
#   test/measure/project.sh PROGRAM [ROW…]    PROGRAM is a build of scagent
#
#   edit    submit -project true after an edit of one file, and rsync -a there and back over an open ssh connection
#   calls   the rate of a map of 1,000 Python calls of 10 ms in warm processes, with and without project=True
#
# The project has FILES files (default 5,000) of 2 KB. The contenders run in turns, ROUNDS times (default 5).
# The script needs rsync, ssh, sshd, ip, and python3 with cloudpickle.
set -euo pipefail

# The script starts itself again in namespaces of its own, which end with it.
if [[ -z ${PROJECT_DIR-} ]]; then
	tmp=$(mktemp -d)
	trap 'rm -rf "$tmp"' EXIT
	chmod 755 "$tmp"
	cp "${1:?name a build of scagent}" "$tmp/scagent"

	PROJECT_DIR=$tmp unshare --net --pid --mount-proc --kill-child bash "$0" "${@:2}"
	exit
fi

files=${FILES:-5000}
rounds=${ROUNDS:-5}

package=$(realpath "$(dirname "$0")/../../agent/client/python")

cd "$PROJECT_DIR"
ip link set lo up
mount -t tmpfs tmpfs /run
unset "${!SCAGENT_@}" "${!XDG_@}"
export HOME=$PWD PATH=$PWD:$PATH

make_project() {
	local dir
	for dir in $(seq $((files / 50))); do
		mkdir -p "project/d$dir"
		head -c 100000 /dev/urandom | split -b 2000 -d - "project/d$dir/f"
	done
}

start_pool() {
	scagent secret new -secret-file "$HOME/secret" >/dev/null 2>&1
	local common=(-no-multicast -secret-file "$HOME/secret")

	scagent agent "${common[@]}" -name submitter -role master -state-dir "$HOME/submitter" -bind 127.0.0.1:7001 2>submitter.log &
	until scagent info >/dev/null 2>&1; do
		kill -0 $!
		sleep 0.1
	done

	scagent agent "${common[@]}" -name worker -role worker -slots 2 -state-dir "$HOME/worker" -bind 127.0.0.1:7002 \
		-join 127.0.0.1:7001 2>worker.log &
	scagent submit true 2>/dev/null
}

start_ssh() {
	mkdir /run/sshd
	ssh-keygen -q -t ed25519 -N '' -f "$HOME/key"
	/usr/sbin/sshd -f /dev/null -h "$HOME/key" -o "AuthorizedKeysFile=$HOME/key.pub" -o StrictModes=no -o "SetEnv=HOME=$HOME"

	ssh="ssh -F /dev/null -S $HOME/connection"
	$ssh -i "$HOME/key" -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o ConnectionAttempts=5 -qMNf 127.0.0.1
}

# timed NAME COMMAND… records the milliseconds that a command takes.
timed() {
	local began=${EPOCHREALTIME/[.,]/}
	"${@:2}" </dev/null
	echo "$(((${EPOCHREALTIME/[.,]/} - began) / 1000))" >>"$HOME/$1.figures"
}

# report NAME UNIT prints the median and the range.
report() {
	local figures
	mapfile -t figures < <(sort -n "$HOME/$1.figures")
	printf '%-16s %6s %s [%s..%s]\n' "$1" "${figures[(rounds - 1) / 2]}" "$2" "${figures[0]}" "${figures[-1]}"
}

there_and_back() {
	rsync -a -e "$ssh" ./ "127.0.0.1:$HOME/copy/"
	rsync -a -e "$ssh" "127.0.0.1:$HOME/copy/" ./
}

row_edit() {
	start_ssh
	there_and_back
	scagent submit -project true

	local round
	for round in $(seq "$rounds"); do
		sleep 3 # a user's time for the edit
		echo edited >>"d$round/f00"
		timed scagent scagent submit -project true
		timed rsync there_and_back
	done

	report scagent ms
	report rsync ms
}

rate_of_calls() {
	PYTHONPATH=$package python3 -B - <<END
import time, scagent
with scagent.Executor(project=$1) as pool:
    list(pool.map(time.sleep, [0.5] * 4))
    began = time.monotonic()
    list(pool.map(time.sleep, [0.01] * 1000))
    print(round(1000 / (time.monotonic() - began)))
END
}

row_calls() {
	for _ in $(seq "$rounds"); do
		rate_of_calls True >>"$HOME/project.figures"
		rate_of_calls False >>"$HOME/plain.figures"
	done

	report project 'calls/s'
	report plain 'calls/s'
}

make_project
start_pool
sleep 3 # the hashes of very new files are not remembered
cd project

(($#)) || set -- edit calls
for row; do
	"row_$row"
done

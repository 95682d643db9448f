#!/usr/bin/env bash
# Measures how much an agent with all slots busy slows a program that uses all processors. Linux only.
#
#   test/measure/guest.sh [PROGRAM]    PROGRAM is a build of scagent; the default is the working tree
#
# The program counts in a loop on each processor, in a session of its own, as a program in another terminal does. It runs
# alone and beside the tasks in turns, ROUNDS times (default 3) for MS milliseconds each (default 1500). The table has medians:
#
#   speed_%    its count beside the tasks, of its count alone; the smallest and the largest round follow
#   share_%    its processor time, of the sum of that and the tasks' time. Other load on the machine changes this figure less.
#   answer_ms  the time of "scagent members" meanwhile
#
# The first agent is no guest, for comparison. If root runs this script, a further guest runs as the user nobody.
# The script takes about 35 s. Its exit status is 1 if the speed beside a guest is below 90 %.
set -euo pipefail
cd "$(dirname "$0")/../.."
rounds=${ROUNDS:-3}
ms=${MS:-1500}
cpus=$(nproc)

tmp=$(mktemp -d)
agent=
trap '[[ -z $agent ]] || kill "$agent"; wait; rm -rf "$tmp"' EXIT
chmod 755 "$tmp"

if (($# > 0)); then
	cp "$1" "$tmp/scagent"
else
	test/tools/build.sh "$tmp/scagent"
fi

# The program prints its count and its clock ticks, for each processor.
cat >"$tmp/program" <<'END'
end=$((${EPOCHREALTIME/[.,]/} + $2 * 1000))
for _ in $(seq "$1"); do
	{
		for ((n = 0; ${EPOCHREALTIME/[.,]/} < end; n++)); do :; done
		read -ra stat <"/proc/$BASHPID/stat"
		echo "$n" "$((stat[13] + stat[14]))"
	} &
done
wait
END

program() { setsid -w bash "$tmp/program" "$cpus" "$ms" | awk '{ n += $1; ticks += $2 } END { print n, ticks }'; }

# ticks PID... prints the processor time of processes.
ticks() {
	local pid
	for pid; do cat "/proc/$pid/stat"; done | awk '{ n += $14 + $15 } END { print n }'
}

# await COMMAND... repeats a command until it succeeds, for at most a minute.
await() {
	local end=$((SECONDS + 60))
	until "$@" >/dev/null 2>&1; do
		((SECONDS < end)) || { echo "gave up waiting for: $*" >&2; cat "$tmp/log" >&2; exit 2; }
		sleep 0.05
	done
}

tasksRun() { (($(wc -l <"$home/pids") == cpus)); }

# round prints speed, share and answer of one round. The tasks are suspended while the program runs alone.
round() {
	local alone beside own before used began
	kill -STOP "${tasks[@]}"
	read -r alone _ < <(program)
	kill -CONT "${tasks[@]}"

	before=$(ticks "${tasks[@]}")
	read -r beside own < <(program)
	used=$(($(ticks "${tasks[@]}") - before))

	# The command itself needs the processor, so it has a short run of its own.
	ms=300 program >/dev/null &
	began=${EPOCHREALTIME/[.,]/}
	"${scagent[@]}" members >/dev/null
	echo "$((100 * beside / alone))" "$((100 * own / (own + used)))" "$(((${EPOCHREALTIME/[.,]/} - began) / 1000))"
	wait $!
}

# sorted COLUMN LINE prints a value of the sorted rounds.
sorted() { cut -d' ' -f"$1" "$tmp/rounds" | sort -n | sed -n "$2p"; }

# measure USER [OPTION] prints one row of the table.
measure() {
	local user=$1 home=$tmp/home as=() scagent tasks median=$(((rounds + 1) / 2))
	shift
	install -d -m 700 -o "$user" "$home"
	[[ $user == "$(id -un)" ]] || as=(setpriv --reuid="$user" --regid="$(id -g "$user")" --clear-groups)
	scagent=("${as[@]}" env -i PATH="$PATH" HOME="$home" XDG_RUNTIME_DIR="$home" "$tmp/scagent")

	"${scagent[@]}" secret new -secret-file "$home/secret" >/dev/null 2>&1
	: >"$tmp/log"
	setsid "${scagent[@]}" agent -state-dir "$home/state" -secret-file "$home/secret" -cluster "guest$$" \
		-bind 127.0.0.1:0 -no-multicast -slots "$cpus" -drain-timeout 1ms "$@" 2>>"$tmp/log" &
	agent=$!
	await grep -q unix:// "$tmp/log"
	scagent=(env SCAGENT_ADDR="$(grep -o 'unix://[^ ,;]*' "$tmp/log" | head -1)" "$tmp/scagent")

	install -m 666 /dev/null "$home/pids"
	for _ in $(seq "$cpus"); do
		"${scagent[@]}" submit -q -detach -shell "echo \$\$ >>$home/pids; while :; do :; done" >/dev/null 2>>"$tmp/log"
	done
	await tasksRun
	mapfile -t tasks <"$home/pids"

	for _ in $(seq "$rounds"); do round; done >"$tmp/rounds"
	printf '%7s %11s %7s %9s  %s\n' "$(sorted 1 "$median")" "[$(sorted 1 1)..$(sorted 1 "$rounds")]" \
		"$(sorted 2 "$median")" "$(sorted 3 "$median")" "agent of $user $*"
	(($# == 0 || $(sorted 1 "$median") >= 90)) || status=1

	kill "$agent"
	wait "$agent" || true
	agent=
	rm -rf "$home"
}

status=0
printf '%7s %11s %7s %9s\n' speed_% '' share_% answer_ms
measure "$(id -un)"
measure "$(id -un)" -guest
((EUID != 0)) || measure nobody -guest
exit "$status"

#!/usr/bin/env bash
# Compares the start and the memory of an idle agent without keepers. Linux only.
#
#   test/measure/idle.sh OLD [NEW...]    each is a commit or a program; NEW defaults to the working tree
#
# The agents start in turns, ROUNDS times each (default 9), and the table has the medians:
#
#   up_ms      from the start of the program until the agent is up
#   cpu_ms     processor time of the agent and its supervisor process, in the first second
#   anon_kB    their private memory
#   agent_kB   the part of anon_kB that belongs to the agent
#   file_kB    pages of the program and its libraries that the agent has mapped. They belong to the page
#              cache, and all processes of the program share them. ps shows agent_kB + file_kB as RSS.
#
# If root runs this script, the agents run as the user nobody.
set -euo pipefail
cd "$(dirname "$0")/../.."
(($# > 0)) || { echo "usage: test/measure/idle.sh OLD [NEW...]" >&2; exit 2; }
(($# > 1)) || set -- "$1" .
tmp=$(mktemp -d)
agent=
trap '[[ -z $agent ]] || kill "$agent"; wait; rm -rf "$tmp"' EXIT
chmod 755 "$tmp"
as=()
((EUID != 0)) || as=(setpriv --reuid=nobody --regid="$(id -g nobody)" --clear-groups)

# build NAME FILE
build() {
	if [[ -f $1 ]]; then
		cp "$1" "$2"
	elif [[ $1 == . ]]; then
		test/tools/build.sh "$2"
	else
		test/tools/build.sh "$2" "$1"
	fi
	# The kernel maps more pages of a file that was just written than of one that it has read from the disk.
	sync "$2"
	dd if="$2" iflag=nocache count=0 status=none
}

# sum FIELD FILE... adds the values of a field of /proc/PID/status.
sum() { awk -v field="$1:" '$1 == field { n += $2 } END { print n }' "${@:2}"; }

# measure PROGRAM prints one row of the table.
measure() {
	local home=$tmp/home line began up child
	install -d -m 700 "$home"
	((EUID != 0)) || chown nobody "$home"
	local run=("${as[@]}" env -i PATH="$PATH" HOME="$home" XDG_RUNTIME_DIR="$home" "$1")
	"${run[@]}" secret new -secret-file "$home/secret" >/dev/null 2>&1
	mkfifo "$home/log"
	began=${EPOCHREALTIME/[.,]/}
	"${run[@]}" agent -state-dir "$home/state" -secret-file "$home/secret" -cluster "idle$$" -bind 127.0.0.1:0 -no-multicast 2>"$home/log" &
	agent=$!
	{
		until [[ ${line-} == *"is up"* ]]; do
			read -r line || { echo "$1 did not start" >&2; agent=; exit 1; }
		done
		up=$((${EPOCHREALTIME/[.,]/} - began))
		sleep 1
		child=$(pgrep -P "$agent")
		echo "$((up / 1000))" "$(cat /proc/{"$agent","$child"}/task/*/schedstat | awk '{ n += $1 } END { printf "%.1f", n / 1e6 }')" \
			"$(sum RssAnon /proc/{"$agent","$child"}/status)" "$(sum RssAnon "/proc/$agent/status")" "$(sum RssFile "/proc/$agent/status")"
		kill "$agent"
		cat >/dev/null
	} <"$home/log"
	wait "$agent"
	agent=
	rm -rf "$home"
}

rounds=${ROUNDS:-9}
for i in $(seq $#); do
	build "${!i}" "$tmp/scagent$i"
	measure "$tmp/scagent$i" >/dev/null # reads the program from the disk
done
for _ in $(seq "$rounds"); do
	for i in $(seq $#); do
		measure "$tmp/scagent$i" >>"$tmp/rows$i"
	done
done
printf '%9s %9s %9s %9s %9s\n' up_ms cpu_ms anon_kB agent_kB file_kB
for i in $(seq $#); do
	for column in 1 2 3 4 5; do
		printf '%9s ' "$(cut -d' ' -f"$column" "$tmp/rows$i" | sort -n | sed -n "$(((rounds + 1) / 2))p")"
	done
	echo "${!i}"
done

#!/usr/bin/env bash
# Compares the commands of scagent with Nomad, GNU parallel and xargs on one machine. Linux only, as root.
#
#   test/measure/compare.sh [PROGRAM]    PROGRAM is a build of scagent; the default is the working tree
#
# Each figure is the time from the start of a command until all results are known. The tools of a row run in turns, ROUNDS
# times (default 5). The table has the median, and the smallest and the largest round. ROWS chooses among the rows:
#
#   one     "true" once
#   list    "true" 50 times
#   short   "true" 2,000 times
#   js      20,000 JavaScript functions, with their results in order
#
# scagent is one agent with two slots and a state directory. GNU parallel and xargs run two processes at a time.
# Nomad is one agent in development mode, so its state is in memory. It gets a batch job for the driver raw_exec, and may
# start all tasks at once. All tools run in a network namespace that has only loopback.
#
# The script needs nomad, parallel, curl and ip. It takes about two minutes.
set -euo pipefail

# The script starts itself again in namespaces of its own. All processes and mounts of the tools end with them.
if [[ -z ${COMPARE_DIR-} ]]; then
	((EUID == 0)) || { echo "this script makes namespaces; run it as root" >&2; exit 2; }
	for tool in nomad parallel curl ip; do
		command -v "$tool" >/dev/null || { echo "$tool is missing; install it, or add its directory to PATH" >&2; exit 2; }
	done

	tmp=$(mktemp -d)
	trap 'rm -rf "$tmp"' EXIT
	chmod 755 "$tmp" # tasks of root's agents run as nobody
	if (($# > 0)); then
		cp "$1" "$tmp/scagent"
	else
		"$(dirname "$0")/../tools/build.sh" "$tmp/scagent"
	fi

	COMPARE_DIR=$tmp unshare --net --pid --mount-proc --kill-child bash "$0"
	exit
fi

rounds=${ROUNDS:-5}
rows=${ROWS:-one list short js}
nomadAPI=http://127.0.0.1:4646/v1

. "$(dirname "$0")/../tools/ownsecret.sh"
tmp=$COMPARE_DIR
servers=()
trap '((${#servers[@]} == 0)) || kill "${servers[@]}"; wait' EXIT
cd "$tmp"
ip link set lo up
mount -t tmpfs tmpfs /run # an agent of root has its socket there, where other commands would find it

# The settings of the user must not reach the tools.
unset "${!NOMAD_@}" "${!SCAGENT_@}" "${!XDG_@}" PARALLEL
export HOME=$tmp XDG_RUNTIME_DIR=$tmp CHECKPOINT_DISABLE=1 NOMAD_CLI_SHOW_HINTS=false no_proxy=127.0.0.1

# await LOG COMMAND... repeats a command until it succeeds, for at most a minute.
await() {
	local end=$((SECONDS + 60))
	until "${@:2}" >/dev/null 2>&1; do
		((SECONDS < end)) || { echo "gave up waiting for: ${*:2}" >&2; cat "$1" >&2; exit 2; }
		sleep 0.1
	done
}

startScagent() {
	use_own_secret ./scagent "$tmp/secret"
	./scagent agent -state-dir "$tmp/state" -bind 127.0.0.1:0 -no-multicast -slots 2 2>scagent.log &
	servers+=($!)
	await scagent.log grep -q unix:// scagent.log

	SCAGENT_ADDR=$(grep -o 'unix://[^ ,;]*' scagent.log | head -1)
	export SCAGENT_ADDR
}

nomadIsReady() { [[ $(curl -sSf "$nomadAPI/nodes") == *'"Status":"ready"'* ]]; }

startNomad() {
	cat >nomad.hcl <<-END
		data_dir             = "$tmp/nomad"
		log_level            = "WARN"
		disable_update_check = true
		consul {
		  auto_advertise   = false
		  server_auto_join = false
		  client_auto_join = false
		}
		client {
		  cpu_total_compute = 4000 # virtual machines may not report their clock rate
		  gc_max_allocs     = 10000
		  options = {
		    "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"
		    "driver.allowlist"     = "raw_exec"
		  }
		}
	END
	nomad agent -dev -config nomad.hcl >nomad.log 2>&1 &
	nomadPID=$!
	servers+=("$nomadPID")
	await nomad.log nomadIsReady
}

# nomadRun COUNT submits a job, and follows its summary with blocking queries until all tasks are complete.
nomadRun() {
	local job=job${EPOCHREALTIME/[.,]/} summary='' index=0 end=$((SECONDS + 300))
	nomad job run -detach - <<-END
		job "$job" {
		  type = "batch"
		  group "all" {
		    count = $1
		    task "true" {
		      driver = "raw_exec"
		      config { command = "/bin/true" }
		      resources {
		        cpu    = 10
		        memory = 32
		      }
		    }
		  }
		}
	END

	until [[ $summary == *"\"Complete\":$1,"* ]]; do
		((SECONDS < end)) || { echo "the job of Nomad has not ended: $summary" >&2; exit 2; }
		summary=$(curl -sSf "$nomadAPI/job/$job/summary?wait=5s&index=$index")
		[[ $summary =~ \"ModifyIndex\":([0-9]+) ]]
		index=${BASH_REMATCH[1]}
	done
}

# row TITLE COMMAND... times the commands in turns, and prints a line for each.
row() {
	local commands=("${@:2}") i began times
	for _ in $(seq "$rounds"); do
		for i in "${!commands[@]}"; do
			began=${EPOCHREALTIME/[.,]/}
			eval "${commands[i]}" >/dev/null
			echo "$(((${EPOCHREALTIME/[.,]/} - began) / 1000))" >>"times$i"
			sleep 0.3 # a tool may still clean up
		done
	done

	echo "$1"
	for i in "${!commands[@]}"; do
		mapfile -t times < <(sort -n "times$i")
		printf '%8s ms %-16s %s\n' "${times[(rounds - 1) / 2]}" "[${times[0]}..${times[-1]}]" "${commands[i]}"
		rm "times$i"
	done
}

residentMB() { awk '$1 == "VmRSS:" { printf "%.0f", $2 * 1024 / 1e6 }' "/proc/$1/status"; }

startScagent
startNomad
sleep 5
echo "$(nomad version | head -1), $(parallel --version | sed -n 1p)"
echo "resident memory of the idle agents: scagent $(residentMB "${servers[0]}") MB, Nomad $(residentMB "$nomadPID") MB"

for name in $rows; do
	case $name in
	one)
		row "one task" './scagent submit /bin/true' 'parallel -N0 /bin/true ::: 1' 'nomadRun 1'
		;;
	list)
		row "50 tasks" 'seq 50 | ./scagent map -- /bin/true {}' 'seq 50 | parallel -j2 /bin/true' 'nomadRun 50'
		;;
	short)
		row "2,000 tasks" 'seq 2000 | ./scagent map -- /bin/true {}' 'seq 2000 | xargs -P2 -n1 /bin/true'
		;;
	js)
		row "20,000 functions" 'seq 20000 | ./scagent map -k -js "function(x) { return x * x }"'
		;;
	*)
		echo "there is no row \"$name\"; choose among one, list, short and js" >&2
		exit 2
		;;
	esac
done

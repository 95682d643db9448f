#!/usr/bin/env bash
# Compares map -reuse with make and Snakemake when nothing has changed. Linux only, as root.
#
#   test/measure/reuse.sh PROGRAM    PROGRAM is a build of scagent
#
# Each of FILES inputs (default 10,000) has 100 KB, and its result is its checksum. The tools run in turns, ROUNDS times
# (default 5). The script then counts the inputs that scagent opens. It needs make, snakemake, strace and ip.
set -euo pipefail

# The script starts itself again in namespaces of its own, which end with it.
if [[ -z ${REUSE_DIR-} ]]; then
	tmp=$(mktemp -d)
	trap 'rm -rf "$tmp"' EXIT
	chmod 755 "$tmp"
	cp "${1:?name a build of scagent}" "$tmp/scagent"

	REUSE_DIR=$tmp unshare --net --pid --mount-proc --kill-child bash "$0"
	exit
fi

files=${FILES:-10000}
rounds=${ROUNDS:-5}

. "$(dirname "$0")/../tools/ownsecret.sh"
cd "$REUSE_DIR"
ip link set lo up
mount -t tmpfs tmpfs /run
unset "${!SCAGENT_@}" "${!XDG_@}"
export HOME=$PWD
use_own_secret ./scagent "$PWD/secret"

mkdir data
head -c $((files * 100000)) /dev/urandom | split -b 100000 -d -a 6 --additional-suffix .bin - data/

cat >Makefile <<'END'
all: $(patsubst %.bin,%.sum,$(wildcard data/*.bin))
%.sum: %.bin; cksum $< >$@
END

cat >Snakefile <<'END'
rule all:
    input: expand("data/{n}.sum", n=glob_wildcards("data/{n}.bin").n)
rule sum:
    input: "data/{n}.bin"
    output: "data/{n}.sum"
    shell: "cksum {input} >{output}"
END

./scagent agent -state-dir "$PWD/state" -bind 127.0.0.1:0 -no-multicast -slots 2 2>agent.log &
until ./scagent info >/dev/null 2>&1; do
	kill -0 $!
	sleep 0.1
done

map=(./scagent map -reuse -in {} -out '{.}.sum' -shell 'cksum {} >{.}.sum' ::: data/*.bin)
declare -A commands=(
	[scagent]="\"\${map[@]}\""
	[make]='make -j2'
	[make-r]='make -r -j2' # without the built-in rules
	[snakemake]='snakemake -c2'
)

"${map[@]}"
for _ in $(seq "$rounds"); do
	for tool in "${!commands[@]}"; do
		began=${EPOCHREALTIME/[.,]/}
		eval "${commands[$tool]}" >"$tool.log" 2>&1
		echo "$(((${EPOCHREALTIME/[.,]/} - began) / 1000))" >>"$tool.times"
	done
done

for tool in "${!commands[@]}"; do
	mapfile -t times < <(sort -n "$tool.times")
	printf '%-10s %6s ms %-16s %s\n' "$tool" "${times[(rounds - 1) / 2]}" "[${times[0]}..${times[-1]}]" "$(grep -E 'reused|Nothing' "$tool.log")"
done

strace -f --seccomp-bpf -e trace=openat -o opened "${map[@]}"
echo "scagent opened $(grep -c '\.bin"' opened) inputs and $(grep -c '\.sum"' opened) results"

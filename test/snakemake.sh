#!/usr/bin/env bash
# Runs the profile in docs/examples/snakemake with a worker that cannot see the project.
# It needs root, Linux and Snakemake 7. SCAGENT=FILE tests that program instead of a new build.
set -Eeuo pipefail
cd "$(dirname "$0")/.."

if [ $# -eq 0 ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  chmod 755 "$work"
  if [ -n "${SCAGENT-}" ]; then
    cp "$SCAGENT" "$work/scagent"
  else
    go build -o "$work/scagent" .
  fi

  # All processes end with the namespace.
  unshare --net --pid --kill-child --mount-proc test/snakemake.sh "$work"
  exit
fi

work=$1
trap 'tail -n 60 "$work/log"; echo "snakemake: line $LINENO failed"' ERR
# With CI=true, Snakemake looks for ended jobs every second.
export PATH=$work:/usr/bin:$PATH HOME=$work/home CI=true
unset SCAGENT_ADDR
ip link set lo up
mount -t tmpfs tmpfs /run
mkdir "$HOME"
cp -r docs/examples/snakemake "$HOME/local"
cp -r docs/examples/snakemake "$HOME/my project"

await() { timeout 300 sh -c "until $1; do sleep 0.2; done" >/dev/null 2>&1; }
pool() { snakemake --cores 4 --profile profile "$@" >"$work/log" 2>&1; }
fails() { ! "$@"; }

scagent agent -name m -role master -no-multicast -bind 127.0.0.1:7001 -state-dir "$HOME/state" 2>"$work/master" &
await "grep 'is up' $work/master"
unshare --mount sh -ec 'mount -t tmpfs tmpfs "$HOME"; mount -t tmpfs tmpfs /run; exec "$@"' sh \
  scagent agent -name w -no-multicast -bind 127.0.0.1:7002 -join 127.0.0.1:7001 -state-dir "$work/state" \
  -slots 4 -resource gpu=1 2>"$work/worker" &
SCAGENT_ADDR=$(grep -o -m 1 'unix://.*' "$work/master")
export SCAGENT_ADDR
scagent submit -wait-workers 5m test ! -e "$HOME/my project"

echo "the pool makes the files of a local run"
for project in "my project" local; do
  cd "$HOME/$project"
  echo 'an odd name' >'texts/a [b].txt'
done
snakemake --cores 2 >"$work/log" 2>&1
cd "$HOME/my project"
pool
diff -r -x .snakemake -x __pycache__ . ../local

echo "a second call does nothing"
pool
grep -q 'Nothing to be done' "$work/log"

export TOKEN='two words'
echo 'word: hello' >extra.yaml
echo 'open(snakemake.output[0], "w").write(snakemake.config["word"])' >write.py
cat >>Snakefile <<'END'
envvars: "TOKEN"

rule needs:
    output: directory("out/needs")
    benchmark: "out/time.tsv"
    threads: 3
    resources: mem_mb=600, gpu=1, scagent="-in texts/wind.txt"
    shell:
        "mkdir {output}; cp texts/wind.txt {output};"
        "echo {threads} $SCAGENT_RESOURCE_MEMORY $SCAGENT_RESOURCE_GPU $TOKEN >{output}/seen"

rule scripted:
    output: "out/word"
    script: "write.py"

rule undeclared:
    output: "out/undeclared"
    log: "logs/undeclared"
    shell: "cat texts/wind.txt >{output} 2>{log}"

rule differs:
    input: ["texts/wind.txt"] if os.path.exists(".gitignore") else []
    output: "out/differs"
    shell: "touch {output}"

rule renamed:
    input: "texts/wind.txt" if os.path.exists(".gitignore") else "Snakefile"
    output: "out/renamed"
    shell: "cp {input} {output}"

rule tuned:
    output: "out/tuned"
    params: os.path.exists(".gitignore")
    shell: "echo {params} >{output}"

rule half:
    output: "out/half"
    params: set("abcdef"), "it's é", base=workflow.basedir
    threads: workflow.cores * 0.5
    shell: "echo {threads} >{output}"

rule scratch:
    output: "out/scratch"
    shell: "n=1; echo new >scratch$n; cp scratch$n scratch2; mv scratch2 {output}"

rule starred:
    input: "texts/wind.txt"
    output: "out/starred"
    shell: "cat texts/* >{output}"

rule retried:
    output: "out/retried"
    retries: 1
    resources: attempt=lambda wildcards, attempt: attempt
    shell: "echo attempt-{resources.attempt}; test {resources.attempt} = 2; touch {output}"

rule outside:
    output: "../outside"
    shell: "touch {output}"

rule slow:
    output: "out/slow"
    shell: "touch {output}; sleep {config[seconds]}"
END

echo "resources, variables, scripts and configuration reach the worker"
echo old | tee scratch1 >scratch2
pool needs scripted half scratch retried --configfile extra.yaml
grep -qx '3 600000000 0 two words' out/needs/seen
grep -qx hello out/word
test -s out/time.tsv
grep -qx 2 out/half

echo "a rule writes scratch files over placeholders"
grep -qx new out/scratch
grep -qx old scratch1

echo "each attempt runs once"
test "$(grep -x 'attempt-.' "$work/log" | xargs)" = 'attempt-1 attempt-2'

echo "a failed job leaves its log and no output"
fails pool --keep-going undeclared differs renamed tuned starred outside
grep -q 'No such file' logs/undeclared
test ! -e out/undeclared
grep -q 'rule differs has different inputs' "$work/log"
grep -q 'rule renamed has different inputs' "$work/log"
grep -q 'rule tuned has different params' "$work/log"
test ! -e out/tuned
test ! -e out/starred
grep -q 'outside cannot travel' "$work/log"

echo "^C stops the task, and the next call continues"
setsid env --default-signal=INT snakemake --cores 4 --profile profile slow --config seconds=9999 >"$work/log" 2>&1 &
await "pgrep -xf 'sleep 9999'"
kill -INT -- -$!
fails wait $!
await "! pgrep -xf 'sleep 9999'"
test ! -e out/slow
pool slow --config seconds=0
test -e out/slow
test ! -e out/slow.failed

echo "--keep-incomplete keeps the output with a suffix"
fails pool --keep-incomplete undeclared
test -e out/undeclared.failed

echo "snakemake $(snakemake --version): ok"

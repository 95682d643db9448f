#!/usr/bin/env bash
# Runs the workflow in docs/examples/snakemake with a worker that cannot see the project.
# It tests the snakemake in PATH: with the plugin from version 8 on, and otherwise with the profile.
# It needs root and Linux. SCAGENT=FILE tests that program instead of a new build.
set -Eeuo pipefail
cd "$(dirname "$0")/../.."

if [ $# -eq 0 ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  chmod 755 "$work"
  if [ -n "${SCAGENT-}" ]; then
    cp "$SCAGENT" "$work/scagent"
  else
    test/tools/build.sh "$work/scagent"
  fi

  # All processes end with the namespace.
  unshare --net --pid --kill-child --mount-proc test/suites/snakemake.sh "$work"
  exit
fi

work=$1
trap 'tail -n 60 "$work/log"; echo "snakemake: line $LINENO failed"' ERR
# With CI=true, Snakemake looks for ended jobs every second.
export PATH=$work:$PATH HOME=$work/home CI=true
unset SCAGENT_ADDR
. test/tools/ownsecret.sh
use_own_secret scagent "$work/secret"
ip link set lo up
mount -t tmpfs tmpfs /run
mkdir "$HOME"
cp -r docs/examples/snakemake "$HOME/local"
cp -r docs/examples/snakemake "$HOME/my project"

version=$(snakemake --version)
has_plugins() { [ "${version%%.*}" -ge 8 ]; }
if has_plugins; then
  # The worker does not get this variable, and so has no plugin.
  export PYTHONPATH=$PWD/agent/client/python PYTHONDONTWRITEBYTECODE=1
  on_pool=(--cores 4 --executor scagent --jobs 32)
else
  on_pool=(--cores 4 --profile profile)

  # .ci/full prints that file below its table.
  echo "NOT RUN: the plugin for Snakemake needs version 8, and this is $version; only the profile is tested" |
    tee -a "${FLAKY_REPORT:-/dev/null}"
fi

await() { timeout 300 sh -c "until $1; do sleep 0.2; done" >/dev/null 2>&1; }
pool() { snakemake "${on_pool[@]}" "$@" >"$work/log" 2>&1; }
fails() { ! "$@"; }

scagent agent -name m -role master -no-multicast -bind 127.0.0.1:7001 -state-dir "$HOME/state" 2>"$work/master" &
await "grep unix:// $work/master"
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
grep -q 'outside cannot be copied' "$work/log"

echo "^C stops the task, and the next call continues"
setsid env --default-signal=INT snakemake "${on_pool[@]}" slow --config seconds=9999 >"$work/log" 2>&1 &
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

if ! has_plugins; then
  echo "snakemake $version with the profile: ok"
  exit
fi

mkdir config
echo source >config/source
cat >>Snakefile <<'END'

rule plain:
    input: workflow.source_path("config/source")
    output: protected("out/plain"), temp("out/unused")
    run: shell("echo $(cat {input:q}) ${{SCAGENT_RESOURCE_MEMORY-unlimited}} | tee {output}")

rule after_plain:
    input: "out/plain"

rule updated:
    output: update("out/updated")
    shell: "echo more >>{output}"

rule grouped:
    output: "out/grouped{n}"
    group: "pair"
    shell: "touch {output}"
END

echo "a rule without memory has no limit, and the flags of its outputs apply"
touch out/needs/stale
pool after_plain needs --force --precommand 'echo early'
grep -qx 'source unlimited' out/plain
test -z "$(find out/plain -perm /222)"
test ! -e out/unused

echo "--precommand runs, except in Snakemake 8, which ignores the option"
[[ $version = 8.* ]] || grep -qx early "$work/log"

echo "a directory replaces the earlier one"
test ! -e out/needs/stale

echo "a file that a rule would update survives the refusal"
echo kept >out/updated
fails pool updated --force
grep -q 'cannot be updated' "$work/log"
grep -qx kept out/updated

echo "a group is refused"
fails pool out/grouped{1,2} --group-components pair=2
grep -q 'a group or a pipe cannot' "$work/log"

echo "SIGINT for Snakemake alone stops the task"
env --default-signal=INT snakemake "${on_pool[@]}" slow --force --config seconds=9999 >"$work/log" 2>&1 &
await "pgrep -xf 'sleep 9999'"
kill -INT $!
fails wait $!
await "! pgrep -xf 'sleep 9999'"

echo "snakemake $version with the plugin: ok"

# shellcheck shell=bash disable=SC2154 # run.sh and pools.sh set the variables
# Runs the steps of driver.py, and prints what they cost.

# ask SECONDS STEP METHOD [ARG...] runs a step, and sets seconds to its time. It returns 1 after SECONDS.
ask() {
  (echo "${*:2}" >&"$requests") # a broken pipe ends only this subshell
  read -r -t "$1" -u "$answers" seconds && return
  [ $? -gt 128 ] || fail "the driver has ended in: ${*:2}"
  return 1
}

# step STEP METHOD [ARG...] also sets cpu_ms, link_bytes and worker_bytes.
step() {
  local cpu_before link_before workers_before
  cpu_before=$(cpu)
  link_before=$(over_link)
  workers_before=$(to_workers)

  ask "$LIMIT" "$@" || fail "no end within $LIMIT s of: $*"

  link_bytes=$(($(over_link) - link_before))
  worker_bytes=$(($(to_workers) - workers_before))
  cpu_ms=$(($(cpu) - cpu_before))
}

# watched_step HOSTS STEP METHOD [ARG...] also sets caller_peak and host_peak, the most memory on these hosts.
watched_step() {
  local names input watcher
  read -ra names <<<"$1"
  exec {input}> >("$python" -IS "$here/footprint.py" peak "${names[@]/#/n}" >peaks)
  watcher=$!

  sleep 0.5 # for the first sample
  step "${@:2}"

  exec {input}>&-
  wait "$watcher"
  caller_peak=$(head -n 1 peaks)
  host_peak=$(tail -n 1 peaks)
}

memory() { processes "$1" | xargs "$python" "$here/footprint.py" memory; }
cpu() { all_processes | xargs "$python" -IS "$here/footprint.py" cpu; }
over_link() { echo $(($(received 1) + $(sent 1))); }
to_workers() { echo $(($(received 2) + $(received 3) + $(received 4) + $(received 5))); }
shrunk() { echo $((($1 + SHRINK - 1) / SHRINK)); }

# calc EXPRESSION [DIGITS]
calc() { awk "BEGIN { printf \"%.${2:-1}f\", $1 }"; }

# These describe the last step.
took() { echo "$(calc "$seconds") s"; }
traffic() { echo "$(calc "$link_bytes / 1e6") MB over the submitter's link, $(calc "$worker_bytes / 1e6") MB to workers"; }
cost() { echo "$(took); $(calc "$cpu_ms / 1000") s of CPU; $(traffic)"; }
rate() { echo "$(calc "$1 / $seconds" 0) calls/s; $(calc "$cpu_ms / $1" 2) ms of CPU a call"; }
peaks() { echo "peak of the caller $caller_peak, of the rest of its host $host_peak"; }

# say FIGURE TEXT [WAY] adds a line to the table.
say() { printf '%-20s %-24s %s\n' "$row $1" "$tool${3:+ ($3)}" "$2" | tee -a "$tmp/table" >&2; }

fail() {
  say FAILED "$*"
  tail -n 2 "$tmp"/host*.log | cut -c -200 >&2
  tail -v -n 20 "$tmp/driver.log" | cut -c -200 >&2
  exit 1
}

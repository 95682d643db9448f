#!/usr/bin/env bash
# Runs twelve everyday lines with `map -project -image mine` on two busybox workers without root, of which one has /dev/fuse.
# The output and the files of each project must equal those of a local run. Linux only, as root.
#
#   test/suites/mine.sh [LINE...]    default: all; see mine/lines.sh, which also names what they need
#
#   XDG_CACHE_HOME   keeps the frozen copy for further runs, in scagent-ci/mine; default: a temporary directory
#   SCAGENT_PROGRAM  default: a build of the working tree
set -u
. "$(dirname "$0")/../measure/hosts.sh"
. "$(dirname "$0")/../measure/bare.sh"
. "$(dirname "$0")/mine/lines.sh"

# The worker without FUSE unpacks the whole snapshot, so it omits large directories that no line needs.
image=(-image mine)
for dir in /opt /usr/local /usr/lib/{google-cloud-sdk,llvm-*} /usr/share/{doc,locale,man}; do
  [ ! -d "$dir" ] || image+=(-image-exclude "$dir")
done

failed=0

fail() {
  echo "FAILED: $*"
  failed=1
}

# run_reference leaves the local results of the loaded line in the project "local" and in $tmp/expected.
run_reference() {
  local input
  enter_project local "${inputs[@]}"

  for input in "${inputs[@]}"; do
    run_locally "$input" || die "the line fails locally for $input: ${words[*]}"
  done >"$tmp/expected"
}

# compare LINE WORKER
compare() {
  local began=$SECONDS
  enter_project remote "${inputs[@]}"

  if ! as_user timeout 20m "$scagent" map -k -on "$2" -project "${image[@]}" "${words[@]}" ::: "${inputs[@]}" >"$tmp/output" 2>"$tmp/errors"; then
    fail "$1 on $2: $(tail -n 20 "$tmp/errors")"
  elif ! diff "$tmp/expected" "$tmp/output" || ! diff -r ../local .; then
    fail "$1 on $2: the result differs from the local one"
  else
    echo "ok: $1 on $2, $((SECONDS - began)) s"
  fi
}

choose_lines "$@"
isolate "$@"
make_lan 3
make_secret
make_user

# Other exclusions would rewrite the frozen copy of the user's own jobs.
user_cache+=/scagent-ci/mine

start_submitter
start_bare_worker 2 with-fuse fuse
start_bare_worker 3 without-fuse no-fuse
await_worker 2 with-fuse
await_worker 3 without-fuse

for worker in with-fuse without-fuse; do
  as_user "$scagent" submit -on $worker -shell "test \$(id -u) = $worker_uid && test ! -e /usr" || die "$worker is not bare, or has root"
done

for line in "${lines[@]}"; do
  load_line "$line"
  run_reference
  compare "$line" with-fuse
  compare "$line" without-fuse
done

# A worker that cannot mount its view unpacks the snapshot, and would pass all comparisons.
lazy_mb=$(($(received 2) / 1000000))
whole_mb=$(($(received 3) / 1000000))
echo "received: $lazy_mb MB with FUSE, $whole_mb MB without"
[ $((4 * lazy_mb)) -lt $((3 * whole_mb)) ] || fail "the worker with FUSE has received most of the snapshot"

exit $failed

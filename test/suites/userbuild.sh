#!/usr/bin/env bash
# Builds and runs scagent as users do: without root, and with the version stamps that the Go
# command writes by default.
#
#   test/suites/userbuild.sh           both of these
#   test/suites/userbuild.sh docs      a clone of this tree, and what docs/getting-started.md says:
#                                      each block marked "sh run", in order. Each line of a block
#                                      marked "sh run until up" goes on until the next such block, in a terminal
#                                      of its own; the next one starts when its agent is in the pool.
#   test/suites/userbuild.sh install   `go install ...@main` from a git URL, then from a module
#                                      zip of a file:// proxy. Each installed program runs the
#                                      demo, an agent and a task.
#
# If root runs this script, it does everything as the user nobody. Other users need user namespaces.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/tools/buildsetting.sh
. test/tools/tree.sh
module=github.com/scagent/scagent

home=$(mktemp -d)
agents=()
network=

stop_agents() {
  for pid in "${agents[@]}"; do kill "$pid" 2>/dev/null || true; done
  for pid in "${agents[@]}"; do wait "$pid" 2>/dev/null || true; done
  agents=()
}

cleanup() {
  stop_agents
  [ -z "$network" ] || kill "$network" 2>/dev/null || true
  chmod -R u+w "$home"
  rm -rf "$home"
}
trap cleanup EXIT

# Modules that this machine has are not downloaded again, and its packages are not
# compiled again.
modules=$(go env GOMODCACHE)/cache/download
mkdir -p "$home/modules" "$home/work" "$home/run"
mkdir "$home/gocache"
go list -deps -export -f '{{.Export}}' . | sed -n 's#.*/\(../.*-d\)$#\1#p' >"$home/compiled"
sed 's#^../##; s#-d$##' "$home/compiled" >"$home/hashes"
(
  cd "$(go env GOCACHE)" # it may have many gigabytes, so only these packages and the entries that name them are copied
  find . -name '*-a' -exec grep -lFf "$home/hashes" {} + >"$home/entries" || true
  cat "$home/compiled" "$home/entries" | xargs cp --parents -t "$home/gocache"
)
[ ! -d "$modules" ] || cp -r "$modules/." "$home/modules"
rm -rf "$home/modules/$module"
clone_tree "$home/scagent"
commit=$(git -C "$home/scagent" rev-parse --short=12 HEAD)
chmod 700 "$home/run"

as_user=(env -i "PATH=$PATH" "HOME=$home" "XDG_RUNTIME_DIR=$home/run" "GOFLAGS=$GOFLAGS -buildvcs=true" "CGO_ENABLED=$CGO_ENABLED"
  "GOPROXY=file://$home/modules,$(go env GOPROXY)" "GOSUMDB=$(go env GOSUMDB)" GOTOOLCHAIN=local
  "GOPRIVATE=$module" GOMODCACHE="$home/modcache" GOCACHE="$home/gocache" GOBIN="$home/bin"
  GIT_CONFIG_COUNT=1 "GIT_CONFIG_KEY_0=url.file://$home/scagent.insteadOf" "GIT_CONFIG_VALUE_0=https://$module")
if [ "$(id -u)" = 0 ]; then
  chown -R 65534:65534 "$home"
  as_user=(setpriv --reuid=65534 --regid=65534 --clear-groups "${as_user[@]}")
fi

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

# An agent without flags announces itself on its network, so the agents get one that has only loopback.
# Commands find only the agents of their own network.
new_network=(unshare --net)
in_network=(nsenter --net)
if [ "$(id -u)" != 0 ]; then
  new_network+=(--map-current-user --keep-caps)
  in_network+=(--user --preserve-credentials)
fi
read -r network < <("${new_network[@]}" sh -c 'ip link set lo up && echo $$ && exec sleep infinity') ||
  fail "cannot make a network namespace"
in_network+=(--target "$network" "${as_user[@]}")

# agent DIR COMMAND... starts an agent and returns when it is up.
agent() {
  local dir=$1 log pid
  shift
  log=$(mktemp "$home/agent.XXXXXX")
  (cd "$dir" && exec "${in_network[@]}" "$@") >"$log" 2>&1 &
  pid=$!
  agents+=("$pid")
  until grep -q ' is up at ' "$log"; do
    kill -0 "$pid" 2>/dev/null || fail "the agent ended before it was up: $*
$(cat "$log")"
    sleep 0.1
  done
}

# await_pool returns when all agents are in one pool.
await_pool() {
  local members
  for _ in {1..600}; do
    members=$("${in_network[@]}" "$home/scagent/scagent" members 2>&1) || fail "$members"
    [ "$(grep -cw alive <<<"$members")" != "${#agents[@]}" ] || return 0
    sleep 0.2
  done
  fail "want ${#agents[@]} members: $members"
}

docs() {
  local page=$home/scagent/docs/getting-started.md n=0 line block='' how=''
  local terminal=("${as_user[@]}") # the build may download modules
  local cwd_file=$home/work/cwd # as in a terminal, a block starts in the directory in which the previous one ended
  (cd "$home/scagent" && "${as_user[@]}" sh -c "pwd >$cwd_file")

  while IFS= read -r line; do
    case $how:$line in
      :'```sh run') how=run block='' ;;
      :'```sh run until up')
        stop_agents
        how='run until up' ;;
      run:'```')
        n=$((n + 1))
        printf '%s' "$block"
        (cd "$(cat "$cwd_file")" && "${terminal[@]}" "PATH=$home/scagent:$PATH" bash -euc "${block}pwd >$cwd_file" </dev/null) ||
          fail "this block of getting-started.md failed"
        how='' ;;
      'run until up:```')
        n=$((n + 1))
        how='' ;;
      'run until up:'*)
        printf '%s\n' "$line"
        agent "$home/scagent" "PATH=$home/scagent:$PATH" bash -euc "exec ${line//t.example.org/127.0.0.1}" </dev/null
        terminal=("${in_network[@]}")
        await_pool ;;
      run*) block+=$line$'\n' ;;
    esac
  done <"$page"
  [ "$n" -ge 4 ] || fail "getting-started.md has $n blocks to run; want at least 4"
}

# task runs the demo of the installed program, then an agent and a task on it.
task() {
  local version
  version=$("${as_user[@]}" "$home/bin/scagent" version)
  echo "$version"
  [[ $version == *"v0.0.0-"*"-$commit"* ]] || fail "want the commit in the version"
  (cd "$home/work" && "${as_user[@]}" "$home/bin/scagent" demo) || fail "the demo failed"
  agent "$home/work" "$home/bin/scagent" agent -bind 127.0.0.1 -no-multicast
  [ "$(cd "$home/work" && "${in_network[@]}" "$home/bin/scagent" submit -- echo it runs)" = 'it runs' ] || fail "the task failed"
  kill "${agents[-1]}"
  wait "${agents[-1]}" || fail "the agent ended with status $?"
  unset 'agents[-1]'
}

install() {
  cd "$home/work"
  "${as_user[@]}" go install "$module@main"
  task
  # The Go command has made a zip of the module. From now on, it is the only source of the module.
  mkdir -p "$home/modules/github.com/scagent"
  mv "$home/modcache/cache/download/$module" "$home/modules/$module"
  chmod -R u+w "$home/modcache/github.com/scagent"
  rm -rf "$home/modcache/github.com/scagent" "$home/bin" "$home/modcache/cache/vcs"
  "${as_user[@]}" GOPRIVATE= GONOSUMDB="$module" go install "$module@$(basename "$home/modules/$module/@v/"*.zip .zip)"
  task
}

case ${1-} in
  "")
    docs
    install ;;
  docs | install) "$1" ;;
  *) fail "usage: test/suites/userbuild.sh [docs|install]" ;;
esac
echo "userbuild: ok"

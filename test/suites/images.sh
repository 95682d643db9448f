#!/usr/bin/env bash
# Builds the Dockerfiles in test/suites/testdata/images with podman. Each image must print the same under `scagent submit -image`
# as under `podman run`, without a command and with one.
#
# It needs root, podman, runc, micromamba, and Debian's python3-venv and python3-pip. The base images are made of this
# host's files, so it needs no registry. SCAGENT names a binary to test in place of a new build.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/tools/buildsetting.sh
. test/tools/ownsecret.sh

work=$(mktemp -d)
chmod 755 "$work"
context=$work/context
own_home=(env -i "PATH=$PATH" "HOME=$work/home" "XDG_RUNTIME_DIR=$work/home" "SCAGENT_SECRET_FILE=$work/secret")

agent=
cleanup() {
  [ -z "$agent" ] || { kill "$agent" && wait "$agent"; } || true
  rm -rf "$work"
}
trap cleanup EXIT

podman() {
  command podman --root "$work/podman" --runroot "$work/run" --tmpdir "$work/tmp" --storage-driver vfs \
    --runtime runc --cgroup-manager cgroupfs --events-backend none "$@"
}
# The default limits of podman are above what many containers allow.
container=(--network none --ulimit nofile=1024:1024 --ulimit nproc=4096:4096)

# add_programs FILE... copies programs and their libraries into the base.
add_programs() {
  { printf '%s\n' "$@" && ldd "$@" | awk '/^\t/' | grep -o '/[^ ]*'; } | sort -u | xargs cp -L --parents -t "$work/base"
}

import_base() { tar -C "$work/base" -c . | podman import -q --change "ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/bin" - "localhost/$1" >/dev/null; }

make_bases() {
  local library
  mkdir -p "$work"/base/{etc,home,root,run,tmp}
  chmod 1777 "$work/base/tmp"
  echo root:x:0:0:root:/root:/bin/sh >"$work/base/etc/passwd"
  echo root:x:0: >"$work/base/etc/group"
  add_programs /bin/{sh,bash,cat,chmod,chown,echo,ls,mkdir,touch} /usr/bin/{basename,dirname,id} /usr/sbin/{useradd,groupadd}
  import_base base

  library=$(/usr/bin/python3 -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')
  add_programs /usr/bin/python3 "$library"/lib-dynload/*.so
  tar -C / -c --exclude 'config-*' --exclude test --exclude EXTERNALLY-MANAGED "${library#/}" usr/lib/python3/dist-packages/pip |
    tar -C "$work/base" -x
  import_base python
}

make_context() {
  cp -r test/suites/testdata/images "$context"
  cp -rL /usr/share/python-wheels "$context/wheels"
  go build -o "$context/static" test/suites/testdata/images/static.go
}

# add_conda adds micromamba and packages to the context, and its libraries to the base.
add_conda() {
  mkdir -p "$work/base"
  cp -L "$(command -v micromamba)" "$context"
  ldd "$context/micromamba" | grep -o '/[^ ]*' | xargs cp -L --parents -t "$work/base"

  mkdir "$context/packages"
  CONDA_PKGS_DIRS=$work/conda micromamba create -q -y --download-only -p "$work/unused" -c conda-forge jq
  find "$work/conda" \( -name '*.conda' -o -name '*.tar.bz2' \) -exec cp -t "$context/packages" {} +
}

# start_agent starts an agent in a network namespace of its own.
start_agent() {
  mkdir -m 700 "$work/home"
  use_own_secret "$SCAGENT" "$work/secret"
  "${own_home[@]}" unshare --net sh -c 'ip link set lo up && exec "$@"' sh \
    "$SCAGENT" agent -no-multicast -state-dir "$work/state" >"$work/agent.log" 2>&1 &
  agent=$!

  for _ in $(seq 300); do
    ! grep -qs 'is up at' "$work/agent.log" || return 0
    sleep 0.2
  done
  cat "$work/agent.log"
  return 1
}

submit() { "${own_home[@]}" nsenter --target "$agent" --net "$SCAGENT" submit -q "$@"; }

# compare IMAGE [WORD...]
compare() {
  local name=$1 want got
  shift
  want=$(podman run --rm --pull=never --http-proxy=false "${container[@]}" "localhost/$name" "$@")
  got=$(submit -image "$work/$name.tar" ${1+-entrypoint --} "$@") || got+=" (exit $?)"

  if [ "$got" = "$want" ]; then
    echo "ok   $name: ${got//$'\n'/ }"
  else
    printf 'FAIL %s %s\npodman:\n%s\nscagent:\n%s\n' "$name" "$*" "$want" "$got"
    status=1
  fi
}

if [ -z "${SCAGENT-}" ]; then
  SCAGENT=$work/scagent
  test/tools/build.sh "$SCAGENT"
fi
start_agent
make_context

names=(user pip entry static)
if command -v micromamba >/dev/null; then
  add_conda
  names+=(conda)
else
  echo "SKIP conda: this host has no micromamba"
fi
make_bases

status=0
for name in "${names[@]}"; do
  podman build -q --pull=never --layers=false "${container[@]}" -t "$name" -f "$context/$name.Dockerfile" "$context" >/dev/null
  podman save -q -o "$work/$name.tar" "localhost/$name"
  compare "$name"
  compare "$name" echo 'two words' three
done
exit $status

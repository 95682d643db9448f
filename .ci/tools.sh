# shellcheck shell=bash
# What the gate and the full run share. They run on a machine that has Go, git, gcc and
# Node, as root, and install the rest. A skipped test is a failure, unless test/tools/again/skips.txt names it.
. test/tools/buildsetting.sh
export SCAGENT_TEST_NO_SKIP=1 SCAGENT_TEST_THOROUGH=1

ci_cache=${XDG_CACHE_HOME:-$HOME/.cache}/scagent-ci

# The gate runs these packages with the race detector, and the full run all others.
raced=(./agent/bus ./agent/internal/keeper ./agent/secret ./membership/... ./tasks ./tasks/master ./tasks/store/blob
  ./tasks/wire ./tasks/worker ./agent/port/memnet)
# The job service has few tests of its own. Those of the handlers and of the table of jobs drive it.
raced+=(./agent/internal/jobs ./agent/api/server ./test/jobtable)

step() { printf '\n== %s (%ss)\n' "$1" "$SECONDS"; }

# again COMMAND... runs go test. It rejects skips, and gives listed tests a second run, which it reports.
again() { go run ./test/tools/again -report "$FLAKY_REPORT" "$@"; }

# race PACKAGE... uses one thread. Go 1.26 lets all timers of a synctest bubble share one context of the race detector, which
# crashes if two threads fire timers at once. The detector finds races on one thread too.
race() { CGO_ENABLED=1 again go test -vet=off -count 1 -race -cpu 1 -timeout 2h "$@"; }

# politely COMMAND... uses only idle processors. It needs a subshell. Tests with real processes wait much of their time.
politely() {
  renice -n 19 -p "$BASHPID" >/dev/null
  "$@"
}

# holds_overlays DIR tells whether the tests of setups and images can run in a directory. They mount overlays there, which
# overlayfs itself does not allow, and they run set-user-ID programs and tasks of other users.
holds_overlays() {
  local probe status=0
  if findmnt -n -o OPTIONS -T "$1" | tail -n 1 | grep -Eq 'noexec|nosuid'; then
    return 1
  fi
  setpriv --reuid 65534 --regid 65534 --clear-groups test -w "$1" || return 1

  probe=$(mktemp -d -p "$1") || return 1
  (cd "$probe" && mkdir lower upper work &&
    unshare --mount mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay lower) 2>/dev/null || status=1
  rm -rf "$probe"
  return $status
}

# choose_tmpdir exports a TMPDIR on which all tests can run. In a container, where no directory suits, it mounts
# one in memory. The caller ends with release_tmpdir.
choose_tmpdir() {
  local dir
  for dir in "${TMPDIR:-/tmp}" /tmp /var/tmp; do
    if holds_overlays "$dir"; then
      export TMPDIR=$dir
      return
    fi
  done

  dir=$(mktemp -d /tmp/XXX) # short, because the path of a socket has at most 107 bytes
  if ! mount -t tmpfs -o mode=1777 tmpfs "$dir"; then
    rmdir "$dir"
    echo "no temporary directory can hold an overlay; run as root, with TMPDIR on ext4, XFS or tmpfs" >&2
    return 1
  fi
  export TMPDIR=$dir
  mounted_tmpdir=$dir
}

release_tmpdir() {
  if [ -n "${mounted_tmpdir-}" ]; then
    umount --lazy "$mounted_tmpdir" && rmdir "$mounted_tmpdir"
  fi
}

# install_tools [PACKAGE...] also installs these Debian packages.
install_tools() {
  local package missing=()
  for package in "$@"; do
    [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
  done

  command -v ip >/dev/null || missing+=(iproute2)
  command -v nft >/dev/null || missing+=(nftables)
  command -v curl >/dev/null || missing+=(curl)
  command -v jq >/dev/null || missing+=(jq)
  command -v strace >/dev/null || missing+=(strace)
  command -v make >/dev/null || missing+=(make)
  command -v python3 >/dev/null || missing+=(python3)
  /usr/bin/python3 -c 'import cloudpickle' 2>/dev/null || missing+=(python3-cloudpickle)
  command -v setpriv >/dev/null || missing+=(util-linux)
  command -v mkfs.ext4 >/dev/null || missing+=(e2fsprogs)
  command -v sshd >/dev/null || missing+=(openssh-server)
  command -v sudo >/dev/null || missing+=(sudo)
  command -v groff >/dev/null || missing+=(groff-base)
  command -v perl >/dev/null || missing+=(perl)
  command -v fish >/dev/null || missing+=(fish)
  command -v zsh >/dev/null || missing+=(zsh)
  command -v vim >/dev/null || missing+=(vim)
  [ ${#missing[@]} -eq 0 ] || {
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
  }
}

# install_from_conda PROGRAM puts a program of conda-forge into the PATH, if the machine has micromamba.
# Otherwise the caller builds the program with Go, which takes much longer, or skips its test.
install_from_conda() {
  local dir=$ci_cache/$1
  if command -v "$1" >/dev/null || ! command -v micromamba >/dev/null; then
    return 0
  fi
  [ -x "$dir/bin/$1" ] || micromamba create -q -y -p "$dir" -c conda-forge "$1"
  PATH=$PATH:$dir/bin
}

# install_scikit_learn names a Python with scikit-learn in SCAGENT_TEST_PYTHON: from conda-forge if the machine has
# micromamba, and otherwise from Debian.
install_scikit_learn() {
  local dir=$ci_cache/scikit-learn
  if ! command -v micromamba >/dev/null; then
    export SCAGENT_TEST_PYTHON=/usr/bin/python3
    install_tools python3-sklearn
    return
  fi

  export SCAGENT_TEST_PYTHON=$dir/bin/python
  [ -x "$SCAGENT_TEST_PYTHON" ] || micromamba create -q -y -p "$dir" -c conda-forge scikit-learn
}

# install_python_libraries does the same for a Python that also has the libraries of test/suites/python/run.sh.
install_python_libraries() {
  local dir=$ci_cache/python-science
  if ! command -v micromamba >/dev/null; then
    export SCAGENT_TEST_PYTHON=/usr/bin/python3
    install_tools python3-sklearn python3-dask python3-pandas python3-cloudpickle python3-xarray python3-zarr python3-matplotlib python3-numba
    return
  fi

  export SCAGENT_TEST_PYTHON=$dir/bin/python
  [ -x "$SCAGENT_TEST_PYTHON" ] ||
    micromamba create -q -y -p "$dir" -c conda-forge scikit-learn dask-core pandas pyarrow cloudpickle xarray zarr matplotlib-base numba
}

# install_tests_of_python installs CPython's own tests, for Debian's Python.
install_tests_of_python() {
  local version
  version=$(/usr/bin/python3 -c 'import sys; print("%d.%d" % sys.version_info[:2])') || return
  install_tools "libpython$version-testsuite"
}

# install_jupyter names a Python with a Jupyter server in SCAGENT_TEST_JUPYTER, from the same sources.
install_jupyter() {
  local dir=$ci_cache/jupyter
  if ! command -v micromamba >/dev/null; then
    export SCAGENT_TEST_JUPYTER=/usr/bin/python3
    install_tools python3-jupyter-server python3-ipykernel python3-websocket
    return
  fi

  export SCAGENT_TEST_JUPYTER=$dir/bin/python
  [ -x "$SCAGENT_TEST_JUPYTER" ] || micromamba create -q -y -p "$dir" -c conda-forge jupyter_server ipykernel websocket-client
}

# install_everyday_programs installs the Debian packages that test/suites/mine/lines.sh needs, and busybox for its workers.
install_everyday_programs() {
  local packages=(busybox-static ffmpeg g++ imagemagick pandoc procps python3-numpy python3-venv r-base-core xz-utils)
  [ -x /usr/bin/javac ] || packages+=(default-jdk-headless)
  install_tools "${packages[@]}"
}

# describe_secret prints a text that changes if root's default secret, or a file beside it, is created or written. It doesn't read them.
describe_secret() { stat -c '%n %i %s %z' /etc/scagent/secret* /var/lib/scagent/secret* 2>/dev/null || true; }

check_format() {
  local unformatted
  unformatted=$(git ls-files '*.go' | xargs -r gofmt -l)
  [ -z "$unformatted" ] || {
    printf 'gofmt would change:\n%s\n' "$unformatted"
    return 1
  }
  go mod tidy -diff
}

# install_programs PROGRAM... installs the missing ones, from Debian packages of the same name.
install_programs() {
  local program absent=()
  for program in "$@"; do
    command -v "$program" >/dev/null || absent+=("$program")
  done
  install_tools "${absent[@]}"
}

# install_client_tools installs what test/suites/clients.sh and test/suites/libraries.sh need.
install_client_tools() {
  if ! /usr/bin/python3 -c 'import cloudpickle, dask, ensurepip, joblib, numpy' 2>/dev/null; then
    install_tools python3-cloudpickle python3-dask python3-joblib python3-numpy python3-venv
  fi
}

# lint_scripts checks the code that is not Go.
lint_scripts() { install_programs flake8 mypy shellcheck && test/lint/lint.sh; }

# What the gate and the full run share. They run on a machine that has Go, git, gcc and
# Node, as root, and install the rest. Tests that lack something fail, and are not skipped.
export CGO_ENABLED=0 SCAGENT_TEST_NO_SKIP=1

# Packages whose tests stay in memory: the gate also runs them with -race.
memory=(./agent/bus ./test/memnet ./agent/secret ./membership/seal ./tasks ./tasks/master
  ./tasks/wire ./tasks/worker)

step() { printf '\n== %s (%ss)\n' "$1" "$SECONDS"; }

# install_tools [PACKAGE...] also installs these Debian packages.
install_tools() {
  local missing=("$@")
  command -v ip >/dev/null || missing+=(iproute2)
  command -v nft >/dev/null || missing+=(nftables)
  command -v curl >/dev/null || missing+=(curl)
  command -v jq >/dev/null || missing+=(jq)
  command -v python3 >/dev/null || missing+=(python3)
  command -v setpriv >/dev/null || missing+=(util-linux)
  command -v sshd >/dev/null || missing+=(openssh-server)
  command -v sudo >/dev/null || missing+=(sudo)
  [ ${#missing[@]} -eq 0 ] || {
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
  }
}

# install_from_conda PROGRAM puts a program of conda-forge into the PATH, if the machine has micromamba.
# Otherwise the caller builds the program with Go, which takes much longer.
install_from_conda() {
  local dir=${XDG_CACHE_HOME:-$HOME/.cache}/scagent-ci/$1
  if command -v "$1" >/dev/null || ! command -v micromamba >/dev/null; then
    return 0
  fi
  [ -x "$dir/bin/$1" ] || micromamba create -q -y -p "$dir" -c conda-forge "$1"
  PATH=$PATH:$dir/bin
}

check_format() {
  local unformatted
  unformatted=$(git ls-files '*.go' | xargs -r gofmt -l)
  [ -z "$unformatted" ] || {
    printf 'gofmt would change:\n%s\n' "$unformatted"
    return 1
  }
  go mod tidy -diff
}

# lint_examples checks the examples in Python and for Node.js.
lint_examples() {
  command -v flake8 >/dev/null && command -v mypy >/dev/null || install_tools flake8 mypy && test/lint.sh
}

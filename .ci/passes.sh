# shellcheck shell=bash
# The passes of .ci/full. Each is a file with the times of a suite, in a directory for the hash of the tree and the version of Go.
# So all clones on a machine share them, and a commit of the same files keeps them.
. test/tools/tree.sh

open_passes() {
  tree=$(tree_hash) || return
  passes=${ci_cache:?}/passes/$tree-$(go env GOVERSION)
  mkdir -p "$passes"
}

has_passed() { [ -s "$passes/$1" ]; }
times_of_pass() { cat "$passes/$1"; }
forget_pass() { rm -f "$passes/$1"; }

# store_pass SUITE TIMES stores nothing if the suite may have tested something else than the tree.
store_pass() {
  local variable
  for variable in SCAGENT SCAGENT_PROGRAM SCAGENT_OLD_PROGRAM RELEASE REPEAT_TIME; do
    if [ -n "${!variable-}" ]; then
      echo "the pass of $1 is not stored, because $variable is set"
      return
    fi
  done

  if [[ " $GOFLAGS" =~ \ --?(run|skip|short) ]]; then
    echo "the pass of $1 is not stored, because GOFLAGS selects tests"
  elif [ "$(tree_hash)" != "$tree" ]; then
    echo "the pass of $1 is not stored, because the files of the checkout have changed"
  else
    echo "$2" >"$passes/$1"
  fi
}

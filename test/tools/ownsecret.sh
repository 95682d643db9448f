# shellcheck shell=bash

# use_own_secret PROGRAM FILE creates a throwaway secret and exports SCAGENT_SECRET_FILE, so that agents and commands never
# create or read the user's secret. As with a default secret, root's tasks run as nobody.
use_own_secret() {
  "$1" secret new -secret-file "$2" >/dev/null 2>&1 || { echo "can't create the secret $2" >&2 && return 1; }
  touch "$2.unasked"
  export SCAGENT_SECRET_FILE=$2
}

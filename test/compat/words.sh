# shellcheck shell=bash
# The functions that the recorded lines use. They need these variables:
#
#   T         a directory that all hosts see
#   CLI       the program under test
#   SOCK      the socket of the agent that G and H ask
#   JSONTOOL  the path of jsontool.py

# on HOST COMMAND... runs a command on a host, without the settings of the caller. The first releases
# recorded their lines in a pool without a secret, so SCAGENT_OPEN keeps it open. A named secret wins.
on() {
  local i=$1
  shift
  ip netns exec "h$i" env -i PATH="$PATH" LC_ALL=C.UTF-8 HOME="$T/home$i" XDG_RUNTIME_DIR="$T/run$i" \
    XDG_STATE_HOME="$T/state$i" SCAGENT_OPEN=true ${TMPDIR:+"TMPDIR=$TMPDIR"} "$@"
}

# The limit only ends a command that hangs.
scagent() { timeout -k 1 120 "$CLI" "$@"; }

# sc HOST ARGUMENT... runs the program on a host.
sc() { on "$1" timeout -k 1 120 "$CLI" "${@:2}"; }

# soon LINE repeats a shell line until it succeeds.
soon() {
  local try
  for ((try = 0; try < 600; try++)); do
    if eval "$1" >/dev/null 2>&1; then
      return 0
    fi
    sleep .1
  done
  echo "this line never succeeded: $1" >&2
  return 1
}

# agent HOST FLAG... starts the agent nHOST, and waits until it is up.
agent() {
  local i=$1
  shift
  on "$i" "$CLI" agent -name "n$i" -state-dir "$T/state$i/s" "$@" >"$T/agent$i.log" 2>&1 &
  soon "grep unix:// $T/agent$i.log"
}

# start HOST FLAG... starts an agent of the second pool, which has a secret.
start() {
  [ -e "$T/secret" ] || scagent secret new -secret-file "$T/secret" >/dev/null
  cp -p "$T/secret" "$T/secret$1"
  agent "$1" -cluster second -secret-file "$T/secret$1" "${@:2}"
}

# at HOST makes G and H ask the agent of a host.
at() { SOCK=$(grep -o 'unix://[^ ;]*' "$T/agent$1.log" | head -n 1 | cut -c8-); }

# J COMMAND... prints the shape of the JSON of a command, and leaves the JSON in the file .j.
J() {
  "$@" >.j
  local status=$?
  python3 "$JSONTOOL" shape <.j
  return $status
}

# H METHOD PATH [BODY] prints the status, the type and the shape of an answer, and leaves the answer in the file .h.
H() {
  curl -s -m 120 -o .h -w '%{http_code} %{content_type}\n' --unix-socket "$SOCK" -X "$1" \
    ${3:+-H "Content-Type: application/${CT:-json}" --data-binary "$3"} "http://a$2"
  python3 "$JSONTOOL" shape <.h
}

# G PATH prints an answer.
G() { curl -s -m 120 --unix-socket "$SOCK" "http://a$1"; }

# V EXPRESSION prints values of the JSON j on standard input.
V() { python3 "$JSONTOOL" values "$1"; }

described() { python3 "$JSONTOOL" described; }

# image writes app.tar as docker save does, with the sh of this host and FROM=image.
image() {
  local arch hash
  ldd /bin/sh | grep -o '/[^ ]*' | cut -c2- | xargs tar chf layer.tar -C / bin/sh
  arch=$(scagent members -json | V 'j[0]["facts"]["arch"]')
  hash=$(sha256sum <layer.tar | cut -c1-64)

  echo '[{"Config":"c.json","RepoTags":["app:1"],"Layers":["layer.tar"]}]' >manifest.json
  cat >c.json <<END
{"architecture":"$arch","os":"linux","config":{"Env":["PATH=/bin","FROM=image"]},"rootfs":{"type":"layers","diff_ids":["sha256:$hash"]}}
END
  tar cf app.tar manifest.json c.json layer.tar
}

# no_system prints the flags that leave the system of this host out of -image mine.
no_system() {
  local dir
  for dir in /bin /sbin /lib* /usr /etc /opt /nix /gnu /var/cache /var/lib; do
    [ ! -e "$dir" ] || echo "-image-exclude $dir"
  done
}

# mine LINE FLAG... submits a shell line with a small snapshot. It has the directory tools, with a copy of the sh of this host.
mine() {
  local tools=$PWD/tools
  mkdir -p "$tools"
  ldd /bin/sh | grep -o '/[^ ]*' | xargs cp -u -t "$tools" /bin/sh

  # shellcheck disable=SC2046 # no flag has a space
  timeout -k 1 120 env PATH="$tools" "$CLI" submit -image mine $(no_system) "${@:2}" \
    -- "$tools"/ld-* --library-path "$tools" "$tools/sh" -c "$1"
}

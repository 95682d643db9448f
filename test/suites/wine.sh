#!/usr/bin/env bash
# Runs a pool of a Linux agent and a Windows agent under wine, and sends tasks in both directions.
# Then it runs the demo under wine. Each agent has a network namespace of its own.
#
#   test/suites/wine.sh [PROGRAM PROGRAM.exe]     builds of scagent for linux and for windows/amd64;
#                                                 default: both are built
#
# It needs root, an amd64 host, and Debian's packages wine, wine64, binutils and iproute2.
set -euo pipefail
linux=${1:+$(realpath "$1")} windows=${2:+$(realpath "$2")}
cd "$(dirname "$0")/../.."

. test/tools/ownsecret.sh
work=$(mktemp -d)
lin=sclin$$ win=scwin$$ # network namespaces
cleanup() {
  for ns in "$lin" "$win"; do
    ip netns pids "$ns" 2>/dev/null | xargs -r kill -KILL 2>/dev/null || true
    ip netns del "$ns" 2>/dev/null || true
  done
  umount "$work/small" 2>/dev/null || true
  rm -rf "$work"
}
trap cleanup EXIT

failures=0
step() { printf '\n== %s (%ss)\n' "$*" "$SECONDS"; }
# expect WHAT WANT COMMAND... compares the output of a command, without carriage returns, with a pattern of bash.
expect() {
  local what=$1 want=$2 got
  shift 2
  got=$("$@" 2>&1 </dev/null | tr -d '\r') || true
  if [[ $got == $want ]]; then
    echo "ok: $what"
  else
    printf 'FAILED: %s\n  got:  %s\n  want: %s\n' "$what" "$got" "$want"
    failures=$((failures + 1))
  fi
}
# until_true COMMAND... waits until it succeeds, three minutes at most.
until_true() {
  local end=$((SECONDS + 180))
  until "$@" >/dev/null 2>&1 </dev/null; do
    if [ $SECONDS -ge $end ]; then
      echo "FAILED: still fails after three minutes: $*"
      tail -n 20 "$work"/*.log
      exit 1
    fi
    sleep 0.5
  done
}

export WINEPREFIX=$work/prefix WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml=' LANG=C.UTF-8
c=$WINEPREFIX/drive_c
wine=$(command -v /usr/lib/wine/wine64 || command -v wine) # Debian's wrapper prints advice on wine32
in_windows() { SCAGENT_SECRET_FILE='C:\secret' ip netns exec "$win" "$wine" "$@"; }
from_windows() { (cd "$c/here" && in_windows 'C:\scagent.exe' "$@"); }
from_linux() { (cd "$work/here" && ip netns exec "$lin" "$linux" "$@"); }
to_windows() { from_linux "$1" -on win "${@:2}"; }
to_linux() { from_windows "$1" -on lin "${@:2}"; }
runs_ping() { ip netns pids "$win" | xargs ps -o args= -p | grep -qi 'ping.* 127.0.0.1'; }
runs_no_ping() { ! runs_ping; }

step programs
if [ $# = 0 ]; then
  linux=$work/scagent windows=$work/scagent.exe
  test/tools/build.sh "$linux"
  GOOS=windows GOARCH=amd64 test/tools/build.sh "$windows"
fi

step network
ip netns add "$lin"
ip netns add "$win"
ip link add eth0 netns "$lin" type veth peer name eth0 netns "$win"
ip -n "$lin" addr add 10.78.0.1/24 dev eth0
ip -n "$win" addr add 10.78.0.2/24 dev eth0
for ns in "$lin" "$win"; do
  ip -n "$ns" link set lo up
  ip -n "$ns" link set eth0 up
done

step wine
mkdir "$work/small" # the drive D:
mount -t tmpfs -o size=1m tmpfs "$work/small"
in_windows wineboot --init >/dev/null 2>&1 </dev/null
rm "$WINEPREFIX/dosdevices/z:" # the root directory of this host
ln -sfn "$work/small" "$WINEPREFIX/dosdevices/d:"
mkdir "$c/here" "$c/data" "$work/here"
cp "$windows" "$c/scagent.exe"

# Wine 8 lacks two things that every Go program needs. The random numbers of ProcessPrng come from
# an older function instead. The option SIO_UDP_NETRESET, which package net sets on each UDP socket,
# is replaced by SIO_UDP_CONNRESET in the copy of the program.
library=$c/windows/system32/bcryptprimitives.dll
if [ ! -e "$library" ]; then
  printf '%s\n' 'LIBRARY bcryptprimitives.dll' EXPORTS ProcessPrng=advapi32.SystemFunction036 >"$work/random.def"
  ld -m i386pep --shared -e 0 -o "$library" "$work/random.def"
  perl -0777 -pi -e 's/\xbb\K\x0f(?=\x00\x00\x98)/\x0c/ or die "the program does not set SIO_UDP_NETRESET\n"' "$c/scagent.exe"

  # It also lacks the call with which os.RemoveAll and os.Root delete. After STATUS_NOT_SUPPORTED, package os uses an older
  # call. In the copy, STATUS_NOT_IMPLEMENTED replaces that constant, which the linker puts behind STATUS_INVALID_INFO_CLASS.
  perl -0777 -pi -e 's/\x03\0\0\xc0\K\xbb(?=\0\0\xc0)/\x02/ or die "the program lacks the list of statuses\n"' "$c/scagent.exe"
fi

step pool
chmod 755 "$work"
umask 027
use_own_secret "$linux" "$work/secret"
cp "$work/secret" "$c/secret"
ip netns exec "$lin" "$linux" agent -name lin -state-dir "$work/state" -no-multicast >"$work/lin.log" 2>&1 </dev/null &
from_windows agent -name win -state-dir 'C:\state' -join 10.78.0.1 -no-multicast -http 127.0.0.1:0 \
  -on-event 'greet=echo "a b">C:\hook.txt' </dev/null 2>&1 | cat >"$work/win.log" &
disown -a
until_true to_windows submit -shell rem
until_true to_linux submit -- true

step shell lines
expect 'double quotes arrive as typed' '"a b" '"'c'" to_windows submit -shell "echo \"a b\" 'c'"
expect 'an operator in an input is text' '"x&echo injected"' to_windows map -shell 'echo {}' ::: 'x&echo injected'
expect 'also between typed quotes' '"to x&echo injected"' to_windows map -shell 'echo "to {}"' ::: 'x&echo injected'
expect 'a percent sign in an input is text' '"a%20b%20c"' to_windows map -shell 'echo {}' ::: 'a%20b%20c'
expect 'an input is one argument of a program' '*unknown command "a \\"b\\" &c\\\\"*' to_windows map -shell 'C:\scagent.exe {}' ::: 'a "b" &c\'
expect 'a quote that would end the word is rejected' '*would misread*' to_windows map -shell 'echo {}' ::: 'x"&echo injected'
expect 'a line break is rejected' '*contains a line break*' to_windows map -shell 'echo {}' ::: $'a\nb'
expect 'inputs from Windows are quoted for sh' 'x;echo $HOME' to_linux map -shell 'echo {}' ::: 'x;echo $HOME'
from_linux event greet >/dev/null 2>&1
until_true test -s "$c/hook.txt"
expect 'double quotes arrive in a hook' '"a b"' cat "$c/hook.txt"
expect 'a task has the variables of Windows' 'C:\\Program Files C:\\*\\AppData\\Local' to_windows submit -shell 'echo %ProgramFiles% %LOCALAPPDATA%'
expect 'the status of a crash is printed' '*exit -1073741819' to_windows submit -shell 'exit -1073741819'

step files that run
for name in f.bat f.cmd; do
  printf '@echo got %%1\r\n' >"$work/here/$name"
  expect "$name runs on the worker that has cmd" 'got "x&y"' from_linux submit -file "$name" 'x&y'
done

step paths
expect 'a directory of Windows' 'C:\\data' to_windows submit -dir 'C:\data' -shell 'echo %CD%'
expect 'a directory of Linux' /usr to_linux submit -dir /usr -- pwd
expect 'a path of the other system' "*isn't an absolute path on this worker (windows)*" to_windows submit -dir /usr -shell cd
echo text >"$work/here/a:b"
mkdir -p "$work/here/shared"
for i in $(seq 20); do echo input >"$work/here/shared/$i"; done
expect 'a task finds nothing of the one before' $'input\ninput\ninput' to_windows map -q -j 1 -in shared -array 1-3 -shell 'type shared\1& echo other>shared\1'
expect 'its directory stays' '*directory*shared/1*' to_windows cache
expect 'an input that Windows cannot name' "*doesn't allow that name*" to_windows submit -in a:b -shell rem

step results
to_windows submit -out r.txt -out sub -shell 'echo x>r.txt& mkdir sub& copy C:\scagent.exe sub\large' >/dev/null </dev/null
expect 'results get the umask' $'640\n750\n640' stat -c %a "$work"/here/{r.txt,sub,sub/large}
expect 'names that collide or are not allowed get a message' '*saved "d/a" as*saved "d/aux.c" as*saved "d/x:y" as*' \
  to_linux submit -out d -shell 'mkdir d; cd d; for name in A a aux.c x:y; do echo $name >$name; done'
expect 'and none is lost' $'A\na\naux.c\nx:y' cat "$c"/here/d/{A,a.scagent-2,%61ux.c,x%3Ay}
expect 'the same between the tasks of map' '*saved "*" as*' to_linux map -j 1 -out '{}.txt' -shell 'echo {} >{}.txt' ::: N n
expect 'and none is lost' $'N\nn' cat "$c"/here/{N.txt,n.scagent-2.txt}
to_linux map -out '{}.1' -out '{}.2:D:\{}.2' -shell 'echo 1 >{}.1; echo 2 >{}.2' ::: r </dev/null 2>&1 | cat || true
expect 'results go to two drives' $'1\n2' cat "$c/here/r.1" "$work/small/r.2"
expect 'a full disk gets advice' '*no space left*scagent fetch*' to_linux submit -out big -out-dir 'D:\' -shell 'head -c 2000000 /dev/zero >big'

step projects
# make_project DIR
make_project() {
  mkdir -p "$1/sub"
  echo kept >"$1/sub/kept"
  echo old >"$1/edited"
  echo old >"$1/removed"
}
list_project() { (cd "$1" && grep -r '' . | sort); }
project_to_windows() { (cd "$work/project" && ip netns exec "$lin" "$linux" submit -on win -project -shell "$1"); }
project_to_linux() { (cd "$c/project" && in_windows 'C:\scagent.exe' submit -on lin -project -shell "$1"); }
changed=$'./added:kept\n./edited:new\n./sub/kept:kept'

make_project "$work/project"
expect 'a project runs on Windows' '*done*' project_to_windows 'copy sub\kept added >nul& echo new>edited& del removed& echo done'
expect 'its changes arrive' "$changed" list_project "$work/project"

make_project "$c/project"
expect 'a project of Windows runs on Linux' '*done*' project_to_linux 'cp sub/kept added; echo new >edited; rm removed; echo done'
expect 'its changes arrive' "$changed" list_project "$c/project"

printf '#!/bin/sh\necho configured\n' >"$c/project/configure"
expect 'its script is executable' '*configured*' project_to_linux './configure && cp /bin/echo .'
expect 'and a program that a task has built' '*built*' project_to_linux './echo built'

mkdir -p "$c/here/photos/may"
cp "$c/project/configure" "$c/here/photos/may/a.png"
expect 'a pattern finds its files' photos/may/a.png to_linux map -q -in '{}' ls ::: 'photos\*\*.png'
expect 'it stays if no files travel' 'photos/[*]' to_linux map -q echo ::: 'photos/*'
expect 'a script of -in is executable' configured to_linux submit -q -in photos -- photos/may/a.png
expect 'a line for Unix avoids Windows' "$(seq 12)" from_linux map -q -k -array 1-12 -shell 'true; echo {}'

step processes
ping='ping -n 600 127.0.0.1'
expect 'a program that stays is killed' '*ping.exe*' to_windows submit -shell "start /b $ping >nul"
until_true runs_no_ping
id=$(to_windows submit -detach -shell "$ping" 2>/dev/null </dev/null)
until_true runs_ping
from_linux cancel "$id" >/dev/null 2>&1 </dev/null
until_true runs_no_ping
echo 'ok: cancel ends the child of the shell'
to_windows submit -detach -shell "$ping" >/dev/null 2>&1 </dev/null
until_true runs_ping
agent=$(from_windows info -json </dev/null | sed -n 's/.*"pid": *\([0-9]*\).*/\1/p')
in_windows taskkill /f /pid "$agent" >/dev/null 2>&1 </dev/null
until_true runs_no_ping
echo 'ok: the processes of a task end with the agent'

step demo
if ! from_windows demo </dev/null 2>&1 | cat >"$work/demo.log"; then
  cat "$work/demo.log"
  failures=$((failures + 1))
fi
tail -n 2 "$work/demo.log"

step "$failures failed"
[ "$failures" = 0 ]

#!/usr/bin/env bash
# Lets a release store jobs, and archives its state for the tests in agent/internal/scenarios. It needs root.
#
#   test/compat/store.sh PROGRAM AGENTS ARCHIVE     AGENTS is 1, or 3 for keepers
#
# The archive has the state directories as a crash leaves them, the secret, and the file ids with the id of each job.
# The file joblog has the name under which the agent knows the joblog of the job logged.
# The directory ledger has the deliveries of store_deliveries. No other file is fetched.
# The script prints the time at which the job timed starts.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
. "$here/hosts.sh"
. "$here/words.sh"
hosts=$(seq "$2")
archive=$(realpath "$3")
exec </dev/null # submit would send a file on standard input with every job

# The hook's text is part of the key of its positions, so state_release10_test.go must use the same text.
# shellcheck disable=SC2016 # the hook expands its variable
hook='stored.*=echo $SCAGENT_EVENT >>hooked'

start_pool() {
  scagent secret new -secret-file "$T/secret" >/dev/null
  for i in $hosts; do
    agent "$i" -secret-file "$T/secret" -slots 2 -on-event "$hook"
  done

  if [ "$hosts" != 1 ]; then
    soon "sc 1 submit -all -expect 3 true"
    sc 1 keep n1 n2 n3 >&2
  fi
}

# job NAME COMMAND ARGUMENT... submits a job, and notes its id.
job() { note "$1" "$(on 1 TZ="${zone-UTC}" "$CLI" "$2" -detach -name "$1" "${@:3}")"; }
note() { [ -n "$2" ] && echo "$1 $2" >>ids; }
id_of() { sed -n "s/^$1 //p" ids; }

# finish NAME waits for a job, which may fail.
finish() { sc 1 wait "$(id_of "$1")" >&2 || true; }

store_ended_jobs() {
  job ended submit -out small.txt -out large.txt -shell 'echo made; echo small >small.txt; yes large | head -n 20000 >large.txt'
  job failed submit -out half.txt -shell 'echo half >half.txt; echo because >&2; exit 3'
  job keyed submit -key build-17 -- echo once
  job map map -out 'p{}.txt' -- sh -c 'echo {} >p{}.txt; [ {} != 2 ]' ::: 1 2 3
  job retried map -out 'r{}.txt' -- sh -c '[ {} != b ] && echo {} >r{}.txt' ::: a b
  for name in ended failed keyed map retried; do
    finish $name
  done

  note round "$(sc 1 retry "$(id_of retried)" -- sh -c 'echo again {} >r{}.txt')"
  finish round

  job cancelled submit -at +1h true
  sc 1 cancel "$(id_of cancelled)" >&2
}

store_waiting_jobs() {
  local ended timed start
  start=$(date -u -d '+1 hour' +%FT%TZ)
  job timed submit -at "$start" -in in.txt -out t.txt -shell 'cp in.txt t.txt'
  echo "$start"

  ended=$(id_of ended)
  timed=$(id_of timed)
  job waiting submit -after "$ended,$timed" -in "$ended:small.txt" -in "$timed:t.txt" -- cat small.txt t.txt
  job setup map -after "$timed" -setup-in in.txt -setup 'cp in.txt made' -- sh -c 'cat made; echo {}' ::: a b

  job changed map -after "$timed" echo ::: a b
  sc 1 change -hold -priority 5 -j 1 "$(id_of changed)" >&2
}

# shellcheck disable=SC2016 # the task expands its variable
store_jobs_of_release_5() {
  local timed parts
  job parts map -out-temp 'part{}' -- sh -c 'echo part {} >part{}' ::: a b
  job saved submit -checkpoint state -keep-failed 1h -shell 'cat state 2>/dev/null || { echo half >state; exit 4; }'
  finish parts
  finish saved

  timed=$(id_of timed)
  parts=$(id_of parts)
  job joined submit -after "$parts,$timed" -in "$parts:part*" -- cat parta partb
  job copied map -after "$timed" -hedge -setup 'echo copy >made' -setup-copy -setup-timeout 1h -- cat ::: made
  note secret "$(on 1 TOKEN=0123456789 "$CLI" submit -detach -name secret -after "$timed" -secret-env TOKEN -shell 'echo ${#TOKEN}')"

  echo 'def double(n): return 2 * n' >calls.py
  job python map -at 2137-01-10T00:00 -py calls.py:double ::: 1 2
}

store_jobs_of_release_6() {
  job reusable submit -reuse -- sh -c 'echo $$; date +%N'
  job long submit -- sh -c 'yes line | head -n 500000'
  job frames submit -checkpoint state -out 'frame*' -shell 'if [ -e state ]; then echo 2 | tee frame2; else echo 1 | tee frame1; sleep 1; touch state; exit 4; fi'
  for name in reusable long frames; do
    finish $name
  done

  job ordered map -k -trusted -after "$(id_of timed)" echo ::: a b
}

store_jobs_of_release_7() (
  mkdir "$T/project"
  cd "$T/project"
  ln -s "$T/archive/ids" ids
  echo sent >changed
  echo sent >removed

  job project submit -project -exclude ids -shell 'echo more >>changed; rm removed; echo made >new'
  job unbuilt submit -project -exclude ids -after "$(id_of timed)" -shell 'cat changed removed >joined'
  job broken map -project -exclude ids -- sh -c '[ {} = a ] && cp changed {}' ::: a b
  job renewed submit -renew -- sh -c 'echo renewed $$'
  job forgotten submit -key build-18 true
  for name in project broken renewed forgotten; do
    finish $name
  done

  sc 1 forget -force "$(id_of forgotten)" >&2
)

store_jobs_of_release_8() (
  mkdir "$T/build"
  cd "$T/build"
  ln -s "$T/archive/ids" ids

  job always submit -project -exclude ids -always -shell 'echo half >built; exit 3'
  job unfinished submit -project -exclude ids -always -after "$(id_of timed)" -shell 'echo late >built; exit 3'
  job withheld submit -project -exclude ids -shell 'echo why >test.log; exit 3'
  finish always
  finish withheld
)

# These jobs fill the optional fields that release 9 added to projects and results.
store_jobs_of_release_9() (
  mkdir "$T/checkout"
  cd "$T/checkout"
  ln -s "$T/archive/ids" ids
  git init -q --template= .

  job checkout submit -project -exclude ids -after "$(id_of timed)" -shell 'git rev-parse --is-inside-work-tree >inside'
  job bash submit -after "$(id_of timed)" -shell 'echo {1..3}'
  job doubtful submit -shell 'absent-program | cat'
  job unflushed submit -out log -shell 'exec 3>log; sleep 99 >&3 2>&3 & echo begun >&3'
  finish doubtful
  finish unflushed
)

# shellcheck disable=SC2016 # the tasks expand their variables
store_jobs_of_release_10() (
  mkdir "$T/cached"
  cd "$T/cached"
  ln -s "$T/archive/ids" ids
  timed=$(id_of timed)

  job home submit -after "$timed" -host-home -shell 'echo "$HOME"'
  job discarding submit -after "$timed" -project -exclude ids -discard '*.tmp' -shell 'echo kept >result; echo dropped >cache.tmp'
  job interpreted submit -after "$timed" -interpreter bash -shell 'echo ${0##*/}'

  # Two tasks use up the rate, so the journal records their starts and the third task waits for a day.
  job limited map -limit db=1,daily=2/24h echo ::: a b c
  soon "sc 1 status $(id_of limited) | grep '2/3 done'"
)

store_jobs_of_release_11() (
  mkdir "$T/stopped"
  cd "$T/stopped"
  ln -s "$T/archive/ids" ids

  # The higher rate lets a second task start, and the third waits for a week.
  job raised map -limit weekly=1/168h echo ::: a b c
  soon "sc 1 status $(id_of raised) | grep '1/3 done'"
  sc 1 change -limit weekly=2/168h "$(id_of raised)" >&2
  soon "sc 1 status $(id_of raised) | grep '2/3 done'"

  # Without an ID, the change applies to both the job and the schedule.
  job lowered map -after "$(id_of timed)" -limit api=5,mail=10/1s echo ::: a b
  job recurring submit -at 2137-01-10T00:00 -every 24h -limit api=5 true
  sc 1 change -limit api=1 >&2

  job stopped submit -project -exclude ids -shell 'echo half >built; echo begun; sleep 99'
  soon "sc 1 logs $(id_of stopped) | grep begun"
  sc 1 cancel "$(id_of stopped)" >&2
  finish stopped
)

# shellcheck disable=SC2016 # the tasks expand their variables
store_jobs_of_release_12() (
  mkdir "$T/compiled"
  cd "$T/compiled"
  ln -s "$T/archive/ids" ids
  timed=$(id_of timed)

  build=(submit -on n1 -project -exclude ids -cache-dir target -out target/app)
  job compiled "${build[@]}" -shell 'echo first >target/app; touch target/object'
  finish compiled
  job recompiled "${build[@]}" -after "$timed" -shell 'echo second >target/app; touch target/object'

  job fed submit -after "$timed" cat <"$T/archive/in.txt"
  echo unsent | job unfed submit -after "$timed" cat
  note anywhere "$(on 1 TOKEN=01234 "$CLI" submit -detach -name anywhere -after "$timed" -secret-env TOKEN -trusted=false -shell 'echo ${#TOKEN}')"

  # The tests' workers don't have this file, so they must not run the job.
  touch ../beside
  job outside submit -project -exclude ids -after "$timed" cat ../beside

  # A master stores 64 MiB of a failed task's changes, so the model stays in the worker's cache.
  job trained submit -project -exclude ids -shell 'echo epoch >log; truncate -s 65M model; exit 3'
  finish trained
)

# store_builds runs builds in the foreground, because only those send an earlier result by its hash,
# and lose their inputs after three later failures. They stay with n1, even in a pool with keepers.
store_builds() (
  mkdir "$T/linked"
  cd "$T/linked"
  ln -s "$T/archive/ids" ids
  build() { sc 1 submit -project -exclude ids -shell "$1" >&2; }

  build 'yes object | head -n 200000 >library'
  for version in 1 2 3 4; do
    yes "$version" | head -n 100000 >source
    build 'uniq library; uniq source; exit 3' || true
    note_last "build$version"
  done
)

# store_file_times makes n1 record that it gave an edited file a new modification time. The last job
# uploads the same file, dated 2021, and sees the newer time only if the worker can read that record.
store_file_times() (
  mkdir "$T/dated"
  cd "$T/dated"
  ln -s "$T/archive/ids" ids
  build=(submit -on n1 -project -exclude ids -host-home -shell 'find source -newermt 2022-01-01')

  echo first >source
  touch -d 2020-01-01 source
  job original "${build[@]}"
  finish original

  echo second >source
  touch -d 2021-01-01 source
  job edited "${build[@]}"
  finish edited

  job unchanged "${build[@]}" -after "$(id_of timed)"
)

# store_hook_positions runs the hooks of n2 and n3 for one event. An agent doesn't record its own events, so this needs a pool.
store_hook_positions() {
  [ "$hosts" != 1 ] || return 0

  sc 1 event stored.first >&2
  soon "test \$(grep -c stored.first hooked) = 3"
}

# The snapshot has one text file and no program of this machine, so its job must never start.
store_snapshot() {
  mkdir /run/tools
  echo frozen >/run/tools/note

  # shellcheck disable=SC2046 # no flag has a space
  note snapshot "$(on 1 PATH=/run/tools "$CLI" submit -detach -name snapshot -at 2137-01-10T00:00 -image mine $(no_system) true)"
}

# store_deliveries fills the ledger, whose keys depend on the path of the directory.
store_deliveries() (
  mkdir /run/delivered
  cd /run/delivered
  ln -s "$T/archive/ids" ids
  echo sent >both

  job fetched submit -out made touch made
  job applied submit -project -exclude ids -shell 'touch log; exit 3'
  job conflicted submit -project -exclude ids -shell 'echo task >both'
  echo user >both

  for name in fetched applied conflicted; do
    finish $name
  done

  sc 1 fetch "$(id_of fetched)" >&2
  sc 1 fetch -always "$(id_of applied)" >&2 || true
  sc 1 fetch "$(id_of conflicted)" >&2 || true
)

# These jobs stay with n1, even in a pool with keepers.
store_followed_jobs() {
  sc 1 map -name logged -joblog log -checkpoint state -- sh -c 'cat state 2>/dev/null || { echo half >state; exit 4; }' ::: a >&2 || true
  note_last logged
  printf '%s\n%s' "$(uname -n)" "$PWD/log" | sha256sum | head -c 64 >joblog

  touch a b c d
  on 1 timeout 3 "$CLI" map -name listed -j 1 -in {} -- sh -c 'sleep 99' ::: a b c d >&2 || true
  note_last listed
}

note_last() { note "$1" "$(sc 1 status last | grep -Eo '[a-z2-7]{26}' | head -n 1)"; }

# store_spool stops n1, and leaves n2 with a result that n1 has not received.
store_spool() {
  job spooled submit -keep here -on n2 -shell "touch $T/begun; until [ -e $T/go ] || [ ! -e $T ]; do sleep .1; done; yes line | head -n 500000"
  soon "test -e $T/begun"

  stop_host 1
  touch "$T/go"
  soon "grep 'attempt ended.*$(id_of spooled)' $T/agent2.log"
  sleep 1 # for its journal
}

stop_host() { ip netns pids "h$1" | xargs kill -STOP; }

store_schedules() {
  job schedule submit -at +1s -every 24h -- echo tick
  soon "sc 1 logs $(id_of schedule) | grep tick"

  zone=Europe/Berlin job zoned submit -at 2137-01-10T00:00 -every '0 2 1 7 *' true
}

# The agents are stopped first, so that the files do not change while tar reads them.
write_archive() {
  if [ "$hosts" != 1 ]; then
    soon "test \$(sc 1 keep | grep -c nothing) = 3"
    store_spool
  fi
  for i in $hosts; do
    stop_host "$i"
  done

  mv "$T/secret" .
  for i in $hosts; do
    cp -a "$T/state$i/s" "n$i"
    rm -rf "n$i/host" "n$i/hooks" "n$i"/work/* # they describe this machine and its processes
  done
  cp -a "$T/home1/.cache/scagent/ledger" .
  tar czf "$archive" ids joblog ledger secret n?
}

mkdir "$T/archive"
cd "$T/archive"
echo input >in.txt

start_pool
store_ended_jobs
store_waiting_jobs
store_jobs_of_release_5
store_jobs_of_release_6
store_jobs_of_release_7
store_jobs_of_release_8
store_jobs_of_release_9
store_jobs_of_release_10
store_jobs_of_release_11
store_jobs_of_release_12
store_builds
store_file_times
store_hook_positions
store_snapshot
store_deliveries
store_followed_jobs
store_schedules
write_archive

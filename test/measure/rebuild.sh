#!/usr/bin/env bash
# Measures the loop of editing a Rust project and building it on another host, over 1 Gbit/s. Linux only, as root.
#
#   test/measure/rebuild.sh
#
#   ROUNDS           the number of timed edits; default 5
#   SCAGENT_PROGRAM  default: a build of the working tree
#
# It prints the milliseconds that the user waits beyond the build itself: the median, the lowest and the highest.
# The script needs cargo, ip, tc, rsync, ssh and sshd.
# shellcheck disable=SC2317 # the ways are called by name
set -u
. "$(dirname "$0")/hosts.sh"

: "${ROUNDS:=5}"
ways=(scagent_copies rsync_copies scagent_leaves rsync_leaves)
program=target/debug/demo

scagent_copies() { on 1 "$scagent" submit -project sh build; }
scagent_leaves() { on 1 "$scagent" submit -project -cache-dir target -out "$program" sh build; }

rsync_copies() { copy -H --delete ./ "$remote/" && build_remotely && copy -H --delete "$remote/" ./; }
rsync_leaves() { copy --delete --exclude /target ./ "$remote/" && build_remotely && copy -R "$remote/./$program" ./; }

copy() { on 1 rsync -a --modify-window=-1 -e "$ssh" "$@"; }
build_remotely() { on 1 "$ssh" 10.77.0.2 "cd ${remote#*:} && PATH=$PATH sh build"; }

# make_project writes a library whose many closures give it a build directory of about 200 MB. The script "build" prints its own time.
make_project() {
  local i
  mkdir src tests
  printf '[package]\nname = "demo"\nversion = "1.0.0"\nedition = "2021"\n' >Cargo.toml

  echo 'pub mod version;' >src/lib.rs
  for i in $(seq 200); do
    echo "pub mod part$i {
      pub fn distinct(words: &[String]) -> usize {
        words.iter().map(|w| (w.len() % $i, w)).collect::<std::collections::BTreeMap<_, _>>().len()
      }
    }" >>src/lib.rs
  done

  echo 'fn main() { println!("{}", demo::version::number()); }' >src/main.rs
  for i in 1 2 3; do
    echo "#[test] fn empty() { assert_eq!(demo::part$i::distinct(&[]), 0); }" >"tests/part$i.rs"
  done

  cat >build <<'END'
start=$(date +%s%3N)
cargo build --quiet --offline --bins --tests || exit
echo $(($(date +%s%3N) - start))
END
}

# rebuild WAY NUMBER edits a project and builds it. It prints the milliseconds beyond the build.
rebuild() (
  local began build_ms
  remote=10.77.0.2:$tmp/remote-$1
  cd "$tmp/$1" || exit
  echo "pub fn number() -> u32 { $2 }" >src/version.rs

  began=$(now_ms)
  build_ms=$("$1" </dev/null 2>"$tmp/errors") || die "$1: $(tail -n 1 "$tmp/errors")"
  echo $(($(now_ms) - began - build_ms))

  [ "$("$program")" = "$2" ] || die "$1 has left an old program"
)

megabytes() { du -smc "$@" | tail -n 1 | cut -f 1; }

toolchain=$(rustc --print sysroot) || die "$0 needs cargo"
PATH=$toolchain/bin:$PATH

isolate "$@"
make_lan 2
make_secret
narrow 1 1gbit

agent=("$scagent" agent -secret-file "$tmp/secret" -no-multicast -join 10.77.0.2)
exec_on 2 "${agent[@]}" -name n2 -state-dir "$tmp/state2/s" 2>/dev/null &
exec_on 1 "${agent[@]}" -name n1 -role master -state-dir "$tmp/state1/s" 2>/dev/null &
await 30 on 1 "$scagent" info || die "host 1 has no agent"
await 60 on 1 "$scagent" submit -on n2 true </dev/null || die "n2 has not joined"
start_ssh 2

for way in "${ways[@]}"; do
  mkdir "$tmp/$way" && cd "$tmp/$way" || exit
  make_project
  rebuild "$way" 1 >/dev/null && rebuild "$way" 2 >/dev/null || exit
done

for round in $(seq "$ROUNDS"); do
  for way in "${ways[@]}"; do
    rebuild "$way" $((round + 2)) >>"$tmp/$way.ms" || exit
  done
done

for way in "${ways[@]}"; do
  mapfile -t times < <(sort -n "$tmp/$way.ms")
  printf '%-16s %5d ms [%d…%d]\n' "$way" "${times[ROUNDS / 2]}" "${times[0]}" "${times[-1]}"
done
echo "the project has $(megabytes "$tmp/scagent_copies") MB; host 1 stores $(megabytes "$tmp"/{state,home}1) MB, and host 2 $(megabytes "$tmp"/{state,home}2) MB"

# shellcheck shell=bash disable=SC2154,SC2034 # hosts.sh sets tmp, scagent and checkout; the callers read the variables of a line
# A user with twelve everyday lines, for test/suites/mine.sh and test/measure/mine.sh. The user works on host 1 of hosts.sh.
# It needs micromamba, and the packages of install_everyday_programs in .ci/tools.sh.
#
# A function line_NAME sets these variables:
#
#   words        the command; {} stands for an input
#   inputs       two files of different formats, so the second needs other libraries or programs than the first
#   sources      further files of the project
#   activation   the variables of an activated environment

all_lines=(mogrify ffmpeg R numpy conda venv node gcc pandoc script java perl)

line_mogrify() {
  words=(mogrify -strip -resize 50% '{}') # without -strip, a PNG has the time of the run
  inputs=(photo.png photo.jpg)
}

line_ffmpeg() {
  words=(ffmpeg -nostdin -loglevel error -i '{}' -bitexact -ar 8000 '{}.flac')
  inputs=(tone.wav tone.mp3)
}

line_R() {
  words=(Rscript fit.R '{}')
  inputs=(table.csv table.rds)
  sources=(fit.R)
}

line_numpy() {
  words=(python3 spectrum.py '{}')
  inputs=(table.csv table.npz)
  sources=(spectrum.py)
}

line_conda() {
  words=(python thumbnail.py '{}')
  inputs=(photo.png photo.jpg)
  sources=(thumbnail.py)
  activation=("PATH=$conda_env/bin:$user_path" "CONDA_PREFIX=$conda_env" CONDA_DEFAULT_ENV=photos)
}

line_venv() {
  words=(python -m inventory '{}')
  inputs=(stock.xml stock.sqlite)
  activation=("PATH=$venv/bin:$user_path" "VIRTUAL_ENV=$venv")
}

line_node() {
  words=(prices '{}')
  inputs=(stock.json stock.json.gz)
}

line_gcc() {
  words=(gcc -O2 -o '{}.out' '{}' -lm -lstdc++)
  inputs=(root.c sort.cc)
}

line_pandoc() {
  words=(pandoc --standalone --metadata title=Notes -o '{}.html' '{}')
  inputs=(notes.md notes.docx)
}

line_script() {
  words=(count-words '{}')
  inputs=(notes.md notes.tar.xz)
}

line_java() {
  words=(java Brightness '{}')
  inputs=(photo.png photo.jpg)
  sources=(Brightness.class)
}

line_perl() {
  words=(perl total.pl '{}')
  inputs=(stock.json stock.json.gz)
  sources=(total.pl)
}

# choose_lines [NAME...] sets lines; the default is all.
choose_lines() {
  local name
  for name; do
    declare -F "line_$name" >/dev/null || die "there is no line $name; want some of: ${all_lines[*]}"
  done

  lines=("$@")
  [ $# != 0 ] || lines=("${all_lines[@]}")
}

# load_line NAME sets the variables of a line.
load_line() {
  sources=()
  activation=()
  "line_$1"
}

set_user_paths() {
  home=$tmp/user
  samples=$tmp/samples
  conda_env=$home/miniforge3/envs/photos
  venv=$home/.virtualenvs/inventory
  user_cache=${XDG_CACHE_HOME:-$tmp/cache}
}

# isolate calls download. Node.js gets the layout of nvm, in which nothing marks it as a package of conda.
download() {
  local node
  set_user_paths
  command -v micromamba >/dev/null || die "the lines conda and node need micromamba"

  micromamba create -q -y -p "$conda_env" -c conda-forge python=3.12 pillow || return
  micromamba create -q -y -p "$tmp/node" -c conda-forge nodejs=26 || return

  node=$home/.nvm/versions/node/$("$tmp/node/bin/node" --version) || return
  mkdir -p "$node/bin"
  mv "$tmp"/node/bin/{node,npm,npx} "$node/bin" && mv "$tmp/node/lib" "$node"
}

# make_user [DIRECTORIES] installs the user's own programs, and makes the inputs. The directories are appended to the user's PATH.
make_user() {
  local data=$checkout/test/suites/testdata/mine node
  set_user_paths
  node=$(echo "$home"/.nvm/versions/node/v*)

  user_path=$home/bin:$node/bin:/usr/bin:/bin${1:+:$1}
  user_env=("HOME=$home" "PATH=$user_path" LANG=C.UTF-8 "NVM_DIR=$home/.nvm" "PERL5LIB=$home/perl5/lib/perl5")
  activation=()

  install -D -t "$home/bin" "$data"/{count-words,print-text} || exit
  install -D -m 644 -t "$home/perl5/lib/perl5" "$data/Stock.pm" || exit

  install -D -t "$node/lib/node_modules/prices" "$data/prices.js" || exit
  ln -s ../lib/node_modules/prices/prices.js "$node/bin/prices"

  /usr/bin/python3 -m venv "$venv" || exit
  cp "$data/inventory.py" "$venv"/lib/python3*/site-packages || exit

  cp -r "$data" "$samples" && cd "$samples" || exit
  as_user sh -e make-inputs || die "the inputs are incomplete"
  cd "$tmp" || exit
}

# as_user COMMAND... runs a command on host 1, with only the variables of the user and of the loaded line.
as_user() {
  on 1 env -i "${user_env[@]}" "${activation[@]}" XDG_CACHE_HOME="$user_cache" \
    XDG_RUNTIME_DIR="$tmp/run1" XDG_STATE_HOME="$tmp/state1" XDG_CONFIG_HOME="$tmp/conf1" "$@" </dev/null
}

# start_submitter [OPTION...]
start_submitter() {
  as_user "$scagent" agent -name submitter -role master -secret-file "$tmp/secret" -no-multicast "$@" >"$tmp/agent1.log" 2>&1 &
  await 30 as_user "$scagent" info || die "the submitter has no agent: $(tail -n 3 "$tmp/agent1.log")"
}

# enter_project NAME FILE... changes to a new project with these samples and the sources of the loaded line.
enter_project() {
  local project=$home/work/$1
  rm -rf "$project"
  mkdir -p "$project"

  (cd "$samples" && cp "${@:2}" "${sources[@]}" "$project") || exit
  cd "$project" || exit
}

# run_locally INPUT runs the loaded line without scagent.
run_locally() { as_user "${words[@]//'{}'/$1}"; }

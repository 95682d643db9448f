# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # .ci/full reads the lists, and .ci/tools.sh sets raced
# The suites of .ci/full. suite_NAME runs in a subshell of its own, beside other suites, and repeats nothing of the gate.
# prepare_NAME installs its tools before any suite runs. It runs again in that subshell, where it only sets variables.

# These suites start real processes, and wait much of their time. In each list, the longest come first.
waiting=(hosts oracle chaos versions page mine python environments service platforms snakemake slurm images pipe users)
# These start real processes too, but keep the processors busy.
busy=(packages shuffled container unprivileged developer race release)
# These only compute, so they can run at the lowest priority.
computed=(worlds transfers keepers model crossing nights scale tracing vet workflows)
# These run only on request, and alone. The gate has compat.
extra=(compat fuzz million seeds thousand machine repeat)

# install_and_compile also compiles the program, because suites that start together would each do that.
install_and_compile() { install_tools && go build ./...; }

# Tests of ./test/endtoend with very long lists. Their time depends on how fast the disk syncs.
long_lists='TestMillion|TestFetchBringsAllFilesAfterKilledAgent|TestJobsSurviveLossOfEveryKeeper'

long() { SCAGENT_TEST_LONG=1 again go test -vet=off -count 1 -timeout 2h "$@"; }

# with_packages_except PATTERN COMMAND... appends the other packages to a command.
with_packages_except() {
  local packages
  mapfile -t packages < <(go list ./... | grep -Ev "$1")
  "${@:2}" "${packages[@]}"
}

# simulate PACKAGE FLAG... runs a test whose many state directories would wait for the disk.
simulate() {
  [ ! -w /dev/shm ] || export TMPDIR=/dev/shm
  GOGC=400 go test -vet=off -count 1 -timeout 3h "$@"
}

prepare_hosts() { install_client_tools && install_tools git-annex gotestsum python3-pytest python3-pytest-cov && install_from_conda uv && install_jupyter; }
suite_hosts() { long -skip "$long_lists|^TestWithLastRelease$" ./test/endtoend; }

# TestThousandAgents holds 9 GB, which the garbage collector would let grow to more than twice that.
suite_packages() { GOMEMLIMIT=15GiB with_packages_except '/test/endtoend|/test/chaos|/test/compat' long; }

# Each quick test runs four times in one process, so state that it leaves behind shows too.
prepare_shuffled() { install_client_tools; }
suite_shuffled() { SCAGENT_TEST_THOROUGH='' untagged go test -vet=off -shuffle on -count 2 -cpu 1,2 -timeout 2h ./...; }

prepare_chaos() { install_scikit_learn; }
suite_chaos() { long ./test/chaos/...; }

suite_compat() { long ./test/compat; }

prepare_page() { install_programs chromium firefox-esr; }
suite_page() { test/suites/page.sh; }

prepare_python() { install_python_libraries && install_tests_of_python; }
suite_python() { test/suites/python/run.sh && python_extras; }

suite_environments() { test/suites/python/environments.sh; }

prepare_images() { install_tools podman runc python3-pip python3-venv; }
suite_images() { test/suites/images.sh; }

prepare_mine() { install_everyday_programs; }
suite_mine() { test/suites/mine.sh; }

prepare_snakemake() { install_tools snakemake procps; }
suite_snakemake() { test/suites/snakemake.sh; }

prepare_slurm() { install_tools slurmctld slurmd slurm-client munge; }
suite_slurm() { test/suites/slurm.sh; }

prepare_pipe() { install_tools parallel time; }
suite_pipe() { test/suites/pipe.sh; }

prepare_oracle() { install_client_tools; }
suite_oracle() { timeout --foreground 2h test/suites/oracle.sh; }

suite_users() { test/suites/userbuild.sh; }
suite_container() { test/suites/strangers.sh container; }
suite_unprivileged() { test/suites/strangers.sh user; }
suite_developer() { test/suites/strangers.sh developer; }

prepare_service() { install_tools mmdebstrap systemd-container && install_from_conda goreleaser; }
suite_service() { test/suites/service.sh; }

prepare_platforms() { install_tools qemu-user wine wine64 binutils; }
suite_platforms() { GOGC=400 test/suites/platforms.sh; }

prepare_release() { install_tools unzip && install_client_tools && install_from_conda goreleaser; }
suite_release() { GOGC=400 test/suites/release.sh; }

# The oldest and the newest versions that the packages support, and Python 3.14, whose bytecode differs from both.
suite_versions() {
  local status=0
  clients_with python=3.9 nodejs=26 joblib=1.2 cloudpickle=2.2 || status=1
  clients_with python=3.14 nodejs=26 joblib cloudpickle ipython=9 || status=1
  clients_with python=3.15 nodejs=26 joblib cloudpickle ipython=9 || status=1
  return $status
}

# python_extras runs the package's test that needs the libraries, and CPython's tests of multiprocessing.Pool. These use Debian's
# Python, whose tests are a package.
python_extras() (
  dir=$(mktemp -d) || exit
  trap 'rm -rf "$dir"' EXIT
  chmod 755 "$dir"

  if [ -z "${SCAGENT_PROGRAM-}" ]; then
    export SCAGENT_PROGRAM=$dir/scagent
    test/tools/build.sh "$SCAGENT_PROGRAM" || exit
  fi
  env -C agent/client/python timeout 10m "$SCAGENT_TEST_PYTHON" -B -m unittest tests.test_script.Libraries || exit
  PYTHONPATH=$PWD/agent/client/python timeout 10m /usr/bin/python3 -B test/suites/python/cpython_pool.py
)

# clients_with PACKAGE... runs the tests of both packages in an environment from conda-forge.
# It is not in the cache, because tasks may run as a user who cannot read the home directory.
clients_with() (
  step "$*"
  dir=$(mktemp -d) || exit
  trap 'rm -rf "$dir"' EXIT
  chmod 755 "$dir"

  micromamba create -q -y -p "$dir/conda" -c conda-forge "$@" dask-core numpy || exit
  test/suites/clients.sh "$dir/conda"
)

prepare_workflows() { install_programs shellcheck && install_from_conda actionlint; }
suite_workflows() {
  if command -v actionlint >/dev/null; then
    actionlint
  else
    go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
  fi
}

# The agents of test/chaos are separate processes, which are built without -race.
suite_race() { with_packages_except "/test/chaos|^($(go list "${raced[@]}" | paste -s -d '|'))\$" race; }

# transfers SEEDS, and likewise the others
transfers() { simulate ./agent -cpu 1 -run 'TestFileWorlds$' -sim.seeds "$1"; }
keepers() { simulate ./agent/internal/keeper -run 'TestKeeperWorlds$' -sim.seeds "$1"; }
model() { simulate ./command/internal/scenarios -cpu 1 -run 'TestJobsFollowModel$' -sim.seeds "$1"; }
nights() { simulate ./test/night -v -cpu 1 -sim.seeds "$1"; }
crossing() { simulate ./test/jobtable/crossing -v -sim.seeds "$1"; }

# scale SIZES [FLAG...]
scale() { SCAGENT_TEST_LONG=1 GOMEMLIMIT=11GiB simulate ./test/scale -v -scale.hosts "$@"; }

suite_worlds() { simulate ./tasks/master -run 'TestWorlds$' -sim.seeds 10000; }
suite_transfers() { transfers 200; }
suite_keepers() { keepers 200; }
suite_model() { model 500; }
suite_nights() { nights 100; }
suite_crossing() { crossing 500; }
suite_scale() { scale 10,100; }

# The example starts an agent, which would otherwise create this machine's default secret.
suite_tracing() (
  dir=$(mktemp -d) || exit
  trap 'rm -rf "$dir"' EXIT

  . test/tools/ownsecret.sh
  test/tools/build.sh "$dir/scagent" && use_own_secret "$dir/scagent" "$dir/secret" || exit
  cd docs/examples/tracing && go test ./... && go run .
)

suite_vet() {
  local os module
  export GOGC=400
  go vet -tags scagent_small ./agent || return

  for os in darwin windows; do
    GOOS=$os go build -o /dev/null . && GOOS=$os go vet ./... || return
  done
  for module in test/measure/bench test/page docs/examples/tracing; do
    (cd "$module" && go mod tidy -diff && go vet ./...) || return
  done
}

suite_fuzz() { test/suites/fuzz.sh -j $((4 * $(nproc))) 1m; }

prepare_machine() { install_tools qemu-system-x86 qemu-utils debootstrap e2fsprogs openssh-client; }
suite_machine() { test/suites/machine.sh; }

prepare_repeat() { install_client_tools; }
suite_repeat() { SCAGENT_TEST_THOROUGH='' go run ./test/tools/repeat "${REPEAT_TIME:-1h}"; }

suite_million() { long -v -timeout 4h -run "$long_lists" ./test/endtoend; }

# With 1,000 hosts, the phases after this one are too slow for two cores.
suite_thousand() { scale 100,1000 -scale.last busy; }

# The nights use one processor, and take as long as the others together.
suite_seeds() {
  local status=0
  nights 1000 &

  transfers 1000 || status=1
  keepers 1000 || status=1
  model 5000 || status=1
  crossing 2000 || status=1

  wait $! || status=1
  return $status
}

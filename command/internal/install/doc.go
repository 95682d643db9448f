// Package install implements "scagent install" and "scagent uninstall", which manage the agent's
// service on this machine, or on other hosts over ssh.
//
// install.go works out what to install, and host.go installs it on one host, with commands that
// shell.go runs there. The first script, installlook.sh, examines the host without changing
// anything, and facts.go reads its output. plan.go compares that with the desired state, and builds
// a second script from installsteps.sh, which installs whatever is missing. service.go writes the
// service files, and dryrun.go prints the scripts.
//
// pool.go finds this host's pool, and secret.go decides whether a host gets that pool's secret.
// local.go contains what differs on this machine. uninstall.go uses the same first script.
//
// options.go decides which options an agent gets, and installedoptions.go reads the options from a
// service that is already installed. variables.go does the same for environment variables.
// userunit.go keeps apart the settings of machines that share a home directory.
//
// program.go and directory.go read the binaries given with -binary, and kind.go chooses the right
// one for each host.
package install

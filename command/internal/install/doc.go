// Package install implements "scagent install", which installs and starts agents over ssh.
//
// install.go works out what to install, and host.go runs the commands on each host. The first
// script, installlook.sh, examines the host without changing anything. newPlan compares its output
// with the desired state. The plan then builds a second script from installsteps.sh, which installs
// whatever is missing.
//
// options.go decides which options an agent gets, and installedoptions.go reads the options from a
// service that is already installed.
//
// program.go and directory.go read the binaries given with -binary, and kind.go chooses the right
// one for each host.
package install

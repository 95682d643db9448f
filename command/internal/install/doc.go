// Package install has the command install, which installs and starts agents over ssh.
//
// install.go finds out what to install, and host.go runs commands on the hosts. The first script,
// installlook.sh, examines a host and changes nothing. newPlan compares its output with the wanted
// state. The plan makes the script that installs what is missing, from installsteps.sh.
//
// options.go decides which options an agent gets. installedoptions.go reads those of an installed service.
//
// program.go and directory.go read the programs of -binary. kind.go chooses the one for a host.
package install

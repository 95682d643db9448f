// Package night simulates nights of work: whole agents in memory run tasks of hours, while their hosts lose the
// network, sleep, are taken back or die. Its test counts wasted work, the running time of attempts beyond what the
// tasks need.
//
// The test uses only the command line and the Go API of releases, so a copy of this directory measures an older release.
package night

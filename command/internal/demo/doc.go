// Package demo implements `scagent demo`, which is both a tour for new users and a self-test.
//
// The demo starts a pool inside this process (pool.go) and runs commands on it (command.go). It shows
// the commands of the tour (tour.go, failover.go), runs the others silently (hidden.go), and reports
// any that gave the wrong result (results.go).
//
// Package command imports this package, so it passes in the function that runs a scagent command.
package demo

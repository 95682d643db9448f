// Oracle finds regressions in everyday situations, which need no expected results. test/suites/oracle.sh runs it.
//
// A situation draws steps from a seed. Each step runs on three sides: here, which means without scagent, with a release,
// and with this tree. While the first two sides agree, the third must agree with them.
//
// The situations are the rows of the tables in project.go, builds.go and python/situations.py.
package main

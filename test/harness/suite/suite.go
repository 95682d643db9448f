// Package suite selects the tests of a run. `go test ./...` runs only the fast tests. With
// SCAGENT_TEST_LONG=1 in the environment it runs all tests, and the fast ones at full size.
package suite

import (
	"flag"
	"os"
	"os/exec"
	"testing"
)

// All reports whether this run has the long tests too.
func All() bool { return os.Getenv("SCAGENT_TEST_LONG") != "" }

// Long skips the test unless this run has the long tests.
func Long(t testing.TB) {
	t.Helper()
	if !All() {
		t.Skip("a long test: SCAGENT_TEST_LONG=1 runs it")
	}
}

// Needs skips the test unless a program is installed. The gate installs its programs, and rejects such a skip.
func Needs(t testing.TB, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("%s is not installed", program)
	}
}

// Size returns all if this run has the long tests, and fast otherwise.
func Size(fast, all int) int {
	if All() {
		return all
	}
	return fast
}

// HasBenchmarks reports whether the command line selects benchmarks. TestMain may call it.
func HasBenchmarks() bool {
	flag.Parse()
	return flag.Lookup("test.bench").Value.String() != ""
}

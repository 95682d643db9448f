// Package suite selects the tests of a run. By default, tests show each behaviour once. With
// SCAGENT_TEST_THOROUGH=1 in the environment, as in the gate, they have more seeds and combinations. With
// SCAGENT_TEST_LONG=1 it runs all tests, and the fast ones at full size.
package suite

import (
	"flag"
	"os"
	"os/exec"
	"testing"
)

// All reports whether this run has the long tests too.
func All() bool { return os.Getenv("SCAGENT_TEST_LONG") != "" }

// IsThorough reports whether this run repeats behaviours with many seeds and combinations.
func IsThorough() bool { return All() || os.Getenv("SCAGENT_TEST_THOROUGH") != "" }

// Thorough skips a test unless this run is thorough. It suits a test that repeats what a cheaper one shows, reaches a large
// limit, or builds a program.
func Thorough(t testing.TB) {
	t.Helper()
	if !IsThorough() {
		t.Skip("a test of the gate: SCAGENT_TEST_THOROUGH=1 runs it")
	}
}

// ThoroughUnless is Thorough for the subtests that repeat one behaviour. A fast run has only those that are typical.
func ThoroughUnless(t testing.TB, isTypical bool) {
	t.Helper()
	if !isTypical {
		Thorough(t)
	}
}

// Amount returns a number of seeds, a size or a duration: thorough if this run is that, and quick otherwise.
func Amount[T any](quick, thorough T) T {
	if IsThorough() {
		return thorough
	}
	return quick
}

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

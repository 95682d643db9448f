package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// These stand for the name of a test where the output names none.
const (
	buildFailure   = "(build)"
	processFailure = "(process)"
)

// progressInterval is the time of tests between two lines of progress.
const progressInterval = 5 * time.Minute

var failedTest = regexp.MustCompile(`(?m)^ *--- FAIL: (\S+)`)

// A report counts runs and failures, and keeps the logs of the failures.
type report struct {
	out  io.Writer
	logs string // a directory

	spent     time.Duration
	processes int
	testRuns  int
	runs      map[testPackage]int // processes
	failures  map[string]int      // by "PACKAGE TEST"
}

func newReport(out io.Writer, logs string) *report {
	return &report{out: out, logs: logs, runs: map[testPackage]int{}, failures: map[string]int{}}
}

// addRun records one process.
func (r *report) addRun(b batch, took time.Duration, result outcome) error {
	before := r.spent
	r.spent += took
	r.processes++
	r.testRuns += passes * len(b.tests)
	r.runs[b.pkg]++

	if r.spent/progressInterval > before/progressInterval {
		fmt.Fprintf(r.out, "so far %s of %d packages\n", r.totals(), len(r.runs))
	}

	if !result.failed {
		return nil
	}
	return r.addFailure(b.pkg, failedTests(result.output), result)
}

// addFailure counts the failed tests, and keeps their log.
func (r *report) addFailure(pkg testPackage, tests []string, result outcome) error {
	for _, test := range tests {
		r.failures[pkg.ImportPath+" "+test]++
	}

	log, err := os.CreateTemp(r.logs, path.Base(pkg.ImportPath)+"-*.log")
	if err != nil {
		return fmt.Errorf("keep the log of a failure: %w", err)
	}
	defer log.Close()

	if _, err := fmt.Fprintf(log, "%s\n\n%s", result.command, result.output); err != nil {
		return fmt.Errorf("keep the log of a failure: %w", err)
	}

	names := slices.Compact(slices.Sorted(slices.Values(tests)))
	fmt.Fprintf(r.out, "FAIL %s %s: see %s\n", pkg.ImportPath, strings.Join(names, " "), log.Name())
	return nil
}

// failedTests returns a name for each failure in the output of a failed process. A subtest stands for its parents.
func failedTests(output []byte) []string {
	var tests []string
	for _, match := range failedTest.FindAllSubmatch(output, -1) {
		name := string(match[1])

		// Go prints a subtest directly after its parent.
		if last := len(tests) - 1; last >= 0 && strings.HasPrefix(name, tests[last]+"/") {
			tests = tests[:last]
		}
		tests = append(tests, name)
	}

	if len(tests) == 0 {
		return []string{processFailure}
	}
	return tests
}

func (r *report) totals() string {
	return fmt.Sprintf("%v in %d processes, with %d runs of tests", r.spent.Round(time.Second), r.processes, r.testRuns)
}

func (r *report) printSummary(packages int) {
	fmt.Fprintf(r.out, "\n%s of %d out of %d packages\n", r.totals(), len(r.runs), packages)
	if len(r.failures) == 0 {
		fmt.Fprintln(r.out, "no test failed")
		return
	}

	fmt.Fprintln(r.out, "failures:")
	for _, test := range slices.Sorted(maps.Keys(r.failures)) {
		fmt.Fprintf(r.out, "%6d %s\n", r.failures[test], test)
	}
}

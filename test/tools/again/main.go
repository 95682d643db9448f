// Command again runs `go test` for the gate. It gives listed tests a second run, and rejects skips.
//
//	go run ./test/tools/again [-report FILE] go test [FLAG...] PACKAGE...
//
// If secondruns.txt names a failed test with the reason that its log shows, the test runs once more by itself, with the
// same flags. If it then passes, the status is 0, and its name and the log of its failure are appended to
// the report. No other test gets a second run, and neither does a package that does not build, panics or is out of time.
//
// With SCAGENT_TEST_NO_SKIP in the environment, a skipped test is a failure unless skips.txt names it with its reason.
// So is a run in which no test runs.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

const module = "github.com/scagent/scagent"

func main() {
	report := flag.String("report", "", "append the second runs to this `file`; default: standard error")
	flag.Parse()
	if flag.Arg(1) != "test" {
		fmt.Fprintln(os.Stderr, "again: want go test and its arguments")
		os.Exit(2)
	}

	var flaky strings.Builder
	g := gate{out: os.Stdout, report: &flaky, secondRuns: secondRunList, strict: os.Getenv("SCAGENT_TEST_NO_SKIP") != ""}
	err := g.runTests(flag.Args())

	if err := errors.Join(err, writeReport(*report, flaky.String())); err != nil {
		fmt.Fprintln(os.Stderr, "again:", err)
		os.Exit(1)
	}
}

// gate runs tests, and judges their outcome.
type gate struct {
	out        io.Writer // gets the output of the tests
	report     io.Writer // gets the tests that needed a second run
	secondRuns string    // the list of the tests that may get one
	strict     bool      // a skip needs a line in the list
}

// runTests runs the command, and repeats the tests that may run again.
func (g gate) runTests(command []string) error {
	first, err := g.run(command)
	skips := first.skips

	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		var flaky []result
		flaky, err = retry(g.secondRuns, first.failures, func(pkg, test string) error {
			fmt.Fprintf(g.out, "again: %s of %s once more, by itself\n", test, pkg)
			second, err := g.run(alone(command, pkg, test))
			skips = append(skips, second.skips...)
			return err
		})

		for _, f := range flaky {
			fmt.Fprintf(g.report, "flaky: %s of %s failed, and passed by itself:\n%s\n", f.test, f.dir(), f.log)
		}
	}

	if !g.strict {
		return err
	}
	if err == nil && first.passed+len(first.failures) == 0 {
		err = errors.New("no test has run; check the packages and -run")
	}
	return errors.Join(err, checkSkips(skipList, skips))
}

// run runs a command that begins with `go test`. Only the events of -json show skipped tests.
func (g gate) run(command []string) (outcome, error) {
	cmd := exec.Command(command[0], slices.Insert(slices.Clone(command[1:]), 1, "-json")...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return outcome{}, err
	}
	if err := cmd.Start(); err != nil {
		return outcome{}, err
	}

	found, err := readEvents(events, g.out, slices.Contains(command, "-v"))
	return found, errors.Join(err, cmd.Wait())
}

// alone returns a command that runs one test of a package, with the flags of the first run.
func alone(command []string, pkg, test string) []string {
	isPackage := func(arg string) bool {
		return arg == "." || strings.HasPrefix(arg, "./") || strings.HasPrefix(arg, module)
	}
	withFlags := slices.DeleteFunc(slices.Clone(command), isPackage)
	return append(withFlags, "-count=1", "-run", "^"+test+"$", pkg)
}

// writeReport appends text to a file, or to standard error if its name is empty.
func writeReport(name, text string) error {
	if name == "" {
		_, err := os.Stderr.WriteString(text)
		return err
	}

	out, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666)
	if err != nil {
		return err
	}
	_, err = out.WriteString(text)
	return errors.Join(err, out.Close())
}

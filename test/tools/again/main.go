// Command again runs `go test` for the gate, and gives failed tests with real processes a second run.
//
//	go run ./test/tools/again [-report FILE] go test [FLAG...] PACKAGE...
//
// Such a test declares itself by suite.Processes, because it can fail when the machine is busy. It runs once more by
// itself, with the same flags. If it then passes, the status is 0, and its name and the log of its failure are appended to
// the report. No other test gets a second run, and neither does a package that does not build, panics or is out of time.
package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/scagent/scagent/test/harness/suite"
)

const module = "github.com/scagent/scagent"

func main() {
	report := flag.String("report", "", "append the second runs to this `file`; default: standard error")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "again: no command; want go test and its arguments")
		os.Exit(2)
	}

	if err := runTests(flag.Args(), *report); err != nil {
		fmt.Fprintln(os.Stderr, "again:", err)
		os.Exit(1)
	}
}

// runTests runs the command, and repeats the tests that may run again.
func runTests(command []string, report string) error {
	var log bytes.Buffer
	err := run(command, io.MultiWriter(os.Stdout, &log))
	if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) {
		return err
	}

	flaky, err := retry(parse(log.String()), func(dir, test string) error {
		return run(alone(command, dir, test), os.Stdout)
	})
	if err != nil {
		return err
	}
	return writeReport(report, flaky)
}

func run(command []string, stdout io.Writer) error {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout = stdout
	cmd.Stderr = os.Stderr
	return cmd.Run()
}

// alone returns a command that runs one test of a package, with the flags of the first run.
func alone(command []string, dir, test string) []string {
	isPackage := func(arg string) bool {
		return arg == "." || strings.HasPrefix(arg, "./") || strings.HasPrefix(arg, module)
	}
	withFlags := slices.DeleteFunc(slices.Clone(command), isPackage)
	return append(withFlags, "-count=1", "-run", "^"+test+"$", dir)
}

// retry repeats the failed tests if all of them have declared real processes. It returns them if all pass.
func retry(failures []failure, run func(dir, test string) error) ([]failure, error) {
	if len(failures) == 0 {
		return nil, errors.New("the command failed, and no test did")
	}

	for _, f := range failures {
		if f.test == "" {
			return nil, fmt.Errorf("%s failed as a whole", f.dir)
		}
		if !strings.Contains(f.log, suite.ProcessesMark) {
			return nil, fmt.Errorf("%s of %s failed, which declares no real processes", f.test, f.dir)
		}
	}

	for _, f := range failures {
		fmt.Printf("again: %s of %s once more, by itself\n", f.test, f.dir)
		if err := run(f.dir, f.test); err != nil {
			return nil, fmt.Errorf("%s of %s failed twice", f.test, f.dir)
		}
	}
	return failures, nil
}

// writeReport appends the tests that needed a second run to a file, or to standard error if its name is empty.
func writeReport(name string, flaky []failure) error {
	var text strings.Builder
	for _, f := range flaky {
		fmt.Fprintf(&text, "flaky: %s of %s failed, and passed by itself:\n%s\n", f.test, f.dir, f.log)
	}
	if name == "" {
		_, err := os.Stderr.WriteString(text.String())
		return err
	}

	out, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666)
	if err != nil {
		return err
	}
	_, err = out.WriteString(text.String())
	return errors.Join(err, out.Close())
}

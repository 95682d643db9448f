// Command repeat runs tests again and again in random order, and names those that fail.
//
//	go run ./test/tools/repeat [-logs DIR] [DURATION [PACKAGE...]]
//
// The defaults are 1h and ./... . Only the time in test processes counts, and one runs at a time. Each package is
// compiled once, while the tests of others already run. It runs at least once, even if that exceeds DURATION.
//
// A round has all tests, in random batches of one package each. A process runs each test of its batch twice, to reveal
// state that a test leaves behind. A fast batch gets further processes, each with another order.
//
// The log of each failure is kept. Its first line is the command that repeats the run, with the seed of its order.
// An interrupt ends the hunt early, with the same report. The status is 1 after a failure, and 2 for bad arguments.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	logs := flag.String("logs", "", "keep the logs of failures in this `directory`; default: a new temporary one")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	passed, err := repeat(ctx, os.Stdout, *logs, flag.Args())
	stop()

	if err != nil {
		fmt.Fprintln(os.Stderr, "repeat:", err)
		os.Exit(2)
	}
	if !passed {
		os.Exit(1)
	}
}

// repeat runs the tests that args name, prints the report, and tells whether all passed.
func repeat(ctx context.Context, out io.Writer, logs string, args []string) (bool, error) {
	duration, patterns, err := parseArguments(args)
	if err != nil {
		return false, err
	}

	packages, err := listPackages(ctx, patterns)
	if err != nil {
		return false, err
	}

	logs, err = makeLogDirectory(logs)
	if err != nil {
		return false, err
	}
	fmt.Fprintln(out, "logs are in", logs)

	binaries, err := os.MkdirTemp("", "repeat")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(binaries)

	results := newReport(out, logs)
	h := hunt{tester: goTester{binaries: binaries}, report: results, duration: duration}
	if err := h.run(ctx, packages); err != nil {
		return false, err
	}

	results.printSummary(len(packages))
	return len(results.failures) == 0, nil
}

func parseArguments(args []string) (duration time.Duration, patterns []string, err error) {
	duration = time.Hour
	if len(args) > 0 {
		duration, err = time.ParseDuration(args[0])
		if err != nil || duration <= 0 {
			return 0, nil, fmt.Errorf("the duration is %q; want a time such as 10m, before the packages", args[0])
		}
	}

	if len(args) > 1 {
		return duration, args[1:], nil
	}
	return duration, []string{"./..."}, nil
}

func makeLogDirectory(dir string) (string, error) {
	if dir == "" {
		return os.MkdirTemp("", "repeat-logs")
	}
	return dir, os.MkdirAll(dir, 0o755)
}

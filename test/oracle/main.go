//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"syscall"
)

var (
	workDir   = flag.String("dir", "", "the directory that test/suites/oracle.sh has prepared")
	release   = flag.String("release", "", "the commit of the release in that directory")
	simFrom   = flag.Uint64("sim.from", 1, "the first seed")
	simSeeds  = flag.Uint64("sim.seeds", 5, "how many seeds each situation gets")
	simLog    = flag.Bool("sim.log", false, "print what agents log")
	only      = flag.String("run", "", "a regular expression that selects situations by name")
	isVerbose = flag.Bool("v", false, "also print the differences between here and the release, and how commands end after a fault")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "oracle:", err)
		os.Exit(1)
	}
}

func run() error {
	if *workDir == "" || os.Geteuid() != 0 {
		return errors.New("run test/suites/oracle.sh as root")
	}

	situations, err := selectSituations(*only)
	if err != nil {
		return err
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	l := newLab(*workDir)
	defer l.close()

	tallies := map[string]tally{}
	for i := range *simSeeds {
		for _, s := range situations {
			t := trial{situation: s, seed: *simFrom + i}

			// Nothing has a time limit, so the last line must name a trial that hangs.
			fmt.Printf("seed %d, %s: ", t.seed, t.name)
			if err := t.run(ctx, l); err != nil {
				return fmt.Errorf("%w\n%s", err, t.repeatHint())
			}
			t.report()

			tallies[s.family()] = append(tallies[s.family()], t.verdict)
		}
	}
	return summarize(tallies)
}

func selectSituations(pattern string) ([]situation, error) {
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("-run: %w", err)
	}

	python, err := pythonSituations(*workDir + "/scripts")
	if err != nil {
		return nil, err
	}

	all := slices.Concat(projectSituations, workerSituations(), buildSituations(), python)
	return slices.DeleteFunc(all, func(s situation) bool { return !wanted.MatchString(s.name) }), nil
}

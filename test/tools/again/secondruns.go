package main

import (
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const secondRunListPath = "test/tools/again/secondruns.txt"

//go:embed secondruns.txt
var secondRunList string

func (r rule) allowsSecondRun(failure result) bool {
	return r.names(failure) && strings.Contains(failure.log, r.reason)
}

// retry repeats the failed tests if the list allows that for all of them. It returns them if all pass.
func retry(list string, failures []result, run func(pkg, test string) error) ([]result, error) {
	if len(failures) == 0 {
		return nil, errors.New("the command failed, and no test did")
	}

	rules, err := parseRules(secondRunListPath, list)
	if err != nil {
		return nil, err
	}

	for _, f := range failures {
		if f.test == "" {
			return nil, fmt.Errorf("%s failed as a whole", f.dir())
		}
		if !slices.ContainsFunc(rules, func(r rule) bool { return r.allowsSecondRun(f) }) {
			return nil, fmt.Errorf("%s of %s failed, which gets no second run", f.test, f.dir())
		}
	}

	for _, f := range failures {
		if err := run(f.pkg, f.test); err != nil {
			return nil, fmt.Errorf("%s of %s failed twice", f.test, f.dir())
		}
	}
	return failures, nil
}

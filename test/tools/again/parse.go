package main

import (
	"regexp"
	"strings"
)

// failure is a test that failed.
type failure struct {
	dir  string // of its package, as ./tasks/master
	test string // "" when the package failed as a whole
	log  string
}

var (
	failedTest    = regexp.MustCompile(`^--- FAIL: (\w+) \(`)
	failedPackage = regexp.MustCompile(`^FAIL\s+(` + module + `\S*)`)
	passedPackage = regexp.MustCompile(`^(ok  |\?   )\t`)
)

// parse finds the failures in the output of go test without -v. There the lines of a package are
// together, and the last one is about the package itself.
func parse(log string) (failures []failure) {
	var tests []failure
	panicked := false
	for line := range strings.Lines(log) {
		if m := failedTest.FindStringSubmatch(line); m != nil {
			tests = append(tests, failure{test: m[1]})
		}
		if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") || strings.HasPrefix(line, "WARNING: DATA RACE") {
			panicked = true
		}
		if m := failedPackage.FindStringSubmatch(line); m != nil {
			dir := "." + strings.TrimPrefix(m[1], module)
			if len(tests) == 0 || panicked {
				tests = []failure{{}}
			}
			for _, f := range tests {
				f.dir = dir
				failures = append(failures, f)
			}
			tests, panicked = nil, false
			continue
		}
		if passedPackage.MatchString(line) {
			tests, panicked = nil, false
			continue
		}
		if n := len(tests); n > 0 {
			tests[n-1].log += line
		}
	}
	return failures
}

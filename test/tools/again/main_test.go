package main

import (
	"errors"
	"strings"
	"testing"
)

func TestOnlyListedFailuresRunAgain(t *testing.T) {
	const list = "./test TestOne the browser is gone"
	const log = "    a_test.go:3: the browser is gone\n"
	listed := result{module + "/test", "TestOne", log}

	for _, c := range []struct {
		name      string
		failures  []result
		secondRun error
		wantRuns  int
		wantError string
	}{
		{"passes then", []result{listed}, nil, 1, ""},
		{"fails twice", []result{listed}, errors.New("exit 1"), 1, "failed twice"},
		{"another test fails too", []result{listed, {listed.pkg, "TestTwo", log}}, nil, 0, "no second run"},
		{"another package", []result{{module + "/tasks", listed.test, log}}, nil, 0, "no second run"},
		{"another reason", []result{{listed.pkg, listed.test, "a wrong result"}}, nil, 0, "no second run"},
		{"a whole package", []result{{pkg: module + "/test"}}, nil, 0, "as a whole"},
		{"no test", nil, nil, 0, "no test did"},
	} {
		t.Run(c.name, func(t *testing.T) {
			runs := 0
			flaky, err := retry(list, c.failures, func(string, string) error {
				runs++
				return c.secondRun
			})

			if runs != c.wantRuns {
				t.Errorf("%d second runs, want %d", runs, c.wantRuns)
			}
			if c.wantError == "" && (err != nil || len(flaky) != 1) {
				t.Errorf("retry = %v, %v; want the test as flaky", flaky, err)
			}
			if c.wantError != "" && (err == nil || !strings.Contains(err.Error(), c.wantError)) {
				t.Errorf("the error is %v, want one with %q", err, c.wantError)
			}
		})
	}
}

func TestSecondRunKeepsFlags(t *testing.T) {
	first := strings.Fields("go test -race -timeout 60m ./agent " + module + "/test")
	got := strings.Join(alone(first, "./test", "TestOne"), " ")
	if want := "go test -race -timeout 60m -count=1 -run ^TestOne$ ./test"; got != want {
		t.Errorf("the second run is %q, want %q", got, want)
	}
}

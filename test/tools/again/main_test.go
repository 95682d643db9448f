package main

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

const twoFail = "ok  \t" + module + "/tasks\t0.1s\n" +
	"--- FAIL: TestOne (0.50s)\n    --- FAIL: TestOne/sub (0.00s)\n        a_test.go:3: what\n" +
	"--- FAIL: TestTwo (0.00s)\n    a_test.go:9: why\nFAIL\nFAIL\t" + module + "/test\t1.0s\n" +
	"?   \t" + module + "/test/hosts\t[no test files]\nFAIL\n"

func TestParseFindsFailures(t *testing.T) {
	for _, c := range []struct {
		name, log string
		want      []failure
	}{
		{"all pass", "ok  \t" + module + "/tasks\t0.1s\n", nil},
		{"two of a package", twoFail, []failure{
			{"./test", "TestOne", "--- FAIL: TestOne (0.50s)\n    --- FAIL: TestOne/sub (0.00s)\n        a_test.go:3: what\n"},
			{"./test", "TestTwo", "--- FAIL: TestTwo (0.00s)\n    a_test.go:9: why\nFAIL\n"},
		}},
		{"does not build", "FAIL\t" + module + "/test [build failed]\nFAIL\n", []failure{{dir: "./test"}}},
		{"panic", "--- FAIL: TestOne (0.50s)\npanic: no [recovered]\nFAIL\t" + module + "/test\t1.0s\n", []failure{{dir: "./test"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := parse(c.log); !reflect.DeepEqual(got, c.want) {
				t.Errorf("parse = %q, want %q", got, c.want)
			}
		})
	}
}

func TestOnlyTestsWithProcessesRunAgain(t *testing.T) {
	declared := failure{"./test", "TestOne", "    a_test.go:3: " + suite.ProcessesMark + "\n"}
	pure := failure{"./tasks", "TestTwo", "    a_test.go:9: why\n"}
	for _, c := range []struct {
		name      string
		failures  []failure
		secondRun error
		wantRuns  int
		wantError string
	}{
		{"passes then", []failure{declared}, nil, 1, ""},
		{"fails twice", []failure{declared}, errors.New("exit 1"), 1, "failed twice"},
		{"a pure test fails too", []failure{declared, pure}, nil, 0, "declares no real processes"},
		{"a whole package", []failure{{dir: "./test"}}, nil, 0, "as a whole"},
		{"no test", nil, nil, 0, "no test did"},
	} {
		t.Run(c.name, func(t *testing.T) {
			runs := 0
			flaky, err := retry(c.failures, func(string, string) error {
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

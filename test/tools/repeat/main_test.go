package main

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestReportNamesFailuresAndKeepsTheirLogs(t *testing.T) {
	logs := t.TempDir()
	var out strings.Builder
	passed, err := repeat(t.Context(), &out, logs, []string{"1ns", "./testdata/stateful"})
	if passed || err != nil {
		t.Fatalf("repeat = %t, %v, want a failed test\n%s", passed, err, &out)
	}

	const want = "failures:\n     1 github.com/scagent/scagent/test/tools/repeat/testdata/stateful TestPassesOnce\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("the report is %q, want the suffix %q", &out, want)
	}

	files, _ := filepath.Glob(filepath.Join(logs, "*"))
	if len(files) != 1 {
		t.Fatalf("the logs are %v, want one", files)
	}
	log, _ := os.ReadFile(files[0])
	if !regexp.MustCompile(`(?s)^go test \S+ -count=2 -shuffle=\d+ -run=.*this is run 2`).Match(log) {
		t.Errorf("the log is %q, want the command with its seed, and the output", log)
	}
}

func TestEachFailureHasOneName(t *testing.T) {
	for output, want := range map[string][]string{
		"--- FAIL: TestA (0s)\n--- FAIL: TestA (0s)\n":                                   {"TestA", "TestA"},
		"--- FAIL: TestA (0s)\n    --- FAIL: TestA/x (0s)\n    --- FAIL: TestA/y (0s)\n": {"TestA/x", "TestA/y"},
		"panic: test timed out\n":                                                        {processFailure},
	} {
		if got := failedTests([]byte(output)); !slices.Equal(got, want) {
			t.Errorf("failedTests(%q) = %q, want %q", output, got, want)
		}
	}
}

func TestBadArgumentIsAnError(t *testing.T) {
	for args, want := range map[string]string{
		"./...":       "want a time such as 10m",
		"0s":          "want a time such as 10m",
		"1s ./absent": "absent",
		"1s unsafe":   "has no tests",
	} {
		_, err := repeat(t.Context(), io.Discard, t.TempDir(), strings.Fields(args))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("repeat %s = %v, want an error with %q", args, err, want)
		}
	}
}

package process_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// startErrorOf runs a file with these contents, which must fail to start.
func startErrorOf(t *testing.T, contents []byte) *process.Error {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "program"), contents, 0o755); err != nil {
		t.Fatal(err)
	}

	var start *process.Error
	if _, err := process.Run(t.Context(), &process.Spec{Argv: []string{"./program"}, Dir: dir}); !errors.As(err, &start) {
		t.Fatalf("Run = %v, want an error of the start", err)
	}
	return start
}

func wantMissingInterpreter(t *testing.T, got *process.Error, name string) {
	t.Helper()
	want := tasks.Cause{Code: tasks.CauseNoInterpreter, Program: name}
	if got.Cause.OrZero() != want || !strings.Contains(got.Text, name) {
		t.Errorf("the error is %q with the cause %+v, want that both name %s", got.Text, got.Cause, name)
	}
}

func TestMissingInterpreterOfScriptIsNamed(t *testing.T) {
	wantMissingInterpreter(t, startErrorOf(t, []byte("#! /no/bash\t-e\n")), "/no/bash")
}

func TestMissingLoaderOfProgramIsNamed(t *testing.T) {
	program, err := os.ReadFile("/bin/true")
	if err != nil || !bytes.Contains(program, []byte(".interp\x00")) {
		t.Skip("/bin/true is not dynamically linked")
	}

	loader := process.InterpreterOf("/bin/true")
	if _, err := os.Stat(loader); err != nil {
		t.Fatalf("InterpreterOf = %q, want an existing file", loader)
	}

	absent := "/no" + loader[len("/no"):]
	program = bytes.Replace(program, []byte(loader), []byte(absent), 1)
	wantMissingInterpreter(t, startErrorOf(t, program), absent)
}

func TestScriptWithWindowsLineEndsIsExplained(t *testing.T) {
	if got := startErrorOf(t, []byte("#!/bin/sh\r\n")); !strings.Contains(got.Text, "CRLF") || got.Cause != nil {
		t.Errorf("the error is %q with the cause %+v, want that it blames the line ends", got.Text, got.Cause)
	}
}

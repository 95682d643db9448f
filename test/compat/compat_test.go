//go:build integration && linux

package compat

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/ownsecret"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestProgramOfFirstReleaseWorks(t *testing.T) {
	suite.Long(t)
	program := build(t, "./testdata/program")

	defer ownsecret.Use()() // the program names no secret

	if out, err := exec.Command(program).CombinedOutput(); err != nil {
		t.Fatalf("the program: %v\n%s", err, out)
	}
}

func TestRecordedLinesAnswerAsInTheirRelease(t *testing.T) {
	suite.Long(t)
	suite.Requires(t, suite.Mounts, suite.Networks)
	recorded, err := os.ReadFile("testdata/lines.txt")
	if err != nil {
		t.Fatal(err)
	}

	var complaints bytes.Buffer
	script := exec.Command("./lines.sh", build(t, "../.."))
	script.Stderr = &complaints
	answers, err := script.Output()
	if err != nil {
		t.Fatalf("lines.sh: %v\n%s", err, &complaints)
	}

	want, got := parseAnswers(recorded), parseAnswers(answers)
	if len(want) == 0 || len(got) != len(want) {
		t.Fatalf("%d lines have run, want %d\n%s", len(got), len(want), &complaints)
	}
	for i := range want {
		if !got[i].keeps(want[i]) {
			t.Errorf("$ %s\ngot  %q\nwant %q\nmissing fields: %q", want[i].command, got[i].text, want[i].text, got[i].lacks(want[i]))
		}
	}
}

func TestAnswerMayOnlyGainFields(t *testing.T) {
	const command = "$ scagent status\n"
	recorded := parseAnswers([]byte(command + "= 0\n> a\n> b\n> @.id str\n"))[0]

	for text, want := range map[string]bool{
		"= 0\n> a\n> b\n> @.id str\n":              true,
		"= 0\n> a\n> b\n> @.age num\n> @.id str\n": true,
		"= 0\n> a\n> b\n> @.id num\n":              false,
		"= 1\n> a\n> b\n> @.id str\n":              false,
		"= 0\n> b\n> a\n> @.id str\n":              false,
		"= 0\n> a\n> b\n> c\n> @.id str\n":         false,
	} {
		if got := parseAnswers([]byte(command + text))[0].keeps(recorded); got != want {
			t.Errorf("keeps(%q) = %t, want %t", text, got, want)
		}
	}
}

// build builds a main package, and returns a path of the program that all users can reach.
func build(t *testing.T, pkg string) string {
	dir := t.TempDir()
	if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil {
		t.Fatal(err)
	}

	program := filepath.Join(dir, "scagent")
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, pkg).CombinedOutput(); err != nil {
		t.Fatalf("go build %s: %v\n%s", pkg, err, out)
	}
	return program
}

// answer is what a command line has printed.
type answer struct {
	command string
	text    []string // the exit status, then the output without the fields
	fields  []string
}

func parseAnswers(text []byte) []answer {
	var answers []answer
	for _, block := range strings.Split("\n"+string(text), "\n$ ")[1:] {
		lines := strings.Split(strings.TrimSuffix(block, "\n"), "\n")

		a := answer{command: lines[0]}
		for _, line := range lines[1:] {
			if strings.HasPrefix(line, "> @") {
				a.fields = append(a.fields, line)
			} else {
				a.text = append(a.text, line)
			}
		}
		answers = append(answers, a)
	}
	return answers
}

// keeps reports whether a script that reads the recorded answer can also read this one.
func (a answer) keeps(recorded answer) bool {
	return slices.Equal(a.text, recorded.text) && len(a.lacks(recorded)) == 0
}

// lacks returns the recorded fields that this answer does not have.
func (a answer) lacks(recorded answer) []string {
	return slices.DeleteFunc(slices.Clone(recorded.fields), func(field string) bool { return slices.Contains(a.fields, field) })
}

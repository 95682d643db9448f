package tasks_test

import (
	"slices"
	"testing"

	. "github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

func TestShellValuesComeBackWithoutQuotes(t *testing.T) {
	for _, value := range []string{"a b", "x&y", "it's", "'", `'\''`, "", "%PATH%", "a,b", `C:\dir`, "\xff"} {
		parts := []ShellPart{{Text: "echo 'typed' "}, {Text: value, IsValue: true}, {Text: " >out"}}
		var task Task
		task.SetShell(parts)

		if want := "echo 'typed' " + QuoteWord(value) + " >out"; task.Shell != want {
			t.Errorf("Shell = %q, want %q", task.Shell, want)
		}
		if got, err := task.ShellParts(); err != nil || !slices.Equal(got, parts) {
			t.Errorf("ShellParts() = %v, %v; want %v", got, err, parts)
		}
	}
}

func TestSyntaxForShIsKeptApartFromText(t *testing.T) {
	parts := []ShellPart{{Text: `echo "to `}, {Text: "a b", IsValue: true, Before: `"`, After: `"`}, {Text: `"`}}

	var task Task
	task.SetShell(parts)
	if want := `echo "to "'a b'""`; task.Shell != want {
		t.Errorf("SetShell gives %s, want %s", task.Shell, want)
	}
	if got, err := task.ShellParts(); err != nil || !slices.Equal(got, parts) {
		t.Errorf("ShellParts() = %v, %v; want %v", got, err, parts)
	}
}

func TestPlainShellValuesNeedNoNote(t *testing.T) {
	var task Task
	task.SetShell([]ShellPart{{Text: "gzip "}, {Text: "dir/a-1.txt", IsValue: true}})
	if task.Shell != "gzip dir/a-1.txt" || task.Notes != nil {
		t.Errorf("SetShell gives %q with the notes %v; want the plain line alone", task.Shell, task.Notes)
	}
}

func TestWrongRecordOfShellValuesIsAnError(t *testing.T) {
	for _, record := range []string{"x", "5-99", "-1-3", "5-5", "5-8", "5-10 5-10"} {
		task := Task{Shell: "echo 'a b'", Added: Added{Notes: taskmeta.Notes{taskmeta.ShellValues: record}}}
		if parts, err := task.ShellParts(); err == nil {
			t.Errorf("ShellParts() with the record %q = %v, want an error", record, parts)
		}
	}
}

func TestDirOfAnySystemIsValid(t *testing.T) {
	for _, dir := range []string{"/data", `C:\data`, `\\server\share`} {
		task := Task{Kind: Command, Shell: "cd", Dir: dir}
		if err := task.Validate(); err != nil {
			t.Errorf("Validate() with the dir %s = %v", dir, err)
		}
	}
}

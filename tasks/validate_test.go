package tasks_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestValidateRejectsBadTask(t *testing.T) {
	cmd := func(change func(*Task)) Task {
		task := Task{Kind: Command, Argv: []string{"x"}}
		change(&task)
		return task
	}
	for _, c := range []struct {
		name string
		task Task
		want string
	}{
		{"no kind", Task{}, "kind is missing"},
		{"unknown kind", Task{Kind: "wasm"}, `kind is "wasm"`},
		{"neither argv nor shell", Task{Kind: Command}, "argv or shell"},
		{"both", Task{Kind: Command, Argv: []string{"x"}, Shell: "x"}, "argv or shell"},
		{"empty program", Task{Kind: Command, Argv: []string{""}}, "argv[0] is empty"},
		{"NUL in an argument", Task{Kind: Command, Argv: []string{"x", "a\x00b"}}, "argv[1] contains a NUL"},
		{"huge argument", Task{Kind: Command, Argv: []string{strings.Repeat("x", MaxArgvBytes)}}, "is 131072 bytes long"},
		{"no function", Task{Kind: Function}, "function's name"},
		{"git without a command", Task{Kind: Git, URL: "u/r"}, "argv or shell"},
		{"git with a password", Task{Kind: Git, URL: "ssh://me:secret@host/r", Shell: "x"}, "contains credentials"},
		{"git with a token", Task{Kind: Git, URL: "https://token@host/r", Shell: "x"}, "contains credentials"},
		{"git without a repository", Task{Kind: Git, Argv: []string{"x"}}, "task.url is required for a git task"},
		{"file without content", Task{Kind: File, Name: "x"}, "content_base64 or blob is required"},
		{"a field of another kind", cmd(func(t *Task) { t.Source = "x" }), "task.source doesn't apply to a command task, only to js"},
		{"packed arguments of a command", cmd(func(t *Task) { t.Packed = []byte{1} }), "task.packed doesn't apply"},
		{"a number for a file", Task{Kind: File, Content: &Content{}, Args: []json.RawMessage{[]byte("1")}}, "task.args[0] is 1, but the arguments of a file task must be strings"},
		{"bad name in env", cmd(func(t *Task) { t.Env = map[string]string{"A=B": ""} }), `variable name "A=B"`},
		{"NUL in env", cmd(func(t *Task) { t.Env = map[string]string{"A": "\x00"} }), "env A contains a NUL"},
		{"relative dir", cmd(func(t *Task) { t.Dir = "x" }), "expected an absolute path"},
		{"input outside", cmd(func(t *Task) { t.Inputs = []Input{{Name: "../x"}} }), "points outside the work directory"},
		{"absolute input", cmd(func(t *Task) { t.Inputs = []Input{{Name: "/etc/x"}} }), "points outside the work directory"},
		{"input that climbs", cmd(func(t *Task) { t.Inputs = []Input{{Name: "a/../../x"}} }), "points outside the work directory"},
		{"input without name", cmd(func(t *Task) { t.Inputs = []Input{{Name: "."}} }), "file name is empty"},
		{"input with a control character", cmd(func(t *Task) { t.Inputs = []Input{{Name: "a\nb"}} }), "control characters"},
		{"input twice", cmd(func(t *Task) { t.Inputs = []Input{{Name: "a"}, {Name: "./a"}} }), "appears twice"},
		{"setuid input", cmd(func(t *Task) { t.Inputs = []Input{{Name: "a", Mode: 1 << 23}} }), "permission bits"},
		{"long name", cmd(func(t *Task) { t.Inputs = []Input{{Name: strings.Repeat("x", 256)}} }), "longer than 255"},
		{"not a blob", cmd(func(t *Task) { t.Stdin = &Content{Blob: "xyz"} }), "64 hexadecimal digits"},
		{"output outside", cmd(func(t *Task) { t.Outputs = []string{"../*"} }), "points outside the work directory"},
		{"invalid pattern", cmd(func(t *Task) { t.Outputs = []string{"[a"} }), "invalid pattern"},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := c.task.Validate()
			if !errors.Is(err, ErrBadTask) || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("Validate = %v, want one line with %q", err, c.want)
			}
		})
	}
	if old := cmd(func(t *Task) { t.Name = "x" }); old.Runnable() != nil {
		t.Errorf("a task of an earlier version cannot run: %v", old.Runnable())
	}
	good := cmd(func(t *Task) {
		t.Inputs = []Input{{Name: "dir/a.txt", Mode: 0o755}, {Name: "b"}}
		t.Outputs = []string{"*.txt", "dir/**"}
		t.Env = map[string]string{"A": "ü"}
		t.Dir = "/tmp"
	})
	if err := good.Validate(); err != nil {
		t.Errorf("Validate of a good task = %v", err)
	}
}

func TestShippedTaskNeedsOneBlob(t *testing.T) {
	program := Input{Name: "program", Content: Content{Blob: strings.Repeat("a", 64), Size: 1}}
	for name, c := range map[string]struct {
		task Task
		ok   bool
	}{
		"a program":    {Task{Kind: Function, Name: "f", Inputs: []Input{program}}, true},
		"no input":     {Task{Kind: Function, Name: "f"}, false},
		"inline":       {Task{Kind: Function, Name: "f", Inputs: []Input{{Name: "program"}}}, false},
		"a path":       {Task{Kind: Function, Name: "f", Inputs: []Input{{Name: "program", Content: Content{Blob: "../x", Size: 1}}}}, false},
		"another kind": {Task{Kind: Command, Shell: "true", Inputs: []Input{program}}, false},
	} {
		c.task.Ship = Platform
		if err := c.task.Validate(); (err == nil) != c.ok {
			t.Errorf("%s: Validate = %v", name, err)
		}
	}
}

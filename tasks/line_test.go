package tasks_test

import (
	"encoding/json"
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestTaskLineOmitsInputAndSecrets(t *testing.T) {
	for _, c := range []struct {
		name string
		task Task
		want string
	}{
		{"command", Task{Kind: Command, Argv: []string{"echo", "a b", "", "it's"}}, `echo 'a b' '' 'it'\''s'`},
		{"shell", Task{Kind: Command, Shell: "make all\n  && ./run"}, "make all && ./run"},
		{"file", Task{Kind: File, Name: "train.py", Args: []json.RawMessage{json.RawMessage(`"--lr"`), json.RawMessage(`"1"`)}}, "train.py --lr 1"},
		{"function", Task{Kind: Function, Name: "resize", Args: []json.RawMessage{json.RawMessage(`{"key":"secret"}`)}}, "resize"},
		{"js", Task{Kind: JS, Source: "function(a){\n\treturn a\n}", Args: []json.RawMessage{json.RawMessage(`"secret"`)}}, "function(a){ return a }"},
		{"git, short", Task{Kind: Git, URL: "user/repo", Argv: []string{"make"}}, "user/repo: make"},
		{"git, password", Task{Kind: Git, URL: "https://me:secret@example.org/user/repo.git?token=secret", Shell: "make"}, "user/repo: make"},
		{"git, ssh", Task{Kind: Git, URL: "git@example.org:user/repo.git", Argv: []string{"make"}}, "user/repo: make"},
		{"environment and standard input", Task{Kind: Command, Argv: []string{"env"}, Env: map[string]string{"K": "secret"}, Stdin: &Content{Inline: []byte("secret")}}, "env"},
	} {
		if got := c.task.Line(); got != c.want {
			t.Errorf("%s: phrase.Line() = %q, want %q", c.name, got, c.want)
		}
	}
}

package reuse

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/reuse/digest"
)

func TestKeyCoversShellButNotChoiceOfWorkers(t *testing.T) {
	sumAfter := func(change func(*tasks.Task)) digest.Sum {
		s := tasks.Submission{Task: tasks.Task{Kind: tasks.Command, Shell: "echo -e a"}}
		change(&s.Task)

		sum, _ := Sum(&s, nil) // only a tree can fail
		return sum
	}

	inBash := sumAfter(func(*tasks.Task) {})
	if inBash == sumAfter(func(t *tasks.Task) { programs.KeepShell(t, nil) }) {
		t.Error("a line has the same key in sh and in bash")
	}
	if inBash != sumAfter(func(t *tasks.Task) { programs.MarkUnixLines(t, t.Shell) }) {
		t.Error("the need for Unix changes the key")
	}
}

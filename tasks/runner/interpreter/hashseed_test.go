package interpreter

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
)

func TestInheritedHashSeedReplacesThatOfTheRun(t *testing.T) {
	task := &tasks.Task{Kind: tasks.Python, Callee: &tasks.Callee{File: "_scagent_entry.py"}}
	if !new(Runner).usesSeedOfRun(task) {
		t.Fatal("a plain call doesn't use the seed of its run")
	}

	inherited.Set(task, inherited.Variables{Values: map[string]string{hashSeedVariable: "random"}})
	if new(Runner).usesSeedOfRun(task) {
		t.Error("a graph would share the processes that have the inherited seed")
	}
}

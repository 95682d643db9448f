package tasks_test

import (
	"errors"
	"strings"
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestCallRejectsWhatWarmProcessCannotDo(t *testing.T) {
	for want, change := range map[string]func(*Task){
		"needs task.callee":         func(t *Task) { t.Callee = nil },
		"task.callee doesn't apply": func(t *Task) { t.Kind = Function },
		"needs task.name":           func(t *Task) { t.Name = "" },
		"callee.file":               func(t *Task) { t.Callee.File = "../f.py" },
		"callee.version":            func(t *Task) { t.Callee.Version = "/bin/sh" },
		"callee.own_inputs[0]":      func(t *Task) { t.Callee.OwnInputs = []string{"/a"} },
		"callee.own_env[0]":         func(t *Task) { t.Callee.OwnEnv = []string{"A=1"} },
		"can't have dir":            func(t *Task) { t.Dir = "/tmp" },
		"no standard input":         func(t *Task) { t.Stdin = &Content{} },
		"can't have a checkpoint":   func(t *Task) { t.Checkpoint = &Checkpoint{Paths: []string{"a"}} },
		"add url":                   func(t *Task) { t.Ref = "main" },
	} {
		task := Task{Kind: Python, Name: "g", Callee: &Callee{File: "f.py"}}
		change(&task)

		if err := task.Validate(); !errors.Is(err, ErrBadTask) || !strings.Contains(err.Error(), want) {
			t.Errorf("Validate = %v, want ErrBadTask with %q", err, want)
		}
	}
}

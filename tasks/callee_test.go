package tasks_test

import (
	"errors"
	"strings"
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestCallRejectsWhatWarmProcessCannotDo(t *testing.T) {
	for want, change := range map[string]func(*Task){
		"task.callee is missing":    func(t *Task) { t.Callee = nil },
		"task.callee means nothing": func(t *Task) { t.Kind = Function },
		"task.name is missing":      func(t *Task) { t.Name = "" },
		"callee.file":               func(t *Task) { t.Callee.File = "../f.py" },
		"callee.version":            func(t *Task) { t.Callee.Version = "/bin/sh" },
		"callee.own_inputs[0]":      func(t *Task) { t.Callee.OwnInputs = []string{"/a"} },
		"callee.own_env[0]":         func(t *Task) { t.Callee.OwnEnv = []string{"A=1"} },
		"leave out dir":             func(t *Task) { t.Dir = "/tmp" },
		"no standard input":         func(t *Task) { t.Stdin = &Content{} },
		"checkpoint means nothing":  func(t *Task) { t.Checkpoint = &Checkpoint{Paths: []string{"a"}} },
		"add url":                   func(t *Task) { t.Ref = "main" },
	} {
		task := Task{Kind: Python, Name: "g", Callee: &Callee{File: "f.py"}}
		change(&task)

		if err := task.Validate(); !errors.Is(err, ErrBadTask) || !strings.Contains(err.Error(), want) {
			t.Errorf("Validate = %v, want ErrBadTask with %q", err, want)
		}
	}
}

func TestOneWorkerKeepsTrusted(t *testing.T) {
	if got, err := (Target{Trusted: true}).OneWorker(); err != nil || !got.Trusted {
		t.Errorf("OneWorker = %+v, %v, want a trusted target", got, err)
	}
}

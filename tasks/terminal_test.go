package tasks_test

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestTerminalNeedsStreamAndOneAttempt(t *testing.T) {
	for want, change := range map[string]func(*tasks.Submission){
		"attempts 1":    func(s *tasks.Submission) { s.Options.Attempts = 2 },
		"no retry":      func(s *tasks.Submission) { s.Options.Retry = 1 },
		"stdin_stream":  func(s *tasks.Submission) { s.Task.StdinStream = "" },
		"terminal.type": func(s *tasks.Submission) { s.Task.Terminal.Type = "\x00" },
	} {
		s := tasks.Submission{Options: tasks.DefaultOptions()}
		s.Options.Attempts = 1
		s.Task = tasks.Task{Kind: tasks.Command, Shell: "sh", StdinStream: strings.Repeat("0", 64), Terminal: &tasks.Terminal{}}
		if err := s.Validate(); err != nil {
			t.Fatal(err)
		}

		change(&s)
		if err := s.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Validate = %v, want an error with %q", err, want)
		}
	}
}

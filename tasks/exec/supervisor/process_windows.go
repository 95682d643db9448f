package supervisor

import "github.com/scagent/scagent/tasks/exec/helper"

// startChild returns an error, since on windows no other process can find the tasks to kill them.
func (s *Supervisor) startChild() (func() error, error) { return nil, helper.ErrUnavailable }

// Main does nothing.
func Main() int { return 0 }

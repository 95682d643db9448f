package supervisor

import "github.com/scagent/scagent/tasks/exec/helper"

// startChild returns an error, since windows itself kills the job objects of the tasks when the agent ends.
func (s *Supervisor) startChild() (func() error, error) { return nil, helper.ErrUnavailable }

// Main does nothing.
func Main() int { return 0 }

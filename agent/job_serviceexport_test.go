package agent

import "github.com/scagent/scagent/agent/internal/jobs"

// JobService returns the service behind the methods for jobs.
func (a *Agent) JobService() *jobs.Service { return a.service }

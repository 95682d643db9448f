package command

import "github.com/scagent/scagent/tasks/master"

func init() { master.EnableChecks() }

//go:build integration

package jobtable

import "github.com/scagent/scagent/tasks/master"

func init() { master.EnableChecks() }

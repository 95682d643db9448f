//go:build integration

package crossing

import "github.com/scagent/scagent/tasks/master"

func init() { master.EnableChecks() }

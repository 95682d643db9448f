//go:build integration

package night

import "github.com/scagent/scagent/tasks/master"

func init() { master.EnableChecks() }

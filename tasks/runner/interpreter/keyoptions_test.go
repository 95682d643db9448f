package interpreter

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestOptionsOfEnvironmentNeedTheirOwnProcess(t *testing.T) {
	mounts := []tasks.Mount{{Dir: "/data"}}
	names := map[string]string{} // by key

	for name, a := range map[string]execution.Attempt{
		"no option":             {Task: &tasks.Task{}},
		"host home":             {Task: &tasks.Task{HostHome: true}},
		"own home":              {Task: &tasks.Task{OwnHome: true}},
		"overlay":               {Task: &tasks.Task{Setup: &tasks.Setup{}}},
		"copy":                  {Task: &tasks.Task{Setup: &tasks.Setup{Copy: true}}},
		"mount":                 {Task: &tasks.Task{Mounts: mounts}},
		"mount in the next run": {Task: &tasks.Task{Mounts: mounts}, Run: tasks.ID{0: 1}},
	} {
		var k key
		k.addEnvironment(&a)

		if other, taken := names[string(k)]; taken {
			t.Errorf("%q and %q have the same key", name, other)
		}
		names[string(k)] = name
	}
}

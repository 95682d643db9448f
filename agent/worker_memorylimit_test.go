package agent

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/host"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/worker"
)

func TestDoctorSaysThatNeededMemoryIsNoLimit(t *testing.T) {
	withoutCgroups := &host.Runners{Work: workdir.Config{Nets: &process.Nets{}}}
	a := &Agent{worker: &worker.Worker{}, runners: withoutCgroups}

	var d api.Diagnosis
	a.diagnoseMemoryLimit(&d)
	if len(d.Remarks) != 1 || !strings.HasPrefix(d.Remarks[0], "tasks on this host can exceed their -need memory: ") {
		t.Errorf("the remarks are %q, want one about -need memory", d.Remarks)
	}
}

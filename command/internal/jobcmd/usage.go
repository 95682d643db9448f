package jobcmd

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

// measure asks the agent for the CPU and memory use of a job's running tasks. run is the overview
// for id.
func measure(ctx context.Context, cl *client.Client, id tasks.ID, run *api.RunOverview) render.Usages {
	if run.Running == 0 {
		return nil
	}

	list, _ := cl.Usage(ctx, id) // the status is useful without figures
	return render.UsagesOf(list)
}

// addUsage adds the CPU and memory use of a running task, or the reason why it wasn't measured. u
// may be nil.
func addUsage(b *render.Fields, u *api.TaskUsage) {
	if u == nil {
		return
	}
	if u.Unmeasured != "" {
		b.Add("CPU", render.NotMeasured(u.Unmeasured))
		return
	}

	cpuTime, percent, memory := render.Figures(u)
	b.Add("CPU", cpuTime+" so far, "+percent+" now")
	b.Add("Memory", memory+" now")
}

// addNoMemoryLimit adds a field if a worker doesn't enforce a task's -need memory as a limit. It
// reports only the first such task.
func addNoMemoryLimit(b *render.Fields, list []api.TaskStatus, usages render.Usages) {
	for i := range list {
		t := &list[i]
		why := t.Cause.OrZero().NoMemoryLimit
		if u := usages[t.ID]; u != nil {
			why = u.NoMemoryLimit
		}

		if why != "" {
			b.Add("No limit", "-need memory is only a reservation on "+t.Worker+": "+why)
			return
		}
	}
}

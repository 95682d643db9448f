package jobs

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

// measure returns the usage of the running tasks of run, which is the overview for id.
func measure(ctx context.Context, cl *client.Client, id tasks.ID, run *api.RunOverview) render.Usages {
	if run.Running == 0 {
		return nil
	}

	list, _ := cl.Usage(ctx, id) // an older agent lacks the route, and the status is useful without figures
	return render.UsagesOf(list)
}

// addUsage adds the figures of a running task, or why it has none. u may be nil.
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

// addNoMemoryLimit names the first worker on which the -need memory of one of the tasks is no limit.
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

package mapcmd

import (
	"context"
	"strconv"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks/outputs"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// writeFiles writes the files of an input's task. Those of -out without replacement strings get a directory.
func (m *mapper) writeFiles(ctx context.Context, job *openJob, t *api.TaskStatus) (notes []string, err error) {
	plan := transfer.Plan{
		Places:   job.places,
		Outputs:  job.outputs.Globs(outputs.Plain),
		Always:   job.outputs.Globs(outputs.Always),
		Sent:     job.sent,
		Own:      true,
		Confined: len(m.o.each.results) == 0,
	}
	if len(m.o.Outputs) > 0 {
		plan.Sub = strconv.Itoa(job.Seq)
	}
	return m.files.Write(ctx, t, plan)
}

// noteSavedFiles says where the files of a cancelled task are, or why they could not be written.
func (m *mapper) noteSavedFiles(job *openJob, notes []string, err error) {
	for _, n := range notes {
		m.Out.Say("input %d: %s", job.Seq, n)
	}
	if err != nil {
		m.Out.Say("input %d: %s", job.Seq, printable.Text(err.Error()))
	}
}

package worker

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/blob"
)

// kinOf returns the relatives of the input c of t. The files of a project may reuse its earlier
// versions and their results. Other inputs may reuse what came from the same master.
func kinOf(t *tasks.Task, c *tasks.Content) (kin blob.Kin) {
	isC := func(in tasks.Input) bool { return in.Blob == c.Blob }

	inputs := t.Inputs
	i := slices.IndexFunc(inputs, isC)
	if i < 0 && t.Setup != nil {
		inputs = t.Setup.Inputs
		i = slices.IndexFunc(inputs, isC)
	}

	switch {
	case i < 0:
	case t.Project != nil && project.IsPart(inputs[i]):
		kin = blob.Kin{Family: project.Family(t), OnAnyLink: true}
	default:
		kin.Name = inputs[i].Name
	}
	return kin
}

// relateResults registers the result files of a project task with the blob store, so that
// downloading the project's next version, which will contain these files, can reuse them.
func (w *Worker) relateResults(t *tasks.Task, files []tasks.OutputFile) {
	if t.Project == nil || w.cfg.Relate == nil {
		return
	}

	for i := range files {
		if f := &files[i]; f.Blob != "" {
			w.cfg.Relate(project.Family(t), blob.Member{Hash: f.Blob, Name: project.ResultName(f)})
		}
	}
}

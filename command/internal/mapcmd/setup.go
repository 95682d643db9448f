package mapcmd

import (
	"maps"
	"slices"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/submit"
	"github.com/scagent/scagent/tasks"
)

// packShared sets the files and variables that all tasks share, and their setup. The files of a run with a setup or a
// warm process travel as blobs, so that each task has only their hashes.
func (o *mapOptions) packShared(t *tasks.Task, p *transfer.Packer) error {
	o.FilesFollow = len(o.each.files) > 0
	if o.Setup.Line == "" && t.Callee == nil {
		return o.SetExtras(t, nil, p)
	}

	ownEnv := slices.Sorted(maps.Keys(o.each.env))
	if t.Callee != nil {
		t.Callee.OwnEnv = ownEnv
	}
	if o.Setup.Line != "" {
		differs := func(j submit.JobInput) bool { return j.Pattern.HasReplacement() }
		hasOwnDirs := o.Relative && len(o.each.results)+len(o.each.temp) > 0
		o.Setup.OwnInputs = len(o.each.files) > 0 || hasOwnDirs || slices.ContainsFunc(o.JobInputs, differs)
		o.Setup.TaskEnv = ownEnv
	}

	forOwnFiles := p.InlineLeft
	p.InlineLeft = 0
	defer func() { p.InlineLeft = forOwnFiles }()
	return o.SetExtras(t, nil, p)
}

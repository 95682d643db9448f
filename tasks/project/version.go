package project

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/versions"
)

// VersionOf describes the version of a project that t uses, without its outputs. began is when t
// began on this host.
//
// It returns nil if t has no project, or is a call of a function. A program uploads its project once,
// and may refer to it in further calls at any time.
func VersionOf(t *tasks.Task, began time.Time) *versions.Job {
	if t.Project == nil || t.Callee != nil {
		return nil
	}

	j := &versions.Job{Project: Family(t), SentAt: t.Project.SentAt, Began: began}
	if j.SentAt.IsZero() {
		j.SentAt = began
	}

	inputs := t.Inputs
	if t.Setup != nil {
		inputs = slices.Concat(inputs, t.Setup.Inputs)
	}
	if t.Tree != nil {
		inputs = slices.Concat(inputs, []tasks.Input{{Content: *t.Tree}})
	}

	for _, in := range inputs {
		if isTemp := in.Holder != ""; in.Blob != "" && !isTemp {
			j.Inputs = append(j.Inputs, in.Blob)
			j.Bytes += in.Size
		}
	}
	return j
}

// AddOutput adds an output of j's task to j, unless it is inline.
func AddOutput(j *versions.Job, c tasks.Content) {
	if c.Blob != "" {
		j.Outputs = append(j.Outputs, c.Blob)
		j.Bytes += c.Size
	}
}

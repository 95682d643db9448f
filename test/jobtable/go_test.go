//go:build integration

package jobtable

import (
	"context"
	"errors"
	"strings"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/images"
	"github.com/scagent/scagent/tasks"
)

// goUser is a program that embeds the agent.
type goUser struct {
	ctx  context.Context
	jobs agent.Jobs
}

func specOf(r request) spec {
	s := spec{Task: tasks.Task{Argv: strings.Fields(r.command), Outputs: strings.Fields(r.out)}}
	if r.dir != "" {
		s.Files = []agent.File{{Path: r.dir, Name: "."}}
	}
	if r.setup != "" {
		s.Task.Setup = &tasks.Setup{Line: r.setup}
	}
	if r.image != "" {
		s.Image = images.Named(r.image)
	}
	if r.python != "" {
		s.Task.Kind = tasks.Python
		s.Task.Name = r.python
		s.Task.Interpreter = "fake"
		s.Task.Callee = &tasks.Callee{File: "f.py"}
	}
	if r.option.set != nil {
		r.option.set(&s)
	}
	return s
}

func (u goUser) submit(r request) tasks.ID {
	if r.inputs == nil {
		return value(u.jobs.Submit(u.ctx, specOf(r))).Run
	}

	var items []agent.BatchItem
	for _, input := range r.inputs {
		items = append(items, agent.BatchItem{Argv: []string{input}})
	}
	return value(u.jobs.SubmitBatch(u.ctx, specOf(r), items)).Run
}

func (u goUser) get(id tasks.ID) []api.TaskStatus { return value(u.jobs.Get(u.ctx, id)).Tasks }

func (u goUser) list() []tasks.ID { return idsOf(value(u.jobs.List(u.ctx, agent.JobFilter{}))) }

func (u goUser) wait(id tasks.ID) bool {
	_, err := u.jobs.Wait(u.ctx, id)
	if !errors.Is(err, agent.ErrJobFailed) {
		must(err)
	}
	return err == nil
}

func (u goUser) output(id tasks.ID) string {
	var stdout strings.Builder
	must(u.jobs.Output(u.ctx, id, &stdout, nil))
	return stdout.String()
}

func (u goUser) cancel(id tasks.ID) { value(u.jobs.Cancel(u.ctx, id)) }

func (u goUser) retry(id tasks.ID, r request) error {
	s := specOf(r)
	return u.jobs.Retry(u.ctx, id, agent.RetrySpec{Image: s.Image, Files: s.Files, Env: s.Task.Env, SecretEnv: s.Task.SecretEnv})
}

func (u goUser) hold(id tasks.ID, held bool) {
	must(u.jobs.Change(u.ctx, id, tasks.Change{Hold: &held}))
}

func (u goUser) fetch(id tasks.ID, dir string) { value(u.jobs.Fetch(u.ctx, id, dir)) }

func (u goUser) changeLimit(id tasks.ID, limit tasks.Limit) {
	must(u.jobs.Change(u.ctx, id, tasks.Change{Limit: limit}))
}

func (u goUser) changeOwnLimits(limit tasks.Limit) { value(u.jobs.ChangeLimit(u.ctx, limit)) }

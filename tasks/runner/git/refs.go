package git

import (
	"context"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
)

const (
	localBranches  = "refs/heads/"
	remoteBranches = "refs/remotes/origin/"
)

// listRefs lists the tags of the repository in dir, and its branches below the prefix branches, in
// the format of environment.Clone.Refs.
func (j *job) listRefs(dir, branches string) (string, error) {
	out, err := j.gitIn(dir, "for-each-ref", "--format=%(objectname) %(refname)", branches, "refs/tags/")
	if err != nil {
		return "", err
	}
	return refsOfClone(out, branches), nil
}

// refsOfClone renames the branches in the output of for-each-ref to remote branches, and drops their HEAD.
func refsOfClone(out, branches string) string {
	var refs strings.Builder
	for line := range strings.Lines(out) {
		if !strings.HasSuffix(line, " "+branches+"HEAD\n") {
			refs.WriteString(strings.Replace(line, " "+branches, " "+remoteBranches, 1))
		}
	}
	return refs.String()
}

// mirrorRefs remembers the refs of each mirror until its next update, so that most attempts start no git for them.
type mirrorRefs struct {
	mu    sync.Mutex // guards byURL
	byURL map[string]*refList
}

type refList struct {
	turn chan struct{} // a lock for the fields below; full while held

	known   bool
	refs    string
	failure tasks.Outcome // reused only for attempts of the run below
	run     tasks.ID
}

func (m *mirrorRefs) lookUp(url string) *refList {
	m.mu.Lock()
	defer m.mu.Unlock()

	if list := m.byURL[url]; list != nil {
		return list
	}
	if m.byURL == nil || len(m.byURL) > maxSubmodules {
		m.byURL = map[string]*refList{}
	}

	list := &refList{turn: make(chan struct{}, 1)}
	m.byURL[url] = list
	return list
}

func (m *mirrorRefs) forget(url string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.byURL, url)
}

// currentRefs returns the refs that a new clone would have, or the outcome of a failure.
func (r *Runner) currentRefs(ctx context.Context, a *execution.Attempt, c *environment.Clone) (string, tasks.Outcome) {
	list := r.refs.lookUp(c.URL)
	select {
	case list.turn <- struct{}{}:
		defer func() { <-list.turn }()
	case <-ctx.Done():
		return "", process.Failure(ctx, ctx.Err())
	}

	if list.known && (list.failure.Code == tasks.OK || list.run == a.Run) {
		return list.refs, list.failure
	}

	list.failure = r.withMirrors(ctx, a, func(j *job) error {
		m, _, err := j.locate(c.URL, c.Commit)
		if err != nil {
			return err
		}

		list.refs, err = j.listRefs(m.dir, localBranches)
		return err
	})
	list.known = ctx.Err() == nil
	list.run = a.Run
	return list.refs, list.failure
}

// withMirrors calls do with a job that uses only mirrors, and needs no work tree. It returns the
// zero Outcome on success.
func (r *Runner) withMirrors(ctx context.Context, a *execution.Attempt, do func(*job) error) tasks.Outcome {
	bare := *a
	bare.Task = &tasks.Task{Kind: tasks.Git}
	bare.Stdin = nil

	return workdir.Run(ctx, &r.cfg.Config, &bare, func(d *workdir.Dir, _ *process.Spec) tasks.Outcome {
		j := r.newJob(ctx, a, d)
		defer j.releaseMirrors()

		if err := do(j); err != nil {
			return failure(ctx, a.Task, err)
		}
		return tasks.Outcome{}
	})
}

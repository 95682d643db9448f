package sender

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/release"
)

// With -reuse, a command first describes its files by their sums, and asks the agent whether it has the result. Only a task
// that must run sends its files. The agent decides by itself in any case, so the question only saves work.

// Reuser is the state of a command with -reuse.
type Reuser struct {
	Sums *sums.Index

	o       *jobflags.Job
	history *lineHistory
}

// BeginReuse returns nil without -reuse. The caller calls End.
func BeginReuse(e *cmdutil.Env, o *jobflags.Job) *Reuser {
	if !o.RunOptions.Reuse {
		return nil
	}
	return &Reuser{o: o, Sums: sums.Open(cacheFile(e, "sums")), history: openLineHistory(cacheFile(e, "lines"))}
}

// End saves the sums for the next command. r may be nil.
func (r *Reuser) End() {
	if r != nil {
		r.Sums.Save()
	}
}

// SumOfShared is SumOf for the files that all tasks share, whose changes WhyRun names.
func (r *Reuser) SumOfShared() transfer.SumOfFile {
	if r == nil {
		return nil
	}

	return func(path string) (digest.Sum, error) {
		sum, err := r.Sums.Of(path)
		r.history.addFile(path, sum)
		return sum, err
	}
}

// cacheFile returns a file of this user for the current directory, or "".
func cacheFile(e *cmdutil.Env, suffix string) string {
	caches := cmp.Or(e.Getenv("XDG_CACHE_HOME"), e.Getenv("LOCALAPPDATA"))
	if home := e.Getenv("HOME"); caches == "" && home != "" {
		caches = filepath.Join(home, ".cache")
	}

	dir, err := os.Getwd()
	if err != nil || !filepath.IsAbs(caches) {
		return ""
	}

	name := sha256.Sum256([]byte(dir))
	return filepath.Join(caches, "scagent", "reuse", fmt.Sprintf("%x.%s", name[:12], suffix))
}

// SumOf returns what a transfer.ResultWriter needs. r may be nil.
func (r *Reuser) SumOf() transfer.SumOfFile {
	if r == nil {
		return nil
	}
	return r.Sums.Of
}

// Check rejects a job that -reuse cannot know by its contents.
func (r *Reuser) Check(t *tasks.Task, target tasks.Target) error {
	return reuse.Check(&tasks.Submission{Task: *t, Target: target, Options: tasks.Options{Start: &tasks.Start{Every: r.o.Every}}})
}

// WhyRun returns a line about what has changed since the last such command in this directory, or "". It records this one.
func (r *Reuser) WhyRun(shared *tasks.Task, outputs []string) string {
	return r.history.compare(shared, outputs, !r.o.DryRun)
}

// Find reports for each task whether it needs no files, or in a dry run whether it would not run.
func (r *Reuser) Find(ctx context.Context, s *Sender, req schema.ReusableRequest, list ...*tasks.Task) ([]bool, error) {
	o := r.o
	none := make([]bool, len(list))

	if number, err := s.agentRelease(); err == nil && !number.Has(release.Reuse) {
		return none, cmdutil.OldAgentError{What: "-reuse"}
	}

	// The result may be gone at a later start, and so may temporary files.
	startsLater := req.Options.After != nil || req.Options.AfterAny != nil || req.Options.At != ""
	if len(list) == 0 || !o.DryRun && (startsLater || len(list[0].OutputsTemp) > 0) {
		return none, nil
	}

	req.Detached = o.Detach || req.Options.Key != ""
	req.Promise = !o.DryRun
	for _, t := range list {
		text, err := api.TaskSpec{Task: *t}.MarshalJSON()
		if err != nil {
			return none, err
		}
		req.Tasks = append(req.Tasks, text)
	}

	answer, err := s.Client.Reusable(ctx, req)
	copy(none, answer.Found)
	if !o.DryRun { // the submission reports a lasting error
		err = nil
	}
	return none, err
}

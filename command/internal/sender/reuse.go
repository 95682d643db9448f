package sender

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/reuse/digest"
)

// With -reuse, a command first describes its files by their checksums, and asks the agent whether
// it already has the result. Files are uploaded only for tasks that must run. The agent makes its
// own decision in any case, so asking first only saves work. With -after, -at or -out-temp, all
// tasks upload their files, because they may have to run later after all. The Go API doesn't ask
// first, and always uploads all files.

// Reuser is the state of a command with -reuse.
type Reuser struct {
	Sums *sums.Index

	o *jobflags.Job

	mu      sync.Mutex // guards history, because End may run while a map is still sending tasks
	history *lineHistory

	unseen        *unseenFinder
	ownFiles      map[string]digest.Sum // the files of the task that is being described
	hasSaidUnseen bool
	missesKeepers bool // renewElsewhere couldn't reach the keepers
}

// BeginReuse returns the Reuser for a job, or nil without -reuse. The caller must call End.
func BeginReuse(e *cmdutil.Env, o *jobflags.Job) *Reuser {
	if !o.RunOptions.Reuse {
		return nil
	}
	return &Reuser{
		o:        o,
		Sums:     sums.Open(cacheFile(e, "sums")),
		history:  openLineHistory(cacheFile(e, "lines")),
		unseen:   newUnseenFinder(),
		ownFiles: map[string]digest.Sum{},
	}
}

// End saves the file checksums and the command history for the next command. r may be nil.
func (r *Reuser) End() {
	if r == nil {
		return
	}
	r.Sums.Save()

	r.mu.Lock()
	defer r.mu.Unlock()

	if !r.o.DryRun {
		r.history.save()
	}
}

// DescribeShared sets up shared so that the builder describes the shared files by their checksums.
// WhyRun reports the changes to these files. r may be nil.
func (r *Reuser) DescribeShared(shared *taskbuild.Shared) {
	if r == nil {
		return
	}

	shared.OutsideLink = func(path string) { r.unseen.links = append(r.unseen.links, path) }
	shared.Sum = func(path string) (digest.Sum, error) {
		sum, err := r.Sums.Of(path)
		r.unseen.addSent(r.unseen.shared, path)

		r.mu.Lock()
		defer r.mu.Unlock()

		r.history.addFile(path, sum)
		return sum, err
	}
}

// cacheFile returns the path of a file in the user's cache that is specific to the current
// directory, or "" if there is none.
func cacheFile(e *cmdutil.Env, suffix string) string {
	cache := e.CacheDir()
	dir, err := os.Getwd()
	if err != nil || cache == "" {
		return ""
	}

	name := sha256.Sum256([]byte(dir))
	return filepath.Join(cache, "reuse", fmt.Sprintf("%x.%s", name[:12], suffix))
}

// SumOf returns the function with which a delivery.Receiver gets the cached checksums of local
// files. It returns nil if r is nil.
func (r *Reuser) SumOf() transfer.SumOfFile {
	if r == nil {
		return nil
	}
	return r.Sums.Of
}

// Check returns an error if the job can't use -reuse, because its tasks can't be identified by
// their contents.
func (r *Reuser) Check(t *tasks.Task, target tasks.Target) error {
	options := tasks.Options{Start: &tasks.Start{Every: r.o.Every}, Renew: r.o.RunOptions.Renew}
	return reuse.Check(&tasks.Submission{Task: *t, Target: target, Options: options})
}

// WhyRun returns a message about what has changed since this command last ran in this directory, or
// "". Call it before Describe.
func (r *Reuser) WhyRun(shared *tasks.Task, outputs []string) string {
	options := tasks.Options{Need: r.o.Need(), Slots: r.o.RunOptions.Slots}
	return r.history.compare(&tasks.Submission{Task: *shared, Target: r.o.Target, Options: options}, outputs)
}

// Describe completes an item's task with placeholders instead of uploaded files, and returns it as
// a candidate for reuse. values are the values of the task's input.
func (r *Reuser) Describe(b *taskbuild.Builder, item *taskbuild.Item, values []string) (*Candidate, error) {
	defer clear(r.ownFiles)

	err := b.Describe(item, func(path string) (sum digest.Sum, err error) {
		r.unseen.addSent(r.unseen.own, path)
		r.ownFiles[path], err = r.Sums.Of(path)
		return r.ownFiles[path], err
	})
	if err != nil {
		return nil, err
	}
	r.unseen.check(item.Task, values)

	r.mu.Lock()
	defer r.mu.Unlock()

	reason := r.history.compareInput(strings.Join(values, "\x00"), printOf(item.Task, r.ownFiles))
	return &Candidate{Task: item.Task, Reason: reason}, nil
}

// UnseenNotice returns a warning if tasks use a local file that isn't uploaded, so that -reuse
// won't notice when it changes. It returns the warning only once, for a task that may be reused,
// and "" otherwise.
func (r *Reuser) UnseenNotice(c *Candidate) string {
	mayBeReused := c.IsFound || len(c.Task.JobInputs) > 0 && !r.o.RunOptions.Renew
	if !mayBeReused || r.hasSaidUnseen {
		return ""
	}

	r.hasSaidUnseen = r.unseen.notice != ""
	return r.unseen.notice
}

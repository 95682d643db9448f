package rounds

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
)

const (
	// answerTime is the longest that Check blocks. It must be shorter than the 10 s after which
	// another node gives up on a request.
	answerTime = 5 * time.Second

	// checkAge is how long the result of a finished check is kept for the caller's next call to
	// Check.
	checkAge = 10 * time.Second
)

// Host is the part of the master that a Remaker uses.
type Host interface {
	// Missing returns the hashes of the files that their holder does not have. An error means that it did not answer.
	Missing(ctx context.Context, files []tasks.Content) ([]string, error)

	// Offline reports whether this host has no network.
	Offline() bool

	// Sync blocks until all of a run's tasks are in the journal.
	Sync(run tasks.ID)

	// Submit starts a run, and SubmitCopies a batch with copies of stored tasks.
	Submit(context.Context, tasks.Submission) error
	SubmitCopies(ctx context.Context, s tasks.Submission, limit int, of []tasks.ID) error

	// Go runs a function in the background, with a context that ends when the master closes. It
	// returns an error if the master is already closed.
	Go(func(context.Context)) error
}

// Remaker decides whether temporary files are lost, and repeats their tasks. Any goroutine may call its methods.
type Remaker struct {
	host Host
	log  *slog.Logger

	// mu guards the maps. It is taken before the master's lock.
	mu sync.Mutex

	// checks contains the checks whose results no caller has read yet. A check can outlive the
	// request that started it, because a worker may be silent or may have to hash large files
	// first.
	checks map[question]*check

	// silent tracks the workers that don't answer. It is shared by all jobs, so that the steps of a
	// pipeline don't each wait for the same worker in turn.
	silent map[string]holderSilence
}

// NewRemaker returns the Remaker of a master.
func NewRemaker(host Host, log *slog.Logger) *Remaker {
	return &Remaker{host: host, log: log, checks: map[question]*check{}, silent: map[string]holderSilence{}}
}

// Progress is the result of a check. Wait says why the caller must ask again later, and is nil if
// it doesn't have to. Round is the number of the round that it is waiting for. Both are used in
// master.Remaking.
type Progress struct {
	Wait  *tasks.Wait
	Round int
}

// question identifies the arguments of Check.
type question struct {
	job     tasks.ID
	blobs   [sha256.Size]byte
	awaited int
}

// check is one background call of remake. progress and err are valid once done is closed.
type check struct {
	done     chan struct{}
	progress Progress
	err      error
}

// CheckingWait returns the reason for waiting while it is unknown whether the files of a job are lost.
func CheckingWait(job tasks.ID) *tasks.Wait {
	return &tasks.Wait{Code: tasks.WaitRemake, Job: job, Detail: "checking whether their workers still have them"}
}

// Check asks the workers whether they still have the given blobs of j, and starts a round to
// recreate any that are lost. If that takes longer than answerTime, Check returns a Wait, and a
// later call with the same arguments gets the result.
func (rm *Remaker) Check(ctx context.Context, j *Job, blobs []string, awaited int) (Progress, error) {
	q := question{j.id, sha256.Sum256([]byte(strings.Join(blobs, ""))), awaited}
	c, err := rm.findOrBegin(q, j, blobs)
	if err != nil {
		return Progress{}, err
	}

	select {
	case <-c.done:
		rm.forget(q, c)
		return c.progress, c.err
	case <-time.After(answerTime):
		return Progress{Wait: CheckingWait(j.id)}, nil
	case <-ctx.Done():
		return Progress{}, context.Cause(ctx)
	}
}

func (rm *Remaker) findOrBegin(q question, j *Job, blobs []string) (*check, error) {
	rm.mu.Lock()
	defer rm.mu.Unlock()

	if c := rm.checks[q]; c != nil {
		return c, nil
	}

	c := &check{done: make(chan struct{})}
	err := rm.host.Go(func(ctx context.Context) {
		c.progress, c.err = rm.remake(ctx, j, blobs, q.awaited)
		close(c.done)
		time.AfterFunc(checkAge, func() { rm.forget(q, c) })
	})
	if err != nil {
		return nil, err
	}

	rm.checks[q] = c
	return c, nil
}

// forget removes a check, unless a newer one has replaced it.
func (rm *Remaker) forget(q question, c *check) {
	rm.mu.Lock()
	defer rm.mu.Unlock()

	if rm.checks[q] == c {
		delete(rm.checks, q)
	}
}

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
	// answerTime is how long Check waits. Another node gives up on a request after 10 s.
	answerTime = 5 * time.Second

	// checkAge is how long the result of a check waits for the caller's next question.
	checkAge = 10 * time.Second
)

// Host is the master of a Remaker.
type Host interface {
	// Missing returns the hashes of the files that their holder does not have. An error means that it did not answer.
	Missing(ctx context.Context, files []tasks.Content) ([]string, error)

	// Offline reports whether this host has no network.
	Offline() bool

	// Sync returns when the journal has all tasks of a run.
	Sync(run tasks.ID)

	// Submit starts a run, and SubmitCopies a batch with copies of stored tasks.
	Submit(context.Context, tasks.Submission) error
	SubmitCopies(ctx context.Context, s tasks.Submission, limit int, of []tasks.ID) error

	// Go runs a function in the background, with a context that ends with the master. It fails after that.
	Go(func(context.Context)) error
}

// Remaker decides whether temporary files are lost, and repeats their tasks. Any goroutine may call its methods.
type Remaker struct {
	host Host
	log  *slog.Logger

	// mu guards the maps. It is taken before the master's lock.
	mu sync.Mutex

	// checks has those whose result no caller has read. A check outlasts its request, because a holder may be silent, or
	// hash large files first.
	checks map[question]*check

	// All jobs share what is known of a worker, so the steps of a pipeline do not wait for it in turn.
	silent map[string]holderSilence
}

// NewRemaker returns the Remaker of a master.
func NewRemaker(host Host, log *slog.Logger) *Remaker {
	return &Remaker{host: host, log: log, checks: map[question]*check{}, silent: map[string]holderSilence{}}
}

// Progress has the fields of master.Remaking that a check decides.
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

// check is one call of remake. It has its result when done is closed.
type check struct {
	done     chan struct{}
	progress Progress
	err      error
}

// CheckingWait returns the reason for waiting while it is unknown whether the files of a job are lost.
func CheckingWait(job tasks.ID) *tasks.Wait {
	return &tasks.Wait{Code: tasks.WaitRemake, Job: job, Detail: "checking whether their workers still have them"}
}

// Check asks the holders of some files of a job, and starts a round for those that are lost. If answerTime is too short
// for that, a later call with the same arguments gets the result.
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

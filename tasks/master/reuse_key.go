package master

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/journal"
)

// With Options.Reuse, a task gets a key when it is submitted. The key leads to an earlier result (reuse_storage.go), which the task
// looks up before it is queued (reuse_lookup.go).

// maxKnownTrees limits the cache of tree digests. When it is full, the whole cache is cleared.
const maxKnownTrees = 64

// readableContents is implemented by a Contents that can stream a blob, after verifying its hash.
type readableContents interface {
	OpenBlob(hash string) (io.ReadCloser, error)
}

// reuseKeys computes the keys under which results are reused. It doesn't need Master.mu.
type reuseKeys struct {
	secret     []byte // constant after the restore
	saveSecret sync.Once

	mu    sync.Mutex // guards trees, and the occurrences of all batches
	trees map[string]*digest.Tree
}

// setReuseKey computes the reuse key of s.Task, and stores it in the task. seen counts the equal
// tasks in the same batch, and is nil outside a batch.
func (m *Master) setReuseKey(ctx context.Context, s *tasks.Submission, seen reuse.Occurrences) error {
	if !m.isDurable(&s.Options) {
		return fmt.Errorf("%w: -reuse needs an agent with a state directory, and a task that is not ephemeral", tasks.ErrBadOptions)
	}
	if err := reuse.Check(s); err != nil {
		return err
	}

	keyed := *s
	if seen == nil && s.Options.Round != nil {
		keyed.Target = m.targetInKeyOfRetry(s)
	}

	sum, err := reuse.Sum(&keyed, func(c *tasks.Content) (*digest.Tree, error) { return m.describeTree(ctx, c) })
	if err != nil {
		return err
	}

	keys := &m.reuseKeys
	if seen != nil && s.Task.Notes[taskmeta.Occurrence] == "" {
		keys.mu.Lock()
		reuse.SetOccurrence(&s.Task, seen.Next(sum))
		keys.mu.Unlock()
	}

	keys.saveSecret.Do(func() { // if this write fails, the results can't be found after a restart
		m.cfg.Journal.Write(func(error) {}, journal.Record{Kind: record.KindReusedEnd, Value: record.Encode(keys.secret)})
	})

	reuse.SetKey(&s.Task, keys.hash(sum, cmp.Or(s.Task.Notes[taskmeta.Occurrence], "0")))
	return nil
}

// targetInKeyOfRetry returns the target to use in a retry's reuse key. A retry refers to its worker
// by id, which would change the key. So if the job's original target names the same worker, it
// returns that target.
func (m *Master) targetInKeyOfRetry(s *tasks.Submission) tasks.Target {
	first, err := m.archive.Submission(s.Options.Round.Job)
	if err != nil || len(s.Target.On) != 1 {
		return s.Target
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	if w := m.roster.workers[s.Target.On[0]]; w != nil && w.Named(first.Target.On) {
		return first.Target
	}
	return s.Target
}

func (keys *reuseKeys) hash(sum digest.Sum, more string) tasks.ID {
	h := hmac.New(sha256.New, keys.secret)
	h.Write(append(sum[:], more...))
	return tasks.ID(h.Sum(nil))
}

// withReuseKey returns a copy of t with its key.
func (b *Batch) withReuseKey(ctx context.Context, t *tasks.Task) (*tasks.Task, error) {
	if err := b.check(t); err != nil {
		return nil, err
	}

	s := b.submissionOf(t, nil)
	return &s.Task, b.m.setReuseKey(ctx, &s, b.occurrences)
}

// wholeReuseKey returns the reuse key of t, including the files that it uses from earlier jobs. It
// returns zero if those files aren't available.
func (t *task) wholeReuseKey() tasks.ID {
	r := t.reuse()
	if !r.takesJobFiles {
		return r.ownKey
	}

	start := t.run.startRecordLocked()
	files := tasks.Task{JobInputs: t.jobInputs()}
	if start == nil || len(start.Files) == 0 || jobfiles.AddTo(&files, start.Files) != nil {
		return tasks.ID{}
	}
	return t.run.m.reuseKeys.hash(reuse.SumOfFiles(files.Inputs), r.ownKey.String())
}

func (m *Master) describeTree(ctx context.Context, c *tasks.Content) (*digest.Tree, error) {
	if c.Blob == "" {
		return digest.ReadTree(ctx, bytes.NewReader(c.Inline), nil)
	}

	keys := &m.reuseKeys
	keys.mu.Lock()
	known := keys.trees[c.Blob]
	keys.mu.Unlock()
	if known != nil {
		return known, nil
	}

	packed, err := m.openBlob(c)
	if err != nil {
		return nil, err
	}
	defer packed.Close()

	described, err := digest.ReadTree(ctx, bufio.NewReaderSize(packed, 256<<10), nil)

	keys.mu.Lock()
	defer keys.mu.Unlock()
	if keys.trees == nil || len(keys.trees) >= maxKnownTrees {
		keys.trees = map[string]*digest.Tree{}
	}
	keys.trees[c.Blob] = described
	return described, err
}

func (m *Master) openBlob(c *tasks.Content) (io.ReadCloser, error) {
	if store, streams := m.cfg.Contents.(readableContents); streams {
		return store.OpenBlob(c.Blob)
	}

	b, err := m.cfg.Contents.Load(c)
	return io.NopCloser(bytes.NewReader(b)), err
}

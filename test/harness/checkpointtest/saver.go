// Package checkpointtest stands in for the worker and the master in tests of runners whose tasks have a checkpoint.
package checkpointtest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Saver is an execution.CheckpointSaver that keeps the last copy in memory.
type Saver struct {
	// OnRead, if not nil, is called after the first byte of each copy. While a task runs, use SetOnRead.
	OnRead func()

	mu       sync.Mutex
	last     []byte
	ran      time.Duration
	problems []string
}

// SetOnRead sets OnRead.
func (s *Saver) SetOnRead(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.OnRead = f
}

// Attach makes s the saver of an attempt, which then continues from the last copy.
func (s *Saver) Attach(a *execution.Attempt) {
	s.mu.Lock()
	defer s.mu.Unlock()

	a.Checkpoints = s
	last := s.last
	if last == nil {
		return
	}

	content := tasks.Content{Blob: fmt.Sprintf("%x", sha256.Sum256(last)), Size: int64(len(last))}
	spec := *a.Task.Checkpoint
	spec.From = []tasks.CheckpointCopy{{Content: content, Ran: s.ran}}
	a.Task.Checkpoint = &spec

	openOther := a.Open
	a.Open = func(ctx context.Context, c *tasks.Content) (io.ReadCloser, error) {
		if c.Blob != content.Blob {
			return openOther(ctx, c)
		}
		return io.NopCloser(bytes.NewReader(last)), nil
	}
}

// Save implements execution.CheckpointSaver.
func (s *Saver) Save(_ context.Context, r io.Reader, _ int64, ran time.Duration, _ bool) error {
	var packed bytes.Buffer
	if _, err := io.CopyN(&packed, r, 1); err != nil {
		return err
	}

	s.mu.Lock()
	onRead := s.OnRead
	s.mu.Unlock()
	if onRead != nil {
		onRead()
	}

	if _, err := packed.ReadFrom(r); err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = packed.Bytes()
	s.ran = ran
	return nil
}

// Report implements execution.CheckpointSaver.
func (s *Saver) Report(problem string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.problems = append(s.problems, problem)
}

// Problems returns the reports so far.
func (s *Saver) Problems() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.problems)
}

// Files describes the files of the last copy, as in "a=1 d/b=2". It has at most 20 bytes of each.
func (s *Saver) Files() string {
	s.mu.Lock()
	defer s.mu.Unlock()

	var files []string
	for r := filetree.NewReader(bytes.NewReader(s.last)); ; {
		e, _, err := r.Next()
		if err != nil {
			return strings.Join(files, " ")
		}

		if e.Mode.IsRegular() {
			content, _ := io.ReadAll(io.LimitReader(r.File(&e), 20)) // the next entry reports an error
			files = append(files, e.Name+"="+strings.TrimSpace(string(content)))
		}
	}
}
